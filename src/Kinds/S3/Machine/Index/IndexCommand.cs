using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>A command of the index: code u8 | caller | grace | its own fields | origin, if it has one.</summary>
public abstract record IndexCommand
{
    /// <summary>Who sends it. Default: the cluster itself.</summary>
    public IndexCaller Caller { get; init; }

    /// <summary>How long the bodies that it frees stay readable; see <see cref="S3Limits.Grace"/>.</summary>
    public TimeSpan Grace { get; init; } = S3Limits.Default.Grace;

    /// <summary>What its events report. It needs <see cref="FeatureLevel.BucketNotifications"/>.</summary>
    public EventOrigin? Origin { get; init; }

    internal abstract CommandCode Code { get; }

    /// <summary>The body in volumes that it offers to the index.</summary>
    internal virtual StoredBody? Offered => null;

    /// <summary>Appends the encoded command.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Code);
        Caller.Write(to);
        to.Period(Grace);
        WriteFields(to);
        Origin?.Write(to);
    }

    /// <summary>Returns the encoded command.</summary>
    public byte[] ToBytes()
    {
        var to = new ByteWriter();
        Write(to);
        return to.ToArray();
    }

    internal abstract void WriteFields(ByteWriter to);

    /// <summary>Applies the command. The state has its caller and its grace period.</summary>
    internal abstract IndexReply Apply(IndexState state);
}

/// <summary>A command about an existing bucket.</summary>
/// <param name="Bucket">The bucket as the door saw it.</param>
public abstract record BucketCommand(BucketRef Bucket) : IndexCommand
{
    internal sealed override void WriteFields(ByteWriter to)
    {
        Bucket.Write(to);
        WriteRest(to);
    }

    internal sealed override IndexReply Apply(IndexState state)
    {
        if (state.FindBucket(Bucket.Name) is not { } bucket || bucket.Id != Bucket.Id)
        {
            return new(IndexStatus.NoSuchBucket);
        }

        return bucket.Revision == Bucket.Revision ? Apply(state, bucket) : new(IndexStatus.AccessChanged);
    }

    internal abstract void WriteRest(ByteWriter to);

    internal abstract IndexReply Apply(IndexState state, Bucket bucket);
}
