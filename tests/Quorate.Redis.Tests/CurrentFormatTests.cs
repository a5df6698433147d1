using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The values of Redis 8.8, its modules and Valkey 9, without their versions and checksums.</summary>
public sealed class CurrentFormatTests
{
    // From RedisBloom, after BF.INSERT k CAPACITY 2 ITEMS a b c.
    private const string Filter =
        "07813016e5a289bef80402030202020502020202047b14ae47e17a743f020804e9862fb2350e2640024040020005080244208c10"
        + "52092102020204047b14ae47e17a643f0209044af7d49edef02840024040020005083800000700c00100020100";

    // From Redis 8.8, with one entry that XNACK has released.
    private const string Stream =
        "1b0110000000000000000100000000000000011d1d0000000a0001010001010181610200010201000100018162020401ff010101"
        + "010100000101016701010101000000000000000100000000000000010000000000000000010101633b23f9bda20100003b23f9bd"
        + "a201000000010000000000000001000000000000000140644064000000";

    // From Valkey 9.1.
    private const string Hash = "16020161c001826e08bea20100000162c002ffffffffffffffff";

    // CBOR by hand: an object with plain values, an array of 16-bit integers and one of 16-bit floats.
    private const string Document = "078145e25238df912c040514a1616186f5f621f93e00d84d42feffd85442662e00";

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData(Filter, 10, "BF.MEXISTS k a b c d", "*4 :1 :1 :1 :0")]
    [InlineData(Stream, 14, "XPENDING k g", "*4 :1 $3 1-1 $3 1-1 *1 *2 $0  $1 1")]
    [InlineData(Hash, 80, "HPEXPIRETIME k FIELDS 2 a b", "*2 :1798484553346 :-1")]
    [InlineData(Document, 14, "JSON.GET k .a", "$29 [true,null,-2,1.5,[-2],[0.1]]")]
    public void A_value_is_restored_from_its_feature_level_on(string hex, int version, string question, string reply)
    {
        byte[] value = Convert.FromHexString(hex);
        _redis.Level = FeatureLevel.Redis8Commands - 1;
        Assert.StartsWith("-ERR", Restore(value, version), StringComparison.Ordinal);
        _redis.Level = FeatureLevel.Redis8Commands;
        Assert.Equal(("+OK", reply), (Restore(value, version), _redis.Do(question)));
        Assert.Equal(DumpHash.Of(value)!.Value, DumpHash.Of(Dump(_redis)));

        using var file = new MemoryStream();
        foreach (ReadOnlyMemory<byte> piece in RdbExport.Write([_redis.OpenReader()])) { file.Write(piece.Span); }
        file.Position = 0;
        (RdbReader reader, StructuresHarness copy, CommandBatch batch) = (new(file.Read), new(), new());
        while (reader.Next()) { batch.Add(reader.Command); }
        copy.Apply(batch);
        Assert.Equal((null, reply), (reader.Problem, copy.Do(question)));
    }

    [Theory]
    [InlineData(Filter, 10)]
    [InlineData(Stream, 14)]
    [InlineData(Hash, 80)]
    [InlineData(Document, 14)]
    public void A_damaged_value_is_refused_or_usable(string hex, int version)
    {
        var random = new Prng(1);
        for (int i = 0; i < 3000; i++)
        {
            byte[] value = Convert.FromHexString(hex);
            for (int n = 0; n <= i % 3; n++) { value[random.Below(value.Length)] = (byte)random.Below(256); }
            if (Restore(value, version) != "+OK" || _redis.Do("EXISTS k") == ":0") { continue; }
            _redis.Do("BF.MADD k d e f g h i");
            Assert.NotNull(DumpHash.Of(Dump(_redis)));
        }
    }

    [Fact]
    public void A_filter_has_the_bytes_of_RedisBloom()
    {
        _redis.Do("BF.INSERT k CAPACITY 2 ITEMS a b c");
        Assert.Equal(Filter, Convert.ToHexStringLower(Dump(_redis).AsSpan(..^10)));
    }

    [Fact]
    public void The_comparison_of_documents_ignores_only_the_order_of_members()
    {
        ulong hash = DumpHash.OfJson("""{"a":[1,2],"b":3}"""u8);
        Assert.Equal(hash, DumpHash.OfJson("""{"b":3,"a":[1,2]}"""u8));
        Assert.NotEqual(hash, DumpHash.OfJson("""{"a":[2,1],"b":3}"""u8));
        Assert.NotEqual(hash, DumpHash.OfJson("""{"b":[1,2],"a":3}"""u8));
    }

    private static byte[] Dump(StructuresHarness redis)
    {
        redis.Do("DUMP k");
        return redis.LastReply[(Array.IndexOf(redis.LastReply, (byte)'\n') + 1)..^2];
    }

    private string Restore(byte[] value, int version)
    {
        var dump = new ByteWriter();
        dump.Raw(value);
        RdbOutput.Seal(dump, 0, version);
        return _redis.Do("RESTORE", "k", "0", Encoding.Latin1.GetString(dump.Written), "REPLACE");
    }
}
