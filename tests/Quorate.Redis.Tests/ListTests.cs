using System.Globalization;
using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class ListTests
{
    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("LRANGE l 1 3", "*3 $1 1 $1 2 $1 3")]
    [InlineData("RPOP l 2", "*2 $3 499 $3 498")]
    public void A_few_elements_of_a_large_list_need_no_cursor(string command, string reply)
    {
        _redis.Do(["RPUSH", "l", .. Enumerable.Range(0, 500).Select(static i => $"{i}")]);
        int cursors = _redis.Store.Cursors;
        Assert.Equal(reply, command.StartsWith('L') ? _redis.Read(command) : _redis.Do(command));

        // The undo log of a pop copies the removed range.
        Assert.Equal(command.StartsWith('L') ? 0 : 1, _redis.Store.Cursors - cursors);
    }

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("LPUSH l a b c => :3", "RPUSH l d => :4", "LRANGE l 0 -1 => *4 $1 c $1 b $1 a $1 d", "LRANGE l -2 10 => *2 $1 a $1 d", "LRANGE l 3 1 => *0", "LINDEX l -1 => $1 d", "LINDEX l 4 => $-1", "LLEN l => :4", "TYPE l => +list")]
    [InlineData("LPUSHX l a => :0", "RPUSHX l a => :0", "EXISTS l => :0", "RPUSH l a => :1", "LPUSHX l b => :2", "RPOP l => $1 a", "LPOP l => $1 b", "EXISTS l => :0", "LPOP l => $-1")]
    [InlineData("RPUSH l a b c d => :4", "LPOP l 0 => *0", "LPOP l 2 => *2 $1 a $1 b", "RPOP l 9 => *2 $1 d $1 c", "LPOP l 2 => *-1", "LPOP l -1 => -ERR value is out of range, must be positive", "LPOP l 1 2 => -ERR wrong number of arguments for 'lpop' command")]
    [InlineData("RPUSH l a b a c a => :5", "LREM l -2 a => :2", "LRANGE l 0 -1 => *3 $1 a $1 b $1 c", "LREM l 0 x => :0", "LSET l 1 z => +OK", "LSET l 3 z => -ERR index out of range", "LSET none 0 z => -ERR no such key", "LTRIM l 1 1 => +OK", "LRANGE l 0 -1 => *1 $1 z", "LTRIM l 5 9 => +OK", "EXISTS l => :0")]
    [InlineData("RPUSH l a c => :2", "LINSERT l BEFORE c b => :3", "LINSERT l after c d => :4", "LINSERT l after x d => :-1", "LINSERT none after x d => :0", "LINSERT l at x d => -ERR syntax error", "LRANGE l 0 -1 => *4 $1 a $1 b $1 c $1 d")]
    [InlineData("RPUSH l a b c a b a => :6", "LPOS l a => :0", "LPOS l a RANK 2 => :3", "LPOS l a RANK -1 COUNT 2 => *2 :5 :3", "LPOS l a COUNT 0 MAXLEN 4 => *2 :0 :3", "LPOS l x => $-1", "LPOS l x COUNT 1 => *0", "LPOS l a COUNT -1 => -ERR COUNT can't be negative")]
    [InlineData("RPUSH l a b c => :3", "RPOPLPUSH l l => $1 c", "LMOVE l m LEFT RIGHT => $1 c", "LMOVE l m RIGHT LEFT => $1 b", "LRANGE m 0 -1 => *2 $1 b $1 c", "RPOPLPUSH none m => $-1", "SET s 1 => +OK", "RPOPLPUSH l s => -WRONGTYPE Operation against a key holding the wrong kind of value", "LRANGE l 0 -1 => *1 $1 a")]
    [InlineData("RPUSH l a b c => :3", "LMPOP 2 none l LEFT COUNT 2 => *2 $1 l *2 $1 a $1 b", "LMPOP 1 none LEFT => *-1", "LMPOP 0 l LEFT => -ERR numkeys should be greater than 0", "LMPOP 1 l LEFT COUNT 0 => -ERR count should be greater than 0", "LMPOP 2 l LEFT => -ERR syntax error")]
    [InlineData("RPUSH l a b c d e => :5", "BLPOP none l 1 => *2 $1 l $1 a", "BRPOP l 0.5 => *2 $1 l $1 e", "BLMPOP 0 1 l RIGHT => *2 $1 l *1 $1 d", "BLMOVE l m LEFT LEFT 0 => $1 b", "BRPOPLPUSH l m 0 => $1 c", "BLPOP l -1 => -ERR timeout is negative", "BLPOP l x => -ERR timeout is not a float or out of range")]
    [InlineData("RPUSH l a => :1", "OBJECT ENCODING l => $8 listpack", "SET s 1 => +OK", "LPUSH s a => -WRONGTYPE Operation against a key holding the wrong kind of value", "BLPOP none s l 1 => -WRONGTYPE Operation against a key holding the wrong kind of value")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    [Fact]
    public void One_that_waits_answers_null_where_there_is_nothing()
    {
        Assert.Equal("*-1", _redis.Do("BLPOP a b 1"));
        Assert.Equal("*-1", _redis.Do("BLMPOP 1 1 a LEFT"));
        Assert.Equal("*-1", _redis.Do("BLMOVE a b LEFT LEFT 1"));
        Assert.Equal("*2 *-1 $-1", _redis.Transaction("BRPOP a 1", "BRPOPLPUSH a b 1"));
    }

    [Fact]
    public void Events_are_those_of_redis_in_its_order()
    {
        _redis.Do("RPUSH a 1 2 3");
        _redis.Do("LMOVE a b LEFT RIGHT");
        _redis.Do("LREM a 0 none");
        _redis.Do("LTRIM a 0 -1");
        _redis.Do("LPOP a 5");
        _redis.Do("RPOPLPUSH b b");
        Assert.Equal(["rpush 0:a", "rpush 0:b", "lpop 0:a", "ltrim 0:a", "lpop 0:a", "del 0:a", "lpush 0:b", "rpop 0:b"], _redis.Heard.Lines);
    }

    // Property: whatever the size of the list and of its elements, it answers as a list in memory does, and leaves nothing behind.
    [Theory]
    [InlineData(1, 20, 8)]
    [InlineData(2, 60, 40)]
    [InlineData(3, 500, 8)]
    [InlineData(4, 3000, 20)]
    [Trait("Category", "Slow")]
    public void A_list_answers_as_one_in_memory(ulong seed, int size, int elementBytes)
    {
        var random = new Prng(seed);
        var model = new List<string>();
        for (int step = 0; step < 3000; step++)
        {
            if (model.Count == 0) { Grow(random, model, size, elementBytes); }
            Change(random, model, elementBytes);
            int from = random.Below(model.Count + 1);
            Assert.Equal(Shown(model.Skip(from).Take(10)), _redis.Do($"LRANGE l {from} {from + 9}"));
            if (step % 500 == 0) { Assert.Equal(Shown(model), _redis.Do("LRANGE l 0 -1")); }
        }

        _redis.Do("DEL l");
        Assert.Equal(1, _redis.Store.Count);
    }

    private static string Shown(IEnumerable<string> elements)
    {
        string[] all = [.. elements];
        return $"*{all.Length} {string.Join(' ', all.Select(static element => $"${element.Length} {element}"))}".TrimEnd(' ');
    }

    private static string Element(Prng random, int bytes) =>
        random.Below(int.MaxValue).ToString(CultureInfo.InvariantCulture).PadLeft(1 + random.Below(bytes), 'x');

    private void Grow(Prng random, List<string> model, int size, int bytes)
    {
        model.AddRange(Enumerable.Range(0, size).Select(_ => Element(random, bytes)));
        Assert.Equal($":{size}", _redis.Do($"RPUSH l {string.Join(' ', model)}"));
    }

    private void Change(Prng random, List<string> model, int bytes)
    {
        int at = random.Below(model.Count);
        string old = model[at];
        string element = Element(random, bytes);
        switch (random.Below(100))
        {
            case < 10:
                model.Insert(0, element);
                Assert.Equal($":{model.Count}", _redis.Do($"LPUSH l {element}"));
                break;
            case < 20:
                model.Add(element);
                Assert.Equal($":{model.Count}", _redis.Do($"RPUSH l {element}"));
                break;
            case < 35:
                model.Insert(model.IndexOf(old), element);
                Assert.Equal($":{model.Count}", _redis.Do($"LINSERT l BEFORE {old} {element}"));
                break;
            case < 45:
                model[at] = element;
                Assert.Equal("+OK", _redis.Do($"LSET l {at} {element}"));
                break;
            case < 85:
                model.Remove(old);
                Assert.Equal(":1", _redis.Do($"LREM l 1 {old}"));
                break;
            case < 98:
                bool isHead = random.Below(2) == 0;
                Assert.Equal($"${(isHead ? model[0] : model[^1]).Length} {(isHead ? model[0] : model[^1])}", _redis.Do(isHead ? "LPOP l" : "RPOP l"));
                model.RemoveAt(isHead ? 0 : model.Count - 1);
                break;
            default:
                int cut = Math.Min(model.Count / 20, at);
                model.RemoveRange(0, cut);
                model.RemoveRange(model.Count - cut, cut);
                Assert.Equal("+OK", _redis.Do($"LTRIM l {cut} {-1 - cut}"));
                break;
        }
    }
}
