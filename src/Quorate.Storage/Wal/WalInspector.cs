using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>An item found in a log's directory, for printing as text or JSON.</summary>
public abstract record WalItem;

/// <summary>A segment file.</summary>
/// <param name="File">The path of the file.</param>
/// <param name="Sequence">The segment's sequence number.</param>
/// <param name="Bytes">The length of the file in bytes.</param>
/// <param name="Role">
/// "log" for a segment that is part of the log; "free" for a spare, preallocated or never synced segment; "unknown" if
/// the log is damaged.
/// </param>
public sealed record WalSegmentItem(string File, ulong Sequence, long Bytes, string Role) : WalItem;

/// <summary>A batch with a valid header.</summary>
/// <param name="File">The segment's path.</param>
/// <param name="Offset">The offset at which the batch begins.</param>
/// <param name="Bytes">The size of the batch, including its header and padding.</param>
/// <param name="Kind">"records", "checkpoint" or "clean stop".</param>
/// <param name="Synced">How far the log was synced when the batch was written.</param>
/// <param name="FirstLive">The earliest segment that the log needed when the batch was written.</param>
/// <param name="IsWhole">True if the batch's records are intact.</param>
/// <param name="IsReachable">
/// False if the batch is not part of the log, for example because it follows a damaged batch.
/// </param>
/// <param name="Records">
/// The batch's records. The records of a damaged batch are listed as far as their length fields can be followed.
/// </param>
public sealed record WalBatchItem(
    string File, long Offset, long Bytes, string Kind, WalPosition Synced, ulong FirstLive, bool IsWhole, bool IsReachable,
    ImmutableArray<WalRecordItem> Records) : WalItem;

/// <summary>A record of a batch.</summary>
/// <param name="Offset">The record's offset in the file.</param>
/// <param name="Bytes">The record's size on disk.</param>
/// <param name="Type">The record's type; null if the record is damaged.</param>
/// <param name="Shard">The shard's id.</param>
/// <param name="Index">Index of the entry or position; the commit index of a hard state.</param>
/// <param name="Term">Term of the entry, position or hard state.</param>
/// <param name="Extra">The entry's kind, the hard state's vote or the tombstone's replica.</param>
/// <param name="PayloadBytes">The size of the entry's payload in bytes.</param>
/// <param name="Defect">A description of the record's defect; null if the record is valid.</param>
public sealed record WalRecordItem(
    long Offset, int Bytes, WalRecordType? Type, ulong Shard, ulong Index, ulong Term, ulong Extra, int PayloadBytes,
    string? Defect) : WalItem;

/// <summary>The last item of a listing, which reports the outcome that opening the log would have.</summary>
/// <param name="Defect">Why opening would fail; null if it would succeed.</param>
/// <param name="TornBytes">See <see cref="WalRecovery.TornBytes"/>.</param>
/// <param name="Shards">The number of shards in the log.</param>
/// <param name="Entries">The number of entries that are still needed.</param>
public sealed record WalVerdictItem(string? Defect, long TornBytes, int Shards, long Entries) : WalItem;

/// <summary>
/// Lists every segment, batch and record of a log for display, whether damaged or not. No file is changed.
/// </summary>
public static class WalInspector
{
    /// <summary>Reads the log segment by segment, and reports damage as items. The log must not be open.</summary>
    /// <exception cref="DiskException">
    /// An I/O operation failed. The fault is <see cref="DiskFault.NotFound"/> if the directory does not exist.
    /// </exception>
    public static IEnumerable<WalItem> Inspect(IFileSystem files, string directory)
    {
        LogRecovery? log = null;
        string? defect = null;
        try
        {
            log = LogRecovery.Read(files, directory);
        }
        catch (CorruptFileException e)
        {
            defect = e.Message;
        }

        foreach (string name in files.List(directory))
        {
            if (!SegmentReader.TryParseName(name, out ulong sequence)) { continue; }
            using var reader = new SegmentReader(files, $"{directory}/{name}", sequence);
            uint? end = log?.EndOf(sequence);
            string role = log is null ? "unknown" : end is null ? "free" : "log";
            yield return new WalSegmentItem(reader.Path, sequence, reader.Length, role);
            foreach (WalBatchItem batch in ListBatches(reader, end)) { yield return batch; }
        }

        WalRecovery recovered = log?.Result ?? new WalRecovery([], 0);
        yield return new WalVerdictItem(
            defect, recovered.TornBytes, recovered.Shards.Length,
            recovered.Shards.Sum(shard => (long)shard.Entries.Length));
    }

    private static IEnumerable<WalBatchItem> ListBatches(SegmentReader reader, long? end)
    {
        bool isReachable = true;
        for (long offset = 0; offset + BatchHeader.Bytes <= reader.Length;)
        {
            bool isIntact = reader.ReadRecords(offset, null, out BatchHeader header, out _) is null;
            isReachable &= isIntact && (end is null || offset < end);
            if (isIntact || reader.TryReadHeader(offset, null, out header))
            {
                yield return DescribeBatch(reader, header, isIntact, isReachable);
            }

            offset = isIntact ? header.End : offset + BatchHeader.SectorBytes;
        }
    }

    private static WalBatchItem DescribeBatch(
        SegmentReader reader, in BatchHeader header, bool isIntact, bool isReachable)
    {
        string kind = header.Flags.HasFlag(BatchFlags.Checkpoint) ? "checkpoint"
            : header.Flags.HasFlag(BatchFlags.CleanStop) ? "clean stop" : "records";
        return new WalBatchItem(
            reader.Path, header.Position.Offset, BatchHeader.PaddedSize(header.BodyBytes), kind, header.Synced, header.FirstLiveSegment,
            isIntact, isReachable, Records(reader, header));
    }

    private static ImmutableArray<WalRecordItem> Records(SegmentReader reader, in BatchHeader header)
    {
        ImmutableArray<WalRecordItem>.Builder records = ImmutableArray.CreateBuilder<WalRecordItem>();
        long offset = header.Position.Offset + reader.RecordsOffset;
        ReadOnlySpan<byte> remaining;
        if (!reader.IsEncrypted)
        {
            remaining = reader.ReadBytes(offset, (int)Math.Min(header.BodyBytes, int.MaxValue));
        }
        else if (reader.ReadRecords(header.Position.Offset, null, out _, out remaining) is not null) { return []; }

        while (!remaining.IsEmpty)
        {
            string? defect = WalRecord.Read(remaining, out WalRecord record, out ReadOnlySpan<byte> payload);
            int bytes = defect is null ? record.Bytes : Math.Min(remaining.Length, WalRecord.ClaimedBytes(remaining));
            records.Add(new WalRecordItem(
                offset, bytes, defect is null ? record.Type : null, record.Shard.Value, record.Index.Value, record.Term.Value,
                record.Extra, payload.Length, defect));
            offset += bytes;
            remaining = remaining[bytes..];
        }

        return records.ToImmutable();
    }
}
