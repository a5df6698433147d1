using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A committed entry that refers to chunks, the files that hold object data outside the log.</summary>
/// <param name="Index">The entry's index.</param>
/// <param name="Chunks">What <see cref="IChunkIndexMachine.WriteChunkReferences"/> wrote for its commands.</param>
public sealed record HeldEntry(LogIndex Index, ReadOnlyMemory<byte> Chunks);

/// <summary>A snapshot of the entries that a <see cref="ChunkGate"/> holds back.</summary>
/// <param name="Entries">The entries that wait for chunks, in log order.</param>
/// <param name="LastCommitted">The last committed entry that the replica has.</param>
public sealed record HeldLog(ImmutableList<HeldEntry> Entries, LogIndex LastCommitted);

/// <summary>
/// On a standby member, delays the entries and snapshots of an object index until the chunks (data files) that they
/// refer to have been copied to the standby region. The protocol server (the door) checks for the chunks and releases
/// the entries. Each property has one writer, the event loop or the door, and the other side polls the property. See
/// Standby.md.
/// </summary>
public sealed class ChunkGate
{
    private readonly IChunkIndexMachine _machine;

    internal ChunkGate(IChunkIndexMachine machine) => _machine = machine;

    /// <summary>The entries that wait.</summary>
    public HeldLog Held { get; private set; } = new([], LogIndex.Zero);

    /// <summary>True if the replica accepts no more entries until it has applied some of the held entries.</summary>
    public bool IsFull { get; internal set; }

    /// <summary>The position of the snapshot that waits; zero if there is none.</summary>
    public LogIndex OfferedSnapshot { get; internal set; }

    /// <summary>
    /// The index up to which the door has released entries. The replica applies all of the released entries together.
    /// </summary>
    public LogIndex Released { get; set; }

    /// <summary>The index up to which the door has released snapshots.</summary>
    public LogIndex ReleasedSnapshot { get; set; }

    /// <summary>
    /// The index up to which the door has released entries even though their chunks were deleted before those chunks
    /// reached the standby region.
    /// </summary>
    public LogIndex IncompleteUntil { get; set; }

    /// <summary>True if an entry or a snapshot waits for the door.</summary>
    public bool IsWaiting => !Held.Entries.IsEmpty || OfferedSnapshot > ReleasedSnapshot;

    /// <summary>The last entry before the first held entry; null if no entry is held.</summary>
    internal LogIndex? ApplyLimit => Held.Entries is [var first, ..] ? first.Index.Previous : null;

    /// <summary>Adds the next committed entry.</summary>
    internal void Add(in LogEntry entry)
    {
        var chunks = new ByteWriter();
        if (entry.Kind == EntryKind.Command)
        {
            var reader = new EntryPayload.Reader(entry.Payload.Span);
            while (reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
            {
                _machine.WriteChunkReferences(command, chunks);
            }
        }

        ImmutableList<HeldEntry> entries = Held.Entries;
        Held = new(chunks.Written.IsEmpty ? entries : entries.Add(new(entry.Index, chunks.ToArray())), entry.Index);
    }

    /// <summary>Drops the held entries that the door has released, or that the replica has already applied.</summary>
    internal void Advance(LogIndex applied)
    {
        LogIndex releasedThrough = LogIndex.Max(applied, Released);
        if (OfferedSnapshot <= applied) { OfferedSnapshot = LogIndex.Zero; }
        while (ApplyLimit < releasedThrough) { Held = Held with { Entries = Held.Entries.RemoveAt(0) }; }
    }
}
