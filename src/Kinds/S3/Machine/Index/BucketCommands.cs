using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>Creates a bucket.</summary>
/// <param name="Name">Its name, which the door has validated.</param>
/// <param name="Owner">The user who creates it.</param>
/// <param name="HasObjectLock">True to enable object lock, and with it versioning.</param>
public sealed record CreateBucket(string Name, string Owner = "", bool HasObjectLock = false) : IndexCommand
{
    internal override CommandCode Code => CommandCode.CreateBucket;

    internal static CreateBucket Read(ref ByteReader from) => new(from.Name(), from.Utf8(), from.Bool());

    internal override void WriteFields(ByteWriter to)
    {
        to.Text(Name);
        to.Text(Owner);
        to.Bool(HasObjectLock);
    }

    internal override IndexReply Apply(IndexState state)
    {
        if (Name.Length == 0) { return new(IndexStatus.Malformed); }
        if (state.FindBucket(Name) is not null) { return new(IndexStatus.AlreadyExists); }
        if (state.Head.Buckets >= IndexLimits.Buckets) { return new(IndexStatus.TooMany); }
        state.Head = state.Head with { Buckets = state.Head.Buckets + 1 };
        return state.Save(new(Name, state.NextSequence(), state.Now.Wall, Owner)
        {
            HasObjectLock = HasObjectLock,
            Versioning = HasObjectLock ? Versioning.Enabled : Versioning.Off,
        });
    }
}

/// <summary>
/// Creates a bucket and its first documents in one step. Doors send it from <see cref="FeatureLevel.BucketSettings"/>.
/// </summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Documents">The documents and their contents.</param>
public sealed record CreateBucketWithDocuments(
    CreateBucket Bucket, ImmutableArray<(BucketDocument Kind, byte[] Bytes)> Documents) : IndexCommand
{
    internal override CommandCode Code => CommandCode.CreateBucketWithDocuments;

    internal static CreateBucketWithDocuments Read(ref ByteReader from) =>
        new(CreateBucket.Read(ref from), from.List(IndexLimits.Batch, static (ref ByteReader one) =>
            ((BucketDocument)one.U8(), one.Raw(one.ReadCount(IndexLimits.ValueBytes)).ToArray())));

    internal override void WriteFields(ByteWriter to)
    {
        Bucket.WriteFields(to);
        to.List(Documents, static (document, writer) =>
        {
            writer.U8((byte)document.Kind);
            writer.Bytes(document.Bytes);
        });
    }

    internal override IndexReply Apply(IndexState state)
    {
        if (!Documents.All(one => SetDocument.IsKnown(state, one.Kind))) { return new(IndexStatus.Malformed); }
        if (Bucket.Apply(state) is { Status: not IndexStatus.Ok } refusal) { return refusal; }
        foreach ((BucketDocument kind, byte[] bytes) in Documents)
        {
            new SetDocument(state.FindBucket(Bucket.Name)!.Ref, kind, bytes).Apply(state);
        }

        return IndexReply.Ok;
    }
}

/// <summary>Deletes a bucket that has no versions, and aborts its uploads.</summary>
/// <param name="Bucket">The bucket.</param>
public sealed record DeleteBucket(BucketRef Bucket) : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.DeleteBucket;

    internal override void WriteRest(ByteWriter to)
    {
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        BucketUsage usage = state.UsageOf(bucket);
        if (usage.Versions > 0) { return new(IndexStatus.BucketNotEmpty); }
        if (usage.Uploads > 0) { state.Reaper.RemoveUploads(bucket); }
        foreach (BucketDocument document in Enum.GetValues<BucketDocument>().Where(bucket.Has))
        {
            state.Store.Delete(IndexRows.Document(bucket, document));
        }

        state.Remove(bucket);
        state.Head = state.Head with { Buckets = state.Head.Buckets - 1 };
        return IndexReply.Ok;
    }
}

/// <summary>Enables or suspends versioning.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="IsEnabled">False to suspend it, which object lock forbids.</param>
public sealed record SetVersioning(BucketRef Bucket, bool IsEnabled) : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.SetVersioning;

    internal static SetVersioning Read(ref ByteReader from) => new(BucketRef.Read(ref from), from.Bool());

    internal override void WriteRest(ByteWriter to) => to.Bool(IsEnabled);

    internal override IndexReply Apply(IndexState state, Bucket bucket) => bucket.HasObjectLock && !IsEnabled
        ? new(IndexStatus.InvalidBucketState)
        : state.Save(bucket with { Versioning = IsEnabled ? Versioning.Enabled : Versioning.Suspended });
}

/// <summary>Enables object lock on a bucket with versioning, and sets its default retention.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Retention">The default retention.</param>
public sealed record SetObjectLock(BucketRef Bucket, DefaultRetention Retention) : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.SetObjectLock;

    internal static SetObjectLock Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), DefaultRetention.Read(ref from));

    internal override void WriteRest(ByteWriter to) => Retention.Write(to);

    internal override IndexReply Apply(IndexState state, Bucket bucket) => bucket.Versioning == Versioning.Enabled
        ? state.Save(bucket with { HasObjectLock = true, DefaultRetention = Retention })
        : new(IndexStatus.InvalidBucketState);
}

/// <summary>Sets or deletes a document of a bucket.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Document">Which document.</param>
/// <param name="Bytes">Its content. Empty content deletes it.</param>
public sealed record SetDocument(BucketRef Bucket, BucketDocument Document, ReadOnlyMemory<byte> Bytes)
    : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.SetDocument;

    internal static SetDocument Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), (BucketDocument)from.U8(),
            from.Raw(from.ReadCount(IndexLimits.ValueBytes)).ToArray());

    internal static bool IsKnown(IndexState state, BucketDocument document) => document switch
    {
        BucketDocument.Location => state.Level >= FeatureLevel.BucketRegions,
        BucketDocument.Encryption => state.Level >= FeatureLevel.ConfiguredEncryption,
        _ => Enum.IsDefined(document),
    };

    internal static bool IsWellFormed(BucketDocument document, ReadOnlyMemory<byte> bytes) =>
        document != BucketDocument.Notifications || NotificationRules.Decode(bytes) is not null;

    internal override void WriteRest(ByteWriter to)
    {
        to.U8((byte)Document);
        to.Bytes(Bytes.Span);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        if (!IsKnown(state, Document) || !(Bytes.IsEmpty || IsWellFormed(Document, Bytes)))
        {
            return new(IndexStatus.Malformed);
        }

        byte[] row = IndexRows.Document(bucket, Document);
        int bit = 1 << (int)Document;
        if (Bytes.IsEmpty)
        {
            state.Store.Delete(row);
            return state.Save(bucket with { Documents = bucket.Documents & ~bit });
        }

        state.Put(row, new StoredDocument(state.EarliestNow, Bytes), static (document, to) =>
        {
            document.Written.Write(to);
            to.Bytes(document.Bytes.Span);
        });
        return state.Save(bucket with { Documents = bucket.Documents | bit });
    }
}
