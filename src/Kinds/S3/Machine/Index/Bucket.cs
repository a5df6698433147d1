using System.Text;
using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Whether a bucket keeps versions. The numbers are stored.</summary>
public enum Versioning
{
    /// <summary>Versioning was never configured.</summary>
    Off = 0,

    /// <summary>Each write adds a version.</summary>
    Enabled = 1,

    /// <summary>Each write replaces the null version.</summary>
    Suspended = 2,
}

/// <summary>A setting of a bucket that has a row of its own. The numbers are stored.</summary>
public enum BucketDocument
{
    /// <summary>The bucket policy.</summary>
    Policy = 0,

    /// <summary>The CORS rules.</summary>
    Cors = 1,

    /// <summary>The lifecycle rules.</summary>
    Lifecycle = 2,

    /// <summary>The bucket's tags.</summary>
    Tags = 3,

    /// <summary>The public access block.</summary>
    PublicAccessBlock = 4,

    /// <summary>The ownership controls, if they differ from those of a new bucket.</summary>
    Ownership = 5,

    /// <summary>The status of transfer acceleration.</summary>
    Acceleration = 6,

    /// <summary>The rules for event notifications. It is the only document that the index interprets.</summary>
    Notifications = 7,

    /// <summary>The LocationConstraint, if any. It needs <see cref="FeatureLevel.BucketRegions"/>.</summary>
    Location = 8,

    /// <summary>The algorithm of PutBucketEncryption, from <see cref="FeatureLevel.ConfiguredEncryption"/>.</summary>
    Encryption = 9,
}

/// <summary>A document of a bucket.</summary>
/// <param name="Written">When it was set.</param>
/// <param name="Bytes">Its content.</param>
public sealed record StoredDocument(Moment Written, ReadOnlyMemory<byte> Bytes)
{
    internal static StoredDocument Read(ref ByteReader from) => new(Moment.Read(ref from), from.Bytes().ToArray());
}

/// <summary>Names a bucket in the state in which a door authorized a request.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Id">Its id.</param>
/// <param name="Revision">The revision of its settings.</param>
public readonly record struct BucketRef(string Name, ulong Id, long Revision)
{
    internal static BucketRef Read(ref ByteReader from) => new(from.Name(), from.VarUInt(), from.Number());

    internal void Write(ByteWriter to)
    {
        to.Text(Name);
        to.VarUInt(Id);
        to.Number(Revision);
    }
}

/// <summary>A bucket. Every request reads this row, so documents and counts have rows of their own.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Id">Its id, which is never reused.</param>
/// <param name="Created">Its creation time in Unix milliseconds.</param>
/// <param name="Owner">The user who created it.</param>
public sealed record Bucket(string Name, ulong Id, long Created, string Owner)
{
    /// <summary>The hash slot of its name.</summary>
    public ushort Slot { get; } = SlotOf(Name);

    /// <summary>Counts the changes of its settings and documents.</summary>
    public long Revision { get; init; }

    /// <summary>Whether it keeps versions.</summary>
    public Versioning Versioning { get; init; }

    /// <summary>True if object lock is enabled. It cannot be disabled again.</summary>
    public bool HasObjectLock { get; init; }

    /// <summary>The retention of new versions that have none of their own.</summary>
    public DefaultRetention DefaultRetention { get; init; }

    /// <summary>Names the bucket in a command. It is also a good key for a cache of parsed documents.</summary>
    public BucketRef Ref => new(Name, Id, Revision);

    /// <summary>True if time decides what happens to its objects: it has lifecycle rules or object lock.</summary>
    public bool IsTimed => HasObjectLock || Has(BucketDocument.Lifecycle);

    /// <summary>One bit for each document that it has.</summary>
    internal int Documents { get; init; }

    /// <summary>Returns the hash slot of a bucket's name.</summary>
    public static ushort SlotOf(string name) =>
        (ushort)(Crc32C.Compute(Encoding.UTF8.GetBytes(name)) % SlotRange.Count);

    /// <summary>True if the bucket has this document.</summary>
    public bool Has(BucketDocument document) => (Documents & (1 << (int)document)) != 0;

    internal static Bucket Read(string name, ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        var bucket = new Bucket(name, from.VarUInt(), from.Time(), from.Utf8())
        {
            Revision = from.Number(),
            Versioning = (Versioning)from.ReadCount((int)Versioning.Suspended),
            HasObjectLock = from.Bool(),
            DefaultRetention = DefaultRetention.Read(ref from),
            Documents = from.ReadCount(int.MaxValue),
        };
        from.End();
        return bucket;
    }

    internal void Write(ByteWriter to)
    {
        to.VarUInt(Id);
        to.Number(Created);
        to.Text(Owner);
        to.Number(Revision);
        to.Number((int)Versioning);
        to.Bool(HasObjectLock);
        DefaultRetention.Write(to);
        to.Number(Documents);
    }
}

/// <summary>What a bucket contains.</summary>
/// <param name="Objects">The number of keys that a listing shows.</param>
/// <param name="Versions">The number of all versions, including current ones and delete markers.</param>
/// <param name="Bytes">The total size of all versions. Copies count although they share their bytes.</param>
/// <param name="Uploads">The number of multipart uploads in progress.</param>
public readonly record struct BucketUsage(long Objects, long Versions, long Bytes, long Uploads)
{
    internal static BucketUsage Read(ref ByteReader from) =>
        new(from.VarInt(), from.VarInt(), from.VarInt(), from.VarInt());

    // Copies take no space, so nothing limits the sum of their sizes. It may wrap, but must not stop the replica.
    internal BucketUsage Plus(BucketUsage other) => unchecked(
        new(Objects + other.Objects, Versions + other.Versions, Bytes + other.Bytes, Uploads + other.Uploads));

    internal void Write(ByteWriter to)
    {
        to.VarInt(Objects);
        to.VarInt(Versions);
        to.VarInt(Bytes);
        to.VarInt(Uploads);
    }
}
