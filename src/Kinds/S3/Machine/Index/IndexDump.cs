using System.Buffers.Binary;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Events;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Machine.Index;

/// <summary>Interprets the rows in a backup of the index, one at a time.</summary>
public static class IndexDump
{
    /// <summary>Returns the body that a row lists, or null. Only such rows and the trash name volumes.</summary>
    public static StoredBody? BodyOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        IndexRows.KindOf(row) == RowKind.Body ? new(IndexRows.BodyIn(row), Fields.Whole(value, Fields.Chunks)) : null;

    /// <summary>Returns the value of a body's row, so that a restore can list the chunks that it has written.</summary>
    public static byte[] ValueOf(StoredBody body)
    {
        var value = new ByteWriter();
        value.Chunks(body.Chunks);
        return value.ToArray();
    }

    /// <summary>
    /// True for a row that a backup can omit: trash, the holds of backups, change stamps, and a body without
    /// references. The timer of such a body does no harm without it.
    /// </summary>
    public static bool IsDispensable(IStoreReader view, ReadOnlySpan<byte> row) => IndexRows.KindOf(row) switch
    {
        RowKind.Body => BodyQueries.Use(view, new(ContentKind.Chunks, IndexRows.BodyIn(row))).References == 0,
        var kind => kind is RowKind.Trash or RowKind.BackupHolds or RowKind.LastChange or RowKind.Change,
    };

    /// <summary>Returns the feature level that a well-formed row needs.</summary>
    internal static int LevelOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => IndexRows.KindOf(row) switch
    {
        RowKind.Current or RowKind.Version when ArchivedObjects.IsArchived(ObjectVersion.Read("", value, true).Headers)
            => FeatureLevel.ArchivedObjects,
        RowKind.Upload when Upload.Read("", value).HadObject => FeatureLevel.UploadConflicts,
        RowKind.Upload when ArchivedObjects.IsArchived(Upload.Read("", value).Settings.Headers) =>
            FeatureLevel.ArchivedObjects,
        RowKind.Event when Fields.Whole(value, BucketEvent.Read).Type >= EventType.BeginRestore =>
            FeatureLevel.ArchivedObjects,
        RowKind.Event when Fields.Whole(value, BucketEvent.Read).Origin.Trace != "" => FeatureLevel.EventTraces,
        RowKind.History or RowKind.Outbox or RowKind.Event => FeatureLevel.BucketNotifications,
        RowKind.Document when row[^1] == (byte)BucketDocument.Notifications => FeatureLevel.BucketNotifications,
        RowKind.Document when row[^1] == (byte)BucketDocument.Location => FeatureLevel.BucketRegions,
        RowKind.Document when row[^1] == (byte)BucketDocument.Encryption => FeatureLevel.ConfiguredEncryption,
        _ => FeatureLevel.First,
    };

    /// <summary>Returns false, or throws as the machine would, if a row is malformed.</summary>
    internal static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        if (row is [IndexRows.OfSlot, _, _, ..] && IndexRows.SlotIn(row) >= SlotRange.Count) { return false; }
        int rest = row.Length - IndexRows.PrefixBytes;
        return IndexRows.KindOf(row) switch
        {
            RowKind.Head => row.Length == 2
                && Fields.Whole(value, IndexHead.ReadFields) is { Buckets: >= 0, Keys: >= 0 },
            RowKind.BackupHolds => row.Length == 2 && Reads(value, Reaper.ReadBackups),
            RowKind.Bucket => row.Length > 2 && Bucket.Read(IndexRows.NameIn(row), value).Id > 0,
            RowKind.AccessKey => row.SequenceEqual(IndexRows.AccessKey(Fields.Whole(value, AccessKey.Read).Id)),
            RowKind.Grace or RowKind.Due => row.Length > 10 && row[2] == 0 && Reaper.IsTimer(row[10..]),
            RowKind.Trash => row.Length == 2 + BodyId.Bytes && Reads(value, Fields.Chunks),
            RowKind.Body => row.SequenceEqual(IndexRows.Body(IndexRows.BodyIn(row))) && Reads(value, Fields.Chunks),
            RowKind.Use => row.Length == IndexRows.SlotBytes + 1 + BodyId.Bytes && Reads(value, ContentUse.Read),
            RowKind.Usage => rest == 0 && Reads(value, BucketUsage.Read),
            RowKind.Document => rest == 1
                && SetDocument.IsWellFormed((BucketDocument)row[^1], Fields.Whole(value, StoredDocument.Read).Bytes),
            RowKind.History => row.Length == 2 && Reads(value, EventBook.ReadHistory),
            RowKind.Outbox => Outbox.Read(row, value).Count > 0,
            RowKind.Event => row.Length == 2 + (2 * sizeof(ulong))
                && Fields.Whole(value, BucketEvent.Read).Number == NumberIn(row),
            RowKind.LastChange => row.Length == 2 && Reads(value, ChangeStamp.Read),
            RowKind.Change => rest == 0 && Reads(value, ChangeStamp.Read),
            RowKind.Inline => rest == 0 && value.Length is > 0 and <= IndexLimits.ValueBytes,
            RowKind.Layout => rest == 0 && new PartLayout(value).IsWellFormed,
            RowKind.Part => rest == 2
                && Fields.Whole(value, Part.Read).Number == BinaryPrimitives.ReadUInt16BigEndian(row[^2..]),
            RowKind.Current => HasKey(row, 0) && !ObjectVersion.Read("", value).IsMarker,
            RowKind.NullVersion => HasKey(row, 0) && value.Length == sizeof(ulong),
            RowKind.Version => HasKey(row, sizeof(ulong)) && ObjectVersion.Read("", value).Sequence == ~NumberIn(row),
            RowKind.Upload => HasKey(row, sizeof(ulong)) && Upload.Read("", value).Id.Value == NumberIn(row),
            _ => false,
        };
    }

    private static bool Reads<T>(ReadOnlySpan<byte> value, FieldReader<T> read)
    {
        var from = new ByteReader(value);
        read(ref from);
        return from.AtEnd;
    }

    // Invalid UTF-8 would not survive the round trip, and a listing could then not move past the row.
    private static bool HasKey(ReadOnlySpan<byte> row, int suffixBytes)
    {
        byte[] again = IndexRows.Keyed(new("", 0, 0, ""), RowKind.Current, IndexRows.KeyIn(row), extra: 1);
        return row[IndexRows.PrefixBytes..^suffixBytes].SequenceEqual(again.AsSpan(IndexRows.PrefixBytes));
    }

    private static ulong NumberIn(ReadOnlySpan<byte> row) =>
        BinaryPrimitives.ReadUInt64BigEndian(row[^sizeof(ulong)..]);
}
