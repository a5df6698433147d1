using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>Writes an object. The reply describes the new version.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Body">The bytes.</param>
/// <param name="Settings">The headers, tags and lock.</param>
/// <param name="Conditions">The conditions on the key's current version.</param>
public sealed record PutObject(
    BucketRef Bucket, string Key, NewBody Body, ObjectSettings Settings = default, Conditions Conditions = default)
    : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.PutObject;

    internal override StoredBody? Offered => Body.Stored;

    internal static PutObject Read(ref ByteReader from, ByteWriter buffer) => new(
        BucketRef.Read(ref from), from.Key(), NewBody.Read(ref from, buffer), ObjectSettings.Read(ref from),
        Conditions.Read(ref from));

    internal override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        Body.Write(to);
        Settings.Write(to);
        Conditions.Write(to);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        if (!Settings.Suits(bucket)) { return new(IndexStatus.NoObjectLock); }
        ObjectVersion? current = ObjectQueries.Current(state.Store, bucket, Key);
        if (current?.ETag == Body.ETag && state.Caller.Wrote(current)) { return IndexReply.Of(bucket, current); }
        if (Conditions.JudgeWrite(current) is not IndexStatus.Ok and var refusal) { return new(refusal); }
        if (state.Events.IsBlocked(bucket, EventType.Put, Key)) { return new(IndexStatus.OutboxFull); }
        ObjectVersion added = state.Versions.Add(bucket, current, new(Key)
        {
            Content = state.Bodies.Add(bucket, Body),
            Size = Body.Length,
            ETag = Body.ETag,
            Checksum = Body.Checksum,
            Headers = Settings.Headers,
            Tags = Settings.Tags,
            Lock = Settings.Lock,
        });
        return IndexReply.Of(bucket, state.Events.Record(bucket, EventType.Put, added));
    }
}

/// <summary>
/// Copies an object within a bucket without moving its bytes. The copy keeps the source's ETag, checksum and parts.
/// The reply describes the new version and names the source's.
/// </summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key of the copy.</param>
/// <param name="SourceKey">The key of the source.</param>
/// <param name="SourceVersion">The version of the source, or null for the current one.</param>
public sealed record CopyObject(BucketRef Bucket, string Key, string SourceKey, VersionId? SourceVersion = null)
    : BucketCommand(Bucket)
{
    /// <summary>The lock of the copy, and the headers and tags that may replace the source's.</summary>
    public ObjectSettings Settings { get; init; }

    /// <summary>True to take the headers from <see cref="Settings"/>.</summary>
    public bool ReplacesHeaders { get; init; }

    /// <summary>True to take the tags from <see cref="Settings"/>.</summary>
    public bool ReplacesTags { get; init; }

    /// <summary>The conditions on the current version of the copy's key.</summary>
    public Conditions Conditions { get; init; }

    /// <summary>The conditions on the source.</summary>
    public Conditions SourceConditions { get; init; }

    internal override CommandCode Code => CommandCode.CopyObject;

    internal static CopyObject Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), from.Key(), from.Key(), from.Version())
        {
            Settings = ObjectSettings.Read(ref from),
            ReplacesHeaders = from.Bool(),
            ReplacesTags = from.Bool(),
            Conditions = Conditions.Read(ref from),
            SourceConditions = Conditions.Read(ref from),
        };

    internal override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        to.Text(SourceKey);
        to.Version(SourceVersion);
        Settings.Write(to);
        to.Bool(ReplacesHeaders);
        to.Bool(ReplacesTags);
        Conditions.Write(to);
        SourceConditions.Write(to);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        if (!Settings.Suits(bucket)) { return new(IndexStatus.NoObjectLock); }
        ObjectVersion? source = ObjectQueries.Find(state.Store, bucket, SourceKey, SourceVersion);
        if (source is not { IsMarker: false }) { return new(ObjectQueries.WhyMissing(source, SourceVersion)); }
        ObjectVersion? current = ObjectQueries.Current(state.Store, bucket, Key);
        if (current?.ETag == source.ETag && state.Caller.Wrote(current)) { return Reply(bucket, source, current); }
        if (!SourceConditions.AreMetBy(source)) { return new(IndexStatus.PreconditionFailed); }
        if (Conditions.JudgeWrite(current) is not IndexStatus.Ok and var refusal) { return new(refusal); }
        if (state.Events.IsBlocked(bucket, EventType.Copy, Key)) { return new(IndexStatus.OutboxFull); }

        // The new reference comes first, because the copy may replace its own source.
        ContentRef content = state.Bodies.Share(source.Content);
        ObjectVersion added = state.Versions.Add(bucket, current, source with
        {
            Key = Key,
            Content = content,
            Headers = ReplacesHeaders ? Settings.Headers : Settings.HeadersOfCopy(source),
            Tags = ReplacesTags ? Settings.Tags : source.Tags,
            Lock = Settings.Lock,
        });
        return Reply(bucket, source, state.Events.Record(bucket, EventType.Copy, added));
    }

    private static IndexReply Reply(Bucket bucket, ObjectVersion source, ObjectVersion copy) =>
        IndexReply.Of(bucket, copy) with
        {
            SourceVersion = bucket.Versioning == Versioning.Off ? null : source.Version,
        };
}
