using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Index;

/// <summary>Where the bytes of a version or a part are. The numbers are stored.</summary>
public enum ContentKind
{
    /// <summary>There are no bytes.</summary>
    Empty = 0,

    /// <summary>They are in the index. Read them from the same view with <see cref="BodyQueries.Inline"/>.</summary>
    Inline = 1,

    /// <summary>They are in volumes; see <see cref="BodyQueries.Find"/>.</summary>
    Chunks = 2,

    /// <summary>They are the parts of a completed upload; see <see cref="ObjectQueries.PartAt"/>.</summary>
    Parts = 3,
}

/// <summary>Refers to the bytes of a version or a part.</summary>
/// <param name="Kind">Where they are.</param>
/// <param name="Id">The body's id. Inline bytes and parts use only the slot and a sequence number as counter.</param>
public readonly record struct ContentRef(ContentKind Kind, BodyId Id)
{
    internal static ContentRef Numbered(ContentKind kind, ushort slot, ulong sequence) =>
        new(kind, new(slot, 0, 0, sequence));

    internal static ContentRef Read(ref ByteReader from) => (ContentKind)from.ReadCount((int)ContentKind.Parts) switch
    {
        ContentKind.Empty => default,
        ContentKind.Chunks => new(ContentKind.Chunks, BodyId.Read(ref from)),
        var kind => Numbered(kind, from.U16(), from.VarUInt()),
    };

    internal void Write(ByteWriter to)
    {
        to.Number((int)Kind);
        if (Kind == ContentKind.Chunks) { Id.Write(to); }
        else if (Kind != ContentKind.Empty)
        {
            to.U16(Id.Slot);
            to.VarUInt(Id.Counter);
        }
    }
}

/// <summary>The bytes that a command offers to the index.</summary>
/// <param name="Inline">The bytes themselves, unless they are in volumes.</param>
/// <param name="Stored">The body in volumes, or null.</param>
/// <param name="ETag">The MD5 of the bytes in lowercase hex, without quotes.</param>
/// <param name="Checksum">The checksum to store.</param>
public readonly record struct NewBody(
    ReadOnlyMemory<byte> Inline, StoredBody? Stored, string ETag, ObjectChecksum Checksum = default)
{
    /// <summary>The number of bytes.</summary>
    public long Length => Stored?.Length ?? Inline.Length;

    /// <summary>Reads a body. Its inline bytes are valid until the buffer is used again.</summary>
    internal static NewBody Read(ref ByteReader from, ByteWriter buffer)
    {
        buffer.Clear();
        StoredBody? stored = from.Bool() ? new(BodyId.Read(ref from), from.Chunks()) : null;
        if (stored is null) { buffer.Raw(from.Raw(from.ReadCount(IndexLimits.ValueBytes))); }
        else { from.Require(stored.Length <= IndexLimits.BodyBytes && stored.Id.Slot < SlotRange.Count); }
        return new(buffer.WrittenMemory, stored, from.Name(), ObjectChecksum.Read(ref from));
    }

    internal void Write(ByteWriter to)
    {
        to.Bool(Stored is not null);
        if (Stored is null) { to.Bytes(Inline.Span); }
        else
        {
            Stored.Id.Write(to);
            to.Chunks(Stored.Chunks);
        }

        to.Text(ETag);
        Checksum.Write(to);
    }
}

/// <summary>What keeps a body or the parts of an upload alive.</summary>
/// <param name="References">The number of versions, parts and uploads that refer to it.</param>
/// <param name="HeldUntil">The end of the latest download's hold, by the shard's clock.</param>
public readonly record struct ContentUse(long References, long HeldUntil)
{
    /// <summary>The usual case, which needs no row.</summary>
    internal static ContentUse Sole => new(1, 0);

    internal static ContentUse Read(ref ByteReader from) => new(from.Number(), from.Number());
}
