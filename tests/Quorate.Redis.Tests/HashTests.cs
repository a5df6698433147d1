using System.Globalization;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class HashTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("HSET h a 1 a 2 b 3 => :2", "HGET h a => $1 2", "HGET h c => $-1", "HMGET h a c b => *3 $1 2 $-1 $1 3", "HGETALL h => *4 $1 a $1 2 $1 b $1 3", "HLEN h => :2", "HKEYS h => *2 $1 a $1 b", "HVALS h => *2 $1 2 $1 3", "OBJECT ENCODING h => $8 listpack")]
    [InlineData("HSETNX h a 1 => :1", "HSETNX h a 2 => :0", "HEXISTS h a => :1", "HSTRLEN h a => :1", "HDEL h a b => :1", "EXISTS h => :0", "HGETALL h => *0", "HSTRLEN h a => :0", "HSET h a => -ERR wrong number of arguments for 'hset' command", "HMSET h a 1 b => -ERR wrong number of arguments for 'hmset' command", "HMSET h a 1 => +OK")]
    [InlineData("HINCRBY h n 5 => :5", "HINCRBY h n -7 => :-2", "HINCRBY h n x => -ERR value is not an integer or out of range", "HSET h s x => :1", "HINCRBY h s 1 => -ERR hash value is not an integer", "HINCRBY h n -9223372036854775807 => -ERR increment or decrement would overflow")]
    [InlineData("HINCRBYFLOAT h f 10.5 => $4 10.5", "HINCRBYFLOAT h f 0.1 => $4 10.6", "HSET h s x => :1", "HINCRBYFLOAT h s 1 => -ERR hash value is not a float", "HINCRBYFLOAT h f inf => -ERR value is NaN or Infinity", "HINCRBYFLOAT h f x => -ERR value is not a valid float")]
    [InlineData("SET s 1 => +OK", "HSET s a 1 => -WRONGTYPE Operation against a key holding the wrong kind of value", "HSCAN s x => -ERR invalid cursor", "HSCAN none 0 FOO => *2 $1 0 *0", "HSET h a 1 b 2 => :2", "HSCAN h 0 MATCH a* => *2 $1 0 *2 $1 a $1 1", "HSCAN h 0 COUNT 0 => -ERR syntax error")]
    [InlineData("HSET h a 1 => :1", "HRANDFIELD h => $1 a", "HRANDFIELD none => $-1", "HRANDFIELD none 2 => *0", "HRANDFIELD h 5 => *1 $1 a", "HRANDFIELD h -2 WITHVALUES => *4 $1 a $1 1 $1 a $1 1", "HRANDFIELD h 1 FOO => -ERR syntax error", "HRANDFIELD h -9223372036854775807 WITHVALUES => -ERR value is out of range")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    // Replies as redis-server 7.4 gives them.
    [Theory]
    [InlineData("HSET h a 1 b 2 => :2", "HEXPIRE h 10 FIELDS 2 a c => *2 :1 :-2", "HTTL h FIELDS 3 a b c => *3 :10 :-1 :-2", "HPTTL h FIELDS 1 a => *1 :10000", "HEXPIRETIME h FIELDS 1 a => *1 :1700000010", "HPEXPIRETIME h FIELDS 1 a => *1 :1700000010000")]
    [InlineData("HSET h a 1 b 2 => :2", "HEXPIRE h 10 XX FIELDS 1 a => *1 :0", "HEXPIRE h 10 NX FIELDS 1 a => *1 :1", "HEXPIRE h 5 GT FIELDS 2 a b => *2 :0 :0", "HEXPIRE h 5 LT FIELDS 2 a b => *2 :1 :1", "HPERSIST h FIELDS 2 a c => *2 :1 :-2", "HPERSIST h FIELDS 1 a => *1 :-1")]
    [InlineData("HSET h a 1 b 2 => :2", "HEXPIREAT h 1 FIELDS 1 a => *1 :2", "HEXPIRE h 0 FIELDS 1 b => *1 :2", "EXISTS h => :0", "HEXPIRE h 1 FIELDS 1 a => *1 :-2")]
    [InlineData("HEXPIRE h -1 FIELDS 1 a => -ERR invalid expire time, must be >= 0", "HEXPIRE h 99999999999 FIELDS 1 a => -ERR invalid expire time in 'hexpire' command", "HEXPIRE h 1 FIELD 1 a => -ERR unknown argument: FIELD", "HEXPIRE h 1 FIELDS 0 a => -ERR Parameter `numFields` should be greater than 0", "HTTL h FIELDS 2 a => -ERR The `numfields` parameter must match the number of arguments")]
    public void Fields_end_as_in_redis(params string[] steps) => Steps.Run(_redis, steps);

    [Fact]
    public void A_field_past_its_deadline_is_gone_for_every_command_and_the_last_takes_the_key_along()
    {
        _redis.Do("HSET h a 1 b 2");
        _redis.Do("HPEXPIRE h 100 FIELDS 1 a");
        _redis.Do("HPEXPIRE h 200 FIELDS 1 b");
        _redis.Clock += 100 + Expiry.Slack;
        _redis.Read(out bool hasMetExpired, "HLEN", "h");
        Assert.True(hasMetExpired);
        Assert.Equal(":1", _redis.Do("HLEN h"));
        Assert.Equal("hexpired 0:h", _redis.Heard.Lines[^1]);
        _redis.Read(out hasMetExpired, "HLEN", "h");
        Assert.False(hasMetExpired);
        _redis.Clock += 100;
        _redis.Tick();
        Assert.Equal("del 0:h", _redis.Heard.Lines[^1]);
        Assert.Equal(":0", _redis.Do("DBSIZE"));
        Assert.Equal(1, _redis.Store.Count);
    }

    [Fact]
    public void A_new_value_takes_the_end_of_a_field_away_and_a_changed_one_keeps_it()
    {
        _redis.Do("HSET h a 1 b 1");
        _redis.Do("HPEXPIRE h 100 FIELDS 2 a b");
        _redis.Do("HINCRBY h a 1");
        _redis.Do("HSET h b 2");
        Assert.Equal("*2 :100 :-1", _redis.Do("HPTTL h FIELDS 2 a b"));
    }

    // Goal: however many fields end at one time, others have their turn in between.
    [Fact]
    public void Fields_of_a_large_hash_end_in_pieces()
    {
        for (int i = 0; i < 2500; i++) { _redis.Do($"HSET h f{i} {i}"); }
        for (int i = 0; i < 2500; i += 100) { _redis.Do(["HPEXPIRE", "h", "50", "FIELDS", "100", .. Enumerable.Range(i, 100).Select(static j => $"f{j}")]); }
        _redis.Do("HSET h stays 1");
        _redis.Clock += 50 + Expiry.Slack;
        int before = _redis.Store.Count;
        _redis.Machine.ApplyTimer(new LogIndex(1_000_000), _redis.Clock, _redis.Store);
        Assert.InRange(_redis.Store.Count, before - 2100, before - 1900); // A field, and when it ends.
        _redis.Tick();
        Assert.Equal("*2 $5 stays $1 1", _redis.Do("HGETALL h"));
        Assert.Null(_redis.Machine.NextDeadline);
    }

    // Goal: hashes answer as a map does whose fields know when they end, small ones and large ones, also after a restart; and nothing is left of them.
    [Theory]
    [InlineData(1, 8)]
    [InlineData(2, 8)]
    [InlineData(3, 200)]
    [InlineData(4, 200)]
    public void Random_commands_answer_as_a_map_does(ulong seed, int fields)
    {
        var random = new Prng(seed);
        var map = new SortedDictionary<string, (string Value, long End)>(StringComparer.Ordinal);
        for (int i = 0; i < 3000; i++)
        {
            string field = $"f{random.Below(fields)}";
            string value = new('x', random.Below(20));
            bool isThere = map.TryGetValue(field, out (string Value, long End) old);
            switch (random.Below(8))
            {
                case 0 or 1 or 2:
                    Assert.Equal(isThere ? ":0" : ":1", _redis.Do("HSET", "h", field, value));
                    map[field] = (value, long.MaxValue);
                    break;
                case 3:
                    Assert.Equal(isThere ? ":1" : ":0", _redis.Do($"HDEL h {field}"));
                    map.Remove(field);
                    break;
                case 4:
                    int left = random.Below(300);
                    Assert.Equal(!isThere ? "*1 :-2" : left == 0 ? "*1 :2" : "*1 :1", _redis.Do($"HPEXPIRE h {left} FIELDS 1 {field}"));
                    if (isThere) { map[field] = (old.Value, _redis.Clock + left + (left > 0 ? Expiry.Slack : 0)); }
                    break;
                case 5:
                    Assert.Equal(!isThere ? "*1 :-2" : old.End == long.MaxValue ? "*1 :-1" : "*1 :1", _redis.Do($"HPERSIST h FIELDS 1 {field}"));
                    if (isThere) { map[field] = (old.Value, long.MaxValue); }
                    break;
                case 6:
                    _redis.Clock += random.Below(20);
                    if (random.Chance(1, 2)) { _redis.Tick(); }
                    break;
                default:
                    if (random.Chance(1, 10)) { _redis.Restart(); }
                    Assert.Equal(!isThere ? "$-1" : $"${old.Value.Length} {old.Value}".TrimEnd(' '), _redis.Do($"HGET h {field}"));
                    break;
            }

            foreach (string gone in map.Where(pair => pair.Value.End <= _redis.Clock).Select(static pair => pair.Key).ToList()) { map.Remove(gone); }
            if (i % 20 != 0) { continue; }
            Assert.Equal(string.Create(CultureInfo.InvariantCulture, $":{map.Count}"), _redis.Do("HLEN h"));
            string[] parts = _redis.Do("HKEYS h").Split(' ');
            Assert.Equal(map.Keys, parts.Where(static part => part[0] == 'f').Order(StringComparer.Ordinal));
        }

        _redis.Clock += 1000;
        _redis.Tick();
        Assert.Null(_redis.Machine.NextDeadline);
        _redis.Do("DEL h");
        Assert.Equal(1, _redis.Store.Count);
    }

    // Property: of a small and of a large collection every field is as likely as any other. 4.9 sigma: no seed of a fair choice is beyond it in practice.
    [Theory]
    [InlineData(20, "HRANDFIELD h")]
    [InlineData(500, "HRANDFIELD h")]
    [InlineData(500, "HRANDFIELD h 100")]
    [InlineData(500, "HRANDFIELD h -100")]
    [InlineData(1000, "HRANDFIELD h 5")]
    [Trait("Category", "Slow")]
    public void Fields_of_chance_are_all_as_likely(int fields, string command)
    {
        _redis.Do(["HSET", "h", .. Enumerable.Range(0, fields).SelectMany(static i => new[] { $"f{i}", "1" })]);
        var seen = new SortedDictionary<string, int>(StringComparer.Ordinal);
        int drawn = 0;
        while (drawn < 20 * fields)
        {
            foreach (string part in _redis.Do(command).Split(' ').Where(static part => part[0] == 'f'))
            {
                seen[part] = seen.GetValueOrDefault(part) + 1;
                drawn++;
            }
        }

        double expected = drawn / (double)fields;
        double chiSquare = (expected * (fields - seen.Count)) + seen.Values.Sum(count => (count - expected) * (count - expected) / expected);
        Assert.InRange(chiSquare, 0, fields + (4.9 * Math.Sqrt(2 * fields)));
    }
}
