using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class StreamTests
{
    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, 2)]
    [InlineData(FeatureLevel.Newest, 1)]
    public void A_read_finds_the_last_entry_without_a_cursor(int level, int cursors)
    {
        _redis.Level = level;
        Steps.Run(_redis, ["XADD s 1 a 1 => $3 1-0", "XADD s 2 a 2 => $3 2-0"]);
        int before = _redis.Store.Cursors;
        Assert.Equal("*1 *2 $1 s *1 *2 $3 2-0 *2 $1 a $1 2", _redis.Do("XREAD STREAMS s 1"));
        Assert.Equal(cursors, _redis.Store.Cursors - before);
        Steps.Run(_redis, ["XSETID s 9 => +OK", "XREAD STREAMS s 2 => *-1"]);
    }

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("XADD s 1-1 a 1 a 2 => $3 1-1", "XADD s 1-* b 3 => $3 1-2", "XADD s 5 c 4 => $3 5-0", "XLEN s => :3", "XRANGE s - + COUNT 1 => *1 *2 $3 1-1 *4 $1 a $1 1 $1 a $1 2", "XRANGE s (1-1 1 => *1 *2 $3 1-2 *2 $1 b $1 3", "XREVRANGE s + (1-2 => *1 *2 $3 5-0 *2 $1 c $1 4", "XRANGE s - + COUNT 0 => *-1", "XRANGE none - + => *0", "TYPE s => +stream", "OBJECT ENCODING s => $6 stream")]
    [InlineData("XADD s 5-5 a 1 => $3 5-5", "XADD s 5-5 a 1 => -ERR The ID specified in XADD is equal or smaller than the target stream top item", "XADD s 0-0 a 1 => -ERR The ID specified in XADD must be greater than 0-0", "XADD s x a 1 => -ERR Invalid stream ID specified as stream command argument", "XADD s 6 a => -ERR wrong number of arguments for 'xadd' command", "XADD none NOMKSTREAM * a 1 => $-1", "XADD s 18446744073709551615-18446744073709551615 a 1 => $41 18446744073709551615-18446744073709551615", "XADD s * a 1 => -ERR The stream has exhausted the last possible ID, unable to add more items")]
    [InlineData("XADD s 1 a 1 => $3 1-0", "XADD s 2 a 1 => $3 2-0", "XADD s 3 a 1 => $3 3-0", "XDEL s 2 9 => :1", "XTRIM s MAXLEN 1 => :1", "XADD s MINID 4 4 a 1 => $3 4-0", "XLEN s => :1", "XTRIM s MAXLEN 0 => :1", "XLEN s => :0", "EXISTS s => :1", "XTRIM s MAXLEN -1 => -ERR The MAXLEN argument must be >= 0.", "XTRIM s MAXLEN 1 LIMIT 1 => -ERR syntax error, LIMIT cannot be used without the special ~ option", "XADD s 4 a 1 => -ERR The ID specified in XADD is equal or smaller than the target stream top item")]
    [InlineData("XADD s 1 a 1 => $3 1-0", "XREAD STREAMS s none 0 0 => *1 *2 $1 s *1 *2 $3 1-0 *2 $1 a $1 1", "XREAD BLOCK 1 STREAMS s $ => *-1", "XREAD STREAMS s t 0 => -ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.", "XREAD BLOCK x STREAMS s $ => -ERR timeout is not an integer or out of range", "XREAD COUNT 1 s 0 => -ERR syntax error")]
    [InlineData("XADD s 2 a 1 => $3 2-0", "XSETID s 1 => -ERR The ID specified in XSETID is smaller than the target stream top item", "XSETID s 9 ENTRIESADDED 7 => +OK", "XSETID none 1 => -ERR no such key", "XINFO STREAM s => *20 $6 length :1 $15 radix-tree-keys :1 $16 radix-tree-nodes :2 $17 last-generated-id $3 9-0 $20 max-deleted-entry-id $3 0-0 $13 entries-added :7 $23 recorded-first-entry-id $3 2-0 $6 groups :0 $11 first-entry *2 $3 2-0 *2 $1 a $1 1 $10 last-entry *2 $3 2-0 *2 $1 a $1 1", "XINFO STREAM none => -ERR no such key")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    [Theory]
    [InlineData(
        "XGROUP CREATE s g $ MKSTREAM ENTRIESREAD 4 MKSTREAM => "
        + "-ERR unknown subcommand or wrong number of arguments for 'CREATE'. Try XGROUP HELP.",
        "EXISTS s => :0")]
    [InlineData("XGROUP CREATE s g 0 => -ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.", "XGROUP CREATE s g $ MKSTREAM => +OK", "XGROUP CREATE s g 0 => -BUSYGROUP Consumer Group name already exists", "XADD s 1 a 1 => $3 1-0", "XREADGROUP GROUP g c STREAMS s > => *1 *2 $1 s *1 *2 $3 1-0 *2 $1 a $1 1", "XREADGROUP GROUP g c STREAMS s > => *-1", "XREADGROUP GROUP g c STREAMS s 0 => *1 *2 $1 s *1 *2 $3 1-0 *2 $1 a $1 1", "XACK s g 1 2 => :1", "XREADGROUP GROUP g c STREAMS s 0 => *1 *2 $1 s *0", "XPENDING s g => *4 :0 $-1 $-1 *-1", "XGROUP DESTROY s g => :1", "XREADGROUP GROUP g c STREAMS s > => -NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option")]
    [InlineData("XADD s 1 a 1 => $3 1-0", "XADD s 2 a 2 => $3 2-0", "XGROUP CREATE s g 0 => +OK", "XREADGROUP GROUP g c COUNT 9 STREAMS s > => *1 *2 $1 s *2 *2 $3 1-0 *2 $1 a $1 1 *2 $3 2-0 *2 $1 a $1 2", "XDEL s 1 => :1", "XREADGROUP GROUP g c STREAMS s 0 => *1 *2 $1 s *2 *2 $3 1-0 *-1 *2 $3 2-0 *2 $1 a $1 2", "XAUTOCLAIM s g d 0 0 => *3 $3 0-0 *1 *2 $3 2-0 *2 $1 a $1 2 *1 $3 1-0", "XPENDING s g => *4 :1 $3 2-0 $3 2-0 *1 *2 $1 d $1 1", "XPENDING s g - + 9 => *1 *4 $3 2-0 $1 d :0 :3", "XGROUP DELCONSUMER s g d => :1", "XPENDING s g - + 9 => *0")]
    [InlineData("XADD s 1 a 1 => $3 1-0", "XGROUP CREATE s g $ => +OK", "XCLAIM s g c 0 1 => *0", "XCLAIM s g c 0 1 FORCE JUSTID => *1 $3 1-0", "XCLAIM s g d 1000 1 => *0", "XCLAIM s g d 0 1 RETRYCOUNT 5 => *1 *2 $3 1-0 *2 $1 a $1 1", "XPENDING s g - + 9 d => *1 *4 $3 1-0 $1 d :0 :5", "XPENDING s g IDLE 1 - + 9 => *0", "XCLAIM s g d 0 1 FOO => -ERR Unrecognized XCLAIM option 'FOO'", "XCLAIM s x d 0 1 => -NOGROUP No such key 's' or consumer group 'x'", "XINFO CONSUMERS s x => -NOGROUP No such consumer group 'x' for key name 's'")]
    public void Groups_answer_as_those_of_redis_do(params string[] steps) => Steps.Run(_redis, steps);

    [Fact]
    public void A_group_knows_how_far_behind_it_is_unless_entries_are_gone_in_between()
    {
        for (int i = 1; i <= 5; i++) { _redis.Do($"XADD s {i} a {i}"); }
        _redis.Do("XGROUP CREATE s g 0");
        _redis.Do("XREADGROUP GROUP g c COUNT 2 STREAMS s >");
        Assert.EndsWith("$17 last-delivered-id $3 2-0 $12 entries-read :2 $3 lag :3", _redis.Do("XINFO GROUPS s"), StringComparison.Ordinal);
        _redis.Do("XDEL s 4");
        Assert.EndsWith("$12 entries-read :2 $3 lag $-1", _redis.Do("XINFO GROUPS s"), StringComparison.Ordinal);
        _redis.Do("XREADGROUP GROUP g c STREAMS s >");
        Assert.EndsWith("$12 entries-read :5 $3 lag :0", _redis.Do("XINFO GROUPS s"), StringComparison.Ordinal);
    }

    [Fact]
    public void Ids_never_go_back_whatever_the_clock_does()
    {
        _redis.UnixTime = 1000;
        Assert.Equal("$6 1000-0", _redis.Do("XADD s * a 1"));
        _redis.UnixTime = 900;
        Assert.Equal("$6 1000-1", _redis.Do("XADD s * a 1"));
        _redis.UnixTime = 1001;
        Assert.Equal("$6 1001-0", _redis.Do("XADD s * a 1"));
    }

    [Fact]
    public void A_pending_entry_is_idle_also_while_the_shard_is_down()
    {
        _redis.Do("XADD s 1 a 1");
        _redis.Do("XGROUP CREATE s g 0");
        _redis.Do("XREADGROUP GROUP g c STREAMS s >");
        _redis.UnixTime += 499;
        Assert.Equal("*3 $3 0-0 *0 *0", _redis.Do("XAUTOCLAIM s g d 500 0"));
        _redis.UnixTime++;
        Assert.Equal("*3 $3 0-0 *1 $3 1-0 *0", _redis.Do("XAUTOCLAIM s g d 500 0 JUSTID"));
    }

    [Fact]
    public void A_read_that_waits_finds_what_has_come_since_it_was_resolved()
    {
        _redis.Do("XADD s 1 a 1");
        Arguments resolved = StreamReads.Resolve(Words("XREAD BLOCK 0 STREAMS s none $ $"), _redis.OpenReader(), database: 0);
        string again = string.Join(' ', Enumerable.Range(0, resolved.Count).Select(i => Encoding.ASCII.GetString(resolved[i])));
        Assert.Equal("*-1", _redis.Do(again));
        _redis.Do("XADD s 2 a 2");
        _redis.Do("XADD none 1 a 3");
        Assert.Equal("*2 *2 $1 s *1 *2 $3 2-0 *2 $1 a $1 2 *2 $4 none *1 *2 $3 1-0 *2 $1 a $1 3", _redis.Do(again));
        Assert.Same(resolved, StreamReads.Resolve(resolved, _redis.OpenReader(), database: 0));
    }

    [Theory]
    [InlineData("BLPOP a b 1.5", 1500L)]
    [InlineData("BLMOVE a b LEFT LEFT 0", 0L)]
    [InlineData("BLMPOP 0.0001 1 a LEFT", 1L)]
    [InlineData("XREAD BLOCK 20 STREAMS s $", 20L)]
    [InlineData("XREADGROUP GROUP g BLOCK STREAMS s >", null)]
    [InlineData("XREADGROUP GROUP streams c BLOCK 7 STREAMS s >", 7L)]
    [InlineData("XREADGROUP GROUP block 5000 BLOCK 7 STREAMS s >", 7L)]
    [InlineData("XREAD STREAMS block 5", null)]
    [InlineData("BLPOP a x", null)]
    [InlineData("LPOP a", null)]
    public void The_door_is_told_how_long_a_command_waits(string line, long? milliseconds)
    {
        Arguments words = Words(line);
        Assert.Equal(milliseconds, WaitTime.Of(CommandTable.Find(words[0])!, words));
    }

    // A blocked command that moves to another member keeps only the time that is left.
    [Theory]
    [InlineData("BLPOP a b 60", 1500, 1500)]
    [InlineData("BLMPOP 60 1 a LEFT", -3, 1)]
    [InlineData("XREADGROUP GROUP block 5000 BLOCK 60000 STREAMS s >", 7, 7)]
    public void A_command_can_be_given_the_time_that_is_left(string line, long left, long expected)
    {
        Arguments words = Words(line);
        CommandSpec spec = CommandTable.Find(words[0])!;
        Assert.Equal(expected, WaitTime.Of(spec, WaitTime.With(spec, words, left)));
    }

    // Property: a stream answers as a sorted dictionary does, whatever is added, deleted and trimmed.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Slow")]
    public void A_stream_answers_as_a_sorted_dictionary(ulong seed)
    {
        var random = new Prng(seed);
        var model = new SortedDictionary<int, string>();
        int last = 0;
        for (int step = 0; step < 3000; step++)
        {
            int at = random.Below(last + 2);
            switch (random.Below(20))
            {
                case < 14:
                    model.Add(last += random.Below(3) + 1, $"v{step}");
                    _redis.Do($"XADD s {last} f v{step}");
                    break;
                case < 18:
                    Assert.Equal(model.Remove(at) ? ":1" : ":0", _redis.Do($"XDEL s {at}"));
                    break;
                case 18:
                    int most = Math.Max(0, model.Count - random.Below(30));
                    Assert.Equal($":{Drop(model, model.Keys.Take(model.Count - most))}", _redis.Do($"XTRIM s MAXLEN {most}"));
                    break;
                default:
                    int least = last - random.Below(500);
                    Assert.Equal($":{Drop(model, model.Keys.Where(id => id < least))}", _redis.Do($"XTRIM s MINID {Math.Max(0, least)}"));
                    break;
            }

            Assert.Equal(Shown(model.Where(entry => entry.Key >= at).Take(3)), _redis.Do($"XRANGE s {at} + COUNT 3"));
            Assert.Equal(Shown(model.Where(entry => entry.Key <= at).Reverse().Take(3)), _redis.Do($"XREVRANGE s {at} - COUNT 3"));
            Assert.Equal($":{model.Count}", _redis.Do("XLEN s"));
        }

        _redis.Do("DEL s");
        Assert.Equal(1, _redis.Store.Count);
    }

    // Property: what is pending, and for whom, is what was delivered, claimed and acknowledged; nothing is left when all are.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_group_keeps_account_of_what_is_pending(ulong seed)
    {
        var random = new Prng(seed);
        var owners = new SortedDictionary<int, string>();
        _redis.Do("XGROUP CREATE s g 0 MKSTREAM");
        int added = 0;
        int delivered = 0;
        for (int step = 0; step < 2000; step++)
        {
            string consumer = $"c{random.Below(4)}";
            int some = random.Below(delivered + 1);
            switch (random.Below(10))
            {
                case < 4:
                    _redis.Do($"XADD s {++added} a {added}");
                    break;
                case < 6:
                    int count = random.Below(5) + 1;
                    _redis.Do($"XREADGROUP GROUP g {consumer} COUNT {count} STREAMS s >");
                    for (; count > 0 && delivered < added; count--) { owners.Add(++delivered, consumer); }
                    break;
                case < 8:
                    Assert.Equal(owners.Remove(some) ? ":1" : ":0", _redis.Do($"XACK s g {some}"));
                    break;
                case 8:
                    string answer = _redis.Do($"XCLAIM s g {consumer} 0 {some} JUSTID");
                    Assert.Equal(owners.ContainsKey(some), answer != "*0");
                    if (owners.ContainsKey(some)) { owners[some] = consumer; }
                    break;
                default:
                    Assert.Equal($":{Drop(owners, owners.Where(owned => owned.Value == consumer).Select(static owned => owned.Key))}", _redis.Do($"XGROUP DELCONSUMER s g {consumer}"));
                    break;
            }

            if (step % 50 != 0) { continue; }
            string[] shown = _redis.Do("XPENDING s g - + 100000").Split(' ');
            Assert.Equal(owners.Select(static owned => $"{owned.Key}-0 {owned.Value}"), shown.Skip(1).Chunk(7).Select(static part => $"{part[2]} {part[4]}"));
            Assert.StartsWith($"*4 :{owners.Count} ", _redis.Do("XPENDING s g"), StringComparison.Ordinal);
        }

        _redis.Do("XGROUP DESTROY s g");
        Assert.Equal(added + 2, _redis.Store.Count); // The entries, the key, and the record of the databases.
    }

    private static Arguments Words(string line)
    {
        var words = new Arguments();
        words.Set([.. line.Split(' ').Select(Encoding.ASCII.GetBytes)]);
        return words;
    }

    private static int Drop(SortedDictionary<int, string> model, IEnumerable<int> gone)
    {
        int[] keys = [.. gone];
        foreach (int key in keys) { model.Remove(key); }
        return keys.Length;
    }

    private static string Shown(IEnumerable<KeyValuePair<int, string>> entries)
    {
        string[] all = [.. entries.Select(static entry => $" *2 ${$"{entry.Key}-0".Length} {entry.Key}-0 *2 $1 f ${entry.Value.Length} {entry.Value}")];
        return $"*{all.Length}{string.Concat(all)}";
    }
}
