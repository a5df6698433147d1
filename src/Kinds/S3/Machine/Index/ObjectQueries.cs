using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Reads single versions, uploads and parts.</summary>
public static class ObjectQueries
{
    /// <summary>Returns the latest version of a key, or null if there is none or it is a delete marker.</summary>
    public static ObjectVersion? Current(IStoreReader view, Bucket bucket, string key) =>
        Read(view, IndexRows.Current(bucket, key), key);

    /// <summary>Returns the named version, or else the latest. The result may be a delete marker, or null.</summary>
    public static ObjectVersion? Find(IStoreReader view, Bucket bucket, string key, VersionId? version = null)
    {
        ObjectVersion? current = Current(view, bucket, key);
        if (version is not { } id) { return current ?? NewestOlder(view, bucket, key); }
        return current?.Version == id ? current : Older(view, bucket, key, id);
    }

    /// <summary>Explains why <see cref="Find"/> returned null or a delete marker.</summary>
    public static IndexStatus WhyMissing(ObjectVersion? found, VersionId? version) =>
        version is null ? IndexStatus.NoSuchKey
            : found is null ? IndexStatus.NoSuchVersion : IndexStatus.IsDeleteMarker;

    /// <summary>True if the key has no earlier version than this one.</summary>
    public static bool IsOldest(IStoreReader view, Bucket bucket, ObjectVersion version) =>
        NewestOlder(view, bucket, version.Key, Math.Max(1, version.Sequence) - 1) is null;

    /// <summary>Returns an upload in progress, or null.</summary>
    public static Upload? FindUpload(IStoreReader view, Bucket bucket, string key, UploadId id) =>
        view.TryGet(IndexRows.Upload(bucket, key, id), out ReadOnlySpan<byte> value) ? Upload.Read(key, value) : null;

    /// <summary>Returns the reference to the parts of an upload.</summary>
    public static ContentRef ContentOf(Bucket bucket, UploadId upload) =>
        ContentRef.Numbered(ContentKind.Parts, bucket.Slot, upload.Value);

    /// <summary>
    /// Returns the part that contains an offset of a multipart object; null beyond the end, or if the parts are gone.
    /// Parts outlive their object by the grace period, so a download can use a new view for each.
    /// </summary>
    public static Part? PartAt(IStoreReader view, ContentRef parts, long offset) =>
        view.TryGet(IndexRows.Layout(parts), out ReadOnlySpan<byte> layout)
            ? Placed(view, parts, new(layout), new PartLayout(layout).IndexAt(offset))
            : null;

    /// <summary>Returns a part of a multipart object, counting from 1 without gaps, or null.</summary>
    public static Part? PartByNumber(IStoreReader view, ContentRef parts, int number) =>
        number > 0 && view.TryGet(IndexRows.Layout(parts), out ReadOnlySpan<byte> layout)
            ? Placed(view, parts, new(layout), number - 1)
            : null;

    /// <summary>Returns the parts of an upload or an object that follow a part number, without their offsets.</summary>
    public static List<Part> PartsOf(IStoreReader view, ContentRef parts, int after, int max)
    {
        var found = new List<Part>();
        using ICursor rows = view.OpenCursor(
            IndexRows.Part(parts, Math.Clamp(after, 0, IndexLimits.Parts) + 1), IndexRows.Part(parts, ushort.MaxValue));
        for (bool has = rows.SeekFirst(); has && found.Count < max; has = rows.Next())
        {
            found.Add(Fields.Whole(rows.Value, Part.Read));
        }

        return found;
    }

    internal static Part? FindPart(IStoreReader view, ContentRef parts, int number) =>
        view.TryGet(IndexRows.Part(parts, number), out var value) ? Fields.Whole(value, Part.Read) : null;

    internal static ObjectVersion? BySequence(IStoreReader view, Bucket bucket, string key, ulong sequence) =>
        Current(view, bucket, key) is { } current && current.Sequence == sequence
            ? current
            : Read(view, IndexRows.Version(bucket, key, sequence), key);

    /// <summary>Finds a version that is not in the current row.</summary>
    internal static ObjectVersion? Older(IStoreReader view, Bucket bucket, string key, VersionId id)
    {
        if (bucket.Versioning == Versioning.Off) { return null; }
        ulong sequence = id.Value;
        if (id.IsNull)
        {
            if (!view.TryGet(IndexRows.NullVersion(bucket, key), out ReadOnlySpan<byte> pointer)) { return null; }
            sequence = BinaryPrimitives.ReadUInt64LittleEndian(pointer);
        }

        ObjectVersion? found = Read(view, IndexRows.Version(bucket, key, sequence), key);
        return found?.Version == id ? found : null;
    }

    /// <summary>Finds the newest version that is not in the current row, up to a sequence number.</summary>
    internal static ObjectVersion? NewestOlder(IStoreReader view, Bucket bucket, string key, ulong max = ulong.MaxValue)
    {
        if (bucket.Versioning == Versioning.Off) { return null; }
        byte[] from = IndexRows.Version(bucket, key, max);
        return view.TryGetFirst(from.AsSpan(..^sizeof(ulong)), from, out _, out ReadOnlySpan<byte> value)
            ? ObjectVersion.Read(key, value)
            : null;
    }

    private static ObjectVersion? Read(IStoreReader view, byte[] row, string key) =>
        view.TryGet(row, out ReadOnlySpan<byte> value) ? ObjectVersion.Read(key, value) : null;

    private static Part? Placed(IStoreReader view, ContentRef parts, PartLayout layout, int index) =>
        index < layout.Count && FindPart(view, parts, layout.NumberOf(index)) is { } part
            ? part with { Offset = layout.StartOf(index) }
            : null;
}
