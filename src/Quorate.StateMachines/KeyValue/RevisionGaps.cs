using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>The revisions that one <see cref="HistoryEpoch"/> has skipped.</summary>
/// <param name="Epoch">The epoch's number.</param>
/// <param name="Last">The last revision before the gap.</param>
/// <param name="First">The first revision after it.</param>
public readonly record struct RevisionGap(int Epoch, long Last, long First);

/// <summary>
/// The revisions that a store has skipped after restores and recoveries. Clients may know them from a lost history, so
/// reads and watches treat them as compacted. Key: 2E. Value: n x (epoch | last | first), all varuint.
/// </summary>
/// <param name="All">The gaps, oldest first.</param>
public readonly record struct RevisionGaps(ImmutableArray<RevisionGap> All)
{
    /// <summary>The key of the record. It is written with the first revision after a gap.</summary>
    internal static ReadOnlySpan<byte> Key => [0x2E];

    /// <summary>Reads the gaps up to the current revision.</summary>
    public static RevisionGaps Read(IStoreReader store)
    {
        if (!store.TryGet(Key, out ReadOnlySpan<byte> value)) { return new([]); }
        ImmutableArray<RevisionGap> stored = Decode(value);

        // A restore to an earlier revision brings the later gaps along.
        long current = KvMeta.Read(store).Current;
        return new(
        [
            .. stored.Where(gap => gap.Last < current)
                .Select(gap => gap with { First = Math.Min(gap.First, current + 1) }),
        ]);
    }

    /// <summary>Reads the gaps, and adds the one that the next write will leave.</summary>
    public static RevisionGaps ReadWithNext(IStoreReader store)
    {
        (RevisionGaps gaps, HistoryEpoch epoch) = (Read(store), HistoryEpoch.Read(store));
        if (epoch.IsFirst) { return gaps; }
        long current = KvMeta.Read(store).Current;
        return epoch.FirstId > current + 1 ? new(gaps.All.Add(new(epoch.Number, current, epoch.FirstId))) : gaps;
    }

    /// <summary>
    /// Returns the end of the gap if a watch from this revision continues a lost history, and otherwise null. A client
    /// that has seen only the last revision before the gap may continue.
    /// </summary>
    public long? EndOfLost(long start)
    {
        foreach (RevisionGap gap in All)
        {
            if (start - 1 > gap.Last && start < gap.First) { return gap.First; }
        }

        return null;
    }

    /// <summary>Numbers a revision as if there were no gaps. A skipped one counts as the next that exists.</summary>
    public long ToOrdinal(long revision)
    {
        long ordinal = revision;
        foreach (RevisionGap gap in All) { ordinal -= Math.Max(0, Math.Min(revision, gap.First) - gap.Last - 1); }
        return ordinal;
    }

    /// <summary>The inverse of <see cref="ToOrdinal"/>.</summary>
    public long ToRevision(long ordinal)
    {
        long revision = ordinal;
        foreach (RevisionGap gap in All)
        {
            if (revision > gap.Last) { revision += gap.First - gap.Last - 1; }
        }

        return revision;
    }

    /// <summary>
    /// True if a read must not name this revision. The one just before the end of a gap shows the state before the gap,
    /// because clients subtract 1 from a revision to read what it has replaced.
    /// </summary>
    internal static bool IsLost(IStoreReader store, long revision, long current) =>
        revision > 0 && revision < current && Read(store).EndOfLost(revision + 1) is not null;

    /// <summary>Throws if the value of the record is malformed.</summary>
    internal static ImmutableArray<RevisionGap> Decode(ReadOnlySpan<byte> value)
    {
        ImmutableArray<RevisionGap> gaps = [];
        var reader = new ByteReader(value);
        for (long before = 0; reader.Remaining > 0; before = gaps[^1].First - 1)
        {
            var gap = new RevisionGap(reader.ReadCount(int.MaxValue), (long)reader.VarUInt(), (long)reader.VarUInt());
            if (reader.Failed || gap.Last < before || gap.First <= gap.Last)
            {
                throw new InvalidDataException("The gaps between revisions are malformed.");
            }

            gaps = gaps.Add(gap);
        }

        return gaps;
    }

    /// <summary>Records a gap. The store must still have the revision before it.</summary>
    internal static void Add(IStoreWriter store, RevisionGap added)
    {
        var value = new ByteWriter(64);
        foreach (RevisionGap gap in Read(store).All.Add(added))
        {
            value.VarUInt((ulong)gap.Epoch);
            value.VarUInt((ulong)gap.Last);
            value.VarUInt((ulong)gap.First);
        }

        store.Put(Key, value.Written);
    }
}
