using System.Text.RegularExpressions;
using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>A script can store any reply, so an entry below level 11 must see what its release showed it.</summary>
public sealed partial class LegacyEntryTests
{
    private const int Legacy = FeatureLevel.Redis8Replies - 1;

    // Each script is followed by the replies of the release with feature level 10 and of Redis 8.8.
    private const string Cases = """
        local ok, e = pcall(redis.call, 'incr', 'list') return type(e)
          legacy:  $5 table
          current: $6 string
        return {pcall(error, {err = 'E x'})}
          legacy:  *2 $-1 -E x
          current: *2 $-1 $3 E x
        return cjson.encode(redis.pcall('nosuch').ignore_error_stats_update)
          legacy:  $4 null
          current: $4 true
        return redis.error_reply('--a b\n').err
          legacy:  $4 a b\n
          current: $4 -a b
        return redis.sha1hex(nil)
          legacy:  -ERR user_script:1: bad argument #1 to 'sha1hex' (string expected, got nil)
          current: $40 da39a3ee5e6b4b0d3255bfef95601890afd80709
        return select(2, pcall(redis.log, 'x', 'a'))
          legacy:  $52 bad argument #1 to '?' (number expected, got string)
          current: $48 ERR First argument must be a number (log level).
        return pcall(redis.set_repl, 9)
          legacy:  :1
          current: $-1
        return pcall(redis.setresp, 2.5)
          legacy:  $-1
          current: :1
        return pcall(redis.acl_check_cmd, 'get')
          legacy:  :1
          current: $-1
        return pcall(function() return os.clock() >= 0 end)
          legacy:  $-1
          current: :1
        return select(2, pcall(function() return _G[true] end))
          legacy:  $76 user_script:1: Script attempted to access nonexistent global variable 'true'
          current: $83 user_script:1: Second argument to luaProtectedTableError must be a string or number
        return #select(2, pcall(assert, false, 'a\0b'))
          legacy:  :3
          current: :1
        return tonumber('a\0b', 16)
          legacy:  $-1
          current: :10
        return pcall(struct.unpack, 'cc0', '1a')
          legacy:  $-1
          current: :1
        return struct.pack('c0')
          legacy:  -ERR user_script:1: bad argument #2 to 'pack' (string expected, got no value)
          current: -ERR user_script:1: bad argument #2 to 'pack' (string expected, got nil)
        return type(cjson.decode_array_with_array_mt)
          legacy:  $3 nil
          current: $8 function
        return cjson.encode(setmetatable({}, {__is_cjson_array = true}))
          legacy:  $2 {}
          current: $2 []
        math.randomseed(7) return math.random(1000000)
          legacy:  :700577
          current: :266445
        error({})
          legacy:  -ERR Quorate.Redis.Machine.Lua.LuaTable
          current: -ERR unknown error
        error(true)
          legacy:  -ERR System.Object
          current: -ERR true
        redis.setresp(3) return false
          legacy:  $-1
          current: :0
        return {big_number = '1\n2'}
          legacy:  $3 1\n2
          current: $3 1 2
        return {double = 1e-7}
          legacy:  $5 1e-07
          current: $4 1e-7
        return redis.call('echo', 1e17)
          legacy:  $5 1e+17
          current: $18 100000000000000000
        return redis.call('echo', 1e23)
          legacy:  $5 1e+23
          current: $23 99999999999999990000000
        return redis.call('echo', 0.0006154)
          legacy:  $9 0.0006154
          current: $8 6.154e-4
        return redis.call('echo', tonumber('-0'))
          legacy:  $2 -0
          current: $1 0
        return redis.call('incrbyfloat', 'new', '6075.56')
          legacy:  $7 6075.56
          current: $22 6075.56000000000000005
        return redis.call('incrbyfloat', 'new', '1e25')
          legacy:  $26 10000000000000000905969664
          current: $26 10000000000000000000000000
        return redis.pcall('incrbyfloat', 'new', '1\0')
          legacy:  $1 1
          current: -ERR value is not a valid float
        return redis.call('hincrbyfloat', 'hash', 'f', '1000.1')
          legacy:  $6 1000.2
          current: $22 1000.19999999999999996
        return redis.call('zincrby', 'new', '-0', 'a')
          legacy:  $1 0
          current: $2 -0
        return redis.call('zincrby', 'new', '1e-7', 'a')
          legacy:  $5 1e-07
          current: $4 1e-7
        return redis.pcall('zadd', 'new', '1e-400', 'a')
          legacy:  :1
          current: -ERR value is not a valid float
        return redis.pcall('zadd', 'new', '0x1.8p1', 'a')
          legacy:  -ERR value is not a valid float
          current: :1
        return redis.pcall('zcount', 'zset', '(', '+inf')
          legacy:  -ERR min or max is not a float
          current: :1
        return redis.pcall('zrank', 'zset', 'a', 'withscore')
          legacy:  -ERR Wrong number of args calling Redis command from script
          current: *2 :0 $3 1.5
        return redis.pcall('zmpop', 1, 'zset', 'min', 'count', 0, 'x')
          legacy:  -ERR syntax error
          current: -ERR count should be greater than 0
        redis.call('zadd', 'new', 2^62, 'a') return redis.call('zscan', 'new', 0)
          legacy:  *2 $1 0 *2 $1 a $21 4.611686018427388e+18
          current: *2 $1 0 *2 $1 a $19 4611686018427387904
        redis.call('geoadd', 'new', 13.5, 38.25, 'a') return redis.call('geopos', 'new', 'a')
          legacy:  *1 *2 $20 13.50000053644180298 $20 38.25000054050880038
          current: *1 *2 $18 13.500000536441803 $16 38.2500005405088
        redis.call('rpush', 'new', '') return redis.pcall('sort', 'new')
          legacy:  *1 $0
          current: -ERR One or more scores can't be converted into double
        return redis.pcall('blmpop', '1\0', 1, 'new', 'left')
          legacy:  $-1
          current: -ERR timeout is not a float or out of range
        return redis.pcall('blpop', 'list', 0)
          legacy:  -ERR This Redis command is not allowed from script
          current: *2 $4 list $1 a
        return redis.pcall('lrem', 'list', '-9223372036854775808', 'a')
          legacy:  :1
          current: -ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807
        return redis.pcall('set', 'new', 'a', 'ex', 100, 'ex', 200)
          legacy:  -ERR syntax error
          current: +OK
        return redis.pcall('set', 'new', 'a', 'ex', 0, 'x')
          legacy:  -ERR invalid expire time in 'set' command
          current: -ERR syntax error
        return redis.pcall('getex', 'new', 'ex', 0)
          legacy:  -ERR invalid expire time in 'getex' command
          current: $-1
        return redis.pcall('expire', 'list', 'x', 'gt', 'lt')
          legacy:  -ERR value is not an integer or out of range
          current: -ERR GT and LT options at the same time are not compatible
        return redis.pcall('bitcount', 'new', 0)
          legacy:  :0
          current: -ERR syntax error
        return redis.pcall('bitpos', 'new', 1, 'x')
          legacy:  :-1
          current: -ERR value is not an integer or out of range
        return redis.pcall('lcs', 'list', 'list', 'x')
          legacy:  -ERR syntax error
          current: -ERR The specified keys must contain string values
        return redis.pcall('select', 2^32)
          legacy:  -ERR DB index is out of range
          current: -ERR value is out of range, value must between -2147483648 and 2147483647
        return redis.pcall('swapdb', 0, 2^32)
          legacy:  -ERR DB index is out of range
          current: -ERR invalid second DB index
        return redis.pcall('hscan', 'hash', 0, 'novalues')
          legacy:  -ERR syntax error
          current: *2 $1 0 *1 $1 f
        return redis.pcall('hscan', 'hash', 0, 'match', '')
          legacy:  *2 $1 0 *2 $1 f $3 0.1
          current: *2 $1 0 *0
        return redis.pcall('hexpire', 'hash', 100, 'fields', 1, 'f', 'nx')
          legacy:  -ERR The `numfields` parameter must match the number of arguments
          current: *1 :1
        return redis.pcall('httl', 'list', 'x', 1, 'f')
          legacy:  -ERR Mandatory argument FIELDS is missing or not at the right position
          current: -WRONGTYPE Operation against a key holding the wrong kind of value
        return redis.pcall('xread', 'streams', 'stream', '+')
          legacy:  -ERR Invalid stream ID specified as stream command argument
          current: *1 *2 $6 stream *1 *2 $3 5-1 *2 $1 f $1 v
        return redis.pcall('xread', 'block', 1, 'streams', 'stream', '$')
          legacy:  -ERR xread command is not allowed with BLOCK option from scripts
          current: $-1
        return redis.pcall('xread', 'streams', 'stream', 0, 0)
          legacy:  -ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified.
          current: -ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.
        redis.call('xreadgroup', 'group', 'g', 'c', 'streams', 'stream', '>') return #redis.call(unpack(ARGV))
          legacy:  :0
          current: :1
        redis.call('xclaim', 'stream', 'g', 'c', 0, '9-9') return #redis.call(unpack(ARGV))
          legacy:  :0
          current: :1
        redis.call('xautoclaim', 'stream', 'g', 'c', 0, 0) return #redis.call(unpack(ARGV))
          legacy:  :0
          current: :1
        redis.call('xgroup', 'createconsumer', 'stream', 'g', 'c') return #redis.call(unpack(ARGV))[1]
          legacy:  :6
          current: :8
        redis.call('xgroup', 'setid', 'stream', 'g', 0, 'entriesread', 9) return redis.call('xinfo', 'groups', 'stream')[1][12]
          legacy:  :-8
          current: :1
        redis.call('xdel', 'stream', '5-1') return redis.pcall('xsetid', 'stream', '4-1')
          legacy:  +OK
          current: -ERR The ID specified in XSETID is smaller than current max_deleted_entry_id
        """;

    private readonly StructuresHarness _redis = new();

    [Fact]
    public void One_machine_gives_each_entry_the_replies_of_its_level()
    {
        Assert.All(Cases.Split('\n', StringSplitOptions.TrimEntries).Chunk(3), lines =>
        {
            Assert.Equal(lines[1], "legacy:  " + Run(lines[0], Legacy));
            Assert.Equal(lines[2], "current: " + Run(lines[0], FeatureLevel.Redis8Replies));
        });
    }

    [Fact]
    public void Consumers_of_both_levels_report_when_they_were_last_active()
    {
        _redis.Level = Legacy;
        _redis.Do("XGROUP CREATE stream g 0 MKSTREAM");
        _redis.Do("XGROUP CREATECONSUMER stream g c");
        (_redis.Level, _redis.Clock) = (FeatureLevel.Redis8Replies, _redis.Clock + 7);
        Assert.EndsWith("idle :7 $8 inactive :7", _redis.Do("XINFO CONSUMERS stream g"));
        _redis.Do("XGROUP CREATECONSUMER stream g d");
        Assert.EndsWith("idle :0 $8 inactive :-1", _redis.Do("XINFO CONSUMERS stream g"));
        _redis.Do("XADD stream 1 f v");
        _redis.Do("XREADGROUP GROUP g d STREAMS stream >");
        _redis.Clock += 5;
        _redis.Do("XREADGROUP GROUP g d STREAMS stream >");
        Assert.EndsWith("idle :0 $8 inactive :5", _redis.Do("XINFO CONSUMERS stream g"));
    }

    [Fact]
    public void A_library_that_only_loads_by_the_legacy_rules_can_be_listed_and_deleted()
    {
        _redis.Level = Legacy;
        const string Code = "#!lua name=a\nredis.log(0/0, 'x') redis.register_function('f', function() return 1 end)";
        Assert.Equal("$1 a", _redis.Do("FUNCTION", "LOAD", Code));
        _redis.Level = FeatureLevel.Redis8Replies;
        Assert.EndsWith("functions *0", _redis.Do("FUNCTION LIST"));
        Assert.StartsWith("-ERR Invalid log level.", _redis.Do("FCALL f 0"));
        Assert.Equal("+OK", _redis.Do("FUNCTION DELETE a"));
    }

    [GeneratedRegex(" script: .*")]
    private static partial Regex Place();

    private string Run(string script, int level)
    {
        _redis.Level = level;
        Steps.Run(
            _redis, "FLUSHALL => +OK", "RPUSH list a => :1", "HSET hash f 0.1 => :1", "ZADD zset 1.5 a => :1",
            "XADD stream 5-1 f v => $3 5-1", "XGROUP CREATE stream g $ => +OK");
        string reply = _redis.Do("EVAL", script, "0", "xinfo", "consumers", "stream", "g");
        return Place().Replace(reply, "").Replace("\n", @"\n", StringComparison.Ordinal);
    }
}
