using System.Security.Cryptography;
using System.Text;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the manual does with buckets.</summary>
internal static class S3Recipes
{
    [Recipe("s3", "protocols/s3.md#expire-objects")]
    public static async IAsyncEnumerable<Age> Lifecycle(RecipeClient client)
    {
        await CreateAsync(client, "photos");
        await PutAsync(client, "/photos?lifecycle", $"""
            <LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter>
            <Expiration><Days>{RecipeClient.BallastDays}</Days></Expiration>
            <AbortIncompleteMultipartUpload><DaysAfterInitiation>3</DaysAfterInitiation>
            </AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>
            """);
        await PutAsync(client, "/photos/cat", "kept");
        await PutAsync(client, "/photos/logs/big", client.Ballast.First());
        string upload = (await client.Connection.SucceedAsync("POST /photos/logs/part?uploads")).All("UploadId")[0];
        await PutAsync(client, $"/photos/logs/part?uploadId={upload}&partNumber=1", new string('v', 100_000));
        yield return Age.Day;
        await ExpectAsync(client, $"GET /photos/logs/part?uploadId={upload}", 200);
        yield return Age.EightDays;
        await ExpectAsync(client, $"GET /photos/logs/part?uploadId={upload}", 404);
        Assert.Equal(client.Ballast.First(), (await client.Connection.SucceedAsync("GET /photos/logs/big")).Text);
        yield return Age.Month;
        await ExpectAsync(client, "GET /photos/logs/big", 404);
        await ExpectAsync(client, "GET /photos/cat", 200);
    }

    // The size identifies the object's files. A full keyspace or disk shortens the grace period, so it has no minimum.
    [Recipe("s3", "operations/object-storage.md#when-space-returns")]
    public static async IAsyncEnumerable<Age> DeletedObject(RecipeClient client)
    {
        int kilobytes = 40 + Array.IndexOf(ShapeCluster.Shapes, client.Shape);
        await CreateAsync(client, "drafts");
        await PutAsync(client, "/drafts/old", new string('v', kilobytes * 1000));
        await Eventually.TrueAsync(HasFiles);
        await ExpectAsync(client, "DELETE /drafts/old", 204);
        yield return Age.Day;
        await Eventually.TrueAsync(() => !HasFiles());

        bool HasFiles() => client.Cluster.Members
            .SelectMany(one => new DirectoryInfo(client.Cluster.PathOf(one)).GetFiles("*", SearchOption.AllDirectories))
            .Any(file => file is { Directory.Name: "chunks", Exists: true } && file.Length / 1000 == kilobytes);
    }

    [Recipe("s3", "protocols/s3.md#lock-objects")]
    public static async IAsyncEnumerable<Age> ObjectLock(RecipeClient client)
    {
        await CreateAsync(client, "vault", ("x-amz-bucket-object-lock-enabled", "true"));
        await PutAsync(client, "/vault?object-lock", """
            <ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>
            <Mode>GOVERNANCE</Mode><Days>30</Days></DefaultRetention></Rule></ObjectLockConfiguration>
            """);
        await PutAsync(client, "/vault/deed", "signed");
        string version = (await client.Connection.SucceedAsync("GET /vault?versions")).All("VersionId")[0];
        foreach (Age age in Enum.GetValues<Age>())
        {
            yield return age;
            await ExpectAsync(client, $"DELETE /vault/deed?versionId={version}", age == Age.Month ? 204 : 403);
        }
    }

    [Recipe("s3", "protocols/s3.md#send-event-notifications")]
    public static async IAsyncEnumerable<Age> Notifications(RecipeClient client)
    {
        RecipeClient queues = client.In("amqp-plain");
        using KindConnection connection = queues.Connection = queues.Connect();
        await QueueRecipes.SqsAsync(queues, "CreateQueue", client.Keyspace);
        await CreateAsync(client, "uploads");
        await PutAsync(client, "/uploads?notification", $"""
            <NotificationConfiguration><QueueConfiguration><Event>s3:ObjectCreated:*</Event>
            <Queue>arn:aws:sqs:us-east-1:amqp-plain:{client.Keyspace}</Queue></QueueConfiguration>
            </NotificationConfiguration>
            """);
        await UploadAsync("early");
        yield return Age.Month;
        await UploadAsync("late");

        async Task UploadAsync(string key)
        {
            await PutAsync(client, $"/uploads/{key}", "v");
            await client.UntilAsync(async () =>
                Assert.Matches($"\"{key}\"", $"{(await QueueRecipes.ReceiveAsync(queues, client.Keyspace))?["Body"]}"));
        }
    }

    [Recipe("s3-plain")]
    public static async IAsyncEnumerable<Age> IdleConnection(RecipeClient client)
    {
        using KindConnection idle = client.Connect(), stalled = client.Connect();
        await idle.SucceedAsync("GET /");
        await stalled.SendAsync(RawS3.Request("PUT /list/stalled", new byte[10])[..^1]);
        yield return Age.TenMinutes;
        await Assert.ThrowsAnyAsync<IOException>(() => idle.ReadAsync(1));
        await Assert.ThrowsAnyAsync<IOException>(() => stalled.ReadAsync(10_000));
    }

    private static Task CreateAsync(RecipeClient client, string bucket, params (string, string)[] headers) =>
        client.UntilAsync(async () =>
            Assert.True((await client.Connection.CallAsync($"PUT /{bucket}", null, headers)).Status is 200 or 409));

    private static async Task PutAsync(RecipeClient client, string path, string text)
    {
        byte[] body = Encoding.UTF8.GetBytes(text);
        (string, string)[] checksum = path.Contains("uploadId", StringComparison.Ordinal)
            ? []
            : [("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(body)))];
        await client.Connection.SucceedAsync($"PUT {path}", body, checksum);
    }

    private static Task ExpectAsync(RecipeClient client, string request, int status) =>
        client.ExpectAsync(status, async () => (await client.Connection.CallAsync(request)).Status);
}
