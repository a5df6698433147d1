using System.Collections.Immutable;
using Google.Protobuf.Collections;
using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Serves etcdserverpb.Cluster, and Maintenance/MoveLeader, which is also about members.</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
/// <param name="safety">Gathers the facts that the guards judge.</param>
internal sealed class MemberAdmin(ServedKeyspace served, ClusterRecords records, SafetySurvey safety)
{
    private const int MostRemovalAttempts = 40; // Two seconds: well within the five that etcdctl waits.

    private readonly MemberServices _member = served.Member;
    private readonly INodeClient _node = served.Node;
    private readonly ShardId _shard = served.Shard;

    public async ValueTask<RpcResult> List(MemberListRequest request, RpcCall call)
    {
        bool showsLabels = await MaySeeLabels(call).ConfigureAwait(false);
        ReadLevel level = request.Linearizable ? ReadLevel.Linearizable : ReadLevel.Local;
        (IReadView? view, RpcError? error) = await ReadMembers(level, call).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view)
        {
            var response = new MemberListResponse
            {
                Header = served.ClusterHeader(),
                RequiresEncryption = EncryptionBook.Read(view).IsRequired,
                EncryptedAtRest = _node.HasEncryptedData,
            };
            AddMembers(response.Members, view, showsLabels);
            return RpcResult.Of(response);
        }
    }

    public async ValueTask<RpcResult> Add(MemberAddRequest request, RpcCall call)
    {
        if (!AreUrls(request.PeerURLs)) { return RpcErrors.MemberBadUrls; }
        if (_node.StatusOf(records.Shard)?.Members.Any(member => IsGivenUp(member.Node)) == true)
        {
            return RpcErrors.RecoveryUnfinished;
        }

        (ulong id, RpcError? error) = await ProposeMember(
            new KvCommand.MemberAdd(request.IsLearner, [.. request.PeerURLs]), call).ConfigureAwait(false);
        if (error is not null) { return error; }
        var response = new MemberAddResponse { Header = served.ClusterHeader() };
        await AddMembersNow(response.Members, call).ConfigureAwait(false);

        // A member that was removed meanwhile has not applied the change. Clients look for the new member in the list.
        if (response.Members.All(member => member.ID != id))
        {
            response.Members.Add(
                new Member { ID = id, IsLearner = request.IsLearner, PeerURLs = { request.PeerURLs } });
        }

        response.Member = response.Members.First(member => member.ID == id);
        return RpcResult.Of(response);
    }

    public async ValueTask<RpcResult> Promote(MemberPromoteRequest request, RpcCall call)
    {
        (_, RpcError? error) =
            await ProposeMember(new KvCommand.MemberPromote(request.ID), call).ConfigureAwait(false);
        if (error is not null) { return error; }
        var response = new MemberPromoteResponse { Header = served.ClusterHeader() };
        await AddMembersNow(response.Members, call).ConfigureAwait(false);
        return RpcResult.Of(response);
    }

    public async ValueTask<RpcResult> Update(MemberUpdateRequest request, RpcCall call)
    {
        // etcd 3.4 takes any text here; its peers could never connect to it.
        if (!AreUrls(request.PeerURLs)) { return RpcErrors.MemberBadUrls; }
        (_, RpcError? error) = await ProposeMember(
            new KvCommand.MemberUpdate(request.ID, [.. request.PeerURLs]), call).ConfigureAwait(false);
        if (error is not null) { return error; }
        var response = new MemberUpdateResponse { Header = served.ClusterHeader() };
        await AddMembersNow(response.Members, call).ConfigureAwait(false);
        return RpcResult.Of(response);
    }

    public async ValueTask<RpcResult> Remove(MemberRemoveRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (_node.PlacementMap?.TraitsOf(new(request.ID)).Labels.IsEmpty == false
            && await _node.PlacementsAsync().ConfigureAwait(false) is { } report
            && LabelRules.AgainstLeaving(report, new(request.ID), _node.IsConnectedTo(new(request.ID))) is { } reason)
        {
            return RpcErrors.CannotLeave(reason);
        }

        if (safety.AsksMembers
            && await safety.WithReportsAsync(only: null, call.Stop).ConfigureAwait(false) is { } facts
            && DiskSafety.AgainstRemoval(facts, new(request.ID)) is { } need)
        {
            return RpcErrors.CannotLeave(need);
        }

        if (await AskVolumes(new(request.ID), call).ConfigureAwait(false) is { } objection) { return objection; }
        if (await ProposeRemoval(request.ID, call).ConfigureAwait(false) is { } error) { return error; }
        var response = new MemberRemoveResponse { Header = served.ClusterHeader() };
        await AddMembersNow(response.Members, call).ConfigureAwait(false);
        return RpcResult.Of(response);
    }

    public async ValueTask<RpcResult> MoveLeader(MoveLeaderRequest request, RpcCall call)
    {
        if (served.Refusal(call, allowedOnLearner: false) is { } refusal) { return refusal; }
        if (_node.StatusOf(_shard) is not { } status || status.LeaderNode != _node.Node)
        {
            return RpcErrors.NotLeader;
        }

        var to = new NodeId(request.TargetID);
        if (!status.Members.Any(member => member.Node == to) || status.Learners.Contains(to))
        {
            return RpcErrors.BadLeaderTransferee;
        }

        // Such a member would hand the leadership back at once. This member's map may lack the end of that mode.
        if (_node.PlacementMap?.TraitsOf(to) is { Mode: not MemberMode.Full }
            && await records.CatchUp(call).ConfigureAwait(false) is null
            && await safety.LocalAsync().ConfigureAwait(false) is { } facts
            && facts.Placement.Nodes.FirstOrDefault(member => member.Node == to) is { } target
            && ModeRules.AgainstReceiving(target, facts.NameOf(to)) is { } objection)
        {
            return RpcErrors.CannotMove(objection);
        }

        if (await AskSuccessor(to, call).ConfigureAwait(false) is { } problem)
        {
            return RpcErrors.CannotMove($"{problem}; choose another member");
        }

        // A transfer to the leader itself pins it.
        return await _node.TransferLeadershipAsync(_shard, to).ConfigureAwait(false)
            ? RpcResult.Of(new MoveLeaderResponse())
            : RpcErrors.LeaderTransferTimedOut;
    }

    // The loads that members exchange are seconds old, so the member itself is asked.
    private async ValueTask<string?> AskSuccessor(NodeId member, RpcCall call)
    {
        bool isConnected = await safety.ReachesAsync(member, call.Stop).ConfigureAwait(false);
        if (await safety.WithReportsAsync(member, call.Stop).ConfigureAwait(false) is not { } facts) { return null; }
        return !isConnected || (facts.Reports is { Count: 0 } && !facts.IsReachable(member))
            ? $"the leader cannot reach {facts.NameOf(member)}, so nothing was changed"
            : DiskSafety.HasProblem(facts, member)
                ? $"the disk of {facts.NameOf(member)} is nearly full or does not respond, so writes would stop"
                : null;
    }

    // The cluster's records show where volumes are, but only a volume knows which replicas have its files.
    private async ValueTask<RpcError?> AskVolumes(NodeId member, RpcCall call)
    {
        ShardId[] volumes = safety.VolumesOn(member);
        if (volumes is []) { return null; }
        SafetyFacts? facts = await safety.WithChunksAsync(volumes, call.Stop).ConfigureAwait(false);
        if (facts is null || !volumes.All(facts.Chunks.ContainsKey)) { return RpcErrors.Unhealthy; }
        return ChunkSafety.AgainstRemoval(facts, member) is { } objection ? RpcErrors.CannotLeave(objection) : null;
    }

    // Groups follow a change of the members, and tell the map a moment later. Who promotes one member and removes the
    // other at once is not refused for that moment.
    private async ValueTask<RpcError?> ProposeRemoval(ulong id, RpcCall call)
    {
        bool isLast = false;
        for (int attempt = 1; ; attempt++)
        {
            (_, RpcError? error) = await ProposeMember(new KvCommand.MemberRemove(id), call).ConfigureAwait(false);
            if (error != RpcErrors.Unhealthy || isLast
                || await _node.PlacementsAsync().ConfigureAwait(false) is not { } report)
            {
                return error;
            }

            isLast = attempt == MostRemovalAttempts
                || report.Table.All.All(static shard => shard.Desired.SequenceEqual(shard.Members));
            await Task.Delay(ClusterRecords.BetweenAttempts, _node.Time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async ValueTask<(ulong Id, RpcError? Error)> ProposeMember(KvCommand command, RpcCall call)
    {
        if (!served.IsDefault) { return (0, RpcErrors.OnlyInDefaultKeyspace); }
        KvRefusal refusal = RequestChecks.Check(command, _member.MaxTxnOps);
        RpcResult result = refusal == KvRefusal.None
            ? await records.Propose(command, call).ConfigureAwait(false)
            : RpcErrors.Of(refusal);
        return result.Response is MemberAddResponse { Member.ID: var id } ? (id, null) : (0, result.Error);
    }

    // As this node has applied it, its own command included. What was done is not undone by a node that stops in
    // between.
    private async ValueTask AddMembersNow(RepeatedField<Member> members, RpcCall call)
    {
        ReadResult read = await _node.ReadAsync(records.Shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
        if (read.View is not { } view) { return; }
        using (view) { AddMembers(members, view, showsLabels: true); }
    }

    // The list must work without a quorum, so only this member's state decides. Without the users of the default
    // keyspace, nobody is known to be root, and the lock decides.
    private async ValueTask<bool> MaySeeLabels(RpcCall call)
    {
        using IReadView? users = served.IsDefault
            ? (await _node.ReadAsync(_shard, ReadLevel.Local, call.Stop).ConfigureAwait(false)).View
            : null;
        return users is null
            ? !_node.Keyspaces.IsLocked
            : served.Access.Gate.Check(users, call, KvNeeds.Root) == KvRefusal.None;
    }

    // Who belongs to the group is said by Raft's membership, the rest by the records; both are of one view.
    private void AddMembers(RepeatedField<Member> members, IReadView view, bool showsLabels)
    {
        IEnumerable<ShardMember> places = ShardMembers.Read(view);
        if (!places.Any() && _node.StatusOf(records.Shard) is { } status)
        {
            // Before the first entry: a founder knows the group only from its settings.
            places =
                status.Members.Select(member => new ShardMember(member.Node, status.Learners.Contains(member.Node)));
        }

        foreach (ShardMember place in places.Where(place => !IsGivenUp(place.Node)))
        {
            MemberRecord? record = MemberQueries.Find(view, place.Node);
            MemberUrls known = record is not null
                ? new MemberUrls(record.Name, record.PeerUrls, record.ClientUrls)
                : _member.Members(place.Node) ?? MemberUrls.Unknown;
            var member = new Member { ID = place.Node.Value, Name = known.Name, IsLearner = place.IsLearner };
            member.PeerURLs.AddRange(known.PeerUrls);
            member.ClientURLs.AddRange(ClientUrls(place.Node, known));
            if (showsLabels) { member.Labels.AddRange(_node.PlacementMap?.TraitsOf(place.Node).Labels.All ?? []); }
            members.Add(member);
        }
    }

    private bool IsGivenUp(NodeId member) => _node is IRecoverableNode own && own.HasDeclaredLost(member);

    // The records of members are the cluster's, whichever keyspace is asked.
    private async ValueTask<(IReadView? View, RpcError? Error)> ReadMembers(ReadLevel level, RpcCall call)
    {
        if (records.Shard == _shard)
        {
            return await served.Read(level, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
        }

        if (served.Refusal(call, allowedOnLearner: false) is { } refusal) { return (null, refusal); }
        ReadResult read = await _node.ReadAsync(records.Shard, level, call.Stop).ConfigureAwait(false);
        return read.Outcome == RequestOutcome.Done ? (read.View, null) : (null, RpcErrors.Of(read.Outcome));
    }

    // Clients connect to all URLs in the list. At the main URLs those of a keyspace's port would get another
    // keyspace, and of the other members' ports this member knows nothing.
    private ImmutableArray<string> ClientUrls(NodeId place, MemberUrls known) =>
        served.Urls.IsEmpty ? known.ClientUrls : place == _node.Node ? served.Urls : [];

    // etcd's rules for peer URLs (types.NewURLs), but for unix sockets, on which members do not listen here.
    private static bool AreUrls(RepeatedField<string> urls) =>
        urls.Count is > 0 and <= MemberRecord.MaxUrls && urls.All(static text =>
            text.Length <= MemberRecord.MaxTextBytes &&
            Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" &&
            url.Host.Length > 0 && url.Port is > 0 &&
            text.AsSpan(text.IndexOf("://", StringComparison.Ordinal) + 3).Contains(':') &&
            url.AbsolutePath is "/" && url.Query.Length == 0 && url.Fragment.Length == 0 && url.UserInfo.Length == 0);
}
