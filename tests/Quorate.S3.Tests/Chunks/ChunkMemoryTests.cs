using Quorate.Fixtures;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

public sealed class ChunkMemoryTests
{
    private static readonly byte[] Bytes = ChunkCluster.Bytes(2 << 20);

    [Theory]
    [InlineData(1, 20, 8)]
    [InlineData(16, 2, 11)]
    public void Uploads_hold_two_chunks_each_and_a_third_of_the_budget_together(int uploads, int mebibytes, int limit)
    {
        using var cluster = new ChunkCluster(1);
        long peak = 0;
        cluster.Run(Task.WhenAll(Enumerable.Range(0, uploads).Select(_ => cluster.PutAsync(mebibytes << 20, buffer =>
        {
            peak = Math.Max(peak, cluster[0].Memory.Taken);
            return new(buffer.Length);
        }))));
        Assert.InRange(peak, 5 << 20, limit << 20);
    }

    [Theory]
    [InlineData(32, 4)]
    [InlineData(512, 2)]
    public void A_large_budget_halves_the_windows_of_a_download(int mebibytes, int expected)
    {
        using var cluster = new ChunkCluster(4, new(2, 1), memory: mebibytes << 20);
        StoredBody body = cluster.Put(Bytes);
        int windows = 0;
        cluster.Run(cluster[3].Bodies.ReadAsync(body, 0, body.Length, Count, default).AsTask());
        Assert.Equal(expected, windows);
        cluster.AssertReads(Bytes, body, 3);

        ValueTask Count(ReadOnlyMemory<byte> _)
        {
            windows++;
            return default;
        }
    }

    [Fact]
    public void Two_hundred_stalled_uploads_hold_up_nobody_and_finish_later()
    {
        using var cluster = new ChunkCluster(1);
        byte[] bytes = Bytes[..140_000];
        Task<StoredBody>[] stalled = [.. Enumerable.Range(0, 200).Select(_ => StallAsync())];
        cluster.Pass(10);
        Assert.InRange(cluster[0].Memory.Taken, 0, cluster[0].Memory.Bytes / 6);
        Assert.Single(cluster.Put(Bytes).Chunks);
        Assert.InRange(cluster.Now.TotalSeconds, 10, 10.01);
        foreach (Task<StoredBody> upload in stalled) { cluster.AssertReads(bytes, cluster.Run(upload)); }

        Task<StoredBody> StallAsync()
        {
            BodySource source = ChunkCluster.SourceOf(bytes);
            int reads = 0;
            return cluster.PutAsync(bytes.Length, async buffer =>
            {
                if (++reads == 4) { await cluster.PauseAsync(30); }
                return await source(buffer);
            });
        }
    }

    [Fact]
    public void Two_hundred_slow_downloads_hold_up_nobody_and_return_their_windows()
    {
        using var cluster = new ChunkCluster(4);
        StoredBody body = cluster.Put(Bytes);
        using var stop = new CancellationTokenSource();
        Task slow = Task.WhenAll(Enumerable.Range(0, 200).Select(_ => cluster[3].Bodies.ReadAsync(
            body, 0, body.Length, _ => new(cluster.PauseAsync(10)), stop.Token).AsTask()));
        cluster.Pass(1);
        Assert.InRange(cluster[3].Memory.Taken, 1, cluster[3].Memory.Bytes / 6);
        cluster.AssertReads(Bytes, body, 3);
        Assert.InRange(cluster.Now.TotalSeconds, 1, 1.01);
        cluster.Pass(20);
        Assert.Equal(0, cluster[3].Memory.Taken);
        stop.Cancel();
        Assert.ThrowsAny<OperationCanceledException>(() => cluster.Run(slow));
    }
}
