using System.Globalization;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Chunks;

/// <summary>Names, reads and checks chunk files. A replica has at most one file for a chunk.</summary>
public static class ChunkFile
{
    /// <summary>Ends the name of a repaired copy until it replaces the chunk's file.</summary>
    public const string TemporarySuffix = ".new";

    /// <summary>Returns the path of a chunk's file.</summary>
    public static string PathOf(string directory, ChunkId id) => $"{directory}/{id}";

    /// <summary>Returns the chunk that a file's name stands for, or null for any other name.</summary>
    public static ChunkId? ParseName(string name)
    {
        const NumberStyles Hex = NumberStyles.AllowHexSpecifier;
        if (name.Split('-') is not { Length: 5 } parts
            || !ushort.TryParse(parts[0], Hex, null, out ushort slot)
            || !uint.TryParse(parts[1], Hex, null, out uint epoch)
            || !ulong.TryParse(parts[2], Hex, null, out ulong run)
            || !ulong.TryParse(parts[3], Hex, null, out ulong counter)
            || !uint.TryParse(parts[4], Hex, null, out uint number))
        {
            return null;
        }

        var id = new ChunkId(new(slot, epoch, run, counter), number);
        return id.ToString() == name ? id : null;
    }

    /// <summary>Writes the header of a new file.</summary>
    public static void WriteHeader(IFile file, ChunkHeader header)
    {
        var bytes = new ByteWriter(header.Bytes);
        header.Write(bytes);
        file.Write(0, bytes.Written);
    }

    /// <summary>Reads the header. Returns null if it is damaged or belongs to another chunk.</summary>
    public static ChunkHeader? ReadHeader(IFile file, ChunkId id)
    {
        Span<byte> bytes = stackalloc byte[ChunkHeader.MaxBytes];
        return ChunkHeader.Read(bytes[..Read(file, 0, bytes)]) is { } header && header.Id == id ? header : null;
    }

    /// <summary>Reads whole blocks, and returns the number of bytes before the first damaged one.</summary>
    public static int ReadBlocks(IFile file, ChunkHeader header, int offset, Span<byte> buffer)
    {
        buffer = buffer[..Math.Clamp(header.Length - offset, 0, buffer.Length)];
        return header.CountIntact(offset, buffer[..Read(file, header.Bytes + offset, buffer)]);
    }

    /// <summary>True if all blocks are intact. The buffer must have room for at least one.</summary>
    public static bool IsIntact(IFile file, ChunkHeader header, Span<byte> buffer)
    {
        int offset = 0;
        while (offset < header.Length && ReadBlocks(file, header, offset, buffer) is > 0 and int count)
        {
            offset += count;
        }

        return offset == header.Length;
    }

    // An encrypted file is readable up to its first damaged page.
    private static int Read(IFile file, long offset, Span<byte> buffer)
    {
        try { return file.Read(offset, buffer); }
        catch (CorruptFileException damage) { return (int)Math.Clamp(damage.Offset - offset, 0, buffer.Length); }
    }
}
