using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

// From a few nodes to many: what operators do one after the other, in two changes of membership, since each member costs simulated seconds otherwise.
public sealed partial class SimCluster
{
    private const int CopiesOfAll = 3;
    private const long AskAgainMicros = 500_000;

    /// <summary>Brings in <see cref="SimOptions.Joining"/> spares.</summary>
    internal void Grow(TimeSpan within)
    {
        SimNode[] joining = [.. Nodes.Skip(Options.Nodes).Take(Options.Joining)];
        AskUntil(static map => map.Placements!.All.All(static shard => shard.ReplicationFactor == CopiesOfAll), within,
            core =>
        {
            foreach (string name in core.Keyspaces.All.Select(static keyspace => keyspace.Name).Prepend(KeyspaceRules.DefaultName)) { Propose(core, new KvCommand.KeyspaceCopies(name, CopiesOfAll), static _ => { }); }
        });
        Change(MembershipStep.AddLearner, map => joining.All(node => map.Members.Any(member => member.Node == node.Id)));
        Change(MembershipStep.AddVoter, static map => map.Members.All(static member => member.Role == ReplicaRole.Voter));

        // In the cluster's own group a replica has the number of its node.
        void Change(MembershipStep step, Func<ShardMap, bool> isDone) => AskUntil(isDone, within, core => core.ChangeMembership(
            ShardId.Cluster, new([.. joining.Select(node => (step, new ReplicaId(node.Id.Value)))], JointTransition.Auto, default), [.. joining.Select(static node => new ReplicaLocation(new(node.Id.Value), node.Id))]));
    }

    /// <summary>Adds all spares as learners, and waits until they are standby members.</summary>
    internal void AddStandby(TimeSpan within)
    {
        ImmutableArray<ReplicaLocation> places =
            [.. Nodes.Skip(Options.Nodes).Select(static node => new ReplicaLocation(new(node.Id.Value), node.Id))];
        var change = new MembershipChange(
            [.. places.Select(static place => (MembershipStep.AddLearner, place.Replica))], JointTransition.Auto,
            default);
        AskUntil(
            map => map.Members.Length == Nodes.Length, within,
            core => core.ChangeMembership(ShardId.Cluster, change, places));
        RunUntil(c => places.All(place => c.LeaderOf(Keeper)?.Core?.Map.IsStandby(place.Node) == true), within);
    }

    // Whoever leads the cluster's own group is asked until its map is as it should be.
    /// <summary>Repeats a request at the leader of the cluster until its map shows the result.</summary>
    internal void AskUntil(Func<ShardMap, bool> isDone, TimeSpan within, Action<NodeCore> ask)
    {
        long askAt = 0;
        RunUntil(
            c =>
            {
                if (c.LeaderOf(ShardId.Cluster) is not { Core.Map.Placements: not null } leader) { return false; }
                if (isDone(leader.Core!.Map)) { return true; }
                if (c.Now < askAt) { return false; }
                askAt = c.Now + AskAgainMicros;
                leader.Do(ask);
                return false;
            },
            within);
    }
}
