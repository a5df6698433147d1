using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Reads across slots without a draft. The keys b, c, d and a lie in the four shards, in this order.</summary>
public sealed class PlainReadTests
{
    private readonly SpreadNode _node = new(4);
    private readonly RedisKeyspace _keyspace;
    private readonly RespClient _client;

    public PlainReadTests()
    {
        _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id);
        _client = new(_keyspace);
    }

    private IEnumerable<FakeNode> Shards => Enumerable.Range(0, 4).Select(shard => _node[shard]);

    [Theory]
    [InlineData("MGET a b none c", "*4 $1 1 $1 2 $-1 $1 3")]
    [InlineData("EXISTS a b a none d", ":4")]
    [InlineData("GET a|LRANGE d 0 -1|STRLEN b|MGET c b|TTL c", "$1 1 *1 $1 x :1 *2 $1 3 $1 2 :-1")]
    public async Task A_read_takes_one_linearizable_view_of_each_shard(string lines, string replies)
    {
        await FillAsync();
        foreach (FakeNode shard in Shards) { shard.Levels = new ConcurrentQueue<ReadLevel>(); }
        Assert.Equal(replies, await _client.DoTogether(lines.Split('|')));
        Assert.Equal([ReadLevel.Local, ReadLevel.Linearizable], _node[3].Levels!);

        // The keyspace's background work opens views too, but a view that the read has leaked would stay open.
        await Eventually.TrueAsync(() => Shards.All(static shard => shard.OpenViews == 0), "all views to be closed");
    }

    [Theory]
    [InlineData("MGET a d b", "*3 $1 1 $-1 $1 2")]
    [InlineData("GET a|GET d|GET b", "$1 1 -WRONGTYPE Operation against a key holding the wrong kind of value $1 2")]
    [InlineData("MGET a {b}brief", "*2 $1 1 $-1")]
    public async Task A_draft_answers_what_is_unusual(string lines, string replies)
    {
        await FillAsync();
        await _client.Do("SET {b}brief 1 PX 10");
        foreach (FakeNode shard in Shards) { shard.Clock += 20; }
        Assert.Equal(replies, await _client.DoTogether(lines.Split('|')));
    }

    [Fact]
    public async Task A_read_uses_and_keeps_the_database_of_its_client()
    {
        await FillAsync();
        await _client.DoTogether("SELECT 1", "SET a 5");
        Assert.Equal(("*2 $1 5 $-1", "$1 5"), (await _client.Do("MGET a b"), await _client.Do("GET a")));
    }

    [Fact]
    public async Task Rights_are_judged_for_the_whole_command()
    {
        await FillAsync();
        await _client.Do("ACL SETUSER u on nopass (+mget ~a ~c) (+mget ~b)");
        await _client.Do("AUTH u any");
        Assert.Equal("*2 $1 1 $1 3", await _client.Do("MGET a c"));
        Assert.StartsWith("-NOPERM", await _client.Do("MGET a b"), StringComparison.Ordinal);
    }

    // A flush and a swap write no row of a key.
    [Theory]
    [InlineData(true, "SET {a}other 1")]
    [InlineData(false, "SELECT 1|SET a 1|SELECT 0|FLUSHDB")]
    [InlineData(false, "SWAPDB 0 1|SWAPDB 0 1")]
    public async Task A_read_notices_that_its_database_was_replaced(bool runs, string lines)
    {
        await FillAsync();
        PlainRead read = Plan("MGET a b");
        read.Shards.ForEach(shard => shard.Mark = Open(shard));
        await _client.DoTogether([.. lines.Split('|'), "DBSIZE"]);
        read.Shards.ForEach(shard => shard.View = new UnwrittenView(Open(shard)));
        Assert.Equal(runs, read.TryRun(static _ => new(), _keyspace.UnixMilliseconds, seed: 0, maxReplyBytes: 1000));
    }

    // The member's views and requests are pooled, and the session adds about 3 kB.
    [Fact]
    public async Task An_MGET_of_ten_keys_allocates_little()
    {
        await FillAsync();
        const string Line = "MGET a b c {d}1 e f g h i j";
        Dictionary<ShardId, IReadView> views = Plan(Line).Shards.ToDictionary(static one => one.Group.Shard, Open);
        var heads = views.Keys.ToDictionary(static one => one, static _ => new HeadCache());
        DraftJob job = JobOf(Line);
        long bytes = Allocated.By(() =>
        {
            PlainRead read = PlainRead.Plan(job, _keyspace.Sharded!)!;
            foreach (ReadShard shard in read.Shards) { shard.Mark = shard.View = views[shard.Group.Shard]; }
            Assert.True(read.TryRun(shard => heads[shard], unixTime: 0, seed: 0, maxReplyBytes: 1000));
        });
        Assert.InRange(bytes, 0, 6000);
    }

    private static DraftJob JobOf(string line) =>
        new([RespClient.Words(line)], new(new ByteWriter()), AccessUser.Open);

    private async Task FillAsync() => await _client.DoTogether("MSET a 1 b 2 c 3", "RPUSH d x", "DBSIZE");

    private PlainRead Plan(string line) => PlainRead.Plan(JobOf(line), _keyspace.Sharded!)!;

    private IReadView Open(ReadShard shard) => _keyspace.ShardClient.OpenNow(shard.Group.Shard)!;

    private sealed class UnwrittenView(IReadView view) : IReadView
    {
        public LogIndex AppliedIndex => view.AppliedIndex;

        public IStoreReader Flushed => view.Flushed;

        public bool MayHaveWritten(LogIndex after, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => false;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => view.TryGet(key, out value);

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
            out ReadOnlySpan<byte> value) => view.TryGetFirst(prefix, from, out key, out value);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => view.OpenCursor(lower, upper);

        public void Dispose() => view.Dispose();
    }
}
