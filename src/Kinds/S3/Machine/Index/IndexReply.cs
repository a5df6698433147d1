using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>The result of a command. The numbers are part of the reply's format.</summary>
public enum IndexStatus
{
    /// <summary>The command was applied.</summary>
    Ok = 0,

    /// <summary>The command cannot be read or exceeds <see cref="IndexLimits"/>.</summary>
    Malformed = 1,

    /// <summary>
    /// Users, access keys or the bucket's settings changed after the door authorized the request. The index did not
    /// take the body, so the door may authorize the request again and resend the command.
    /// </summary>
    AccessChanged = 2,

    /// <summary>An alarm forbids writes.</summary>
    NoSpace = 3,

    /// <summary>The bucket does not exist.</summary>
    NoSuchBucket = 4,

    /// <summary>The key has no current version, or the content is gone.</summary>
    NoSuchKey = 5,

    /// <summary>The version does not exist.</summary>
    NoSuchVersion = 6,

    /// <summary>The upload does not exist.</summary>
    NoSuchUpload = 7,

    /// <summary>The bucket or the access key exists already.</summary>
    AlreadyExists = 8,

    /// <summary>The bucket has versions or delete markers.</summary>
    BucketNotEmpty = 9,

    /// <summary>There are too many buckets, access keys or backups.</summary>
    TooMany = 10,

    /// <summary>A condition is not met.</summary>
    PreconditionFailed = 11,

    /// <summary>A part is missing, or has another ETag or checksum.</summary>
    InvalidPart = 12,

    /// <summary>The part numbers do not ascend.</summary>
    InvalidPartOrder = 13,

    /// <summary>A part other than the last is too small.</summary>
    EntityTooSmall = 14,

    /// <summary>The completed object would have another checksum than the client expects.</summary>
    BadDigest = 15,

    /// <summary>The completed object would have another size than the client expects.</summary>
    WrongSize = 16,

    /// <summary>The named version is a delete marker.</summary>
    IsDeleteMarker = 17,

    /// <summary>Retention or a legal hold protects the version.</summary>
    Locked = 18,

    /// <summary>The bucket does not have object lock.</summary>
    NoObjectLock = 19,

    /// <summary>Object lock needs versioning to be enabled.</summary>
    InvalidBucketState = 20,

    /// <summary>The upload of the body began before the previous epoch.</summary>
    BodyTooOld = 21,

    /// <summary>The backup's hold has expired, so its bodies may be gone.</summary>
    HoldExpired = 22,

    /// <summary>The change has an event, and too many events wait for its target.</summary>
    OutboxFull = 23,
}

/// <summary>The result of deleting one key or version.</summary>
/// <param name="Status">Ok, also if there was nothing to delete; or the reason for a refusal.</param>
/// <param name="Marker">The delete marker that was added or removed, if any.</param>
public readonly record struct DeleteResult(IndexStatus Status, VersionId? Marker = null);

/// <summary>The reply to any command. Each command says which properties it sets.</summary>
/// <param name="Status">The result.</param>
public sealed record IndexReply(IndexStatus Status)
{
    /// <summary>The version that was written or changed; null if the bucket never had versioning.</summary>
    public VersionId? Version { get; init; }

    /// <summary>The version that was copied; null if the bucket never had versioning.</summary>
    public VersionId? SourceVersion { get; init; }

    /// <summary>When the version, part or upload was written.</summary>
    public Moment Time { get; init; }

    /// <summary>The version's ETag, without quotes.</summary>
    public string ETag { get; init; } = "";

    /// <summary>The version's checksum.</summary>
    public ObjectChecksum Checksum { get; init; }

    /// <summary>The version's size.</summary>
    public long Size { get; init; }

    /// <summary>The new upload.</summary>
    public UploadId Upload { get; init; }

    /// <summary>A number whose meaning depends on the command.</summary>
    public long Number { get; init; }

    /// <summary>One result for each target of a deletion.</summary>
    public ImmutableArray<DeleteResult> Deleted { get; init; } = [];

    internal static IndexReply Ok { get; } = new(IndexStatus.Ok);

    /// <summary>Reads a reply.</summary>
    public static IndexReply Read(ReadOnlySpan<byte> reply) =>
        Fields.Whole(reply, static (ref ByteReader from) => new IndexReply((IndexStatus)from.U8())
        {
            Version = from.Version(),
            SourceVersion = from.Version(),
            Time = Moment.Read(ref from),
            ETag = from.Name(),
            Checksum = ObjectChecksum.Read(ref from),
            Size = from.Number(),
            Upload = new(from.VarUInt()),
            Number = from.Number(),
            Deleted = from.List(
                IndexLimits.Batch, static (ref ByteReader one) =>
                    new DeleteResult((IndexStatus)one.U8(), one.Version())),
        });

    internal static IndexReply Of(Bucket bucket, ObjectVersion version) => new(IndexStatus.Ok)
    {
        Version = bucket.Versioning == Versioning.Off ? null : version.Version,
        Time = version.Modified,
        ETag = version.ETag,
        Checksum = version.Checksum,
        Size = version.Size,
    };

    internal void Write(ByteWriter to)
    {
        to.U8((byte)Status);
        to.Version(Version);
        to.Version(SourceVersion);
        Time.Write(to);
        to.Text(ETag);
        Checksum.Write(to);
        to.Number(Size);
        to.VarUInt(Upload.Value);
        to.Number(Number);
        to.List(Deleted, static (result, writer) =>
        {
            writer.U8((byte)result.Status);
            writer.Version(result.Marker);
        });
    }
}
