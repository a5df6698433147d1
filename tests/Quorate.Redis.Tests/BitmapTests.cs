using System.Globalization;
using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class BitmapTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("SETBIT a 7 1 => :0", "SETBIT a 7 1 => :1", "GETBIT a 7 => :1", "GETBIT a 4294967295 => :0", "STRLEN a => :1", "SETBIT a 23 0 => :0", "STRLEN a => :3", "TYPE a => +string")]
    [InlineData("SETBIT a x 1 => -ERR bit offset is not an integer or out of range", "SETBIT a -1 1 => -ERR bit offset is not an integer or out of range", "SETBIT a 0 2 => -ERR bit is not an integer or out of range", "GETBIT a 4294967296 => -ERR bit offset is not an integer or out of range")]
    [InlineData("SET a foobar => +OK", "BITCOUNT a => :26", "BITCOUNT a 0 0 => :4", "BITCOUNT a 1 1 => :6", "BITCOUNT a 5 30 BIT => :17", "BITCOUNT a -6 -7 => :0", "BITCOUNT a 1 => -ERR syntax error", "BITCOUNT none 1 => -ERR syntax error")]
    [InlineData("SET a \u00FF\u00F0\0 => +OK", "BITPOS a 0 => :12", "BITPOS a 1 1 => :8", "BITPOS a 1 2 => :-1", "BITPOS a 0 8 10 BIT => :-1", "BITPOS none 0 => :0", "BITPOS none 1 => :-1", "BITPOS a 2 => -ERR The bit argument must be 1 or 0.")]
    [InlineData("SET a \u00FF\u00FF => +OK", "BITPOS a 0 => :16", "BITPOS a 0 0 => :16", "BITPOS a 0 0 -1 => :-1", "BITPOS a 0 2 => :-1")]
    [InlineData("SET a abcdef => +OK", "SET b AB => +OK", "BITOP AND c a b => :6", "GET c => $6 AB\0\0\0\0", "BITOP or c none a b => :6", "GET c => $6 abcdef", "BITOP XOR c a b => :6", "BITCOUNT c 0 1 => :2", "BITOP NOT c a => :6", "BITCOUNT c => :27", "BITOP NOT c none => :0", "EXISTS c => :0", "BITOP NOT c a b => -ERR BITOP NOT must be called with a single source key.", "BITOP NAND c a => -ERR syntax error")]
    [InlineData("BITFIELD a SET i8 0 -100 => *1 :0", "BITFIELD a GET i8 0 GET u8 0 GET u4 #1 GET u63 100 => *4 :-100 :156 :12 :0", "BITFIELD a INCRBY i5 100 1 GET u4 0 => *2 :1 :9", "STRLEN a => :14", "BITFIELD a => *0")]
    [InlineData("BITFIELD a OVERFLOW SAT SET u8 0 300 GET u8 0 => *2 :0 :255", "BITFIELD a OVERFLOW FAIL INCRBY u8 0 1 => *1 $-1", "BITFIELD a INCRBY u8 0 10 => *1 :9", "BITFIELD a SET u8 0 -1 GET i8 0 => *2 :9 :-1", "BITFIELD a OVERFLOW SAT INCRBY i64 0 -9223372036854775808 => *1 :-9223372036854775808")]
    [InlineData("BITFIELD a GET u64 0 => -ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.", "BITFIELD a OVERFLOW X => -ERR Invalid OVERFLOW type specified", "BITFIELD a SET u8 0 x => -ERR value is not an integer or out of range", "BITFIELD a SET u8 4294967296 1 => -ERR bit offset is not an integer or out of range", "EXISTS a => :0", "BITFIELD_RO a SET u8 0 1 => -ERR BITFIELD_RO only supports the GET subcommand", "BITFIELD_RO a GET u8 0 => *1 :0")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    [Fact]
    public void A_bitmap_of_an_older_entry_ends_at_16_mebibytes()
    {
        _redis.Level = FeatureLevel.ChunkedStrings - 1;
        Steps.Run(
            _redis, "SETBIT a 134217727 1 => :0", "STRLEN a => :16777216", "BITCOUNT a => :1",
            "BITPOS a 1 => :134217727", "SETBIT a 134217728 1 => -ERR bit offset is not an integer or out of range",
            "BITFIELD a SET u8 134217721 1 => -ERR bit offset is not an integer or out of range",
            "APPEND a x => -ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    }

    [Fact]
    public void Only_what_changes_a_value_is_told()
    {
        _redis.Do("SETBIT a 0 0");
        _redis.Do("SETBIT a 0 0");
        _redis.Do("BITFIELD a SET u8 0 0 OVERFLOW FAIL INCRBY u8 0 300");
        _redis.Do("BITFIELD b OVERFLOW FAIL SET u8 0 300"); // Makes room, and then writes nothing.
        Assert.Equal("$1 \0", _redis.Do("GET b"));
        _redis.Do("BITOP OR c a b");
        _redis.Do("BITOP OR c none");
        Assert.Equal(["setbit 0:a", "set 0:c", "del 0:c"], _redis.Heard.Lines);
    }

    // Property: any order of writes and questions is answered as by a row of booleans.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Bits_are_those_of_a_row_of_booleans(ulong seed)
    {
        const int Bits = 200;
        var prng = new Prng(seed);
        bool[] model = new bool[Bits];
        _redis.Do($"SETBIT a {Bits - 1} 0");
        for (int i = 0; i < 2000; i++)
        {
            int offset = prng.Below(Bits);
            int length = Math.Min(prng.Below(64) + 1, Bits - offset);
            switch (prng.Below(4))
            {
                case 0:
                    int bit = prng.Below(2);
                    Assert.Equal(model[offset] ? ":1" : ":0", _redis.Do($"SETBIT a {offset} {bit}"));
                    model[offset] = bit == 1;
                    break;
                case 1:
                    long value = unchecked((long)prng.Next());
                    Assert.Equal($"*1 :{Number(model, offset, length)}", _redis.Do($"BITFIELD a SET i{length} {offset} {value}"));
                    for (int j = 0; j < length; j++) { model[offset + j] = ((value >> (length - 1 - j)) & 1) == 1; }
                    break;
                case 2:
                    int expected = model.Skip(offset).Take(length).Count(static one => one);
                    Assert.Equal($":{expected}", _redis.Do($"BITCOUNT a {offset} {offset + length - 1} BIT"));
                    break;
                default:
                    int found = Array.IndexOf(model, true, offset, length);
                    Assert.Equal($":{found}", _redis.Do($"BITPOS a 1 {offset} {offset + length - 1} BIT"));
                    found = Array.IndexOf(model, false, offset, length);
                    Assert.Equal($":{found}", _redis.Do($"BITPOS a 0 {offset} {offset + length - 1} BIT"));
                    break;
            }
        }
    }

    private static string Number(bool[] model, int offset, int length)
    {
        long value = model[offset] ? -1 : 0;
        for (int i = 0; i < length; i++) { value = (value << 1) | (model[offset + i] ? 1L : 0L); }
        return value.ToString(CultureInfo.InvariantCulture);
    }
}
