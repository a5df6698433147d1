using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Machine.Index;

/// <summary>Objects of an archive class. They are stored like all others, but are read only after a restore.</summary>
public static class ArchivedObjects
{
    /// <summary>True for the name of an archive class.</summary>
    public static bool IsArchive(string? storageClass) => storageClass is "GLACIER" or "DEEP_ARCHIVE";

    /// <summary>True if an object or an upload with these stored headers has an archive class.</summary>
    public static bool IsArchived(ImmutableArray<NamedValue> headers) =>
        headers.AsSpan() is [{ Name: ObjectSettings.StorageClassHeader, Value: var name }, ..] && IsArchive(name);

    /// <summary>Returns the end of the last restore in Unix milliseconds, or 0. Listings do not have it.</summary>
    public static long RestoredUntil(ObjectVersion version) =>
        version.Headers.AsSpan() is [.., { Name: ObjectSettings.RestoreHeader, Value: var text }]
        && long.TryParse(text, CultureInfo.InvariantCulture, out long until)
            ? until
            : 0;
}

/// <summary>Makes an archived version readable at once. It needs <see cref="FeatureLevel.ArchivedObjects"/>.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="Version">The version, or null for the current one.</param>
/// <param name="Until">The end of the restore in Unix milliseconds.</param>
public sealed record RestoreObject(BucketRef Bucket, string Key, VersionId? Version, long Until)
    : VersionCommand(Bucket, Key, Version)
{
    internal override CommandCode Code => CommandCode.RestoreObject;

    internal static RestoreObject Read(ref ByteReader from) =>
        new(BucketRef.Read(ref from), from.Key(), from.Version(), from.Time());

    internal override void WriteChange(ByteWriter to) => to.Number(Until);

    internal override IndexReply Apply(IndexState state, Bucket bucket, ObjectVersion version)
    {
        if (state.Level < FeatureLevel.ArchivedObjects) { return new(IndexStatus.Malformed); }

        // The object was replaced after the door had read it. The door reads it again, and refuses the request.
        if (!ArchivedObjects.IsArchived(version.Headers)) { return new(IndexStatus.AccessChanged); }
        EventType[] events = [EventType.BeginRestore, EventType.CompleteRestore];
        if (events.Any(type => state.Events.IsBlocked(bucket, type, Key))) { return new(IndexStatus.OutboxFull); }
        version = version with
        {
            Headers = version.Headers.RemoveAll(static header => header.Name == ObjectSettings.RestoreHeader)
                .Add(new(ObjectSettings.RestoreHeader, Until.ToString(CultureInfo.InvariantCulture))),
        };
        foreach (EventType type in events) { state.Events.Record(bucket, type, version); }
        return state.Versions.Update(bucket, version);
    }
}
