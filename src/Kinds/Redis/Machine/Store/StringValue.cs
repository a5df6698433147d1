using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Reads a string in any of its stored forms. It is valid until something is written.</summary>
/// <remarks>
/// A <em>whole</em> string is the body of its key's record, or a <see cref="DetachedValue"/>. A <em>chunked</em> string
/// has an empty body, its length in <see cref="KeyHead.Count"/>, and a row <c>'b' index u32</c> for each chunk. A row
/// omits the trailing zeros of its chunk, and a chunk of zeros has no row.
/// </remarks>
internal readonly ref struct StringValue
{
    /// <summary>The size of a chunk. It is part of the stored format.</summary>
    public const int ChunkBytes = 1024;

    /// <summary>The longest string that is stored whole when a command writes all of it.</summary>
    public const int MaxWholeBytes = 512 * 1024;

    private const byte Kind = (byte)'b';
    private const string TooLongToReturn =
        "ERR a command can return at most 16 MiB of a string: read it in parts with GETRANGE";

    /// <summary>Opens the string of a key. An absent key has an empty string.</summary>
    public StringValue(Dataset data, Entry entry)
    {
        (Data, Entry) = (data, entry);
        Body = entry.Head.IsDetached ? DetachedValue.Read(data, entry) : entry.Body;
        Length = IsChunked ? (int)entry.Head.Count : Body.Length;
    }

    /// <summary>The dataset of the key.</summary>
    public Dataset Data { get; }

    /// <summary>The key.</summary>
    public Entry Entry { get; }

    /// <summary>The bytes of a whole string; empty for a chunked one.</summary>
    public ReadOnlySpan<byte> Body { get; }

    /// <summary>The length in bytes.</summary>
    public int Length { get; }

    /// <summary>True if the string is stored in chunks.</summary>
    public bool IsChunked => Entry.Head.IsChunked;

    /// <summary>Returns the length up to which commands may extend a string.</summary>
    public static int MaxLength(Dataset data) =>
        data.Level >= FeatureLevel.ChunkedStrings ? (int)(BitmapCommands.MostBits / 8) : StringCommands.MostBytes;

    /// <summary>Returns the number of chunks that cover a length.</summary>
    public static int ChunksOf(int length) => (length + ChunkBytes - 1) / ChunkBytes;

    /// <summary>Writes the key of a chunk's row, and returns it.</summary>
    public static ReadOnlySpan<byte> Row(ByteWriter to, ulong rows, int index)
    {
        StoreRows.Elements(to, rows, Kind);
        BinaryPrimitives.WriteInt32BigEndian(to.Reserve(4), index);
        return to.Written;
    }

    /// <summary>Returns the index of the chunk that a row holds.</summary>
    public static int IndexIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadInt32BigEndian(StoreRows.ElementIn(row));

    /// <summary>Returns the byte at an offset, which is zero beyond the end.</summary>
    public byte ByteAt(int offset)
    {
        Span<byte> one = stackalloc byte[1];
        Read(offset, one);
        return one[0];
    }

    /// <summary>Fills a buffer with the bytes from an offset on, and with zeros beyond the end.</summary>
    public void Read(int offset, scoped Span<byte> to)
    {
        if (IsChunked) { Data.Cost += Dataset.CostOfLook + to.Length; }
        Copy(offset, to);
    }

    /// <summary>Returns the first bytes, at most a given number.</summary>
    /// <exception cref="CommandLimitException">They are more than a command may hold.</exception>
    public ReadOnlySpan<byte> Prefix(int maxBytes)
    {
        int count = Math.Min(Length, maxBytes);
        if (!IsChunked) { return Body[..count]; }
        Charge(count);
        byte[] bytes = ByteArrays.Allocate(count);
        Copy(0, bytes);
        return bytes;
    }

    /// <summary>Returns all bytes.</summary>
    /// <exception cref="CommandLimitException">They are more than a command may hold.</exception>
    public ReadOnlySpan<byte> All() => Prefix(Length);

    /// <summary>Replies with a range of the string.</summary>
    /// <exception cref="CommandLimitException">The range is longer than a command may return.</exception>
    public void Reply(ReplyWriter reply, int offset, int count)
    {
        if (!IsChunked)
        {
            reply.Bulk(Body.Slice(offset, count));
            return;
        }

        // A replica that does not keep the reply reads nothing, so the cost depends on the range alone.
        Charge(count);
        Copy(offset, reply.ReserveBulk(count));
    }

    /// <summary>Overwrites a range, extends the string if necessary, and saves it.</summary>
    /// <returns>The new length.</returns>
    public int Write(int offset, scoped ReadOnlySpan<byte> bytes)
    {
        var edit = new StringEdit(this, offset + bytes.Length);
        edit.Write(offset, bytes);
        edit.Save();
        return edit.Length;
    }

    private void Charge(int count)
    {
        if (count > StringCommands.MostBytes) { throw new CommandLimitException(TooLongToReturn); }
        Data.Cost += Dataset.CostOfLook + count;
    }

    private void Copy(int offset, scoped Span<byte> to)
    {
        to.Clear();
        using var walk = new StringWalk(this, offset, offset + to.Length, isCharged: false);
        while (walk.Next()) { walk.Bytes.CopyTo(to[(walk.Offset - offset)..]); }
    }
}
