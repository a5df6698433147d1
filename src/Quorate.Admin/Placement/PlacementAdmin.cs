using System.Collections.Frozen;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Serves placementpb.Placements, and sets the replication factor of a keyspace. A request changes only the placement
/// map. The planner reads the map, and the replicas follow it.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
/// <param name="safety">Gathers the facts that the guards judge.</param>
internal sealed class PlacementAdmin(ServedKeyspace served, ClusterRecords records, SafetySurvey safety)
{
    private const int MostNotable = 100;
    private const long MostMaintenance = 365L * 24 * 3_600_000;

    private static readonly FrozenDictionary<string, MemberMode> Modes = new Dictionary<string, MemberMode>
    {
        ["full"] = MemberMode.Full,
        ["maintenance"] = MemberMode.Maintenance,
        ["leaving"] = MemberMode.Leaving,
    }.ToFrozenDictionary();

    private readonly INodeClient _node = served.Node;
    private readonly PendingPlaces _pending = new(served.Node.Time);

    public async ValueTask<RpcResult> SetCopies(KeyspaceCopiesRequest request, RpcCall call)
    {
        RpcError? error = await AgainstCopies(request.Name, request.Copies, call.Stop).ConfigureAwait(false);
        if (error is null && Find(request.Name) is { } keyspace && _node.PlacementMap is { } map)
        {
            LabelNeed need = LabelNeed.Of(keyspace, map.LabelOf(keyspace), request.Copies);
            error = await LabelAdmin.ObjectionAsync(_node, need, isRestore: false, call.Stop).ConfigureAwait(false);
        }

        return error is not null ? error : await records.ProposeInDefault(
            new KvCommand.KeyspaceCopies(request.Name, request.Copies), call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> SetLabel(KeyspaceLabelRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        RpcError? error = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false)
            ?? await LabelAdmin.AgainstLevelAsync(_node, call.Stop).ConfigureAwait(false)
            ?? await records.CatchUp(call).ConfigureAwait(false);
        if (error is not null) { return error; }
        if (Find(request.Name) is not { } keyspace) { return RpcErrors.KeyspaceNotFound; }
        if (request.Copies != 0)
        {
            error = await AgainstCopies(request.Name, request.Copies, call.Stop).ConfigureAwait(false);
        }

        int replicas = request.Copies != 0 ? request.Copies : _node.ReplicationFactorOf(keyspace.PlacedShards.First());
        error ??= await LabelAdmin.ObjectionAsync(
            _node, LabelNeed.Of(keyspace, request.Label, replicas), isRestore: false, call.Stop).ConfigureAwait(false);
        return error is not null ? error : await records.Propose(
            new KvCommand.KeyspaceLabel(request.Name, request.Label, request.Copies), call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> Status(PlacementStatusRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        var response = new PlacementStatusResponse { Header = served.ClusterHeader(), FeatureLevel = _node.Level };
        response.Lacking.AddRange(_node.MemberLevels
            .Where(static member => !(member.Level >= FeatureLevel.Newest))
            .Select(static member => member.Name.Length > 0 ? member.Name : member.Node.Value.ToString("x", null)));
        SafetyFacts? facts = await (request.WithSafety
            ? safety.AllAsync(isFresh: true, call.Stop)
            : safety.LocalAsync()).ConfigureAwait(false);
        if (facts is not null)
        {
            PlacementAnswer.Fill(
                response, facts.Placement, node => facts.Names.GetValueOrDefault(node, ""), facts.KeyspaceOf,
                MostNotable);
            response.HoldReason = _node.StandbyWaitReason ?? "";
        }

        if (request.CheckDrain != 0)
        {
            RpcError? objection =
                await AgainstDrain(new(request.CheckDrain), isForced: false, call.Stop).ConfigureAwait(false);
            response.DrainObjection = objection?.Message.Replace("etcdserver: ", "", StringComparison.Ordinal) ?? "";
        }

        if (request.WithSafety) { PlacementAnswer.AddVerdict(response, facts); }
        return RpcResult.Of(response);
    }

    public async ValueTask<RpcResult> SetMemberMode(MemberModeRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        bool isKnown = Modes.TryGetValue(request.Mode, out MemberMode mode);
        bool hasValidDuration = mode == MemberMode.Maintenance
            ? request.Milliseconds is >= 1000 and <= MostMaintenance
            : request.Milliseconds == 0;
        bool hasValidEnd = request.Ends.Length == 0 || (mode == MemberMode.Full && Modes.ContainsKey(request.Ends));
        if (!isKnown || !hasValidDuration || !hasValidEnd) { return RpcErrors.MemberMode; }
        if (_node.Level < FeatureLevel.Copies)
        {
            return RpcErrors.NotEverywhere("draining and maintenance", FeatureLevel.Copies, _node.MemberLevels);
        }

        if (await records.CatchUp(call).ConfigureAwait(false) is { } behind) { return behind; }
        SafetyFacts? facts = await (mode == MemberMode.Maintenance
            ? safety.WithReportsAsync(only: null, call.Stop)
            : safety.LocalAsync()).ConfigureAwait(false);
        if (facts is null) { return RpcErrors.ClusterRecordsMove; }
        var response = new MemberModeResponse { Header = served.ClusterHeader() };

        // The state machine refuses an unknown member.
        if (facts.Placement.Nodes.FirstOrDefault(one => one.Node.Value == request.Id) is { } member)
        {
            if (request.Ends.Length > 0 && member.Mode != MemberMode.Full && member.Mode != Modes[request.Ends])
            {
                response.KeptMode = PlacementAnswer.WordOf(member.Mode);
                return await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false)
                    ?? RpcResult.Of(response);
            }

            RpcError? objection = ModeRules.Objection(member, facts.NameOf(member.Node), mode) is { } reason
                ? RpcErrors.CannotLeave(reason)
                : mode == MemberMode.Leaving
                    ? await AgainstDrain(member.Node, request.Force, call.Stop).ConfigureAwait(false)
                    : null;
            if (objection is not null) { return objection; }
            response.Warnings.AddRange(ModeRules.Warnings(facts, member, mode));
        }

        long duration = request.ForShrink && mode == MemberMode.Leaving ? ModeRules.ShrinkMark : request.Milliseconds;
        RpcResult result =
            await records.Propose(new KvCommand.MemberSetMode(request.Id, mode, duration), call).ConfigureAwait(false);
        return result.Error is not null ? result : RpcResult.Of(response);
    }

    private async ValueTask<RpcError?> AgainstDrain(NodeId member, bool isForced, CancellationToken stop)
    {
        ShardId[] volumes = isForced || _node.IsConnectedTo(member) ? [] : safety.VolumesOn(member);
        if (await safety.WithChunksAsync(volumes, stop).ConfigureAwait(false) is not { } facts)
        {
            return RpcErrors.ClusterRecordsMove;
        }

        string? objection = LeaveRules.Objection(facts.Placement, member, facts.KeyspaceOf, isForced, _node.Keyspaces)
            ?? LabelRules.AgainstLeaving(facts.Placement, member, _node.IsConnectedTo(member))
            ?? ChunkSafety.AgainstDrain(facts, member);
        return objection is null ? null : RpcErrors.CannotLeave(objection);
    }

    // The step is one like the planner's: it does nothing if the shard's places have changed since they were judged,
    // and the map tells whether it did.
    public async ValueTask<RpcResult> Move(ShardMoveRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (_node.Level < FeatureLevel.Copies)
        {
            return RpcErrors.NotEverywhere("replica moves", FeatureLevel.Copies, _node.MemberLevels);
        }

        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        ReadResult read =
            await _node.ReadAsync(_node.ClusterShard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        if (read.View is null) { return RpcErrors.Of(read.Outcome); }
        Dictionary<NodeId, string> names = NamesIn(read);
        if (await _node.PlacementsAsync().ConfigureAwait(false) is not { } report)
        {
            return RpcErrors.ClusterRecordsMove;
        }

        (ShardId shard, NodeId from, NodeId to) = (new(request.Shard), new(request.From), new(request.To));
        string? objection = MoveRules.Objection(
            report, _node.Keyspaces.Find(shard), shard, from, to, node => names.GetValueOrDefault(node, ""));
        if (objection is not null) { return RpcErrors.CannotMove(objection); }

        Term term = served.BeginProposal();
        RequestOutcome outcome =
            await _node.MoveReplicaAsync(new(shard, report.Table.Find(shard)!.DesiredAt, to, from)).ConfigureAwait(
                false);
        if (served.FailureOf(outcome, term) is { } error) { return error; }
        if (await _node.PlacementsAsync().ConfigureAwait(false) is not { } after)
        {
            return RpcErrors.Of(RequestOutcome.Unknown);
        }

        return after.Table.Find(shard) is { } placed && placed.DesiredOn(to) is not null
            && placed.DesiredOn(from) is null
            ? RpcResult.Of(new ShardMoveResponse { Header = served.ClusterHeader() })
            : RpcErrors.CannotMove(
                "the shard's placement or the cluster's members changed during the request, and nothing was moved; "
                + "check quorate cluster status, and try again");
    }

    public async ValueTask<RpcResult> Switch(SwitchRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (_node.Level < FeatureLevel.StandbyMembers)
        {
            return RpcErrors.NotEverywhere("standby members", FeatureLevel.StandbyMembers, _node.MemberLevels);
        }

        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        ReadResult read =
            await _node.ReadAsync(_node.ClusterShard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        if (read.View is null) { return RpcErrors.Of(read.Outcome); }
        read.View.Dispose();
        if (await safety.LocalAsync().ConfigureAwait(false) is not { } facts) { return RpcErrors.ClusterRecordsMove; }
        var to = new NodeId(request.To);
        string? objection = SwitchRules.Objection(facts, to, request.Force);
        if (objection is not null) { return new RpcError(GrpcStatus.FailedPrecondition, objection); }
        Term term = served.BeginProposal();
        return served.FailureOf(await _node.BeginSwitchoverAsync(to).ConfigureAwait(false), term) is { } error
            ? error
            : RpcResult.Of(new SwitchResponse { Header = served.ClusterHeader() });
    }

    // Ends the read.
    private static Dictionary<NodeId, string> NamesIn(ReadResult read)
    {
        using IReadView? view = read.View;
        return view is null
            ? []
            : MemberQueries.All(view)
                .ToDictionary(static member => new NodeId(member.Id), static member => member.Name);
    }

    // Where a new keyspace begins; none if all members hold it. Nothing is begun that could not be whole.
    // With a name, the choice counts for concurrent requests.
    public async ValueTask<(ImmutableArray<NodeId> Places, RpcError? Error)> PlacesFor(
        int copies, bool isNew, CancellationToken stop, string? name = null)
    {
        if (!KeyspaceRules.IsNumberOfCopies(copies)) { return ([], RpcErrors.KeyspaceCopies); }
        if (copies == 0 && isNew) { return ([], null); }
        if (_node.Level < FeatureLevel.Copies)
        {
            return ([], RpcErrors.NotEverywhere("replication factors", FeatureLevel.Copies, _node.MemberLevels));
        }

        PlacementReport? report =
            await ClusterSetUp.PlacementsAsync(_node, isNew ? copies : 0, stop).ConfigureAwait(false);
        if (report is null) { return ([], RpcErrors.ClusterRecordsMove); }
        if (!isNew)
        {
            int members =
                report.Nodes.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving });
            return ([], members < copies ? RpcErrors.TooManyCopies(copies, members) : null);
        }

        ImmutableArray<NodeId> places =
            name is null ? report.ChooseNodes(_node.Keyspaces.Next, copies) : _pending.Choose(report, name, copies);
        return places.Length < copies ? ([], RpcErrors.TooManyCopies(copies, places.Length)) : (places, null);
    }

    private async ValueTask<RpcError?> AgainstCopies(string name, int copies, CancellationToken stop)
    {
        (_, RpcError? error) = await PlacesFor(copies, isNew: false, stop).ConfigureAwait(false);
        if (error is not null || _node.Keyspaces.Find(name) is not { HasSites: true } keyspace) { return error; }
        return await ClusterSetUp.ZonesAsync(_node, stop).ConfigureAwait(false) is { } report
            ? SiteAdmin.AgainstReplicas(keyspace, copies, report)
            : RpcErrors.ClusterRecordsMove;
    }

    private Keyspace? Find(string name) =>
        name == KeyspaceRules.DefaultName ? Catalog.DefaultKeyspace : _node.Keyspaces.Find(name);
}
