using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

public sealed class ChunkFormatTests
{
    private static readonly ChunkId Id = new(new(0x102, 3, 4, 5), 6);
    private static readonly ChunkHeader Header = ChunkHeader.For(Id, 2, ["123456789"u8.ToArray()]) with { Epoch = 7 };

    [Fact]
    public void The_name_and_the_header_of_a_file_never_change()
    {
        var bytes = new ByteWriter();
        Header.Write(bytes);
        Assert.Equal(
            "5143484b010102000000030000000000000004000000000000000506000000020700000009000000839206e3adfeaeed",
            Convert.ToHexStringLower(bytes.Written));
        Assert.Equal(Header.Bytes, bytes.Length);
        Assert.Equal("d/102-3-0000000000000004-5-6", ChunkFile.PathOf("d", Id));
        Assert.Equal(Id, ChunkFile.ParseName("102-3-0000000000000004-5-6"));
        Assert.All(["", "102-3-4-5-6", $"{Id}.new", $"{Id}-1"], static name => Assert.Null(ChunkFile.ParseName(name)));
    }

    [Fact]
    public void Every_flipped_bit_and_every_truncation_is_detected()
    {
        var bytes = new ByteWriter();
        Header.Write(bytes);
        bytes.Raw("123456789"u8);
        Assert.True(IsIntact(bytes.Written, Id));
        Assert.False(IsIntact(bytes.Written, Id with { Number = 7 }));
        for (int bit = 0; bit < 8 * bytes.Length; bit++)
        {
            byte[] damaged = bytes.ToArray();
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.False(IsIntact(damaged, Id));
            Assert.False(IsIntact(bytes.Written[..(bit / 8)], Id));
        }
    }

    [Fact]
    public void Block_checksums_depend_on_the_offset_but_not_on_the_buffers()
    {
        byte[] bytes = ChunkCluster.Bytes(200_000);
        var header = ChunkHeader.For(Id, 0, [bytes[..5], bytes[5..150_000], bytes[150_000..]]);
        Assert.Equal(bytes.Chunk(ChunkHeader.BlockBytes).Select(static block => Crc32C.Compute(block)), header.Blocks);
        Assert.Equal(Crc32C.Compute(bytes), header.Crc);
        Assert.Equal(bytes.Length, header.CountIntact(0, bytes));
        Assert.Equal(0, header.CountIntact(ChunkHeader.BlockBytes, bytes));
    }

    [Fact]
    public void A_mutated_frame_is_refused_or_within_the_limits()
    {
        byte[][] frames =
        [
            ChunkFrames.Write(new ChunkRequest(ChunkOperation.Write, new(3), Id, Header: Header)),
            ChunkFrames.Write(new ChunkRequest(ChunkOperation.Read, new(3), Id, 65_536, 131_072)),
            ChunkFrames.Write(new ChunkReport(ChunkStatus.Ok, new(4), Header, 9)),
        ];
        Assert.All(frames[..2], static one => Assert.Equal(one, ChunkFrames.Write(ChunkFrames.ReadRequest(one)!)));
        Assert.Equal(frames[2], ChunkFrames.Write(ChunkFrames.ReadReport(frames[2])!.Value));
        var random = new Prng(1);
        for (int i = 0; i < 30_000; i++)
        {
            byte[] frame = [.. frames[i % 3]];
            frame[random.Below(90)] ^= (byte)(1 + random.Below(255));
            Assert.Null(ChunkFrames.ReadRequest(frame));
            Assert.Null(ChunkFrames.ReadReport(frame));
            random.Fill(frame.AsSpan(random.Below(90), random.Below(12)));
            BitConverter.GetBytes(Crc32C.Compute(frame.AsSpan(..^4))).CopyTo(frame, frame.Length - 4);
            Assert.InRange(ChunkFrames.ReadReport(frame)?.Count ?? 0, 0, Header.Length);
            if (ChunkFrames.ReadRequest(frame) is not { } request) { continue; }
            Assert.InRange(request.Count, 0, ChunkHeader.MaxLength);
            Assert.True(request.Operation != ChunkOperation.Write || request.Header!.Id == request.Id);
            Assert.True(request.Operation != ChunkOperation.Read || request.Offset % ChunkHeader.BlockBytes == 0);
        }
    }

    private static bool IsIntact(ReadOnlySpan<byte> bytes, ChunkId id)
    {
        var disk = new SimDisk();
        disk.Put("chunk", bytes);
        using IFile file = disk.Open("chunk", OpenMode.Read);
        return ChunkFile.ReadHeader(file, id) is { } header && ChunkFile.IsIntact(file, header, new byte[16]);
    }
}
