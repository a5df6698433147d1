using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Index;

/// <summary>Begins a multipart upload. The reply has <see cref="IndexReply.Upload"/> and its time.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Settings">The headers, tags and lock of the future object.</param>
/// <param name="Algorithm">The checksum that the door must supply with every part.</param>
/// <param name="IsFullObject">True for the checksum type FULL_OBJECT. CRC64NVME always has that type.</param>
/// <param name="Owner">The user who begins it.</param>
public sealed record CreateUpload(
    BucketRef Bucket, string Key, ObjectSettings Settings = default, ChecksumAlgorithm Algorithm = default,
    bool IsFullObject = false, string Owner = "")
    : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.CreateUpload;

    internal static CreateUpload Read(ref ByteReader from) => new(
        BucketRef.Read(ref from), from.Key(), ObjectSettings.Read(ref from), ObjectChecksum.ReadAlgorithm(ref from),
        from.Bool(), from.Utf8());

    internal override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        Settings.Write(to);
        to.Number((int)Algorithm);
        to.Bool(IsFullObject);
        to.Text(Owner);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        if (!Settings.Suits(bucket)) { return new(IndexStatus.NoObjectLock); }
        bool isFull = IsFullObject || Algorithm == ChecksumAlgorithm.Crc64Nvme;
        var upload = new Upload(Key, new(state.NextVisibleSequence()), state.Now, Owner, Algorithm, isFull, Settings)
        {
            HadObject = state.Level >= FeatureLevel.UploadConflicts
                && ObjectQueries.Current(state.Store, bucket, Key) is not null,
        };
        state.Put(IndexRows.Upload(bucket, Key, upload.Id), upload, static (value, to) => value.Write(to));
        state.Count(bucket, uploads: 1);
        return new(IndexStatus.Ok) { Upload = upload.Id, Time = state.Now };
    }
}

/// <summary>Adds or replaces a part. The reply has its time, ETag and checksum.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Upload">The upload.</param>
/// <param name="Number">The part number, from 1 to <see cref="IndexLimits.Parts"/>.</param>
/// <param name="Body">The bytes.</param>
public sealed record PutPart(BucketRef Bucket, string Key, UploadId Upload, int Number, NewBody Body)
    : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.PutPart;

    internal override StoredBody? Offered => Body.Stored;

    internal static PutPart Read(ref ByteReader from, ByteWriter buffer) => new(
        BucketRef.Read(ref from), from.Key(), new(from.VarUInt()), from.ReadCount(IndexLimits.Parts),
        NewBody.Read(ref from, buffer));

    internal override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        to.VarUInt(Upload.Value);
        to.Number(Number);
        Body.Write(to);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        if (Number == 0) { return new(IndexStatus.Malformed); }
        if (!state.Store.TryGet(IndexRows.Upload(bucket, Key, Upload), out _)) { return new(IndexStatus.NoSuchUpload); }
        ContentRef parts = ObjectQueries.ContentOf(bucket, Upload);
        if (ObjectQueries.FindPart(state.Store, parts, Number) is { } old) { state.Bodies.Release(old.Content); }
        var part = new Part(
            Number, state.Now.Wall, Body.Length, Body.ETag, Body.Checksum, state.Bodies.Add(bucket, Body));
        state.Put(IndexRows.Part(parts, Number), part, static (value, to) => value.Write(to));
        return new(IndexStatus.Ok) { Time = state.Now, ETag = part.ETag, Checksum = part.Checksum, Size = part.Size };
    }
}

/// <summary>Aborts an upload. A timer frees its parts.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Upload">The upload.</param>
public sealed record AbortUpload(BucketRef Bucket, string Key, UploadId Upload) : BucketCommand(Bucket)
{
    internal override CommandCode Code => CommandCode.AbortUpload;

    internal static AbortUpload Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), from.Key(), new(from.VarUInt()));

    internal override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        to.VarUInt(Upload.Value);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket)
    {
        byte[] row = IndexRows.Upload(bucket, Key, Upload);
        if (!state.Store.TryGet(row, out _)) { return new(IndexStatus.NoSuchUpload); }
        state.Store.Delete(row);
        state.Count(bucket, uploads: -1);
        state.Bodies.Release(ObjectQueries.ContentOf(bucket, Upload));
        return IndexReply.Ok;
    }
}
