using Amazon.S3.Model;
using Quorate.Backup;
using Xunit;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>The S3 store against a real MinIO.</summary>
[Trait("Category", "Long")]
public sealed class S3StoreTests
{
    private const string Id = "20260101T000000Z-test";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_file_is_shared_only_if_it_expires_no_earlier_than_a_new_one()
    {
        using RealMinio minio = await RealMinio.StartAsync();
        using var store = new S3BackupStore(
            new(RealMinio.ClientOf(minio.Endpoint), RealMinio.Bucket), new(RealMinio.Bucket, "q/"));
        string[] names = ["soon", "late", "never"];
        foreach (string name in names) { await store.WriteAsync(name, static _ => Task.CompletedTask, Stop); }
        await minio.Client.PutLifecycleConfigurationAsync(
            RealMinio.Bucket, new() { Rules = [Rule("soon", days: 6), Rule("late", days: 7)] }, Stop);
        foreach ((int oldRank, string old) in names.Index())
        {
            foreach ((int newRank, string added) in names.Index())
            {
                Assert.Equal(oldRank >= newRank, await store.LastsAsLongAsync(old, added, Stop));
            }
        }

        static LifecycleRule Rule(string name, int days) => new()
        {
            Id = name,
            Status = "Enabled",
            Filter = new() { LifecycleFilterPredicate = new LifecyclePrefixPredicate { Prefix = $"q/{name}" } },
            Expiration = new() { Days = days },
        };
    }

    [Fact]
    public async Task A_large_file_survives_broken_connections_and_a_failed_upload_leaves_nothing()
    {
        using RealMinio minio = await RealMinio.StartAsync();
        using var proxy = new CuttingProxy(minio.Port);
        using var store = new S3BackupStore(
            new(RealMinio.ClientOf(proxy.Endpoint), RealMinio.Bucket), new(RealMinio.Bucket, "a+b/"));
        int part = S3Upload.PartBytes(0);
        byte[] content = new byte[(2 * part) + 12_345];
        new Random(1).NextBytes(content);

        // The server sends no response to the second part, so the store must send that part again.
        await store.WriteAsync($"{Id}/large", WriteThroughCutAsync, Stop);
        await using (Stream file = await store.OpenAsync($"{Id}/large", Stop))
        {
            byte[] read = new byte[content.Length];
            await file.ReadExactlyAsync(read.AsMemory(0, 1000), Stop);
            proxy.Cut();
            file.ReadExactly(read.AsSpan(1000));
            Assert.Equal(-1, file.ReadByte());
            Assert.True(content.AsSpan().SequenceEqual(read));
        }

        await Assert.ThrowsAsync<InvalidDataException>(() => store.WriteAsync($"{Id}/failed", FailAsync, Stop));
        Assert.Empty(await UploadsAsync("failed"));
        await Assert.ThrowsAsync<FileNotFoundException>(() => store.OpenAsync($"{Id}/failed", Stop));
        Assert.Equal([$"{Id}/large"], await store.ListAsync(Stop));
        await store.DeleteAsync($"{Id}/large", Stop);
        await store.DeleteAsync($"{Id}/large", Stop);
        Assert.Empty(await minio.KeysAsync());

        // What a killed process leaves is found by the id of its backup.
        await minio.Client.InitiateMultipartUploadAsync(RealMinio.Bucket, $"a+b/{Id}/killed", Stop);
        await store.AbortUploadsAsync(Id[..^1], Stop);
        Assert.Single(await UploadsAsync("killed"));
        await store.AbortUploadsAsync(Id, Stop);
        Assert.Empty(await UploadsAsync("killed"));

        async Task WriteThroughCutAsync(Stream to)
        {
            await to.WriteAsync(content.AsMemory(0, part + 1), Stop);
            proxy.HoldAnswers();
            Task rest = to.WriteAsync(content.AsMemory(part + 1), Stop).AsTask();
            string upload = Assert.Single(await UploadsAsync("large")).UploadId;
            await Eventually.HoldsAsync(async () => Assert.Equal(
                2, (await minio.Client.ListPartsAsync(RealMinio.Bucket, $"a+b/{Id}/large", upload, Stop)).Parts.Count));
            proxy.Cut();
            await rest;
        }

        async Task FailAsync(Stream to)
        {
            await to.WriteAsync(content.AsMemory(0, part + 1), Stop);
            Assert.Single(await UploadsAsync("failed"));
            throw new InvalidDataException();
        }

        async Task<List<MultipartUpload>> UploadsAsync(string name) =>
            (await minio.Client.ListMultipartUploadsAsync(RealMinio.Bucket, $"a+b/{Id}/{name}", Stop)).MultipartUploads
            ?? [];
    }

    [Fact]
    public async Task Errors_name_the_cause_and_no_secret()
    {
        using RealMinio minio = await RealMinio.StartAsync();
        using var closed = new CuttingProxy(minio.Port);
        closed.Refuse();
        (string Variable, string Place, int Code, string Text)[] cases =
        [
            ("AWS_REGION=us-east-1", "s3://absent/a", 1, "has no bucket absent"),
            ("AWS_ACCESS_KEY_ID=other", "s3://backups/a", 1, "Check AWS_ACCESS_KEY_ID"),
            ("AWS_SECRET_ACCESS_KEY=wrong-secret-key", "s3://backups/a", 1, "Check AWS_SECRET_ACCESS_KEY"),
            ("AWS_ACCESS_KEY_ID=", "s3://backups/a", 1, "no usable AWS credentials"),
            ($"AWS_ENDPOINT_URL={closed.Endpoint}", "s3://backups/a", 1, $"the S3 endpoint {closed.Endpoint} failed"),
            ("AWS_REGION=us-east-1", "s3://user:my-secret-key@backups/a", 2, "must have the form s3://BUCKET/PREFIX"),
        ];
        foreach ((string variable, string place, int code, string text) in cases)
        {
            Tool.Result result = minio.Quorate(variable, "AWS_MAX_ATTEMPTS=1", "backup", "list", place);
            Assert.Contains(text, result.Error, StringComparison.Ordinal);
            Assert.DoesNotContain("secret-key", result.Error, StringComparison.Ordinal);
            Assert.Equal(code, result.ExitCode);
        }
    }
}
