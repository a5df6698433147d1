using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>A command that changes an existing version. The reply describes that version.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Version">The version, or null for the current one.</param>
public abstract record VersionCommand(BucketRef Bucket, string Key, VersionId? Version) : BucketCommand(Bucket)
{
    internal sealed override void WriteRest(ByteWriter to)
    {
        to.Text(Key);
        to.Version(Version);
        WriteChange(to);
    }

    internal sealed override IndexReply Apply(IndexState state, Bucket bucket)
    {
        ObjectVersion? found = ObjectQueries.Find(state.Store, bucket, Key, Version);
        return found is { IsMarker: false }
            ? Apply(state, bucket, found)
            : new(ObjectQueries.WhyMissing(found, Version));
    }

    internal abstract void WriteChange(ByteWriter to);

    internal abstract IndexReply Apply(IndexState state, Bucket bucket, ObjectVersion version);
}

/// <summary>Replaces the tags of a version.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Version">The version, or null for the current one.</param>
/// <param name="Tags">The new tags.</param>
public sealed record SetTags(BucketRef Bucket, string Key, VersionId? Version, ImmutableArray<NamedValue> Tags)
    : VersionCommand(Bucket, Key, Version)
{
    internal override CommandCode Code => CommandCode.SetTags;

    internal static SetTags Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), from.Key(), from.Version(), from.Pairs());

    internal override void WriteChange(ByteWriter to) => to.Pairs(Tags);

    internal override IndexReply Apply(IndexState state, Bucket bucket, ObjectVersion version)
    {
        if (state.Events.IsBlocked(bucket, EventType.PutTags, Key)) { return new(IndexStatus.OutboxFull); }
        state.Events.Record(bucket, EventType.PutTags, version);
        return state.Versions.Update(bucket, version with { Tags = Tags, TagRevision = version.TagRevision + 1 });
    }
}

/// <summary>Sets the retention of a version. A retention that is in force can only be extended.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Version">The version, or null for the current one.</param>
/// <param name="Mode">The mode. None removes the retention.</param>
/// <param name="RetainUntil">Its end in Unix milliseconds.</param>
/// <param name="BypassesGovernance">True if the caller asks to bypass governance retention, and may do so.</param>
public sealed record SetRetention(
    BucketRef Bucket, string Key, VersionId? Version, RetentionMode Mode, long RetainUntil,
    bool BypassesGovernance = false)
    : VersionCommand(Bucket, Key, Version)
{
    internal override CommandCode Code => CommandCode.SetRetention;

    internal static SetRetention Read(ref ByteReader from) => new(
        BucketRef.Read(ref from), from.Key(), from.Version(), ObjectLock.ReadMode(ref from), from.Time(), from.Bool());

    internal override void WriteChange(ByteWriter to)
    {
        to.Number((int)Mode);
        to.Number(RetainUntil);
        to.Bool(BypassesGovernance);
    }

    internal override IndexReply Apply(IndexState state, Bucket bucket, ObjectVersion version)
    {
        if (!bucket.HasObjectLock) { return new(IndexStatus.NoObjectLock); }
        ObjectLock old = version.Lock;
        ObjectLock changed = new ObjectLock(Mode, RetainUntil, old.LegalHold).StartedAt(state.EarliestNow);
        if (old.Retains(state.Now, BypassesGovernance))
        {
            if (Mode != old.Mode || RetainUntil < old.RetainUntil) { return new(IndexStatus.Locked); }

            // After a jump of the wall clock, a later date could otherwise end sooner by the shard's clock.
            changed = changed with { UntilClock = Math.Max(changed.UntilClock, old.UntilClock) };
        }

        return state.Versions.Update(bucket, version with { Lock = changed });
    }
}

/// <summary>Sets or lifts the legal hold of a version.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Version">The version, or null for the current one.</param>
/// <param name="IsOn">True to set the hold.</param>
public sealed record SetLegalHold(BucketRef Bucket, string Key, VersionId? Version, bool IsOn)
    : VersionCommand(Bucket, Key, Version)
{
    internal override CommandCode Code => CommandCode.SetLegalHold;

    internal static SetLegalHold Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), from.Key(), from.Version(), from.Bool());

    internal override void WriteChange(ByteWriter to) => to.Bool(IsOn);

    internal override IndexReply Apply(IndexState state, Bucket bucket, ObjectVersion version)
    {
        if (!bucket.HasObjectLock) { return new(IndexStatus.NoObjectLock); }
        ObjectLock changed = version.Lock with { LegalHold = IsOn ? LegalHold.On : LegalHold.Off };
        return state.Versions.Update(bucket, version with { Lock = changed });
    }
}
