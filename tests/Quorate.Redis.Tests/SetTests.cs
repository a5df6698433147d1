using System.Globalization;
using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class SetTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("SADD a x y x => :2", "SADD a x => :0", "SCARD a => :2", "SMEMBERS a => *2 $1 x $1 y", "SISMEMBER a x => :1", "SMISMEMBER a x z => *2 :1 :0", "SREM a x z => :1", "SREM a y => :1", "EXISTS a => :0", "SCARD a => :0", "SMEMBERS a => *0")]
    [InlineData("SADD a 1 2 => :2", "SMOVE a b 1 => :1", "SMOVE a b 1 => :0", "SMOVE a a 2 => :1", "SMOVE a b 2 => :1", "EXISTS a => :0", "SCARD b => :2", "SET s x => +OK", "SMOVE none s 1 => :0", "SMOVE b s 1 => -WRONGTYPE Operation against a key holding the wrong kind of value")]
    [InlineData("SADD a 1 2 3 => :3", "SADD b 2 3 4 => :3", "SINTERSTORE d a b => :2", "SCARD d => :2", "SUNIONSTORE a a b => :4", "SDIFFSTORE a a b => :1", "SMEMBERS a => *1 $1 1", "SINTERSTORE a a b => :0", "EXISTS a => :0", "SUNION none => *0")]
    [InlineData("SADD a 1 2 3 => :3", "SINTERCARD 2 a a => :3", "SINTERCARD 2 a a LIMIT 2 => :2", "SINTERCARD 1 a LIMIT 0 => :3", "SINTERCARD 0 a => -ERR numkeys should be greater than 0", "SINTERCARD 2 a => -ERR Number of keys can't be greater than number of args", "SINTERCARD 1 a LIMIT -1 => -ERR LIMIT can't be negative", "SINTERCARD 1 a LIMIT => -ERR syntax error")]
    [InlineData("SADD a 1 => :1", "SPOP a 0 => *0", "SPOP a -1 => -ERR value is out of range, must be positive", "SPOP a => $1 1", "SPOP a => $-1", "SPOP a 3 => *0", "SADD a 1 => :1", "SPOP a 3 => *1 $1 1", "EXISTS a => :0", "SRANDMEMBER a => $-1", "SRANDMEMBER a 1 => *0")]
    [InlineData("SET s x => +OK", "SADD s 1 => -WRONGTYPE Operation against a key holding the wrong kind of value", "SINTER none s => -WRONGTYPE Operation against a key holding the wrong kind of value", "SUNIONSTORE s none => :0", "EXISTS s => :0")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    // Goal: small and large sets, whichever is combined with which and stored over which, answer as sets do; nothing is left of them.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_commands_answer_as_sets_do(ulong seed)
    {
        var random = new Prng(seed);
        string[] names = ["a", "b", "large", "larger"];
        var sets = names.ToDictionary(static name => name, static _ => new SortedSet<string>(StringComparer.Ordinal));
        for (int i = 0; i < 300; i++)
        {
            string name = names[random.Below(names.Length)];
            SortedSet<string> set = sets[name];
            string[] some = [.. Enumerable.Range(0, random.Below(30) + 1).Select(_ => $"member:{random.Below(name.Length == 1 ? 20 : 300)}")];
            string[] sources = [.. Enumerable.Range(0, random.Below(3) + 1).Select(_ => names[random.Below(names.Length)])];
            int before = set.Count;
            switch (random.Below(6))
            {
                case 0 or 1:
                    set.UnionWith(some);
                    Assert.Equal(Integer(set.Count - before), _redis.Do(["SADD", name, .. some]));
                    break;
                case 2:
                    set.ExceptWith(some);
                    Assert.Equal(Integer(before - set.Count), _redis.Do(["SREM", name, .. some]));
                    break;
                case 3:
                    string[] popped = Members(_redis.Do($"SPOP {name} {random.Below(20)}"));
                    set.ExceptWith(popped);
                    Assert.Equal(before - popped.Length, set.Count);
                    break;
                default:
                    int kind = random.Below(3);
                    SortedSet<string> combined = Combine(kind, [.. sources.Select(source => sets[source])]);
                    string command = new[] { "SUNION", "SINTER", "SDIFF" }[kind];
                    Assert.Equal(combined, Members(_redis.Do([command, .. sources])));
                    Assert.Equal(Integer(combined.Count), _redis.Do([command + "STORE", name, .. sources]));
                    sets[name] = combined;
                    break;
            }

            Assert.Equal(sets[name], Members(_redis.Do($"SMEMBERS {name}")));
        }

        foreach (string name in names) { _redis.Do($"DEL {name}"); }
        Assert.Equal(1, _redis.Store.Count);
    }

    // Goal: a result larger than what is written at once is whole, also if it takes the place of one of its sources.
    [Fact]
    public void A_stored_result_is_whole_however_large_it_is()
    {
        foreach (int begin in (int[])[0, 1000]) { _redis.Do(["SADD", $"from{begin}", .. Enumerable.Range(begin, 2000).Select(static i => new string('x', 50) + i)]); }
        Assert.Equal(":3000", _redis.Do("SUNIONSTORE from0 from0 from1000"));
        Assert.Equal(":2000", _redis.Do("SINTERCARD 2 from0 from1000"));
        Assert.Equal(":1000", _redis.Do("SDIFFSTORE from0 from0 from1000"));
        Assert.Equal(":0", _redis.Do("SINTERCARD 2 from0 from1000"));
    }

    private static SortedSet<string> Combine(int kind, SortedSet<string>[] sources)
    {
        var result = new SortedSet<string>(sources[0], StringComparer.Ordinal);
        foreach (SortedSet<string> source in sources.Skip(1))
        {
            if (kind == 0) { result.UnionWith(source); }
            else if (kind == 1) { result.IntersectWith(source); }
            else { result.ExceptWith(source); }
        }

        return result;
    }

    private static string Integer(int value) => string.Create(CultureInfo.InvariantCulture, $":{value}");

    private static string[] Members(string reply) => [.. reply.Split(' ').Where(static part => part.StartsWith("member", StringComparison.Ordinal)).Order(StringComparer.Ordinal)];
}
