using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class RdbReaderTests
{
    // Written by redis-server 7.0.15: a string, one that ends in 2033, a list in database 3, a library, and what it says of itself.
    private const string File =
        "524544495330303130fa0972656469732d76657206372e302e3135fa0a72656469732d62697473c040fa056374696d65c24041296bfa08757365642d6d656dc248e01500fa08616f662d62617365c000f5404423216c7561206e616d653d6c69620a72656469732e72656769737465725f66756e6374696f6e282766272c2066756e6374696f6e28292072657475726e203120656e6429fe00fb0201000161c001fc00204aa9d1010000000162c002fe03fb010012016c01020d0d0000000200817802817902ffff739f914cd32f5a87";

    private static readonly string Long = new('x', 3000);

    [Fact]
    public void A_file_of_redis_becomes_commands()
    {
        RdbReader reader = Open(Convert.FromHexString(File));
        Assert.Equal(["FUNCTION LOAD REPLACE", "RESTORE a 0", "RESTORE b 2000000000000", "RESTORE l 0"], Commands(reader).Select(static words => string.Join(' ', words[..3])));
        Assert.Equal((3, 3), (reader.Database, reader.Keys));
        Assert.Null(reader.Problem);
    }

    // Property: whatever a server has, small or in pieces, another one has the same after the commands of its file, and both are dumped to the same hash.
    [Theory]
    [InlineData(1, 1_000_000)]
    [InlineData(2, 300)]
    [InlineData(3, 20)]
    [Trait("Category", "Slow")]
    public void What_was_read_is_the_same(ulong seed, int mostWholeBytes)
    {
        var prng = new Prng(seed);
        var source = new StructuresHarness { UnixTime = 1_900_000_000_000 };
        var destination = new StructuresHarness { UnixTime = 1_900_000_000_000 };
        for (int i = 0; i < 1500; i++) { source.Do(Write(prng)); }
        source.Do("SET", "large", new string('v', 5_000_000));
        source.Do("PEXPIREAT list 1900000500000");
        source.Do("HPEXPIREAT hash 1900000500000 FIELDS 1 f1");
        source.Do("PFADD counted a b c");
        string[] keys = ["large", "string", "list", "set", "hash", "sorted", "stream", "counted"];
        var file = new ByteWriter();
        file.Raw("REDIS0012"u8);
        foreach (string key in keys)
        {
            if (key == "list")
            {
                file.U8(252);
                file.U64(1_900_000_500_000);
            }

            byte[] dump = Dump(source, key);
            file.U8(dump[0]);
            RdbOutput.String(file, Encoding.Latin1.GetBytes(key));
            file.Raw(dump.AsSpan()[1..^10]);
        }

        file.U8(255);
        file.U64(Crc64.Add(0, file.Written));
        RdbReader reader = Open(file.Written, mostWholeBytes);
        foreach (string[] words in Commands(reader)) { Assert.DoesNotContain("-ERR", destination.Do(words), StringComparison.Ordinal); }
        Assert.Null(reader.Problem);
        Assert.Equal(keys.Length, reader.Keys);
        foreach (string key in keys)
        {
            Assert.Equal((key, DumpHash.Of(Dump(source, key))), (key, DumpHash.Of(Dump(destination, key))));
            Assert.Equal(source.Do($"PEXPIRETIME {key}"), destination.Do($"PEXPIRETIME {key}"));
        }

        destination.Do("PFCOUNT counted");
        destination.Do("HSET hash f2 other");
        Assert.Equal(DumpHash.Of(Dump(source, "counted")), DumpHash.Of(Dump(destination, "counted")));
        Assert.NotEqual(DumpHash.Of(Dump(source, "hash")), DumpHash.Of(Dump(destination, "hash")));
    }

    [Fact]
    public void A_dump_of_any_size_becomes_commands()
    {
        var source = new StructuresHarness();
        source.Do("RPUSH", "list", Long, Long);
        byte[] dump = Dump(source, "list");
        var reader = RdbReader.OfDump(new Slow(dump).Read, "other"u8, 1_900_000_000_000);
        Assert.Equal(["RESTORE", "other", "1900000000000"], Assert.Single(Commands(reader))[..3]);
        Assert.Equal(DumpHash.Of(dump), DumpHash.Of(new Slow(dump).Read));
    }

    // Property: a file that was changed anywhere or cut short is found out, and nothing throws.
    [Fact]
    public void Damage_is_found()
    {
        byte[] file = Convert.FromHexString(File);
        var prng = new Prng(5);
        for (int i = 0; i < 3000; i++)
        {
            byte[] damaged = file[..(prng.Below(4) == 0 ? prng.Below(file.Length) : file.Length)];
            if (damaged.Length == file.Length) { damaged[prng.Below(file.Length - 8)] ^= (byte)(prng.Below(255) + 1); }
            RdbReader reader = Open(damaged);
            Commands(reader);
            Assert.NotNull(reader.Problem);
        }

        Assert.Equal("it is no RDB file", Problem("SQLite format 3"));
        Assert.Equal("a value of unknown type 24 stands before byte 10", Problem("VALKEY081\u0018"));
        Assert.Equal("a value of unknown type 99 stands before byte 10", Problem("REDIS0010c\u0001a"));
    }

    private static string? Problem(string file)
    {
        RdbReader reader = Open(Encoding.Latin1.GetBytes(file));
        Assert.False(reader.Next());
        return reader.Problem;
    }

    private static RdbReader Open(ReadOnlySpan<byte> file, int mostWholeBytes = 1_000_000) => new(new Slow(file.ToArray()).Read) { MostWholeBytes = mostWholeBytes };

    private static List<string[]> Commands(RdbReader reader)
    {
        var commands = new List<string[]>();
        while (reader.Next()) { commands.Add([.. Enumerable.Range(0, reader.Command.Count).Select(i => Encoding.Latin1.GetString(reader.Command[i]))]); }
        return commands;
    }

    private static byte[] Dump(StructuresHarness redis, string key)
    {
        redis.Do($"DUMP {key}");
        return redis.LastReply[(Array.IndexOf(redis.LastReply, (byte)'\n') + 1)..^2];
    }

    private static string Write(Prng prng)
    {
        int n = prng.Below(300);
        string value = prng.Below(3) == 0 ? $"{prng.Next()}" : new string('w', prng.Below(100) + 1);
        return prng.Below(8) switch
        {
            0 => $"SET string {value}",
            1 => $"RPUSH list {value}",
            2 => $"SADD set {value}",
            3 => $"HSET hash f{n} {value}",
            4 => $"ZADD sorted {n} {value}",
            5 => $"XADD stream * f {value} {(n % 3 == 0 ? "h" : "g")} 1",
            6 => $"XGROUP CREATE stream g{n % 4} 0",
            _ => $"XREADGROUP GROUP g{n % 4} c{n % 3} COUNT 2 STREAMS stream >",
        };
    }

    // Gives some bytes at a time, as connections do.
    private sealed class Slow(byte[] bytes)
    {
        private int _at;

        public int Read(Span<byte> to)
        {
            int count = Math.Min(Math.Min(to.Length, bytes.Length - _at), 7000);
            bytes.AsSpan(_at, count).CopyTo(to);
            _at += count;
            return count;
        }
    }
}
