using System.Text;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class BloomFilterTests
{
    private readonly StructuresHarness _redis = new();

    [Fact]
    public void Commands_reply_as_in_Redis() => Steps.Run(
        _redis,
        "BF.INSERT f NOCREATE ITEMS a => -ERR not found",
        "BF.RESERVE f 0.001 2 NONSCALING => +OK",
        "BF.RESERVE f 0.001 2 => -ERR item exists",
        "BF.MADD f a a b c d => *4 :1 :0 :1 -ERR non scaling filter is full",
        "BF.INFO f EXPANSION => *1 $-1",
        "COPY f g => :1",
        "DEL f => :1",
        "BF.MEXISTS g a c => *2 :1 :0",
        "BF.CARD g => :2",
        "TYPE g => +MBbloom--",
        "BF.RESERVE f 1e-9 1000000000 => -ERR a Bloom filter can have at most 512 MiB and 1024 sub-filters",
        "EXISTS f => :0");

    [Fact]
    public void A_filter_that_has_grown_and_was_copied_in_chunks_forgets_nothing()
    {
        string[] items = [.. Enumerable.Range(0, 4000).Select(static i => $"item{i}")];
        foreach (string[] some in items[..2000].Chunk(70)) { _redis.Do(["BF.MADD", "f", .. some]); }
        for (string cursor = "0"; _redis.Do($"BF.SCANDUMP f {cursor}") != "*2 :0 $0";)
        {
            string[] lines = Encoding.Latin1.GetString(_redis.LastReply).Split("\r\n", 4);
            cursor = lines[1][1..];
            Assert.Equal("+OK", _redis.Do("BF.LOADCHUNK", "g", cursor, lines[3][..^2]));
        }

        string[] found = _redis.Do(["BF.MEXISTS", "g", .. items]).Split(' ')[1..];
        Assert.DoesNotContain(":0", found[..2000]);
        Assert.InRange(found[2000..].Count(static reply => reply == ":1"), 0, 40);
        Assert.Equal("*1 :5", _redis.Do("BF.INFO g FILTERS"));
    }

    [Fact]
    public void A_command_that_exceeds_the_memory_limit_adds_nothing()
    {
        Steps.Run(_redis, "CONFIG SET command-memory-limit 1048576 => +OK", "BF.RESERVE f 0.001 100000000 => +OK");
        string reply = _redis.Do(["BF.MADD", "f", .. Enumerable.Range(0, 1000).Select(static i => $"item{i}")]);
        Assert.Contains("bytes of memory", reply, StringComparison.Ordinal);
        Steps.Run(_redis, "BF.CARD f => :0", "BF.EXISTS f item0 => :0");
    }
}
