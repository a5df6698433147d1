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
internal sealed class SplitSurveys(NodeCore node, PlacementConfig config)
{
    private const int BusyReports = 12; // Load reports for which a shard must stay busy: a minute by default.

    // A large shard is scanned again after it has changed by an eighth of the threshold.
    private const int SurveysPerThreshold = 8;

    private readonly SortedDictionary<ShardId, Watch> _watches = [];
    private bool _isSurveying;

    /// <summary>Updates the measurements, and returns the current proposals.</summary>
    public ImmutableArray<SplitProposal> Update()
    {
        foreach (Watch old in _watches.Values.Where(watch => !IsCurrent(watch)).ToArray())
        {
            old.CountWrites(null);
            _watches.Remove(old.Replica.Shard);
        }

        foreach (Replica replica in node.Replicas.Where(replica => !_watches.ContainsKey(replica.Shard)))
        {
            if (BasisOf(replica) is { } basis) { _watches[replica.Shard] = new(replica, basis, node); }
        }

        foreach (Watch watch in _watches.Values.Where(watch => node.Now - watch.Last.Tick >= config.LoadTicks))
        {
            MeasureLoad(watch);
        }

        if (!_isSurveying && _watches.Values.Where(IsDue).MinBy(static one => one.Surveyed.Tick) is { } due)
        {
            Survey(due);
        }

        return [.. _watches.Values.Select(static watch => watch.Proposal).OfType<SplitProposal>()];
    }

    private bool IsCurrent(Watch watch) =>
        node.Find(watch.Replica.Shard) == watch.Replica && BasisOf(watch.Replica) == watch.Basis;

    private Basis? BasisOf(Replica replica) =>
        replica.Role == Role.Leader
        && node.Keyspaces.Find(replica.Shard) is { AutoSplit.IsOn: true, IsRestoring: false } keyspace
        && keyspace.Shards.Count() < SplitRules.MaxShards
        && keyspace.SlotsOf(replica.Shard) is var slots && replica.Splits.MayPropose(slots)
            ? new(slots, keyspace.AutoSplit, replica.Splits.LastChild)
            : null;

    private void MeasureLoad(Watch watch)
    {
        (Sample before, Sample now) = (watch.Last, Sample.Of(watch.Replica, node));
        long threshold = watch.Basis.Policy.BytesPerSecond;
        watch.Last = now;
        if (threshold == 0 || now.RateSince(before) < threshold)
        {
            watch.CountWrites(null);
            watch.ByLoad = null;
            return;
        }

        if (watch.Writes is { } writes)
        {
            if (now.Tick - watch.BusySince.Tick < (long)BusyReports * config.LoadTicks) { return; }
            long seconds = Math.Max(1, (now.Milliseconds - watch.BusySince.Milliseconds) / 1000);
            watch.ByLoad = watch.Propose(
                writes.Median(threshold * seconds), SplitReason.Load, now.RateSince(watch.BusySince));
        }

        watch.BusySince = now;
        watch.CountWrites(watch.NewWeights());
    }

    // A busy shard is scanned too, because only its stored state shows whether it is a cache, which cannot be split.
    private static bool IsDue(Watch watch)
    {
        if (watch.ByLoad is not null && watch.Surveyed.Tick < watch.BusySince.Tick) { return true; }
        long changed = Math.Max(
            watch.Replica.AppliedBytes - watch.Surveyed.Written,
            Math.Abs(watch.Replica.MeasureSize() - watch.Surveyed.Size));
        return watch.IsLarge && changed >= watch.Basis.Policy.Bytes / SurveysPerThreshold;
    }

    private void Survey(Watch watch)
    {
        (_isSurveying, watch.Surveyed) = (true, Sample.Of(watch.Replica, node));
        (SlotWeights sizes, bool isLarge, bool maySplit) = (watch.NewWeights(), watch.IsLarge, false);
        var machine = (ISplitMachine)watch.Replica.Machine;
        IReadView view = watch.Replica.Engine.OpenReadView();
        node.SystemLoop.Run(new FileJob(
            $"{watch.Replica.Shard} split survey",
            () =>
            {
                maySplit = machine.MaySplit(view);
                if (maySplit && isLarge) { RowSampler.Sample(view, sizes.Add); }
            },
            failure => node.Control(() =>
            {
                view.Dispose();
                _isSurveying = false;

                // The scrubber deals with damage. The scan is repeated after the others that are due.
                if (failure is not (null or DiskException or CorruptFileException)) { throw failure; }
                if (failure is not null) { watch.Surveyed = watch.Surveyed with { Size = 0 }; }
                long threshold = watch.Basis.Policy.Bytes;
                watch.MaySplit = maySplit && failure is null;
                watch.BySize = !isLarge || sizes.Total < threshold
                    ? null
                    : watch.Propose(sizes.Median(threshold), SplitReason.Size, sizes.Total);
                if (watch.Proposal is not null) { node.Runner!.ReportLoadSoon(); }
            })));
    }

    // Measurements start again when any of this changes.
    private sealed record Basis(SlotRange Slots, SplitPolicy Policy, ShardId LastSplit);

    private readonly record struct Sample(long Tick, long Milliseconds, long Written, long Size)
    {
        public static Sample Of(Replica replica, NodeCore node) =>
            new(node.Now, node.Milliseconds, replica.AppliedBytes, replica.MeasureSize());

        public long RateSince(Sample earlier) =>
            (Written - earlier.Written) * 1000 / Math.Max(1, Milliseconds - earlier.Milliseconds);
    }

    // The measurements and split proposals of one shard.
    private sealed class Watch(Replica replica, Basis basis, NodeCore node)
    {
        public Replica Replica => replica;

        public Basis Basis => basis;

        public Sample Last { get; set; } = Sample.Of(replica, node);

        public Sample BusySince { get; set; }

        public Sample Surveyed { get; set; }

        public SlotWeights? Writes { get; private set; }

        public SplitProposal? BySize { get; set; }

        public SplitProposal? ByLoad { get; set; }

        public bool MaySplit { get; set; }

        public bool IsLarge => basis.Policy.Bytes > 0 && replica.MeasureSize() >= basis.Policy.Bytes;

        public SplitProposal? Proposal => !MaySplit ? null : (IsLarge ? BySize : null) ?? ByLoad;

        public SlotWeights NewWeights() => new(basis.Slots, ((ISplitMachine)replica.Machine).RowsOf(0));

        public SplitProposal? Propose(int? slot, SplitReason reason, long amount) =>
            slot is null ? null : new(replica.Shard, basis.Slots.Last, slot.Value, reason, amount);

        public void CountWrites(SlotWeights? writes)
        {
            Writes = writes;
            replica.Engine.WriteWatcher = writes is null ? null : writes.Add;
        }
    }
}
