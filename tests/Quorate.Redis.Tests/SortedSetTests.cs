using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class SortedSetTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("ZADD z 1 a 2 b 1 c => :3", "ZADD z 1 a 3 d => :1", "ZADD z CH 2 a 3 d => :1", "ZCARD z => :4", "ZSCORE z a => $1 2", "ZSCORE z x => $-1", "ZMSCORE z a x => *2 $1 2 $-1", "ZRANGE z 0 -1 WITHSCORES => *8 $1 c $1 1 $1 a $1 2 $1 b $1 2 $1 d $1 3", "ZREM z a b c d => :4", "EXISTS z => :0")]
    [InlineData("ZADD z NX 1 a => :1", "ZADD z NX 2 a => :0", "ZADD z XX 2 a 2 b => :0", "ZADD z GT 1 a => :0", "ZADD z LT CH 1 a => :1", "ZADD z INCR 5 a => $1 6", "ZADD z NX INCR 5 a => $-1", "ZADD z XX INCR 5 b => $-1", "ZINCRBY z -inf a => $4 -inf", "ZINCRBY z inf a => -ERR resulting score is not a number (NaN)")]
    [InlineData("ZADD z NX XX 1 a => -ERR XX and NX options at the same time are not compatible", "ZADD z GT LT 1 a => -ERR GT, LT, and/or NX options at the same time are not compatible", "ZADD z INCR 1 a 2 b => -ERR INCR option supports a single increment-element pair", "ZADD z 1 a 2 => -ERR syntax error", "ZADD z 1 a x b => -ERR value is not a valid float", "ZADD z nan a => -ERR value is not a valid float", "EXISTS z => :0")]
    [InlineData("ZADD z 1 a 2 b 3 c => :3", "ZRANK z b => :1", "ZREVRANK z a => :2", "ZRANK z x => $-1", "ZRANGE z -2 -1 => *2 $1 b $1 c", "ZREVRANGE z 0 1 => *2 $1 c $1 b", "ZRANGE z 0 0 REV WITHSCORES => *2 $1 c $1 3", "ZRANGE z 5 9 => *0", "ZCOUNT z (1 3 => :2", "ZCOUNT z -inf (3 => :2", "ZCOUNT z x 3 => -ERR min or max is not a float")]
    [InlineData("ZADD z 1 a 2 b 3 c 4 d => :4", "ZRANGEBYSCORE z (1 +inf LIMIT 1 1 WITHSCORES => *2 $1 c $1 3", "ZREVRANGEBYSCORE z 3 1 LIMIT 1 -1 => *2 $1 b $1 a", "ZRANGE z 3 2 BYSCORE REV => *2 $1 c $1 b", "ZRANGE z 0 1 LIMIT 0 1 => -ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX", "ZREMRANGEBYSCORE z 2 3 => :2", "ZREMRANGEBYRANK z 0 -1 => :2", "EXISTS z => :0")]
    [InlineData("ZADD z 0 a 0 b 0 bb 0 c => :4", "ZRANGEBYLEX z [b (c => *2 $1 b $2 bb", "ZREVRANGEBYLEX z + (bb => *1 $1 c", "ZLEXCOUNT z - + => :4", "ZLEXCOUNT z (b [c => :2", "ZRANGEBYLEX z b c => -ERR min or max not valid string range item", "ZRANGE z - + BYLEX WITHSCORES => -ERR syntax error, WITHSCORES not supported in combination with BYLEX", "ZREMRANGEBYLEX z - (c => :3")]
    [InlineData("ZADD z 1 a 2 b 3 c 4 d => :4", "ZRANGE z [b [c BYLEX => *2 $1 b $1 c", "ZRANGEBYLEX z (d + => *0", "ZREVRANGEBYLEX z (c - => *2 $1 b $1 a")]
    [InlineData("ZADD a 1 x 2 y => :2", "ZADD b 10 y 20 z => :2", "SADD s y => :1", "ZUNIONSTORE d 3 a b s => :3", "ZRANGE d 0 -1 WITHSCORES => *6 $1 x $1 1 $1 y $2 13 $1 z $2 20", "ZINTER 2 a b WEIGHTS 2 3 AGGREGATE MAX WITHSCORES => *2 $1 y $2 30", "ZDIFF 2 a b => *1 $1 x", "ZINTERCARD 2 a b LIMIT 1 => :1", "ZINTERSTORE a 2 a none => :0", "EXISTS a => :0")]
    [InlineData("ZUNION 0 a => -ERR at least 1 input key is needed for 'zunion' command", "ZUNION 2 a => -ERR syntax error", "ZUNION 1 a WEIGHTS x => -ERR weight value is not a float", "ZADD a inf x => :1", "ZADD b -inf x => :1", "ZUNION 2 a b WITHSCORES => *2 $1 x $1 0", "SET t 1 => +OK", "ZUNION 2 a t => -WRONGTYPE Operation against a key holding the wrong kind of value")]
    [InlineData("ZADD z 1 a 2 b 3 c 4 d => :4", "ZPOPMIN z => *2 $1 a $1 1", "ZPOPMAX z 2 => *4 $1 d $1 4 $1 c $1 3", "ZPOPMIN z 0 => *0", "ZPOPMIN z -1 => -ERR value is out of range, must be positive", "ZMPOP 2 none z MIN COUNT 9 => *2 $1 z *1 *2 $1 b $1 2", "EXISTS z => :0", "ZMPOP 1 z MIN => *-1", "ZPOPMIN z => *0")]
    [InlineData("ZADD z 1 a 2 b => :2", "BZPOPMAX none z 0 => *3 $1 z $1 b $1 2", "BZMPOP 1 1 z MIN => *2 $1 z *1 *2 $1 a $1 1", "BZPOPMIN z 1 => *-1", "BZPOPMIN z -1 => -ERR timeout is negative", "BZMPOP 1 1 z FOO => -ERR syntax error", "ZMPOP 1 z MIN COUNT 0 => -ERR count should be greater than 0")]
    [InlineData("ZADD z 1 a 2 b 3 c => :3", "ZRANGESTORE d z 0 1 => :2", "ZRANGESTORE z z (1 +inf BYSCORE => :2", "ZRANGE z 0 -1 => *2 $1 b $1 c", "ZRANGESTORE d z 5 6 => :0", "EXISTS d => :0", "ZRANGESTORE d z 0 1 WITHSCORES => -ERR syntax error", "ZRANDMEMBER z 5 => *2 $1 b $1 c", "ZSCAN z 0 => *2 $1 0 *4 $1 b $1 2 $1 c $1 3")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    [Theory]
    [InlineData("WEIGHTS 8 0", "$1 0", "$4 -inf")]
    [InlineData("WEIGHTS 0 8", "$4 -inf", "$4 -inf")]
    [InlineData("WEIGHTS -8 0 AGGREGATE MIN", "$3 inf", "$1 0")]
    [InlineData("WEIGHTS 8 0 AGGREGATE MAX", "$4 -inf", "$1 0")]
    public void An_intersection_weights_an_infinite_score_with_zero_as_redis_does(
        string options, string score, string scoreInRelease5)
    {
        string store = $"ZINTERSTORE d 2 z z {options} => :1";
        Steps.Run(_redis, ["ZADD z -inf a => :1", store, $"ZSCORE d a => {score}"]);
        _redis.Level = FeatureLevel.FifthRelease;
        Steps.Run(_redis, [store, $"ZSCORE d a => {scoreInRelease5}"]);
    }

    [Fact]
    public void Scores_are_doubles_and_pairs_in_the_newer_protocol()
    {
        _redis.Protocol = 3;
        _redis.Do("ZADD z 0.1 a 1e100 b");
        Assert.Equal("*2 *2 $1 a ,0.1 *2 $1 b ,1e+100", _redis.Do("ZRANGE z 0 -1 WITHSCORES"));
        Assert.Equal("*2 $1 a ,0.1", _redis.Do("ZPOPMIN z"));
        Assert.Equal("*1 *2 $1 b ,1e+100", _redis.Do("ZPOPMAX z 1"));
    }

    // Goal: however members come, move and go, sets of all sizes answer as a sorted list does, also after a restart; and nothing is left of them.
    [Theory]
    [InlineData(1, 15, FeatureLevel.Newest)]
    [InlineData(2, 60, FeatureLevel.Newest)]
    [InlineData(3, 3000, FeatureLevel.Newest)]
    [InlineData(4, 3000, FeatureLevel.FifthRelease)]
    [Trait("Category", "Slow")]
    public void Random_commands_answer_as_a_sorted_list_does(ulong seed, int members, int level)
    {
        _redis.Level = level;
        var random = new Prng(seed);
        var scores = new SortedDictionary<string, long>(StringComparer.Ordinal);
        for (int i = 0; i < (members < 1000 ? 600 : 200); i++)
        {
            string[] some = [.. Enumerable.Range(0, random.Below(members / 10) + 1).Select(_ => $"m{random.Below(members)}{(random.Chance(1, 100) ? new string('x', 600) : "")}")];
            switch (random.Below(6))
            {
                case 0 or 1 or 2:
                    long least = random.Below(1000);
                    string[] words = [.. some.SelectMany((member, j) => new[] { Text(least + (j % 50)), member })];
                    int before = scores.Count;
                    for (int j = 0; j < some.Length; j++) { scores[some[j]] = least + (j % 50); }
                    Assert.Equal($":{scores.Count - before}", _redis.Do(["ZADD", "z", .. words]));
                    break;
                case 3:
                    Assert.Equal($":{some.Distinct().Count(scores.ContainsKey)}", _redis.Do(["ZREM", "z", .. some]));
                    foreach (string member in some) { scores.Remove(member); }
                    break;
                case 4:
                    bool isGreatest = random.Chance(1, 2);
                    List<string> sorted = Sorted(scores);
                    List<string> popped = isGreatest ? [.. sorted.AsEnumerable().Reverse().Take(some.Length)] : [.. sorted.Take(some.Length)];
                    Assert.Equal(popped, Members(_redis.Do($"{(isGreatest ? "ZPOPMAX" : "ZPOPMIN")} z {some.Length}")));
                    foreach (string member in popped) { scores.Remove(member); }
                    break;
                default:
                    long from = random.Below(1000);
                    List<string> removed = [.. scores.Where(pair => pair.Value >= from && pair.Value <= from + 20).Select(static pair => pair.Key)];
                    Assert.Equal($":{removed.Count}", _redis.Do($"ZREMRANGEBYSCORE z {from} {from + 20}"));
                    foreach (string member in removed) { scores.Remove(member); }
                    break;
            }

            if (random.Chance(1, 50)) { _redis.Restart(); }
            List<string> all = Sorted(scores);
            Assert.Equal($":{all.Count}", _redis.Do("ZCARD z"));
            if (all.Count == 0) { continue; }
            int rank = random.Below(all.Count);
            Assert.Equal($":{rank}", _redis.Do($"ZRANK z {all[rank]}"));
            Assert.Equal(all.Skip(rank).Take(5), Members(_redis.Do($"ZRANGE z {rank} {rank + 4}")));
            long score = scores[all[rank]];
            Assert.Equal($":{scores.Values.Count(value => value >= score)}", _redis.Do($"ZCOUNT z {score} +inf"));
            if (i % 20 == 0) { Assert.Equal(all.AsEnumerable().Reverse(), Members(_redis.Do("ZREVRANGE z 0 -1"))); }
        }

        _redis.Do("ZREMRANGEBYRANK z 1 -1");
        _redis.Do("ZPOPMIN z");
        Assert.Equal(1, _redis.Store.Count);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, 20_000, 1000)]
    [InlineData(FeatureLevel.Newest, 20_000, 2)]
    [InlineData(FeatureLevel.Newest, 1_000_000, 4, Traits = ["Category", "Long"])]
    public void A_rank_reads_few_rows_and_a_change_writes_few_bytes(int level, int members, int maxRows)
    {
        var store = new CountingStore();
        (Dataset data, Entry entry) = NewKey(store, level);
        var blocks = ScoreBlocks.Create(data, entry);
        for (int i = 0; i < members; i++) { blocks.Add(Place(i)); }
        blocks = ScoreBlocks.Open(data, entry, blocks.Save().ToArray());
        var random = new Prng(1);
        for (int i = 0; i < 200; i++)
        {
            int rank = random.Below(members);
            store.RowsRead = 0;
            Assert.Equal(rank, blocks.Rank(Place(rank)));
            Assert.Equal(Place(rank), blocks.PlaceAt(rank));
            Assert.InRange(store.RowsRead, 4, 2 * maxRows);
            store.BytesWritten = 0;
            blocks.Remove(Place(rank));
            blocks.Save();
            blocks.Add(Place(rank));
            blocks.Save();
            Assert.InRange(store.BytesWritten, 1, members < 100_000 ? 2500 : 4000);
        }
    }

    // Equal scores and a long common prefix make long ends, so a few hundred members need several levels.
    [Theory]
    [InlineData(1, 120)]
    [InlineData(2, 600)]
    public void A_deep_tree_grows_and_shrinks_without_leaving_rows(ulong seed, int prefixBytes)
    {
        var random = new Prng(seed);
        var store = new CheckedStore(_redis.Machine);
        (Dataset data, Entry entry) = NewKey(store, FeatureLevel.Newest);
        var blocks = ScoreBlocks.Create(data, entry);
        var model = new List<byte[]>();
        int height = 0;
        for (int step = 0; step < 500 || model.Count > 0; step++)
        {
            byte[] place = [.. new byte[prefixBytes], .. Place(random.Below(10_000))];
            int at = model.BinarySearch(place, CheckedStore.ByBytes);
            if (at < 0 && (model.Count == 0 || random.Chance(step < 500 ? 9 : 1, 10)))
            {
                blocks.Add(place);
                model.Insert(~at, place);
            }
            else
            {
                at = random.Below(3) switch { 0 => 0, 1 => model.Count - 1, _ => random.Below(model.Count) };
                blocks.Remove(model[at]);
                model.RemoveAt(at);
            }

            if (model.Count > 0 && random.Chance(2, 3)) { continue; }
            byte[] body = blocks.Save().ToArray();
            (blocks, height) = (ScoreBlocks.Open(data, entry, body), Math.Max(height, body[2]));
            if (model.Count == 0) { continue; }
            at = random.Below(model.Count);
            Assert.Equal(at, blocks.Rank(model[at]));
            Assert.Equal(model[at], blocks.PlaceAt(at));
            Assert.Equal(model.Skip(at), Walk(model[at], ScorePlace.End, isReversed: false));
            Assert.Equal(model.Take(at).Reverse(), Walk([], model[at], isReversed: true));
        }

        Assert.InRange(height, 4, 12);
        Assert.Equal(1, store.Count);

        List<byte[]> Walk(byte[] from, byte[] to, bool isReversed)
        {
            var places = new List<byte[]>();
            using var walk = new ScoreWalk(blocks.OpenWalk(), sorted: null, from, to, isReversed);
            while (walk.Next()) { places.Add(walk.Place.ToArray()); }
            return places;
        }
    }

    [Fact]
    public void A_set_keeps_its_format_until_it_is_stored_again()
    {
        _redis.Level = FeatureLevel.FifthRelease;
        _redis.Do(["ZADD", "z", .. Enumerable.Range(0, 3000).SelectMany(static i => new[] { Text(i), $"m{i}" })]);
        _redis.Level = FeatureLevel.Newest;
        Steps.Run(_redis, ["ZADD z 5000 m0 => :0", "ZREMRANGEBYRANK z 10 1009 => :1000", "ZRANK z m0 => :1999"]);
        Assert.InRange(NeededLevel(), FeatureLevel.First, FeatureLevel.FifthRelease);
        Assert.Equal(":2000", _redis.Do("ZRANGESTORE z z 0 -1"));
        Assert.Equal(FeatureLevel.SixthRelease, NeededLevel());

        _redis.Level = FeatureLevel.FifthRelease; // It can fall after an election.
        Steps.Run(_redis, ["ZADD z 6000 m1 => :0", "ZREVRANK z m0 => :1"]);

        int NeededLevel() => _redis.Store.Records.Max(static row => DumpedRows.LevelOf(row.Key, row.Value));
    }

    [Theory]
    [InlineData("ZADD z 2000 m7")]
    [InlineData("ZREM z m7")]
    [InlineData("ZREVRANK z m7")]
    [InlineData("ZCOUNT z 100 2500")]
    [InlineData("ZRANGE z 1000 1009")]
    [InlineData("ZREVRANGE z 0 9")]
    [InlineData("ZREMRANGEBYSCORE z 5 5")]
    [InlineData("ZPOPMIN z")]
    public void Small_commands_on_a_large_set_open_no_cursor(string command)
    {
        _redis.Do(["ZADD", "z", .. Enumerable.Range(0, 3000).SelectMany(static i => new[] { Text(i), $"m{i}" })]);
        int cursors = _redis.Store.Cursors;
        _redis.Store.Lookups = [];
        Assert.DoesNotContain("ERR", _redis.Do(command), StringComparison.Ordinal);
        Assert.Equal(cursors, _redis.Store.Cursors);
        Assert.InRange(_redis.Store.Lookups.Count, 2, 12);
    }

    [Theory]
    [InlineData("ZRANK z m7")]
    [InlineData("ZRANGE z 0 9")]
    public void A_read_of_a_small_set_allocates_nothing_for_each_member(string command)
    {
        _redis.Do(["ZADD", "z", .. Enumerable.Range(0, 30).SelectMany(static i => new[] { Text(i), $"m{i}" })]);
        (StructureReader reader, Arguments words) = (_redis.OpenReader(), StructuresHarness.Words(command.Split(' ')));
        var reply = new ReplyWriter(new ByteWriter(1024));
        reader.Run(database: 0, words, reply);
        long before = GC.GetAllocatedBytesForCurrentThread();
        reader.Run(database: 0, words, reply);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2000); // The store copies the record.
    }

    // The expected figures are those of release 5, whose members apply the same entries during an upgrade.
    [Fact]
    public void Older_entries_read_and_write_the_same_rows_as_before()
    {
        (var random, var store) = (new Prng(1), new CountingStore());
        (Dataset data, Entry entry) = NewKey(store, FeatureLevel.FifthRelease);
        var blocks = ScoreBlocks.Create(data, entry);
        var members = new List<byte[]>();
        for (int step = 0; step < 6000; step++)
        {
            if (members.Count == 0 || random.Chance(step < 3000 ? 9 : 1, 10))
            {
                members.Add([.. Place((random.Below(100) * 10_000) + step), .. new byte[random.Below(700)]]);
                blocks.Add(members[^1]);
            }
            else
            {
                int at = random.Below(members.Count);
                blocks.Remove(members[at]);
                members.RemoveAt(at);
            }

            if (step % 3 == 0) { blocks = ScoreBlocks.Open(data, entry, blocks.Save().ToArray()); }
            if (step % 50 == 0 && members.Count > 0) { blocks.Rank(blocks.PlaceAt(random.Below(members.Count))); }
        }

        Assert.Equal((27_861, 2_620_745), (store.RowsRead, store.BytesWritten));
    }

    private static (Dataset Data, Entry Entry) NewKey(IStoreWriter store, int level)
    {
        var data = new Dataset(store, StateHead.New(1)) { Level = level };
        Entry entry = data.Open("z"u8.ToArray());
        entry.Renew(KeyType.SortedSet);
        entry.Head.Rows = data.Head.TakeRows(slot: 0);
        return (data, entry);
    }

    private static byte[] Place(int number)
    {
        var place = new ByteWriter(32);
        ScorePlace.Write(place, number, Encoding.ASCII.GetBytes(Text(number)));
        return place.ToArray();
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static List<string> Sorted(SortedDictionary<string, long> scores) => [.. scores.OrderBy(static pair => pair.Value).Select(static pair => pair.Key)];

    private static List<string> Members(string reply) => [.. reply.Split(' ').Where(static part => part[0] == 'm')];

    /// <summary>Counts what is read and written.</summary>
    private sealed class CountingStore : IStoreWriter
    {
        private readonly CheckedStore _store = new(new RedisMachine(new KeyCacheMemory(1024 * 1024, secret: 7)));

        public int RowsRead { get; set; }

        public int BytesWritten { get; set; }

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            RowsRead++;
            return _store.TryGet(key, out value);
        }

        public bool TryGetFirst(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            RowsRead++;
            return _store.TryGetFirst(prefix, from, out key, out value);
        }

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => new Cursor(this, _store.OpenCursor(lower, upper));

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            BytesWritten += key.Length + value.Length;
            _store.Put(key, value);
        }

        public void Delete(ReadOnlySpan<byte> key)
        {
            BytesWritten += key.Length;
            _store.Delete(key);
        }

        public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => _store.DeleteRange(lower, upper);

        private sealed class Cursor(CountingStore store, ICursor cursor) : ICursor
        {
            public bool IsValid => cursor.IsValid;

            public ReadOnlySpan<byte> Key => cursor.Key;

            public ReadOnlySpan<byte> Value => cursor.Value;

            public bool SeekFirst() => Counted(cursor.SeekFirst());

            public bool SeekLast() => Counted(cursor.SeekLast());

            public bool Seek(ReadOnlySpan<byte> key) => Counted(cursor.Seek(key));

            public bool SeekBefore(ReadOnlySpan<byte> key) => Counted(cursor.SeekBefore(key));

            public bool Next() => Counted(cursor.Next());

            public bool Previous() => Counted(cursor.Previous());

            public void Dispose() => cursor.Dispose();

            private bool Counted(bool isValid)
            {
                store.RowsRead++;
                return isValid;
            }
        }
    }
}
