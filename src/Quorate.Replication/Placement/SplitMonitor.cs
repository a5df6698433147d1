using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Measures the size and the write rate of the shards that this member leads and that have automatic splits enabled,
/// and proposes where to split them. Once a shard exceeds a threshold, a background scan samples its rows by hash slot.
/// This class runs in control turns (all data loops paused). See Splits.md.
/// </summary>
internal sealed class SplitMonitor(NodeCore node, PlacementConfig config)
{
    // The number of load report intervals for which a shard's write rate must stay above the split threshold: a minute
    // by default.
    private const int BusyReportIntervals = 12;

    // A large shard is scanned again after it has changed by an eighth of the threshold.
    private const int ScansPerThreshold = 8;

    private readonly SortedDictionary<ShardId, ShardTracker> _trackers = [];
    private bool _isScanning;

    /// <summary>Updates the measurements, and returns the current proposals.</summary>
    public ImmutableArray<SplitProposal> Update()
    {
        foreach (ShardTracker old in _trackers.Values.Where(tracker => !IsCurrent(tracker)).ToArray())
        {
            old.CountWrites(null);
            _trackers.Remove(old.Replica.Shard);
        }

        foreach (Replica replica in node.Replicas.Where(replica => !_trackers.ContainsKey(replica.Shard)))
        {
            if (BasisOf(replica) is { } basis) { _trackers[replica.Shard] = new(replica, basis, node); }
        }

        foreach (ShardTracker tracker in _trackers.Values.Where(
            tracker => node.Now - tracker.LastSample.Tick >= config.LoadReportTicks))
        {
            MeasureLoad(tracker);
        }

        if (!_isScanning && _trackers.Values.Where(NeedsScan).MinBy(static tracker => tracker.LastScan.Tick) is { } due)
        {
            ScanRows(due);
        }

        return [.. _trackers.Values.Select(static tracker => tracker.Proposal).OfType<SplitProposal>()];
    }

    private bool IsCurrent(ShardTracker tracker) =>
        node.Find(tracker.Replica.Shard) == tracker.Replica && BasisOf(tracker.Replica) == tracker.MeasurementBasis;

    private MeasurementBasis? BasisOf(Replica replica) =>
        replica.Role == Role.Leader
        && node.Keyspaces.Find(replica.Shard) is { AutoSplit.IsEnabled: true, IsRestoring: false } keyspace
        && keyspace.Shards.Count() < SplitRules.MaxShards
        && keyspace.SlotsOf(replica.Shard) is var slots && replica.Splits.MayPropose(slots)
            ? new(slots, keyspace.AutoSplit, replica.Splits.LastChild)
            : null;

    private void MeasureLoad(ShardTracker tracker)
    {
        (Sample before, Sample now) = (tracker.LastSample, Sample.Of(tracker.Replica, node));
        long threshold = tracker.MeasurementBasis.Policy.BytesPerSecond;
        tracker.LastSample = now;
        if (threshold == 0 || now.RateSince(before) < threshold)
        {
            tracker.CountWrites(null);
            tracker.ByLoad = null;
            return;
        }

        if (tracker.Writes is { } writes)
        {
            if (now.Tick - tracker.BusySince.Tick < (long)BusyReportIntervals * config.LoadReportTicks) { return; }
            long seconds = Math.Max(1, (now.Milliseconds - tracker.BusySince.Milliseconds) / 1000);
            tracker.ByLoad = tracker.Propose(
                writes.Median(threshold * seconds), SplitReason.Load, now.RateSince(tracker.BusySince));
        }

        tracker.BusySince = now;
        tracker.CountWrites(tracker.NewWeights());
    }

    // A busy shard is scanned too, because only its stored state shows whether it is a cache, which cannot be split.
    private static bool NeedsScan(ShardTracker tracker)
    {
        if (tracker.ByLoad is not null && tracker.LastScan.Tick < tracker.BusySince.Tick) { return true; }
        long changed = Math.Max(
            tracker.Replica.AppliedBytes - tracker.LastScan.AppliedBytes,
            Math.Abs(tracker.Replica.MeasureSize() - tracker.LastScan.Size));
        return tracker.IsLarge && changed >= tracker.MeasurementBasis.Policy.Bytes / ScansPerThreshold;
    }

    private void ScanRows(ShardTracker tracker)
    {
        (_isScanning, tracker.LastScan) = (true, Sample.Of(tracker.Replica, node));
        (SlotWeights sizes, bool isLarge, bool maySplit) = (tracker.NewWeights(), tracker.IsLarge, false);
        var machine = (ISplitMachine)tracker.Replica.Machine;
        IReadView view = tracker.Replica.Engine.OpenReadView();
        node.SystemLoop.Run(new FileJob(
            $"{tracker.Replica.Shard} split survey",
            () =>
            {
                maySplit = machine.IsSplittable(view);
                if (maySplit && isLarge) { RowSampler.Sample(view, sizes.Add); }
            },
            failure => node.RunWithLoopsPaused(() =>
            {
                view.Dispose();
                _isScanning = false;

                // The scrubber handles corrupt files. A failed scan is repeated after the other scans that are due.
                if (failure is not (null or DiskException or CorruptFileException)) { throw failure; }
                if (failure is not null) { tracker.LastScan = tracker.LastScan with { Size = 0 }; }
                long threshold = tracker.MeasurementBasis.Policy.Bytes;
                tracker.MaySplit = maySplit && failure is null;
                tracker.BySize = !isLarge || sizes.Total < threshold
                    ? null
                    : tracker.Propose(sizes.Median(threshold), SplitReason.Size, sizes.Total);
                if (tracker.Proposal is not null) { node.Runner!.ReportLoadSoon(); }
            })));
    }

    // The conditions under which a shard is measured. Its measurements restart when any of these values changes.
    private sealed record MeasurementBasis(SlotRange Slots, SplitPolicy Policy, ShardId LastSplit);

    private readonly record struct Sample(long Tick, long Milliseconds, long AppliedBytes, long Size)
    {
        public static Sample Of(Replica replica, NodeCore node) =>
            new(node.Now, node.Milliseconds, replica.AppliedBytes, replica.MeasureSize());

        public long RateSince(Sample earlier) =>
            (AppliedBytes - earlier.AppliedBytes) * 1000 / Math.Max(1, Milliseconds - earlier.Milliseconds);
    }

    // The measurements and split proposals of one shard.
    private sealed class ShardTracker(Replica replica, MeasurementBasis basis, NodeCore node)
    {
        public Replica Replica => replica;

        public MeasurementBasis MeasurementBasis => basis;

        public Sample LastSample { get; set; } = Sample.Of(replica, node);

        public Sample BusySince { get; set; }

        public Sample LastScan { get; set; }

        public SlotWeights? Writes { get; private set; }

        public SplitProposal? BySize { get; set; }

        public SplitProposal? ByLoad { get; set; }

        public bool MaySplit { get; set; }

        public bool IsLarge => basis.Policy.Bytes > 0 && replica.MeasureSize() >= basis.Policy.Bytes;

        public SplitProposal? Proposal => !MaySplit ? null : (IsLarge ? BySize : null) ?? ByLoad;

        public SlotWeights NewWeights() => new(basis.Slots, ((ISplitMachine)replica.Machine).SlotStartKey(0));

        public SplitProposal? Propose(int? slot, SplitReason reason, long amount) =>
            slot is null ? null : new(replica.Shard, basis.Slots.Last, slot.Value, reason, amount);

        public void CountWrites(SlotWeights? writes)
        {
            Writes = writes;
            replica.Engine.WriteObserver = writes is null ? null : writes.Add;
        }
    }
}
