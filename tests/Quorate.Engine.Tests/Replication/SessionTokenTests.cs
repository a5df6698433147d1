using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

public sealed class SessionTokenTests
{
    // Shards 2 to 4 were keyspaces; 3 is deleted.
    private static readonly KeyspaceList Known = new(new ShardId(5), [new Keyspace("a", new ShardId(2), 1, [], 0), new Keyspace("b", new ShardId(4), 1, [], 0)]);

    [Fact]
    public void It_says_how_far_a_view_must_be()
    {
        SessionToken token = SessionToken.Empty.With(new(2), 7).With(new(2), 5).With(new(3), 9);
        Assert.True(token.TryGetPosition(new(2), Known, out ulong minimum));
        Assert.Equal(7u, minimum);
        Assert.True(token.TryGetPosition(new(4), Known, out minimum));
        Assert.Equal(0u, minimum); // Never seen.
        Assert.False(token.TryGetPosition(new(3), Known, out _)); // Deleted.
    }

    [Fact]
    public void A_shard_that_is_not_known_yet_may_have_the_keys()
    {
        Assert.False(SessionToken.Empty.With(new(5), 1).TryGetPosition(new(2), Known, out _));
        Assert.True(SessionToken.Empty.With(ShardId.Cluster, 1).TryGetPosition(new(2), Known, out _));
    }

    [Fact]
    public void Beyond_its_limit_it_says_that_it_does_not_know_all()
    {
        var known = new KeyspaceList(new ShardId(1000), Enumerable.Range(2, 998).Select(static i => new Keyspace($"k{i}", new ShardId((ulong)i), 1, [], 0)));
        SessionToken token = SessionToken.Empty;
        for (ulong shard = 2; shard < 2 + SessionToken.MaxShards; shard++) { token = token.With(new(shard), shard); }
        Assert.True(token.TryGetPosition(new(900), known, out _));
        token = token.With(new(800), 1);
        Assert.Equal(SessionToken.MaxShards, token.Seen.Length);
        Assert.False(token.TryGetPosition(new(900), known, out _));
        Assert.False(token.TryGetPosition(new(2), known, out _)); // It had to go.
        Assert.True(token.TryGetPosition(new(3), known, out ulong minimum));
        Assert.Equal(3u, minimum);
    }
}
