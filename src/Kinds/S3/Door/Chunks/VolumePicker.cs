using Quorate.Core;
using Quorate.Replication;

namespace Quorate.S3.Door.Chunks;

/// <summary>A volume as a writer sees it.</summary>
/// <param name="Volume">The volume.</param>
/// <param name="Voters">Its voters, in the order of <see cref="VolumeLayout"/>.</param>
internal sealed record WriteTarget(KeyspaceVolume Volume, List<NodeId> Voters)
{
    /// <summary>The number of receipts that a chunk needs.</summary>
    public int Needed => Volume.Erasure.IsNone ? (Voters.Count / 2) + 1 : Volume.Erasure.Fragments;
}

/// <summary>Chooses among the replicated or the coded volumes of a keyspace, and adds more. Thread-safe.</summary>
internal sealed class VolumePicker(ChunkServiceOptions options, ShardId index, bool isCoded)
{
    private const int OpenVolumesPerMember = 2;
    private const int VolumesPerDisk = 20;
    private static readonly TimeSpan GrowthPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Prng _random = new(options.Seed ^ index.Value);
    private (long At, RequestOutcome Outcome)? _lastGrowth;

    /// <summary>Returns the best volume, or the reason why there is none.</summary>
    /// <param name="failed">Volumes that have failed for this chunk. They come last.</param>
    public async ValueTask<(WriteTarget? Target, RequestOutcome Outcome)> PickAsync(List<ShardId> failed)
    {
        if (options.Node.Keyspaces.Find(index) is not { } keyspace) { return (null, RequestOutcome.NoShard); }
        List<Candidate> candidates = Survey(keyspace);
        RequestOutcome outcome = RequestOutcome.NoLeader;
        if (NeedsMore(candidates))
        {
            bool isUrgent = !candidates.Exists(static one => one.HasDisks && !one.IsFull);
            Task<RequestOutcome> growth = GrowAsync(keyspace, isUrgent);
            if (isUrgent)
            {
                outcome = await growth.ConfigureAwait(false);
                candidates = Survey(options.Node.Keyspaces.Find(index) ?? keyspace);
            }
            else { options.Detach(growth); }
        }

        // A full volume is better than none. So is a replicated one whose disks refused writes at their last report.
        WriteTarget? best = candidates.Where(one => isCoded ? one.HasDisks : one.IsReachable).MinBy(one => (
            failed.LastIndexOf(one.Target.Volume.Shard), !one.HasDisks, one.IsFull, one.Troubled, one.Lot))?.Target;
        return (best, outcome == RequestOutcome.NoSpace ? outcome : RequestOutcome.NoLeader);
    }

    private List<Candidate> Survey(Keyspace keyspace) =>
        [.. keyspace.Volumes.Where(volume => volume.Erasure.IsNone != isCoded).Select(Judge)];

    private Candidate Judge(KeyspaceVolume volume)
    {
        INodeVolumes volumes = options.Volumes;
        var target = new WriteTarget(volume, VolumeLayout.VotersOf(volume, volumes.PlacementsOf(volume.Shard)));
        (int heard, int healthy, long capacity, double room) = (0, 0, options.Limits.VolumeBytes, long.MaxValue);
        foreach (NodeId voter in target.Voters.Where(options.Node.IsConnectedTo))
        {
            MemberDisk disk = volumes.DiskOf(voter);
            heard++;
            if (!disk.RefusesWrites) { healthy++; }
            if (disk.TotalBytes == 0) { continue; }
            capacity = Math.Min(capacity, disk.TotalBytes / VolumesPerDisk * Math.Max(1, volume.Erasure.Data));
            room = Math.Min(room, disk.FreeBytes + 1);
        }

        // A lottery favors free disks and a local replica, without sending all writers to the same volume.
        double lot;
        lock (_gate) { lot = _random.Next() / room / (target.Voters.Contains(options.Node.Node) ? 2 : 1); }
        VolumeSize size = volumes.SizeOf(volume.Shard);
        return new(
            target, IsReachable: heard >= target.Needed, HasDisks: healthy >= target.Needed,
            IsFull: size.ContentBytes >= capacity || size.Chunks >= options.Limits.VolumeChunks,
            IsEmpty: size.Chunks == 0, Troubled: target.Voters.Count - healthy, lot);
    }

    // The wanted number grows with the cluster, and the planner puts new volumes on the emptiest members.
    private bool NeedsMore(List<Candidate> candidates)
    {
        if (candidates.Count == 0) { return true; }
        int width = Math.Max(1, candidates[^1].Target.Voters.Count);
        int members = options.Node.NodesHosting(options.Node.ClusterShard).Count;
        int wanted = members <= width ? 1 : ((OpenVolumesPerMember * members) + width - 1) / width;

        // Volumes that stay empty show that more of them would not help.
        return candidates.Count(static one => one.HasDisks && !one.IsFull) < wanted
            && candidates.Count(static one => one.IsEmpty) <= wanted;
    }

    // Concurrent requests for the same state of the keyspace add one volume.
    private async Task<RequestOutcome> GrowAsync(Keyspace keyspace, bool isUrgent)
    {
        lock (_gate)
        {
            if (_lastGrowth is var (at, last) && options.Scheduler.GetElapsedTime(at) < GrowthPause
                && !(isUrgent && last == RequestOutcome.Done))
            {
                return last;
            }

            _lastGrowth = (options.Scheduler.GetTimestamp(), RequestOutcome.Done);
        }

        RequestOutcome outcome = await options.Node.AddVolumeAsync(keyspace, isCoded).ConfigureAwait(false);
        lock (_gate) { _lastGrowth = (options.Scheduler.GetTimestamp(), outcome); }
        return outcome;
    }

    private sealed record Candidate(
        WriteTarget Target, bool IsReachable, bool HasDisks, bool IsFull, bool IsEmpty, int Troubled, double Lot);
}
