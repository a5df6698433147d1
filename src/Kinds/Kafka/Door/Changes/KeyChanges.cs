using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine.Partitions;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Kafka.Door.Changes;

/// <summary>
/// The changes of an etcd keyspace. They are made of its own index of changes when somebody reads them, so a key and its event are one commit. Who begins before the history that
/// is kept gets the state instead (<see cref="StateReading"/>).
/// </summary>
internal sealed class KeyChanges(ChangesFeed feed, KafkaSession session, IReadView view)
    : ChangesTopic(feed, LeaderEpoch.Of(view))
{
    private readonly ChangesFeed _feed = feed;
    private bool _isGivenAway;
    private bool _isUnfinished;

    /// <inheritdoc/>
    protected override PartitionExtent Extent => new(Start: 0, NextIn(view), Bytes: 0);

    /// <inheritdoc/>
    protected override ImmutableArray<EpochStart> EpochStarts
    {
        get
        {
            RevisionGaps gaps = RevisionGaps.Read(view);
            return [.. gaps.All.Select(gap => new EpochStart(gap.Epoch, ChangeOffset.Of(gaps, gap.First, 0)))];
        }
    }

    /// <inheritdoc/>
    protected override bool IsUnfinished => _isUnfinished;

    /// <summary>The offset behind the last change: clients take it for the end when they have come there, so it must be the very next one.</summary>
    public static long NextIn(IReadView view)
    {
        (long current, RevisionGaps gaps) = (KvQueries.CurrentRevision(view), RevisionGaps.Read(view));
        if (KvQueries.LastChange(view) is { } last && last.Revision == current)
        {
            return ChangeOffset.Of(gaps, current, Math.Min(last.Number, ChangeOffset.MostNumbers - 1)) + 1;
        }

        // A history that was brought from elsewhere may have nothing left at its last revision.
        return current <= 1 ? 0 : ChangeOffset.Of(gaps, current, number: 0);
    }

    /// <summary>Adds changes, each with its revision and what the key was before; that is left out if it is compacted.</summary>
    /// <param name="view">The state.</param>
    /// <param name="offset">Not of a revision below <see cref="KvQueries.DroppedBelow"/>.</param>
    /// <param name="to">Gets them.</param>
    public static void Copy(IReadView view, long offset, ChangeBatches to)
    {
        long compacted = KvQueries.CompactedRevision(view);
        RevisionGaps gaps = RevisionGaps.Read(view);
        using var changes =
            new KvChangeReader(view, ChangeOffset.RevisionOf(gaps, offset), ChangeOffset.NumberOf(offset));
        bool hasRoom = true;
        while (hasRoom && changes.MoveNext())
        {
            if (Overflows(view, changes.Revision, changes.Number)) { return; }
            ReadOnlyMemory<byte>? value = changes.Read()?.Value;
            (string, ReadOnlyMemory<byte>?) revision = ("revision", ChangeBatches.Digits(changes.Revision));
            long at = ChangeOffset.Of(gaps, changes.Revision, changes.Number);
            byte[] key = changes.Key.ToArray();
            hasRoom = changes.Revision - 1 < compacted
                ? to.TryAdd(at, time: null, key, value, revision)
                : to.TryAdd(at, time: null, key, value, revision, ("previous", changes.ReadPrevious(compacted)?.Value));
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Either a compaction has dropped deletions that the consumer may need, or this is the last offset of a revision
    /// with more changes than offsets, which stands for all the others.
    /// </remarks>
    public override bool IsUnreadable(long offset) => IsCompacted(offset)
        ? !MayReadState(offset) && _feed.ReadingOf(session)?.Has(offset) != true
        : Overflows(view, ChangeOffset.RevisionOf(RevisionGaps.Read(view), offset), ChangeOffset.NumberOf(offset));

    /// <inheritdoc/>
    public override void Dispose()
    {
        if (!_isGivenAway) { view.Dispose(); }
    }

    /// <inheritdoc/>
    /// <remarks>The store knows no times.</remarks>
    protected override (long Time, long Offset) FindTime(long time) => (-1, -1);

    /// <inheritdoc/>
    protected override void Copy(long offset, ChangeBatches to)
    {
        if (!IsCompacted(offset))
        {
            _feed.End(session);
            Copy(view, offset, to);
        }
        else if (_feed.ReadingOf(session)?.TryCopy(offset, to, out _isUnfinished) != true && MayReadState(offset))
        {
            _isGivenAway = true;
            session.StateRevisions[_feed.Shard] = KvQueries.DroppedBelow(view);
            _feed.Begin(session, view).TryCopy(offset, to, out _isUnfinished);
        }
    }

    private bool IsCompacted(long offset) =>
        ChangeOffset.RevisionOf(RevisionGaps.Read(view), offset) < KvQueries.DroppedBelow(view);

    // The state has no deletions, so it suits only a consumer that has received nothing but parts of the same state.
    private bool MayReadState(long offset) => offset == 0 || session.IsBrowsing
        || session.StateRevisions.GetValueOrDefault(_feed.Shard) == KvQueries.DroppedBelow(view);

    private static bool Overflows(IReadView view, long revision, uint number)
    {
        if (number < ChangeOffset.MostNumbers - 1) { return false; }
        using var rest = new KvChangeReader(view, revision, ChangeOffset.MostNumbers);
        return rest.MoveNext() && rest.Revision == revision;
    }
}
