using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>A part that a client lists to complete an upload.</summary>
/// <param name="Number">Its number.</param>
/// <param name="ETag">Its ETag, without quotes.</param>
/// <param name="Checksum">Its checksum, if the client gave one.</param>
public readonly record struct ListedPart(int Number, string ETag, ObjectChecksum Checksum = default);

/// <summary>
/// Turns an upload into an object, and frees the parts that are not listed. The reply describes the new version. While
/// that version exists, a repeated command gets the same reply and changes nothing.
/// </summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Upload">The upload.</param>
/// <param name="Parts">From 1 to <see cref="IndexLimits.Parts"/> parts.</param>
/// <param name="MinPartBytes">The value of <see cref="S3Limits.MinPartBytes"/>.</param>
public sealed record CompleteUpload(
    BucketRef Bucket, string Key, UploadId Upload, ImmutableArray<ListedPart> Parts, long MinPartBytes)
    : BucketCommand(Bucket)
{
    /// <summary>The conditions on the key's current version.</summary>
    public Conditions Conditions { get; init; }

    /// <summary>The checksum that the client expects of the object, with or without the number of parts.</summary>
    public ObjectChecksum Checksum { get; init; }

    /// <summary>The size that the client expects of the object.</summary>
    public long? Size { get; init; }

    internal override CommandCode Code => CommandCode.CompleteUpload;

    internal static CompleteUpload Read(ref ByteReader from) => new(
        BucketRef.Read(ref from), from.Key(), new(from.VarUInt()), from.List(IndexLimits.Parts, ReadPart),
            from.Number())
    {
        Conditions = Conditions.Read(ref from),
        Checksum = ObjectChecksum.Read(ref from),
        Size = from.OptionalNumber(),
    };

    internal override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        to.VarUInt(Upload.Value);
        to.List(Parts, static (part, writer) =>
        {
            writer.VarInt(part.Number);
            writer.Text(part.ETag);
            part.Checksum.Write(writer);
        });
        to.Number(MinPartBytes);
        Conditions.Write(to);
        Checksum.Write(to);
        to.OptionalNumber(Size);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        if (Parts.IsEmpty) { return new(IndexStatus.Malformed); }
        ContentRef content = ObjectQueries.ContentOf(bucket, Upload);
        string? etag = MultipartDigests.ETagOf(Parts);
        if (ObjectQueries.FindUpload(state.Store, bucket, Key, Upload) is not { } upload)
        {
            return Repeat(state.Store, bucket, content, etag);
        }

        IndexStatus status = Choose(state.Store, content, out List<Part> chosen, out List<Part> unlisted);
        if (status != IndexStatus.Ok) { return new(status); }
        ObjectChecksum? implied =
            upload.Algorithm == ChecksumAlgorithm.None && state.Level >= FeatureLevel.DefaultChecksums
                ? MultipartDigests.ChecksumOf(ChecksumAlgorithm.Crc64Nvme, isFullObject: true, chosen)
                : null;
        if (etag is null || (implied ?? ChecksumOf(upload, chosen)) is not { } checksum)
        {
            return new(IndexStatus.InvalidPart);
        }

        // Like S3, it ignores an expected checksum of an algorithm that the upload has not chosen.
        bool isComparable = implied is null || Checksum.Algorithm == checksum.Algorithm;
        if (isComparable && !IsExpected(checksum)) { return new(IndexStatus.BadDigest); }
        long size = chosen.Sum(static part => part.Size);
        if (Size is not null && Size != size) { return new(IndexStatus.WrongSize); }
        ObjectVersion? current = ObjectQueries.Current(state.Store, bucket, Key);
        if (Conditions.JudgeWrite(current) is not IndexStatus.Ok and var refusal) { return new(refusal); }
        if (state.Events.IsBlocked(bucket, EventType.CompleteUpload, Key)) { return new(IndexStatus.OutboxFull); }

        foreach (Part part in unlisted)
        {
            state.Store.Delete(IndexRows.Part(content, part.Number));
            state.Bodies.Release(part.Content);
        }

        state.Store.Delete(IndexRows.Upload(bucket, Key, Upload));
        state.Count(bucket, uploads: -1);
        ObjectVersion added = state.Versions.Add(bucket, current, new(Key)
        {
            Content = content,
            PartCount = chosen.Count,
            Size = size,
            ETag = etag,
            Checksum = checksum,
            Headers = upload.Settings.Headers,
            Tags = upload.Settings.Tags,
            Lock = upload.Settings.Lock,
        });
        state.Put(IndexRows.Layout(content), chosen, (parts, to) => PartLayout.Write(to, added.Sequence, parts));
        return IndexReply.Of(bucket, state.Events.Record(bucket, EventType.CompleteUpload, added));
    }

    private static ListedPart ReadPart(ref ByteReader from) =>
        new(from.VarInt32(), from.Utf8(), ObjectChecksum.Read(ref from));

    private IndexReply Repeat(IStoreReader store, Bucket bucket, ContentRef content, string? etag) =>
        store.TryGet(IndexRows.Layout(content), out ReadOnlySpan<byte> layout)
        && ObjectQueries.BySequence(store, bucket, Key, new PartLayout(layout).Sequence) is { } version
        && version.ETag == etag
            ? IndexReply.Of(bucket, version)
            : new(IndexStatus.NoSuchUpload);

    private IndexStatus Choose(IStoreReader store, ContentRef content, out List<Part> chosen, out List<Part> unlisted)
    {
        (chosen, unlisted) = ([], []);
        for (int i = 1; i < Parts.Length; i++)
        {
            if (Parts[i].Number <= Parts[i - 1].Number) { return IndexStatus.InvalidPartOrder; }
        }

        foreach (Part part in ObjectQueries.PartsOf(store, content, after: 0, IndexLimits.Parts))
        {
            bool isListed = chosen.Count < Parts.Length && Parts[chosen.Count] is var listed
                && listed.Number == part.Number && listed.ETag == part.ETag
                && (listed.Checksum.IsNone || listed.Checksum == part.Checksum);
            (isListed ? chosen : unlisted).Add(part);
        }

        if (chosen.Count < Parts.Length) { return IndexStatus.InvalidPart; }
        return chosen.SkipLast(1).Any(part => part.Size < MinPartBytes) ? IndexStatus.EntityTooSmall : IndexStatus.Ok;
    }

    // A client may name an algorithm only now. That works if all parts have a checksum of that algorithm.
    private ObjectChecksum? ChecksumOf(Upload upload, List<Part> parts) => upload.Algorithm == ChecksumAlgorithm.None
        ? MultipartDigests.ChecksumOf(Checksum.Algorithm, !Checksum.IsComposite, parts)
        : MultipartDigests.ChecksumOf(upload.Algorithm, upload.IsFullObject, parts);

    private bool IsExpected(ObjectChecksum actual) =>
        Checksum.IsNone || actual == Checksum || actual == Checksum with { Value = $"{Checksum.Value}-{Parts.Length}" };
}
