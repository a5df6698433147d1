using System.Security.Cryptography;
using System.Text;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class HyperLogLogTests
{
    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("PFADD h => :1", "PFADD h => :0", "PFCOUNT h => :0", "PFADD h a b c => :1", "PFADD h a b c => :0", "PFCOUNT h => :3", "TYPE h => +string", "PFCOUNT none => :0", "PFCOUNT none h => :3")]
    [InlineData("PFADD a 1 2 3 => :1", "PFADD b 3 4 5 => :1", "PFCOUNT a b => :5", "PFMERGE c a b => +OK", "PFCOUNT c => :5", "PFMERGE a => +OK", "PFCOUNT a => :3", "PFMERGE new => +OK", "PFCOUNT new => :0")]
    [InlineData("SET s foo => +OK", "PFADD s 1 => -WRONGTYPE Key is not a valid HyperLogLog string value.", "PFCOUNT none s => -WRONGTYPE Key is not a valid HyperLogLog string value.", "PFMERGE s none => -WRONGTYPE Key is not a valid HyperLogLog string value.")]
    [InlineData("PFADD h a => :1", "APPEND h x => :22", "PFCOUNT h => -INVALIDOBJ Corrupted HLL object detected", "PFADD h b => -INVALIDOBJ Corrupted HLL object detected", "PFMERGE c h => -INVALIDOBJ Corrupted HLL object detected")]
    [InlineData("PFADD h a => :1", "PFDEBUG ENCODING h => +sparse", "PFDEBUG TODENSE h => :1", "PFDEBUG TODENSE h => :0", "PFDEBUG ENCODING h => +dense", "STRLEN h => :12304", "PFCOUNT h => :1", "PFADD h a => :0", "PFDEBUG FOO h => -ERR Unknown PFDEBUG subcommand 'FOO'")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    // Length, estimate and digest of the registers that redis-server 7.0.15 has after the same elements.
    [Theory]
    [InlineData(1_000, 1897, 997, "a997aa82a94eec671e0ed75561526346d5d673a4")]
    [InlineData(100_000, 12304, 100_039, "4202c4ac74587d21b9bdf91b60bad36b93b06422")]
    public void Values_and_estimates_are_those_of_redis(int count, int length, int estimate, string digest)
    {
        for (int i = 0; i < count; i += 1000) { _redis.Do(["PFADD", "h", .. Enumerable.Range(i, 1000).Select(static n => $"element:{n}")]); }
        Assert.Equal($":{estimate}", _redis.Do("PFCOUNT h"));
        string value = _redis.Do("GET h");
        Assert.StartsWith($"${length} HYLL", value);
        byte[] registers = Encoding.Latin1.GetBytes(value[^(length - 16)..]);
#pragma warning disable CA5350 // The value was taken from a real server as its SHA-1.
        Assert.Equal(digest, Convert.ToHexStringLower(SHA1.HashData(registers)));
#pragma warning restore CA5350
    }

    [Fact]
    public void A_dense_value_has_the_same_bytes_and_estimates_as_one_that_is_rebuilt_from_all_registers()
    {
        _redis.Do("PFADD h");
        _redis.Do("PFDEBUG TODENSE h");
        for (int i = 0; i < 300; i++)
        {
            string before = _redis.Do("GET h");
            string reply = _redis.Do($"PFADD h {i} {i / 2} {i + 1000}");
            Assert.Equal(before == _redis.Do("GET h") ? ":0" : ":1", reply);
            Assert.Equal(":0", _redis.Do($"PFADD h {i}"));
            _redis.Do($"PFADD rebuilt {i} {i / 2} {i + 1000}");
            Assert.Equal(_redis.Do("PFCOUNT rebuilt none"), _redis.Do("PFCOUNT h"));
        }

        _redis.Do("PFDEBUG TODENSE rebuilt");
        Assert.Equal(_redis.Do("GET rebuilt"), _redis.Do("GET h"));
    }

    // A command with two elements rebuilds the value from all registers. Both values become dense on the way.
    [Fact]
    public void A_sparse_value_has_the_same_bytes_as_one_that_is_rebuilt_from_all_registers()
    {
        for (int i = 0; i < 1800; i++)
        {
            Assert.Equal(_redis.Do($"PFADD rebuilt {i} {i}"), _redis.Do($"PFADD h {i}"));
            Assert.Equal(_redis.Do("GET rebuilt"), _redis.Do("GET h"));
        }

        Assert.Equal("+dense", _redis.Do("PFDEBUG ENCODING h"));
    }

    [Fact]
    public void Adding_an_element_joins_the_runs_that_another_server_has_left_apart()
    {
        const string Value = "HYLL\u0001\0\0\0\0\0\0\0\0\0\0\0\u0080\u0082\u0080\0\u0040\0\u007f\u00f8";
        _redis.Do("SET", "h", Value);
        _redis.Do("SET", "rebuilt", Value);
        Steps.Run(_redis, ["PFADD h a => :1", "PFADD rebuilt a a => :1"]);
        Assert.Equal(_redis.Do("GET rebuilt"), _redis.Do("GET h"));
        Assert.Contains("\u0083\u0080", _redis.Do("GET h"), StringComparison.Ordinal);
    }

    [Fact]
    public void Adding_an_element_to_a_sparse_value_allocates_no_dense_one()
    {
        int next = 0;
        _redis.Do("PFADD h a");
        Assert.InRange(Allocated.By(() => _redis.Do($"PFADD h {next++}")), 0, 10_000);
    }

    // What Redis counted last stands in its values; here it is used until an element is added, and never written.
    [Fact]
    public void A_count_that_came_with_a_value_is_taken_until_the_value_changes()
    {
        _redis.Do("PFADD h a b c");
        _redis.Do("SETRANGE", "h", "8", "\u0007\0\0\0\0\0\0\0");
        Assert.Equal(":7", _redis.Do("PFCOUNT h"));
        _redis.Do("PFADD h d");
        Assert.Equal(":4", _redis.Do("PFCOUNT h"));
    }
}
