using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Tracks whether this Raft group stores the cluster records (members, keyspaces, placement map). They start in the
/// default keyspace's (first) shard, which freezes them until the dedicated cluster group adopts them.
/// </summary>
internal sealed partial class Replica
{
    private ClusterRecordsLocation _records = null!; // Set whenever the store is opened or replaced.
    private bool _isStepInFlight;

    /// <summary>Where the cluster records are stored, as far as this group knows.</summary>
    public ClusterRecordsLocation ClusterRecords => _records;

    /// <summary>True if this is the cluster group and it has adopted the records. See ClusterMove.md.</summary>
    public bool StoresPlacementMap => Shard == ShardId.Cluster && _records.State == ClusterRecordsState.Kept;

    /// <summary>The command with which the cluster group takes over the frozen records.</summary>
    public ReadOnlyMemory<byte> AdoptRecordsCommand => HostCommand.Adopt(_engine, _cluster!.ClusterRecords.Lower.Span, _cluster.ClusterRecords.Upper.Span);

    /// <summary>True while replies must wait until the first shard has applied the same membership change.</summary>
    public bool HoldsReplies => _firstShard.AwaitsRemoval || _firstShard.AwaitsPromotion();

    /// <summary>Proposes a step of a records move or a split, unless a step is in flight. It has no reply.</summary>
    public void ProposeStep(ReadOnlyMemory<byte> step)
    {
        if (_isStepInFlight) { return; }
        _isStepInFlight = true;
        Propose(new HostRequest(_ => _isStepInFlight = false) { Shard = Shard, Command = step });
    }

    private bool TargetsRecordsElsewhere(ReadOnlySpan<byte> command) =>
        _records.State != ClusterRecordsState.Kept && _cluster is not null && _cluster.IsClusterCommand(command);

    private void ReadClusterRecords()
    {
        _records = ClusterRecordsLocation.Read(Shard, _engine);
        if (Shard == ShardId.Cluster) { Members.LoadStandbys(); }
    }

    private void ApplyRecordsMove(ReadOnlySpan<byte> command)
    {
        ClusterRecordsLocation after = HostCommand.Apply(command, Members.Voters, _records, _engine);
        if (ReferenceEquals(after, _records)) { return; }
        bool isAdopted = _records.State == ClusterRecordsState.Awaited;
        _records = after;
        _scratch.Clear();
        after.Write(_scratch);
        _engine.Put(HostRecords.ClusterKey, _scratch.Written);
        if (isAdopted)
        {
            // Flush at once: a restarting node must know which keyspaces are deleted before it opens their replicas.
            _machine.Open(_engine);
            FlushAfterPublish();
        }

        _loop.Report(Shard, "cluster-records", $"state={after.State.ToString().ToLowerInvariant()}");
    }

    private void ApplyPlacementChange(ReadOnlySpan<byte> command, LogIndex index, int level)
    {
        if (!StoresPlacementMap) { return; }
        PlacementChange? change = HostCommand.ReadPlacementChange(command, Members.Placements, level);
        if (change is not null) { ChangePlacementMap(change, index); }
    }

    private void ChangePlacementMap(PlacementChange change, LogIndex index) =>
        _cluster!.ChangePlacements(change, index, _engine);
}
