using Quorate.Core;
using Quorate.Node.Loop;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class InboxLimitsTests
{
    private const int Requests = 64;

    [Theory]
    [InlineData(Requests, long.MaxValue)]
    [InlineData(int.MaxValue, Requests * 1024L)]
    public void One_keyspace_leaves_room_for_the_others_and_for_the_system_shards(int maxRequests, long maxBytes)
    {
        var limits = new InboxLimits(maxRequests, maxBytes);
        for (int round = 0; round < 2; round++, limits.Clear())
        {
            Assert.Equal(48 + 4, Fill(limits, new(10)));
            Assert.Equal(0, Fill(limits, new(11))); // Another shard of the same keyspace.
            Assert.Equal([4, 4, 4, 0], new ulong[] { 20, 30, 40, 50 }.Select(id => Fill(limits, new(id))).ToArray());
            Assert.Equal(Requests, Fill(limits, ShardId.First));
            Assert.Equal(0, Fill(limits, ShardId.Cluster));
            Assert.Equal((2 * Requests, 2 * Requests * 1024L), limits.Waiting);
        }

        Assert.Equal((0, 0L), limits.Waiting);
    }

    [Fact]
    public void The_first_request_fits_whatever_its_size()
    {
        var limits = new InboxLimits(Requests, maxBytes: 1024);
        Assert.True(limits.TryAdd(new(10), 1_000_000, KeyspaceOf));
        Assert.False(limits.TryAdd(new(10), 1, KeyspaceOf));
        Assert.True(limits.TryAdd(ShardId.First, 1_000_000, KeyspaceOf));
    }

    private static ShardId KeyspaceOf(ShardId shard) => new(shard.Value / 10 * 10);

    // Each request counts as 1 KiB.
    private static int Fill(InboxLimits limits, ShardId shard) =>
        Enumerable.Range(0, 2 * Requests).Count(_ => limits.TryAdd(shard, 768, KeyspaceOf));
}
