using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Chunked strings: what they cost, their limits, and the commands that do not know about chunks.</summary>
public sealed class LargeStringTests
{
    private const int Before = FeatureLevel.ChunkedStrings - 1;
    private const string ReturnsTooMuch = "-ERR a command can return at most 16 MiB of a string";
    private const string WritesTooMuch = "-ERR a command can write at most 16 MiB of a string";

    private static readonly string Large = string.Concat(Enumerable.Range(0, 120_000).Select(static i => $"{i}."));

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("SETBIT k 4000000 1")]
    [InlineData("SETBIT k 4294967295 1")]
    [InlineData("SETRANGE k 102399 abc")]
    [InlineData("APPEND k abc")]
    [InlineData("BITFIELD k INCRBY u16 819190 1 GET u8 0")]
    [InlineData("EVAL return(redis.call('setrange','k',5000,'x')) 0")]
    [InlineData("GETBIT k 4000000")]
    [InlineData("BITFIELD_RO k GET u8 4000000")]
    [InlineData("GETRANGE k 300000 302000")]
    [InlineData("BITCOUNT k 300000 302000")]
    [InlineData("BITPOS k 1 300000")]
    [InlineData("STRLEN k")]
    [InlineData("EXPIRE k 100")]
    [InlineData("PERSIST k")]
    [InlineData("RENAME k other")]
    [InlineData("MOVE k 1")]
    [InlineData("DEL k")]
    [InlineData("TYPE k")]
    [InlineData("EXISTS k")]
    [InlineData("OBJECT ENCODING k")]
    public void A_small_command_reads_and_writes_little_of_a_large_string(string command)
    {
        _redis.Do("SET", "k", Large, "EX", "1000");
        Assert.InRange(BytesOf(command), 1, 10 * 1024);
    }

    [Theory]
    [InlineData("SETBIT k 0 1")]
    [InlineData("APPEND k x")]
    [InlineData("EXPIRE k 100")]
    public void A_whole_string_of_an_older_release_is_converted_by_its_first_change(string command)
    {
        _redis.Level = Before;
        _redis.Do("SET", "k", Large);
        Assert.InRange(BytesOf("SETRANGE k 0 a"), Large.Length, long.MaxValue);
        _redis.Level = FeatureLevel.Newest;
        Assert.Equal(Bulk("a" + Large[1..]), _redis.Do("GET k"));
        _redis.Do(command);
        Assert.InRange(BytesOf("SETRANGE k 0 0"), 1, 10 * 1024);
        _redis.Restart();
        Assert.Equal(Bulk(Large), _redis.Read($"GETRANGE k 0 {Large.Length - 1}"));
    }

    [Fact]
    public void A_value_of_some_hundred_kilobytes_is_not_chunked()
    {
        _redis.Do("SET", "k", Large[..500_000]);
        _redis.Do("PERSIST k");
        Assert.Equal(3, _redis.Store.Count); // The key, its value, and the record of the group.
    }

    [Fact]
    public void A_sparse_bitmap_has_the_offsets_of_redis_and_stores_only_its_ones()
    {
        Steps.Run(
            _redis, "SETBIT a 4294967295 1 => :0", "SETBIT a 9 1 => :0", "STRLEN a => :536870912", "BITCOUNT a => :2",
            "BITPOS a 1 2 => :4294967295", "BITPOS a 0 -1 => :4294967288", "SETBIT b 4294967295 1 => :0",
            "BITOP AND c a b => :536870912", "BITCOUNT c => :1", "BITOP XOR a a b => :536870912", "BITCOUNT a => :1",
            "GETRANGE b -1 -1 => $1 \u0001", "BITFIELD b SET u8 4294967295 255 => *1 :128", "STRLEN b => :536870913",
            $"APPEND a x => -{Errors.TooLong}", $"SETRANGE a 536870912 x => -{Errors.TooLong}",
            $"SETBIT a 4294967296 1 => -{BitmapCommands.BadOffset}", "DEL b c => :2", "SETBIT a 9 0 => :1");
        Assert.Equal(2, _redis.Store.Count);
    }

    [Theory]
    [InlineData("GET k", ReturnsTooMuch)]
    [InlineData("MGET small k", ReturnsTooMuch)]
    [InlineData("GETRANGE k 0 16777216", ReturnsTooMuch)]
    [InlineData("GETDEL k", ReturnsTooMuch)]
    [InlineData("GETSET k x", ReturnsTooMuch)]
    [InlineData("GETEX k EX 10", ReturnsTooMuch)]
    [InlineData("SET k x GET", ReturnsTooMuch)]
    [InlineData("DUMP k", ReturnsTooMuch)]
    [InlineData("LCS k none", ReturnsTooMuch)]
    [InlineData("SORT list BY * ALPHA", ReturnsTooMuch)]
    [InlineData("SORT list BY nosort GET * STORE small", ReturnsTooMuch)]
    [InlineData("BITOP NOT small k", WritesTooMuch)]
    public void A_command_that_needs_too_much_of_a_string_is_refused_and_undoes_its_scope(string command, string error)
    {
        Steps.Run(_redis, "SETBIT k 200000000 1 => :0", "SET small 1 => +OK", "RPUSH list k => :1");
        string before = State();
        Assert.StartsWith(error, _redis.Do(command), StringComparison.Ordinal);
        string[] script = ["EVAL", "redis.call('del', 'small') redis.pcall(unpack(ARGV))", "0", .. command.Split(' ')];
        Assert.StartsWith(error, _redis.Do(script), StringComparison.Ordinal);
        Assert.StartsWith("-EXECABORT", _redis.Transaction("SETBIT k 5 1", command), StringComparison.Ordinal);
        _redis.IsAwaited = false;
        _redis.Do(command);
        Assert.Equal(before, State());
    }

    [Fact]
    public void Bitfield_and_bitop_are_bounded()
    {
        IEnumerable<string> steps = Enumerable.Range(0, 17_000).Select(static i => $"SET u8 #{i * 1024} 1");
        Assert.StartsWith(WritesTooMuch, _redis.Do($"BITFIELD k {string.Join(' ', steps)}"), StringComparison.Ordinal);
        _redis.Do("SET", "source", Large[..500_000]);
        _redis.Do("SET first x");
        string reply = _redis.Do(["BITOP", "AND", "k", "first", .. Enumerable.Repeat("source", 1100)]);
        Assert.StartsWith("-ERR BITOP can read at most 512 MiB", reply, StringComparison.Ordinal);
        Assert.Equal(":0", _redis.Do("EXISTS k"));
    }

    [Fact]
    public void Other_commands_read_a_chunked_string()
    {
        _redis.Do("SET", "k", Large);
        Steps.Run(
            _redis, "COPY k copy => :1", "SETRANGE k 0 x => :728890", "RPUSH list copy => :1",
            $"MGET copy => *1 {Bulk(Large)}", $"SORT list BY nosort GET * => *1 {Bulk(Large)}",
            "EVAL return(#redis.call('get','k')) 0 => :728890", "OBJECT ENCODING k => $3 raw", "SET s 1.x9 => +OK",
            "LCS copy s => $3 1.9", $"INCR k => -{Errors.NotAnInteger}", $"INCRBYFLOAT k 1 => -{Errors.NotAFloat}",
            "PFCOUNT k => -WRONGTYPE Key is not a valid HyperLogLog string value.", "PFADD h a => :1",
            "SETBIT h 4000000000 1 => :0", "PFADD h b => -INVALIDOBJ Corrupted HLL object detected");
        Assert.InRange(Number("MEMORY USAGE k"), Large.Length, Large.Length * 1.1);
        Assert.InRange(Number("MEMORY USAGE h"), 1, 2000);

        _redis.Do("DUMP copy");
        string dump = Encoding.Latin1.GetString(_redis.LastReply);
        Assert.Equal("+OK", _redis.Do("RESTORE", "k", "0", dump[(dump.IndexOf('\n') + 1)..^2], "REPLACE"));
        Assert.Equal(Bulk(Large), _redis.Do("GETDEL k"));
    }

    [Fact]
    public void The_journal_has_the_value_of_a_chunked_string_of_up_to_one_mebibyte()
    {
        _redis.Apply(ChangeJournal.Command(isTold: true));
        _redis.Do("SETRANGE k 20000 x");
        _redis.Do("SETRANGE k 2000000 x");
        using var changes = new ChangeJournal.Reader(_redis.Store, 0, 0);
        Assert.True(changes.MoveNext());
        Assert.Equal([.. new byte[20_000], (byte)'x'], changes.Value!.Value.ToArray());
        Assert.True(changes.MoveNext());
        Assert.Null(changes.Value);
    }

    [Theory]
    [InlineData("DEL k")]
    [InlineData("PEXPIRE k 1")]
    [InlineData("FLUSHDB")]
    [InlineData("CONFIG SET maxmemory 100000 maxmemory-policy volatile-lru")]
    public void Chunks_count_against_maxmemory_and_go_with_their_key(string command)
    {
        _redis.Do("CONFIG SET maxmemory 100mb");
        Steps.Run(_redis, "SELECT 1 => +OK", "SET other 1 => +OK", "SELECT 0 => +OK");
        _redis.Do("SET", "k", Large, "EX", "1000");
        _redis.Do("SET", "k", Large, "KEEPTTL");
        _redis.Do("SETRANGE", "k", "1000", new string('\0', 5000));
        _redis.Do("SETBIT k 100000000 1");
        long stored = _redis.Store.Records
            .Where(static row => row.Key[0] == 0x02)
            .Where(static row => StoreRows.RowsIn(row.Key) is null || StoreRows.KindIn(row.Key) != MemoryLimit.SizeKind)
            .Sum(static row => row.Key.Length + row.Value.Length);
        Assert.Equal(stored, MemoryLimit.Read(_redis.Store)!.Used);

        _redis.Do(command);
        _redis.Clock += 1000;
        _redis.Tick();
        _redis.Do("SET small 1");
        Assert.InRange(MemoryLimit.Read(_redis.Store)!.Used, 1, 100);
        Assert.DoesNotContain(_redis.Store.Records, static row => StoreRows.RowsIn(row.Key) is not null);
    }

    [Fact]
    public void A_replica_that_keeps_no_replies_splits_a_pipeline_at_the_same_command()
    {
        var batch = new CommandBatch();
        var words = new Arguments();
        for (int i = 0; i < 10; i++)
        {
            words.Set([[.. "GET"u8], [.. "k"u8]]);
            batch.Add(words);
            words.Set([[.. "INCR"u8], [.. "n"u8]]);
            batch.Add(words);
        }

        foreach (bool isAwaited in (bool[])[true, false])
        {
            Steps.Run(_redis, "FLUSHALL => +OK", "SETRANGE k 1499999 x => :1500000");
            _redis.IsAwaited = isAwaited;
            _redis.Apply(batch);
            Assert.Equal("$1 2", _redis.Read("GET n"));
        }
    }

    private static string Bulk(string value) => $"${value.Length} {value}";

    private double Number(string command) =>
        double.Parse(_redis.Do(command)[1..], System.Globalization.CultureInfo.InvariantCulture);

    private long BytesOf(string command)
    {
        long before = _redis.Store.BytesMoved;
        Assert.DoesNotMatch("^-", _redis.Do(command));
        return _redis.Store.BytesMoved - before;
    }

    private string State() => Convert.ToHexString(
        SHA256.HashData([.. _redis.Store.Records.SelectMany(static row => row.Key.Concat(row.Value))]));
}
