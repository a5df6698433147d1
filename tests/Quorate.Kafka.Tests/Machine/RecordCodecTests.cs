using System.IO.Compression;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Records out of what clients have compressed. That real clients' bytes are read is shown with real clients.</summary>
public sealed class RecordCodecTests
{
    private static readonly byte[] Records = Encoding.UTF8.GetBytes(string.Join(' ', Enumerable.Range(0, 50_000)));

    public static TheoryData<int> Codecs => [0, 1, 2, 3, 4];

    [Theory]
    [MemberData(nameof(Codecs))]
    public void What_was_compressed_is_read(int codec)
    {
        byte[] packed = RecordCodec.Pack((BatchAttributes)codec, Records);
        Assert.True(codec == 0 || packed.Length < Records.Length);
        Assert.True(TryUnpack(codec, packed, out byte[] records));
        Assert.Equal(Records, records);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void What_cannot_be_read_is_no_accident(int codec)
    {
        Assert.False(TryUnpack(codec, "no such thing"u8.ToArray(), out _));
        if (codec == 5) { return; }
        byte[] packed = RecordCodec.Pack((BatchAttributes)codec, Records);
        Assert.False(TryUnpack(codec, packed[..(packed.Length / 2)], out byte[] part) && part.Length == Records.Length);
    }

    [Fact]
    public void A_few_bytes_do_not_become_a_gigabyte()
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            byte[] zeros = new byte[1024 * 1024];
            for (int i = 0; i < 70; i++) { gzip.Write(zeros); }
        }

        Assert.False(TryUnpack(1, packed.ToArray(), out _));
    }

    [Fact]
    public void Large_records_are_decompressed_without_doubling_their_buffer()
    {
        const int Length = 33 * 1024 * 1024;
        byte[] packed = RecordCodec.Pack((BatchAttributes)CompressionCodec.Gzip, new byte[Length]);
        var records = new ByteWriter();
        StreamError error = RecordCodec.Unpack(CompressionCodec.Gzip, packed, records, RecordCodec.MostBytes);
        Assert.Equal((StreamError.None, Length), (error, records.Length));
        Assert.InRange(records.Capacity, Length, Length + 1024);
    }

    private static bool TryUnpack(int codec, byte[] packed, out byte[] records)
    {
        byte[] batch = [.. new byte[BatchHeader.Bytes], .. packed];
        BatchHeader.Write(batch, new BatchHeader { Magic = 2, Attributes = (BatchAttributes)codec });
        Assert.True(BatchHeader.TryRead(batch, out BatchHeader header));
        bool isRead = RecordCodec.TryUnpack(header, batch, out ReadOnlySpan<byte> unpacked);
        records = unpacked.ToArray();
        return isRead;
    }
}
