using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests.S3;

/// <summary>Replaced and deleted objects are freed before space runs out, unless a client still reads them.</summary>
public sealed class EarlyCollectionTests
{
    private const int MiB = 1024 * 1024;

    private static readonly KindSample Kind = KindSample.All.OfType<S3Sample>().Single();

    [Theory]
    [InlineData(16 * MiB, 0)]
    [InlineData(1024 * MiB, 8 * MiB)]
    [Trait("Category", "Slow")]
    public async Task Overwrites_fill_neither_the_disk_nor_the_quota(long diskBytes, long quotaBytes)
    {
        string? root = null;
        await using var cluster = new KindCluster([Kind], "a")
        {
            Machine = new() { Space = () => new(diskBytes, diskBytes - (root is null ? 0 : ChunkBytes(root))) },
        };
        await cluster.CreateAsync();
        root = cluster.PathOf("a");
        if (quotaBytes > 0) { await cluster.RunAsync($"keyspace update {Kind.Name} --quota-bytes {quotaBytes}"); }
        using KindConnection client = cluster.Connect(Kind, "a");
        await new Ledger(Kind).BeginAsync(client);
        byte[] body = new byte[MiB / 4];
        for (int i = 0; i < 100; i++) { await client.SucceedAsync("PUT /list/object", body); }
        Assert.Empty(cluster.NodeOf("a").Problems);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_download_outlasts_the_skipped_grace_period_of_its_object()
    {
        await using var cluster = new KindCluster([Kind], "a")
        {
            Machine = new() { Space = static () => new(1000 * MiB, 400 * MiB) },
        };
        await cluster.CreateAsync();
        using KindConnection writer = cluster.Connect(Kind, "a"), reader = cluster.Connect(Kind, "a");
        await new Ledger(Kind).BeginAsync(writer);
        byte[] body = new byte[32 * MiB]; // More than the sockets and the read-ahead hold.
        new Prng(1).Fill(body);
        await writer.SucceedAsync("PUT /list/read", body);
        await writer.SucceedAsync("PUT /list/unread", body[..MiB]);
        NodeRuntime node = cluster.NodeOf("a");
        await Eventually.TrueAsync(() => node.Volumes.DiskOf(node.Node).Level == SpaceLevel.Low);

        await reader.SendAsync(RawS3.Request("GET /list/read"));
        await Eventually.TrueAsync(() => reader.HasInput);
        await writer.SucceedAsync("DELETE /list/read");
        await writer.SucceedAsync("DELETE /list/unread");
        await Eventually.TrueAsync(() => ChunkBytes(cluster.PathOf("a")) < body.Length + (MiB / 2));
        RawS3Response download = await reader.ReceiveAsync();
        Assert.True(body.AsSpan().SequenceEqual(download.Body));
    }

    // A file may go between the listing and the look at its length.
    private static long ChunkBytes(string root) => new DirectoryInfo(Path.Combine(root, "shards"))
        .EnumerateFiles("*", SearchOption.AllDirectories)
        .Where(static file => file.Directory!.Name == ChunkDirectory.Name)
        .Sum(static file => file.Exists ? file.Length : 0);
}
