using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>A stored header or a tag.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Value">Its value.</param>
public readonly record struct NamedValue(string Name, string Value);

/// <summary>A version of an object, or a delete marker.</summary>
/// <param name="Key">The object's key.</param>
public sealed record ObjectVersion(string Key)
{
    /// <summary>Orders the versions of a key. A later version has a higher number.</summary>
    public ulong Sequence { get; init; }

    /// <summary>True for the null version.</summary>
    public bool IsNull { get; init; }

    /// <summary>Its id.</summary>
    public VersionId Version => IsNull ? VersionId.Null : new(Sequence);

    /// <summary>True for a delete marker.</summary>
    public bool IsMarker { get; init; }

    /// <summary>When it was written. <see cref="Moment.Wall"/> is its Last-Modified time.</summary>
    public Moment Modified { get; init; }

    /// <summary>Its length in bytes.</summary>
    public long Size { get; init; }

    /// <summary>Its ETag, without quotes.</summary>
    public string ETag { get; init; } = "";

    /// <summary>Its checksum.</summary>
    public ObjectChecksum Checksum { get; init; }

    /// <summary>Its bytes.</summary>
    public ContentRef Content { get; init; }

    /// <summary>The number of its parts, or 0 if it is not from a multipart upload.</summary>
    public int PartCount { get; init; }

    /// <summary>Its retention and legal hold.</summary>
    public ObjectLock Lock { get; init; }

    /// <summary>Counts the changes of its tags.</summary>
    public long TagRevision { get; init; }

    /// <summary>Its tags. Listings omit them.</summary>
    public ImmutableArray<NamedValue> Tags { get; init; } = [];

    /// <summary>Its stored headers, including user metadata. Listings omit all but the storage class.</summary>
    public ImmutableArray<NamedValue> Headers { get; init; } = [];

    /// <summary>The <see cref="IndexCaller.Invocation"/> that wrote it.</summary>
    internal ulong Invocation { get; init; }

    internal static ObjectVersion Read(string key, ReadOnlySpan<byte> value, bool isBrief = false)
    {
        var from = new ByteReader(value);
        var version = new ObjectVersion(key)
        {
            Sequence = from.VarUInt(),
            IsNull = from.Bool(),
            IsMarker = from.Bool(),
            Modified = Moment.Read(ref from),
            Size = from.Number(),
            ETag = from.Name(),
            Checksum = ObjectChecksum.Read(ref from),
            Content = ContentRef.Read(ref from),
            PartCount = from.ReadCount(IndexLimits.Parts),
            Lock = ObjectLock.Read(ref from),
            Invocation = from.VarUInt(),
            TagRevision = from.Number(),
            Tags = isBrief ? [] : from.Pairs(),
            Headers = isBrief ? ReadStorageClass(ref from) : from.Pairs(),
        };
        if (isBrief) { from.Raw(from.Remaining); }
        from.End();
        return version;
    }

    internal void Write(ByteWriter to)
    {
        to.VarUInt(Sequence);
        to.Bool(IsNull);
        to.Bool(IsMarker);
        Modified.Write(to);
        to.Number(Size);
        to.Text(ETag);
        Checksum.Write(to);
        Content.Write(to);
        to.Number(PartCount);
        Lock.Write(to);
        to.VarUInt(Invocation);
        to.Number(TagRevision);
        to.Pairs(Tags);
        to.Pairs(Headers);
    }

    // Skips the tags, and reads only the first header.
    private static ImmutableArray<NamedValue> ReadStorageClass(ref ByteReader from)
    {
        for (int texts = 2 * from.ReadCount(from.Remaining); texts > 0; texts--) { from.Bytes(); }
        return from.ReadCount(from.Remaining) > 0 && Ascii.Equals(from.Bytes(), ObjectSettings.StorageClassHeader)
            ? [new(ObjectSettings.StorageClassHeader, from.Utf8())]
            : [];
    }
}

/// <summary>What a client sets on a new object besides its bytes. The default value sets nothing.</summary>
/// <param name="Headers">The headers to store, including user metadata.</param>
/// <param name="Tags">The tags.</param>
/// <param name="Lock">The retention and legal hold. Without a mode, the bucket's default retention applies.</param>
public readonly record struct ObjectSettings(
    ImmutableArray<NamedValue> Headers, ImmutableArray<NamedValue> Tags = default, ObjectLock Lock = default)
{
    /// <summary>The header that names a storage class. If it is stored, it is the first one.</summary>
    public const string StorageClassHeader = "x-amz-storage-class";

    /// <summary>The header that names the target of a website's redirect.</summary>
    public const string RedirectHeader = "x-amz-website-redirect-location";

    /// <summary>Stores the end of a restore, as the last header. No request can set it.</summary>
    public const string RestoreHeader = "restored until";

    /// <summary>The headers that a copy never inherits. No object has them below their feature level.</summary>
    public static ImmutableArray<string> OwnHeaders { get; } = [StorageClassHeader, RedirectHeader, RestoreHeader];

    /// <summary>Returns the headers of a copy that has these settings and keeps the metadata of its source.</summary>
    public ImmutableArray<NamedValue> HeadersOfCopy(ObjectVersion source) =>
    [
        .. Headers.Where(static header => OwnHeaders.Contains(header.Name)),
        .. source.Headers.Where(static header => !OwnHeaders.Contains(header.Name)),
    ];

    internal static ObjectSettings Read(ref ByteReader from) =>
        new(from.Pairs(), from.Pairs(), ObjectLock.Read(ref from));

    internal bool Suits(Bucket bucket) => bucket.HasObjectLock || Lock == default;

    internal void Write(ByteWriter to)
    {
        to.Pairs(Headers);
        to.Pairs(Tags);
        Lock.Write(to);
    }
}
