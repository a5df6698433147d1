using System.Buffers.Binary;
using System.Globalization;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class KeyTests
{
    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("SET a 1 => +OK", "DEL a a b => :1", "EXISTS a => :0", "SET a 1 => +OK", "RENAME a b => +OK", "RENAME a b => -ERR no such key", "GET b => $1 1", "SET a 2 => +OK", "RENAMENX a b => :0", "RENAMENX a c => :1")]
    [InlineData("EXPIRE a 10 => :0", "SET a 1 => +OK", "EXPIRE a 10 => :1", "TTL a => :10", "EXPIRE a 5 GT => :0", "EXPIRE a 20 GT => :1", "EXPIRE a 30 NX => :0", "PERSIST a => :1", "PERSIST a => :0", "EXPIRE a 10 GT => :0", "EXPIRE a 10 LT => :1")]
    [InlineData("SET a 1 => +OK", "EXPIREAT a 1700000010 => :1", "EXPIRETIME a => :1700000010", "PEXPIRETIME a => :1700000010000", "TTL a => :10", "EXPIRE a -1 => :1", "TTL a => :-2", "EXPIRE a 10 NX XX => -ERR NX and XX, GT or LT options at the same time are not compatible")]
    [InlineData("SET a 1 => +OK", "MOVE a 3 => :1", "EXISTS a => :0", "SELECT 3 => +OK", "GET a => $1 1", "MOVE a 3 => -ERR source and destination objects are the same", "SELECT 16 => -ERR DB index is out of range", "SWAPDB 0 3 => +OK", "DBSIZE => :0", "SELECT 0 => +OK", "GET a => $1 1")]
    [InlineData("SET a 1 EX 10 => +OK", "COPY a b => :1", "TTL b => :10", "COPY a b => :0", "COPY a b REPLACE => :1", "COPY a a => -ERR source and destination objects are the same", "COPY a a DB 1 => :1", "COPY none c => :0")]
    [InlineData("SET a 1 => +OK", "SELECT 1 => +OK", "SET b 1 => +OK", "FLUSHDB => +OK", "DBSIZE => :0", "SELECT 0 => +OK", "DBSIZE => :1", "FLUSHALL => +OK", "DBSIZE => :0", "RANDOMKEY => $-1", "SET c 1 => +OK", "RANDOMKEY => $1 c")]
    [InlineData("SET a 12 => +OK", "OBJECT ENCODING a => $3 int", "SET a x => +OK", "OBJECT ENCODING a => $6 embstr", "OBJECT REFCOUNT a => :1", "OBJECT ENCODING none => $-1", "SCAN x => -ERR invalid cursor", "SCAN 0 COUNT 0 => -ERR syntax error", "SCAN 0 TYPE string => *2 $1 0 *1 $1 a")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    // Goal: what is there all the time is returned, whatever comes and goes meanwhile, and a page is no larger than asked for.
    [Fact]
    public void Scan_returns_every_key_that_stays_while_others_come_and_go()
    {
        for (int i = 0; i < 1000; i++) { _redis.Do($"SET stays{i} 1"); }
        var seen = new HashSet<string>();
        string cursor = "0";
        int pages = 0;
        do
        {
            string[] parts = _redis.Read($"SCAN {cursor} COUNT 10 MATCH stays*").Split(' ');
            cursor = parts[2];
            Assert.True(ulong.Parse(cursor, CultureInfo.InvariantCulture) < 1UL << 53);
            Assert.InRange(parts.Count(static part => part.StartsWith("stays", StringComparison.Ordinal)), 0, 11);
            seen.UnionWith(parts.Where(static part => part.StartsWith("stays", StringComparison.Ordinal)));
            _redis.Do($"SET comes{pages} 1");
            _redis.Do($"DEL comes{pages - 3}");
            pages++;
        }
        while (cursor != "0");
        Assert.Equal(1000, seen.Count);
        Assert.InRange(pages, 90, 200);
    }

    [Fact]
    public void A_transaction_is_dropped_if_a_watched_key_was_touched()
    {
        _redis.Do("SET a 1");
        var seen = _redis.ChangeOf("a");
        Assert.Equal("*2 +OK :3", _redis.TransactionIf("a", seen, "SET a 2", "INCR a"));
        Assert.Equal("*-1", _redis.TransactionIf("a", seen, "SET a 9"));
        seen = _redis.ChangeOf("a");
        _redis.Do("SET a 3"); // The same value.
        Assert.Equal("*-1", _redis.TransactionIf("a", seen, "SET a 9"));
        _redis.Do("WATCH none");
        seen = _redis.ChangeOf("none");
        _redis.Do("DEL none");
        Assert.Equal("*1 +OK", _redis.TransactionIf("none", seen, "SET a 9"));
        Assert.Equal("$1 9", _redis.Do("GET a"));
    }

    [Fact]
    public void A_flushed_database_gives_back_its_rows_in_pieces()
    {
        _redis.Do("SELECT 2");
        _redis.Do("SET stays 1");
        _redis.Do("SELECT 0");
        for (int i = 0; i < 3000; i++) { _redis.Do($"SET k{i} 1"); }
        _redis.Do("FLUSHDB");
        Assert.Equal(":0", _redis.Do("DBSIZE"));
        Assert.Equal("*2 $1 0 *0", _redis.Do("SCAN 0"));
        _redis.Tick();
        Assert.Equal(2, _redis.Store.Count);
    }

    // Goal: what has ended stays in the engine's files for a while. Whoever looks for what ends next does not pass all of that each time.
    [Fact]
    public void Keys_and_fields_that_have_ended_do_not_hold_up_those_that_end_later()
    {
        const int Count = 300;
        for (int i = 0; i < 2000; i++) { _redis.Do($"HSET h field{i} value"); }
        for (int i = 0; i < Count; i++) { _redis.Do($"HPEXPIRE h {10 * (i + 1)} FIELDS 1 field{i}"); }
        _redis.Clock += Expiry.Slack;
        _redis.Store.Deleted = new(CheckedStore.ByBytes);
        for (int i = 0; i < Count; i++)
        {
            _redis.Do($"SET k{i} v PX {25 - Expiry.Slack}");
            _redis.Clock += 10;
            _redis.Tick();
        }

        Assert.Equal($":{2000 - Count}", _redis.Do("HLEN h"));
        Assert.Equal(":3", _redis.Do("DBSIZE"));
        Assert.InRange(_redis.Store.Deleted.Count, 3 * Count, int.MaxValue);
        Assert.InRange(_redis.Store.SteppedOver, 1, 10 * Count);
    }

    [Fact]
    public void Times_and_places_at_the_end_of_all_numbers_are_answered()
    {
        Assert.Equal("+OK", _redis.Do("SET k v PXAT 9223372036854775807"));
        Assert.Equal(":9223372036854776", _redis.Do("EXPIRETIME k"));
        Assert.StartsWith(":", _redis.Do("TTL k"), StringComparison.Ordinal);
        _redis.Do("ZADD z 1 a 2 b");
        Assert.Equal(":0", _redis.Do("ZRANGESTORE d z 2 3 BYSCORE LIMIT 9223372036854775807 1"));
    }

    // Goal: a pipeline of short commands that write much is done in parts, so that no member has to hold all of it at once.
    [Fact]
    public void A_batch_that_is_too_much_work_is_parted()
    {
        var batch = new CommandBatch();
        var words = new Arguments();
        _redis.Level = FeatureLevel.ChunkedStrings - 1; // Each of these commands rewrites the whole string.
        words.Set("SETRANGE"u8.ToArray(), "k"u8.ToArray(), "10000000"u8.ToArray(), "x"u8.ToArray());
        for (int i = 0; i < 20; i++) { batch.Add(words); }
        int parts = 0;
        for (; batch.Count > 0; parts++)
        {
            byte[] reply = _redis.Apply(batch);
            batch.Skip((reply[0] & CommandBatch.Part) == 0 ? batch.Count : BinaryPrimitives.ReadInt32LittleEndian(reply.AsSpan(^4..)));
        }

        Assert.InRange(parts, 5, 20);
        Assert.Equal(":10000001", _redis.Do("STRLEN k"));
    }
}
