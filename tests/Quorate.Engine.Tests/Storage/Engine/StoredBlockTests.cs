using System.Text;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

public sealed class StoredBlockTests
{
    // Goal: whatever is packed comes back.
    [Fact]
    public void What_is_packed_comes_back()
    {
        var random = new Prng(1);
        int shrunk = 0;
        for (int i = 0; i < 2000; i++)
        {
            byte[] bytes = Sample(random, i % 20 == 0 ? 200_000 : 3000);
            ByteWriter file = Pack(bytes, out BlockHandle handle);
            Assert.Null(Open(file.Written, handle, out byte[] same));
            Assert.True(same.AsSpan().SequenceEqual(bytes), $"sample {i} of {bytes.Length} bytes came back as another");
            if (handle.Length < bytes.Length / 2) { shrunk++; }
        }

        Assert.True(shrunk > 500, $"only {shrunk} of 2000 samples shrank to the half: the test sees few copies");
    }

    // Goal: what others packed is read: the first release with an encoder of its own, and liblz4 1.9.4's fast and thorough compressors.
    [Theory]
    [InlineData(
        "f00d2f72656769737472792f706f64732f64656661756c742f7765622d300100f009207b227068617365223a2252756e6e696e67222c226e6f6411005f6e30227d3b410009" +
        "4f3739313941000a1f3141000b5f313538333841000a1f3241000b5f323337353741000a0fc3000c5f333136373641000a0fc3000c5f333935393541000a0fc3000c5f3437" +
        "35313441000a0fc3000c5f353534333341000a0fc3000c5f363333353241000a0fc3000c5f373132373141000a0fc3000c0048021f3041000a0fc3000c4f383731308a020a" +
        "506e32227d3b")]
    [InlineData(
        "ff322f72656769737472792f706f64732f64656661756c742f7765622d3030303030207b227068617365223a2252756e6e696e67222c226e6f6465223a226e30227d3b4100" +
        "094f3739313941000a1f3141000b5f313538333841000a1f3241000b5f323337353741000a0fc3000c5f333136373641000a0fc3000c5f333935393541000a0fc3000c5f34" +
        "3735313441000a0fc3000c5f353534333341000a0fc3000c5f363333353241000a0fc3000c5f373132373141000a0fc3000c4f373931398a020b0fc3000c4f383731308a02" +
        "0a506e32227d3b")]
    [InlineData(
        "f00d2f72656769737472792f706f64732f64656661756c742f7765622d300100f009207b227068617365223a2252756e6e696e67222c226e6f6411005f6e30227d3b410009" +
        "4f3739313941000a1f3141000b5f313538333841000a1f3241000b5f3233373537c300295f3331363736c300295f3339353935c300295f3437353134c300295f3535343333" +
        "c300295f3633333532c300295f3731323731c300290048021f30c300294f383731308a020a506e32227d3b")]
    public void What_others_packed_is_read(string hex)
    {
        string text = string.Concat(Enumerable.Range(0, 12).Select(
            static i => $"/registry/pods/default/web-{i * 7919 % 100000:00000} {{\"phase\":\"Running\",\"node\":\"n{i % 3}\"}};"));
        var packed = new ByteWriter();
        packed.VarUInt((ulong)text.Length);
        packed.Raw(Convert.FromHexString(hex));
        Assert.Null(OpenAs(packed.ToArray(), StoredBlock.Compressed, out byte[] same));
        Assert.Equal(text, Encoding.UTF8.GetString(same));
    }

    // Goal: a block is packed alike whatever was packed before it, so that equal replicas write equal files.
    [Fact]
    public void What_was_packed_before_does_not_matter()
    {
        var random = new Prng(2);
        byte[][] samples = [.. Enumerable.Range(0, 100).Select(_ => Sample(random, 5000))];
        string[] forwards = [.. samples.Select(Hex)];
        string[] backwards = [.. samples.Reverse().Select(Hex)];
        Assert.Equal(forwards, backwards.Reverse());

        static string Hex(byte[] bytes) => Convert.ToHexString(Pack(bytes, out _).Written);
    }

    // Goal: no bytes make the reader throw or go on for ever, though their checksum is right, and what it accepts has the length that it names.
    [Fact]
    public void Damaged_input_is_refused_or_gives_other_bytes_of_the_same_length()
    {
        var random = new Prng(4);
        int refused = 0;
        for (int i = 0; i < 20_000; i++)
        {
            byte[] bytes = new byte[100 + random.Below(200)];
            bytes.AsSpan(random.Below(50)).Fill((byte)i);
            ByteWriter file = Pack(bytes, out BlockHandle handle);
            var reader = new ByteReader(file.Written);
            reader.VarUInt();
            byte[] packed = file.Written[reader.Offset..handle.Length].ToArray();
            switch (i % 4)
            {
                case 0: random.Fill(packed); break;
                case 1: packed = packed[..random.Below(packed.Length)]; break;
                case 2: packed[random.Below(packed.Length)] = 0xFF; break;
                default: packed[random.Below(packed.Length)] ^= (byte)(1 << random.Below(8)); break;
            }

            var damaged = new ByteWriter();
            int length = bytes.Length + random.Below(3) - 1;
            damaged.VarUInt((ulong)length);
            damaged.Raw(packed);
            if (OpenAs(damaged.ToArray(), StoredBlock.Compressed, out byte[] found) is not null) { refused++; }
            else { Assert.Equal(length, found.Length); }
        }

        Assert.True(refused > 10_000, $"only {refused} were refused");
    }

    // Goal: a block that says it is larger than its bytes can hold takes no memory; one that holds something else is told.
    [Fact]
    public void A_packed_block_that_lies_is_damage()
    {
        byte[] text = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("a record like the one before it;", 40)));
        ByteWriter file = Pack(text, out BlockHandle handle);
        Assert.True(handle.Length < text.Length / 4, $"{handle.Length} bytes");
        Assert.Null(Open(file.Written, handle, out byte[] same));
        Assert.Equal(text, same);

        var reader = new ByteReader(file.Written);
        reader.VarUInt();
        byte[] packed = file.Written[reader.Offset..handle.Length].ToArray();
        foreach ((ulong length, string words) in new (ulong, string)[] { (ulong.MaxValue, "says it has"), (int.MaxValue, "says it has"), ((ulong)text.Length + 1, "cannot be unpacked") })
        {
            var lie = new ByteWriter();
            lie.VarUInt(length);
            lie.Raw(packed);
            Assert.Contains(words, OpenAs(lie.ToArray(), StoredBlock.Compressed, out _), StringComparison.Ordinal);
        }

        Assert.Contains("kind 9", OpenAs(text, 9, out _), StringComparison.Ordinal);
        Assert.Contains("checksum", Open([.. file.Written[..^1], 0], handle, out _), StringComparison.Ordinal);
    }

    // Goal: what compression does not make smaller by an eighth is stored as it is.
    [Fact]
    public void What_does_not_shrink_stays_as_it_is()
    {
        byte[] bytes = new byte[4000];
        new Prng(6).Fill(bytes);
        ByteWriter file = Pack(bytes, out BlockHandle handle);
        Assert.Equal(bytes.Length, handle.Length);
        Assert.Equal(StoredBlock.Raw, file.Written[handle.Length]);
        Assert.True(file.Written[..handle.Length].SequenceEqual(bytes));
    }

    // A block with a right checksum around the bytes.
    private static string? OpenAs(byte[] bytes, byte kind, out byte[] found)
    {
        Span<byte> place = stackalloc byte[16];
        place.Clear();
        place[0] = 7;
        byte[] covered = [.. bytes, kind];
        var file = new ByteWriter();
        file.Raw(covered);
        file.U32(Crc32C.Append(Crc32C.Compute(place), covered));
        return Open(file.Written, new BlockHandle(0, bytes.Length), out found);
    }

    private static string? Open(ReadOnlySpan<byte> stored, BlockHandle handle, out byte[] found)
    {
        var block = new Block(stored.Length);
        stored.CopyTo(block.Span);
        string? defect = StoredBlock.VerifyAndDecode(ref block, 7, handle, TableFormat.CompressionVersion, pool: null);
        found = block.Span.ToArray();
        block.Release();
        return defect;
    }

    private static ByteWriter Pack(ReadOnlySpan<byte> bytes, out BlockHandle handle)
    {
        var file = new ByteWriter();
        handle = StoredBlock.Write(file, 7, 0, bytes, TableFormat.CompressionVersion, compresses: true);
        return file;
    }

    // Random bytes, runs, and repeats of earlier parts near and far, mixed.
    private static byte[] Sample(Prng random, int most)
    {
        byte[] bytes = new byte[random.Chance(1, 4) ? random.Below(30) : random.Below(most)];
        for (int at = 0; at < bytes.Length;)
        {
            Span<byte> part = bytes.AsSpan(at, Math.Min(bytes.Length - at, random.Chance(1, 10) ? random.Below(2000) + 1 : random.Below(40) + 1));
            switch (random.Below(4))
            {
                case 0: random.Fill(part); break;
                case 1: part.Fill((byte)random.Below(3)); break;
                default:
                    int from = at == 0 ? 0 : random.Below(at);
                    for (int i = 0; i < part.Length; i++) { part[i] = bytes[from + i]; }
                    break;
            }

            at += part.Length;
        }

        return bytes;
    }
}
