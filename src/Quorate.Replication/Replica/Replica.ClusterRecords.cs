using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Whether this group keeps the records of members and keyspaces. Commands about them are taken only there; see ClusterMove.md.</summary>
internal sealed partial class Replica
{
    private ClusterRecordsPlace _records = null!; // Read with the store.
    private bool _isMoveAsked;

    /// <summary>Where they are, as far as this group knows.</summary>
    public ClusterRecordsPlace ClusterRecords => _records;

    /// <summary>True if this is the cluster's own group and it has the records, which include the map.</summary>
    public bool KeepsMap => Shard == ShardId.Cluster && _records.State == ClusterRecordsState.Kept;

    /// <summary>The frozen records, for the group that takes them over.</summary>
    public ReadOnlyMemory<byte> Adoption => HostCommand.Adopt(_engine, _cluster!.ClusterRecords.Lower.Span, _cluster.ClusterRecords.Upper.Span);

    /// <summary>True while replies must wait until the first shard has followed a change of members.</summary>
    public bool HoldsReplies => _firstShard.AwaitsRemoval || _firstShard.AwaitsPromotion();

    /// <summary>Proposes one step of the move at a time. The caller finds its outcome in the state later.</summary>
    public void AskToMove(ReadOnlyMemory<byte> step)
    {
        if (_isMoveAsked) { return; }
        _isMoveAsked = true;
        Propose(new HostRequest(_ => _isMoveAsked = false) { Shard = Shard, Command = step });
    }

    private bool IsKeptElsewhere(ReadOnlySpan<byte> command) =>
        _records.State != ClusterRecordsState.Kept && _cluster is not null && _cluster.IsAboutCluster(command);

    private void ReadClusterRecords()
    {
        _records = ClusterRecordsPlace.Read(Shard, _engine);
        if (Shard == ShardId.Cluster) { Members.LoadStandbys(); }
    }

    private void ApplyMove(ReadOnlySpan<byte> command)
    {
        ClusterRecordsPlace after = HostCommand.Apply(command, Members.Voters, _records, _engine);
        if (ReferenceEquals(after, _records)) { return; }
        bool isAdopted = _records.State == ClusterRecordsState.Awaited;
        _records = after;
        _scratch.Clear();
        after.Write(_scratch);
        _engine.Put(HostRecords.ClusterKey, _scratch.Written);
        if (isAdopted)
        {
            // In files at once: a node that starts again must know of keyspaces that are deleted before it opens their replicas.
            _machine.Open(_engine);
            FlushAfterSlice();
        }

        _loop.Report(Shard, "cluster-records", $"state={after.State.ToString().ToLowerInvariant()}");
    }

    private void ApplyPlacementChange(ReadOnlySpan<byte> command, LogIndex index, int level)
    {
        if (!KeepsMap) { return; }
        PlacementChange? change = HostCommand.ReadPlacementChange(command, Members.Placements, level);
        if (change is not null) { ChangeMap(change, index); }
    }

    private void ChangeMap(PlacementChange change, LogIndex index) =>
        _cluster!.ChangePlacements(change, index, _engine);
}
