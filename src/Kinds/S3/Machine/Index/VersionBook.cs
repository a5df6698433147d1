using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>
/// Adds and removes versions. The latest version of a key is in its current row unless it is a delete marker. All
/// others are in version rows, which a listing of objects never reads.
/// </summary>
internal sealed class VersionBook(IndexState state)
{
    /// <summary>Makes a version the latest of its key. It takes over the draft's reference to its content.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="current">The key's current version.</param>
    /// <param name="draft">The version, without an id and a time.</param>
    public ObjectVersion Add(Bucket bucket, ObjectVersion? current, ObjectVersion draft)
    {
        ObjectVersion added = draft with
        {
            Sequence = state.NextVisibleSequence(),
            IsNull = bucket.Versioning != Versioning.Enabled,
            Modified = state.Now,
            Invocation = state.Caller.Invocation,
            Lock = draft.IsMarker ? default : StartLock(bucket.DefaultRetention, draft.Lock),
        };
        if (added.IsNull && current is { IsNull: true }) { Forget(bucket, current); }
        else
        {
            if (added.IsNull && ObjectQueries.Older(state.Store, bucket, added.Key, VersionId.Null) is { } replaced)
            {
                DeleteOlder(bucket, replaced);
                Forget(bucket, replaced);
            }

            if (current is not null) { PutOlder(bucket, current); }
        }

        if (!added.IsMarker) { PutCurrent(bucket, added); }
        else
        {
            if (current is not null) { state.Store.Delete(IndexRows.Current(bucket, added.Key)); }
            PutOlder(bucket, added);
        }

        state.Count(bucket, objects: (added.IsMarker ? 0 : 1) - (current is null ? 0 : 1), versions: 1, added.Size);
        return added;
    }

    /// <summary>Hides a key behind a delete marker, and records the event.</summary>
    public DeleteResult AddMarker(Bucket bucket, string key, ObjectVersion? current, EventType type)
    {
        if (state.Events.IsBlocked(bucket, type, key)) { return new(IndexStatus.OutboxFull); }
        ObjectVersion marker = Add(bucket, current, new(key) { IsMarker = true });
        return new(IndexStatus.Ok, state.Events.Record(bucket, type, marker).Version);
    }

    /// <summary>Removes a version for good, and records the event.</summary>
    public DeleteResult Delete(Bucket bucket, ObjectVersion version, EventType type)
    {
        if (state.Events.IsBlocked(bucket, type, version.Key)) { return new(IndexStatus.OutboxFull); }
        Remove(bucket, state.Events.Record(bucket, type, version));
        return new(IndexStatus.Ok, version.IsMarker ? version.Version : null);
    }

    /// <summary>Stores a changed version in its place.</summary>
    public IndexReply Update(Bucket bucket, ObjectVersion version)
    {
        bool isCurrent = ObjectQueries.Current(state.Store, bucket, version.Key)?.Sequence == version.Sequence;
        if (isCurrent) { PutCurrent(bucket, version); }
        else { PutOlder(bucket, version); }
        state.Stamps.Note(bucket);
        return IndexReply.Of(bucket, version);
    }

    // If the version was the latest, the next one takes its place.
    private void Remove(Bucket bucket, ObjectVersion version)
    {
        ObjectVersion? current =
            bucket.Versioning == Versioning.Off ? version : ObjectQueries.Current(state.Store, bucket, version.Key);
        Forget(bucket, version);
        if (current?.Sequence == version.Sequence)
        {
            state.Store.Delete(IndexRows.Current(bucket, version.Key));
            state.Count(bucket, objects: -1);
        }
        else
        {
            DeleteOlder(bucket, version);
            if (current is not null) { return; }
        }

        if (ObjectQueries.NewestOlder(state.Store, bucket, version.Key) is not { IsMarker: false } next) { return; }
        DeleteOlder(bucket, next);
        PutCurrent(bucket, next);
        state.Count(bucket, objects: 1);
    }

    private ObjectLock StartLock(DefaultRetention rule, ObjectLock asked)
    {
        Moment now = state.EarliestNow;
        if (asked.Mode != RetentionMode.None) { return asked.StartedAt(now); }
        long until = Math.Min(now.Wall + rule.Milliseconds, IndexLimits.Milliseconds);
        return new ObjectLock(rule.Mode, until, asked.LegalHold).StartedAt(now);
    }

    private void Forget(Bucket bucket, ObjectVersion version)
    {
        state.Bodies.Release(version.Content);
        state.Count(bucket, versions: -1, bytes: -version.Size);
    }

    private void PutCurrent(Bucket bucket, ObjectVersion version) =>
        state.Put(IndexRows.Current(bucket, version.Key), version, static (value, to) => value.Write(to));

    private void PutOlder(Bucket bucket, ObjectVersion version)
    {
        byte[] row = IndexRows.Version(bucket, version.Key, version.Sequence);
        state.Put(row, version, static (value, to) => value.Write(to));
        if (!version.IsNull) { return; }
        state.Put(IndexRows.NullVersion(bucket, version.Key), version.Sequence, static (value, to) => to.U64(value));
    }

    private void DeleteOlder(Bucket bucket, ObjectVersion version)
    {
        state.Store.Delete(IndexRows.Version(bucket, version.Key, version.Sequence));
        if (version.IsNull) { state.Store.Delete(IndexRows.NullVersion(bucket, version.Key)); }
    }
}
