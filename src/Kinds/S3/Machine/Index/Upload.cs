using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>A multipart upload in progress.</summary>
/// <param name="Key">The object's key.</param>
/// <param name="Id">Its id.</param>
/// <param name="Created">When it began.</param>
/// <param name="Owner">The user who began it.</param>
/// <param name="Algorithm">The checksum that every part must have.</param>
/// <param name="IsFullObject">True if the parts' CRCs are combined into the CRC of the whole object.</param>
/// <param name="Settings">The settings of the future object. Listings omit all but the storage class.</param>
public sealed record Upload(
    string Key, UploadId Id, Moment Created, string Owner, ChecksumAlgorithm Algorithm, bool IsFullObject,
    ObjectSettings Settings)
{
    private const int FullObjectFlag = 1;
    private const int HadObjectFlag = 2;

    /// <summary>True if its key had an object at first. It needs <see cref="FeatureLevel.UploadConflicts"/>.</summary>
    public bool HadObject { get; init; }

    internal static Upload Read(string key, ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        (ulong id, var created, string owner) = (from.VarUInt(), Moment.Read(ref from), from.Utf8());
        ChecksumAlgorithm algorithm = ObjectChecksum.ReadAlgorithm(ref from);
        int flags = from.ReadCount(FullObjectFlag | HadObjectFlag);
        var upload = new Upload(
            key, new(id), created, owner, algorithm, (flags & FullObjectFlag) != 0, ObjectSettings.Read(ref from))
        {
            HadObject = (flags & HadObjectFlag) != 0,
        };
        from.End();
        return upload;
    }

    internal void Write(ByteWriter to)
    {
        to.VarUInt(Id.Value);
        Created.Write(to);
        to.Text(Owner);
        to.Number((int)Algorithm);
        to.Number((IsFullObject ? FullObjectFlag : 0) | (HadObject ? HadObjectFlag : 0));
        Settings.Write(to);
    }
}

/// <summary>A part of an upload or of a completed object.</summary>
/// <param name="Number">The number that the client gave it.</param>
/// <param name="Modified">When it was uploaded, in Unix milliseconds.</param>
/// <param name="Size">Its length in bytes.</param>
/// <param name="ETag">Its ETag, without quotes.</param>
/// <param name="Checksum">Its checksum.</param>
/// <param name="Content">Its bytes, which are never <see cref="ContentKind.Parts"/>.</param>
public sealed record Part(
    int Number, long Modified, long Size, string ETag, ObjectChecksum Checksum, ContentRef Content)
{
    /// <summary>Its position in a completed object.</summary>
    public long Offset { get; init; }

    internal static Part Read(ref ByteReader from)
    {
        var part = new Part(
            from.ReadCount(IndexLimits.Parts), from.Time(), from.Number(IndexLimits.BodyBytes), from.Name(),
            ObjectChecksum.Read(ref from), ContentRef.Read(ref from));
        from.Require(part.Content.Kind != ContentKind.Parts);
        return part;
    }

    internal void Write(ByteWriter to)
    {
        to.Number(Number);
        to.Number(Modified);
        to.Number(Size);
        to.Text(ETag);
        Checksum.Write(to);
        Content.Write(to);
    }
}

/// <summary>The positions of a completed upload's parts, in one row that is searched in place.</summary>
/// <param name="value">version's sequence u64 | n x (part number u16 | end offset u64).</param>
internal readonly ref struct PartLayout(ReadOnlySpan<byte> value)
{
    private const int EntryBytes = sizeof(ushort) + sizeof(long);

    private readonly ReadOnlySpan<byte> _value = value;

    /// <summary>The version that the upload became.</summary>
    public ulong Sequence => BinaryPrimitives.ReadUInt64LittleEndian(_value);

    public int Count => (_value.Length - sizeof(ulong)) / EntryBytes;

    public bool IsWellFormed => Count > 0 && _value.Length == sizeof(ulong) + (Count * EntryBytes);

    public static void Write(ByteWriter to, ulong sequence, List<Part> parts)
    {
        to.U64(sequence);
        long end = 0;
        foreach (Part part in parts)
        {
            end += part.Size;
            to.U16((ushort)part.Number);
            to.U64((ulong)end);
        }
    }

    public int NumberOf(int index) => BinaryPrimitives.ReadUInt16LittleEndian(Entry(index));

    public long StartOf(int index) =>
        index == 0 ? 0 : BinaryPrimitives.ReadInt64LittleEndian(Entry(index - 1)[sizeof(ushort)..]);

    /// <summary>Returns the index of the first part that ends after an offset, or <see cref="Count"/>.</summary>
    public int IndexAt(long offset)
    {
        (int low, int high) = (0, Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (StartOf(middle + 1) > offset) { high = middle; }
            else { low = middle + 1; }
        }

        return low;
    }

    private ReadOnlySpan<byte> Entry(int index) => _value[(sizeof(ulong) + (index * EntryBytes))..];
}
