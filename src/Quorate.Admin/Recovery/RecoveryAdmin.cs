using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>
/// Serves recoverypb.Recovery. A member without a replica of the default keyspace forwards these calls like any other,
/// so the member that serves them has the users. That member asks all the others itself.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="peers">Keeps this member's links; null outside a server.</param>
internal sealed class RecoveryAdmin(ServedKeyspace served, IPeerDirectory? peers)
{
    private const int MaxIntroduced = 1000;

    private static readonly RpcError NotSupported = new(GrpcStatus.Unimplemented, "this server cannot recover shards");

    private readonly RecoveryDriver? _driver = RecoveryDriver.Of(served.Node, peers);

    /// <summary>The volumes that keep their quorum, but fewer replicas than their erasure code needs.</summary>
    public static IEnumerable<ShardRecovery> ShortOfFragments(
        KeyspaceList keyspaces, Func<ShardId, NodeId[]> placesOf, RecoveryPlan plan) =>
        from keyspace in keyspaces.All
        from volume in keyspace.Volumes
        where !volume.Erasure.IsNone && !plan.Shards.Any(shard => shard.Shard == volume.Shard)
        let places = placesOf(volume.Shard)
        let left = places.Except(plan.DeclaredLost).ToArray()
        where left.Length > 0 && left.Length < Math.Min(places.Length, volume.Erasure.Data)
        select new ShardRecovery(volume.Shard, keyspace.Name)
        {
            Source = left[0],
            Voters = places.Length,
            SurvivingVoters = left.Length,
        };

    public async ValueTask<RpcResult> Introduce(RecoveryIntroduceRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (request.Members.Count > MaxIntroduced || request.Members.Any(
            static one => one.Id == 0 || Math.Max(one.PeerUrls.Count, one.ClientUrls.Count) > MemberRecord.MaxUrls))
        {
            return new RpcError(
                GrpcStatus.InvalidArgument,
                $"name at most {MaxIntroduced} members, each with an id and at most {MemberRecord.MaxUrls} URLs");
        }

        INodeClient node = served.Node;
        peers?.Introduce(request.Members.Select(
            static one => new MemberRecord(one.Id, one.Name, [.. one.PeerUrls], [.. one.ClientUrls])));
        RecoveryMembers members = await RecoveryMembers.ReadAsync(node, peers, call.Stop).ConfigureAwait(false);
        IEnumerable<NodeId> connected =
            (node.CallConnections?.Peers ?? []).Where(node.IsConnectedTo).Prepend(node.Node);
        return RpcResult.Of(new RecoveryIntroduceResponse
        {
            Header = served.ClusterHeader(),
            Members = { members.All },
            Connected = { connected.Select(static member => member.Value) },
            GivenUp = { node.LostMembers.Select(static member => member.Value) },
            MapIndex = node.ClusterShard == ShardId.Cluster ? node.StatusOf(ShardId.Cluster)?.Applied.Value ?? 0 : 0,
        });
    }

    public async ValueTask<RpcResult> Plan(RecoveryPlanRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (_driver is null) { return NotSupported; }
        RecoveryMembers members = await RecoveryMembers.ReadAsync(served.Node, peers, call.Stop).ConfigureAwait(false);
        RecoveryPlan plan = await _driver.PlanAsync(call.Stop).ConfigureAwait(false);
        if (plan.RefusalReason is { } objection) { return Refusal(members, objection); }
        ShardRecovery[] volumes = [.. ShortOfFragments(served.Node.Keyspaces, PlacesOf, plan)];
        bool isBegun = !plan.DeclaredLost.IsEmpty && _driver.IsBegun(plan);
        bool counts = plan.IsTakeover || (request.CountChunks && served.Node.Level >= FeatureLevel.StandbyMembers)
            || (!plan.IsDone && served.Node.Level >= FeatureLevel.VolumeRecovery);
        List<RecoveryChunks> chunks = counts ? await CountChunksAsync(plan, call).ConfigureAwait(false) : [];
        if (!plan.IsTakeover && !isBegun && !request.CountChunks)
        {
            chunks.RemoveAll(one => one.Missing == 0 && !plan.Shards.Any(shard => shard.Keyspace == one.Keyspace));
        }

        return RpcResult.Of(new RecoveryPlanResponse
        {
            Header = served.ClusterHeader(),
            Survivors = { plan.Survivors.Select(members.Describe) },
            GivenUp = { plan.DeclaredLost.Select(members.Describe) },
            Shards = { plan.Shards.Concat(volumes).Select(Describe) },
            LostSites = { plan.LostSites.Select(site => DescribeSite(site, plan)) },
            HealthyShards = plan.HealthyShards - volumes.Length,
            IsDone = plan.IsDone,
            IsTakeover = plan.IsTakeover,
            KeepsTransactions = plan.KeepsTransactions,
            Gap = members.WithNames(plan.TakeoverRisk ?? ""),
            Chunks = { chunks },
            IsBegun = isBegun,
        });
    }

    public async ValueTask<RpcResult> Step(RecoveryStepRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (_driver is null) { return NotSupported; }
        RecoveryMembers members = await RecoveryMembers.ReadAsync(served.Node, peers, call.Stop).ConfigureAwait(false);
        if (!request.Survivors.Contains(served.Node.Node.Value))
        {
            return Refusal(members, $"{served.Node.Node} answers, but the plan does not list it as a survivor");
        }

        var confirmed = new RecoveryRequest([.. request.GivenUp.Select(static id => new NodeId(id))])
        {
            StartsEmpty = request.StartEmpty,
            AllowsPartial = request.AllowPartial,
        };
        RecoveryProgress progress = await _driver.StepAsync(
            request.Survivors.Select(static id => new NodeId(id)), confirmed, call.Stop).ConfigureAwait(false);
        if (progress.Objection is { } objection) { return Refusal(members, objection); }
        return RpcResult.Of(new RecoveryStepResponse
        {
            Header = served.ClusterHeader(),
            IsDone = progress.Waiting is null,
            Waiting = members.WithNames(progress.Waiting ?? ""),
        });
    }

    private static RpcError Refusal(RecoveryMembers members, string objection) =>
        new(GrpcStatus.FailedPrecondition, members.WithNames(objection));

    // Chunks travel apart from the logs, so the last writes of the shards do not cover them.
    private async Task<List<RecoveryChunks>> CountChunksAsync(RecoveryPlan plan, RpcCall call)
    {
        List<RecoveryChunks> all = [];
        foreach (IChunkDoor door in served.Member.Kinds.All.Select(static kind => kind.Chunks).OfType<IChunkDoor>())
        {
            foreach (MissingChunks count in await door.CountMissingAsync(plan, call.Stop).ConfigureAwait(false))
            {
                all.Add(new() { Keyspace = count.Keyspace, Missing = count.Missing, NotChecked = count.Unchecked });
            }
        }

        return all;
    }

    private NodeId[] PlacesOf(ShardId volume) =>
        [.. (served.Node.Volumes.PlacementsOf(volume)?.Desired ?? []).Select(static place => place.Node).Distinct()];

    // A write survives if one of the W sites that have acknowledged it keeps all its data.
    private RecoveryShard DescribeSite(ShardRecovery site, RecoveryPlan plan)
    {
        ShardId[] harmed =
            [.. plan.Shards.Where(static one => one.MayLoseWrites).Concat(plan.LostSites).Select(one => one.Shard)];
        bool isSpare = served.Node.Keyspaces.Find(site.Shard)?.ToleratesLossOf(shard => harmed.Contains(shard)) == true;
        return Describe(site with { MayLoseWrites = !isSpare });
    }

    private RecoveryShard Describe(ShardRecovery shard) => new()
    {
        Keyspace = shard.Keyspace,
        Shard = shard.Shard.Value,
        Source = shard.Source.Value,
        Voters = shard.Voters,
        SurvivingVoters = shard.SurvivingVoters,
        LastIndex = shard.LastIndex.Value,
        LastWriteUnixMilliseconds = shard.LastWriteUnixMilliseconds,
        Revision = shard.Revision,
        MayLoseWrites = shard.MayLoseWrites,
        NeededFragments = served.Node.Keyspaces.RoleOf(shard.Shard).Erasure.Data,
    };
}
