using System.Security.Cryptography;
using System.Text;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// Five objects with one prefix, in a versioned bucket with a lifecycle rule. A unit has another bucket with a rule and
/// an object in a volume. It adds an object in a folder, an upload, a version and a delete marker to the first bucket.
/// </summary>
internal sealed class S3Load(SimKindCluster cluster, KindSample kind) : CostLoad(cluster, kind)
{
    private const string LargeObject = "other-0/large";

    private static readonly byte[] Small = new byte[10];
    private static readonly byte[] Large = new byte[100];

    public override IEnumerable<CostRequest> Requests =>
    [
        new("GetObject", () => Client.SucceedAsync("GET /own/few/0")),
        new("HeadObject", () => Client.SucceedAsync("HEAD /own/few/0")),
        new("PutObject", () => Client.SucceedAsync("PUT /own/put", Small)),
        new("PutObject to a volume, DeleteObject", async () =>
        {
            await Client.SucceedAsync("PUT /other-0/short", Large);
            await Client.SucceedAsync("DELETE /other-0/short");
        }),
        List("ListObjectsV2 of a prefix", "/own?list-type=2&prefix=few/", "Key", 5),
        List("ListObjectsV2 with a delimiter", "/own?list-type=2&delimiter=/", "CommonPrefixes", 2),
        List("ListObjectsV2 of one page", "/own?list-type=2&max-keys=3", "Key", 3),
        List("ListObjectVersions of a prefix", "/own?versions&prefix=few/1", "Key", 1),
        List("ListMultipartUploads of a prefix", "/own?uploads&prefix=few/", "Key", 0),
        List("ListBuckets of a prefix", "/?prefix=own", "Name", 1),
        List("ListBuckets of one page", "/?max-buckets=1", "Name", 1),
        new("CreateBucket, DeleteBucket", async () =>
        {
            await Client.SucceedAsync("PUT /short");
            await Client.SucceedAsync("DELETE /short");
        }),
        OfLarge("HeadObject", () => Client.SucceedAsync($"HEAD /{LargeObject}")),
        OfLarge("GetObject of 10 bytes", () => Client.SucceedAsync($"GET /{LargeObject}", [], ("range", "bytes=5-14"))),
        OfLarge("PutObjectTagging", () => ConfigureAsync(
            $"{LargeObject}?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")),
        OfLarge("DeleteObject", () => Client.SucceedAsync($"DELETE /{LargeObject}")),
    ];

    public override async Task PrepareAsync()
    {
        await CreateAsync("own");
        await ConfigureAsync(
            "own?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
        for (int i = 0; i < 5; i++) { await Client.SucceedAsync($"PUT /own/few/{i}", Small); }

        // A grace period makes the shard log its clock, so one must be running in both measurements.
        RawS3Response version = await Client.SucceedAsync("PUT /own/replaced", Large);
        await Client.SucceedAsync($"DELETE /own/replaced?versionId={version.Headers["x-amz-version-id"]}");
    }

    public override async Task GrowAsync(int unit)
    {
        await CreateAsync($"other-{unit}");
        await Client.SucceedAsync($"PUT /other-{unit}/object", Large);
        await Client.SucceedAsync($"PUT /own/many/{unit}", Small);
        await Client.SucceedAsync($"POST /own/many/{unit}?uploads");
        await Client.SucceedAsync("PUT /own/few/0", Small);
        await Client.SucceedAsync($"DELETE /own/few/gone-{unit}");
    }

    private CostRequest List(string name, string target, string element, int count) =>
        new(name, async () => Assert.Equal(count, (await Client.SucceedAsync($"GET {target}")).All(element).Length));

    private CostRequest OfLarge(string name, Func<Task> send) => new($"{name} of a large object", send)
    {
        PrepareAsync = () => Client.SucceedAsync($"PUT /{LargeObject}", new byte[LargeBytes]),
    };

    private async Task CreateAsync(string bucket)
    {
        await Client.SucceedAsync($"PUT /{bucket}");
        await ConfigureAsync(
            $"{bucket}?lifecycle",
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
            + "<Expiration><Days>365</Days></Expiration></Rule></LifecycleConfiguration>");
    }

    private Task<RawS3Response> ConfigureAsync(string target, string xml)
    {
        byte[] body = Encoding.UTF8.GetBytes(xml);
        string checksum = Convert.ToBase64String(SHA256.HashData(body));
        return Client.SucceedAsync($"PUT /{target}", body, ("x-amz-checksum-sha256", checksum));
    }
}
