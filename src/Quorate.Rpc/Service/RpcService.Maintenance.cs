using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

// etcdserverpb.Maintenance: what the node says of itself, and what is done with its space.
internal sealed partial class RpcService
{
    public async ValueTask<RpcResult> Status(StatusRequest request, RpcCall call)
    {
        // The one RPC that answers whatever state this node is in.
        ReadResult read = await _node.ReadAsync(_shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
        long revision = 0;
        ImmutableArray<KvAlarm> alarms = [];
        if (read.View is { } view)
        {
            using (view) { (revision, alarms) = (Served.RevisionOf(view), KvQueries.Alarms(view)); }
        }

        var response = new StatusResponse
        {
            Header = Served.Header(revision),
            Version = EtcdVersion.Server,
            QuorateVersion = request.WithQuorateVersion ? _options.QuorateVersion : "",
            StorageVersion = EtcdVersion.Cluster,
            DbSizeQuota = Served.Quota,
            DowngradeInfo = new DowngradeInfo(),
        };
        if (request.WithQuorateVersion) { response.Replicas.Add(Replicas()); }
        if (_node.StatusOf(_shard) is { } status)
        {
            response.DbSize = status.DiskBytes + status.PinnedObsoleteBytes;
            response.DbSizeInUse = status.DiskBytes - status.DeadBytes;
            response.Leader = status.LeaderNode.Value;
            response.RaftIndex = status.Commit.Value;
            response.RaftTerm = status.Term.Value;
            response.RaftAppliedIndex = status.Applied.Value;
            response.IsLearner = Served.IsLearner;
        }

        else if (Served.IsWithOthers(_shard) && _node.StatusOf(_node.ClusterShard) is { } cluster)
        {
            // Tools take the leader of the cluster for that of the keyspace: so they see that this member is well.
            (response.Leader, response.RaftTerm, response.IsLearner) = (cluster.LeaderNode.Value, cluster.Term.Value, cluster.IsLearner);

            // Kubernetes asks any one member for the size of its store, so this is the size that the holders report.
            PlacementReport? report = await _node.PlacementsAsync().ConfigureAwait(false);
            response.DbSize = response.DbSizeInUse = report?.LeadersAndSizes().GetValueOrDefault(_shard).Bytes ?? 0;
        }

        if (response.Leader == 0) { response.Errors.Add(RpcErrors.NoLeader.Message); }
        else if (_node.NotReadyReason is { } starting) { response.Errors.Add(starting); }
        if (_node.StandbyWaitReason is { } held) { response.Errors.Add(held); }
        response.Errors.Add(alarms.Union(_node.AlarmsOfOtherShards(_shard)).Select(RpcErrors.AlarmText));
        response.Errors.Add((await AllProblemsAsync(call.Stop).ConfigureAwait(false)).Select(static one => one.Reason));
        if (ShardHealth.Objection(_node, _options.Keyspace) is { } missing) { response.Errors.Add(missing); }
        foreach (IFrontDoor door in CheckedDoors)
        {
            if (await door.Objection!(call.Stop).ConfigureAwait(false) is { } objection) { response.Errors.Add($"{door.Name}: {objection}"); }
        }

        return RpcResult.Of(response);
    }

    public async ValueTask<RpcResult> Alarm(AlarmRequest request, RpcCall call)
    {
        var type = (KvAlarmType)request.Alarm;
        bool raises = request.Action == AlarmRequest.Types.AlarmAction.Activate;
        KvCommand.Alarm? change = raises || request.Action == AlarmRequest.Types.AlarmAction.Deactivate
            ? new(raises, request.MemberID, type)
            : null;

        // The first shard holds the users, so it decides whether the caller may go on.
        RpcResult first = change is null
            ? await ListAlarms(call).ConfigureAwait(false)
            : await ChangeAlarm(change, call).ConfigureAwait(false);
        if (first.Response is not AlarmResponse response) { return first; }
        (KvAlarm[] others, RpcError? error) =
            await ShardAlarms.AskAllAsync(_node, _shard, change, call.Stop).ConfigureAwait(false);
        return error ?? RpcResult.Of(SharedMessages.ToMessage(
            response.Alarms.Select(static alarm => new KvAlarm(alarm.MemberID, (KvAlarmType)alarm.Alarm)).Union(others)
                .Where(alarm => type == KvAlarmType.None || alarm.Type == type),
            response.Header));
    }

    private async ValueTask<RpcResult> ChangeAlarm(KvCommand change, RpcCall call)
    {
        KvRefusal refusal = RequestChecks.Check(change, _options.MaxTxnOps);
        if (refusal != KvRefusal.None) { return RpcErrors.Of(refusal); }
        var bytes = new ByteWriter();
        change.Encode(bytes);
        (KvReply? reply, RpcError? error) = await Served.Replicate(bytes.WrittenMemory, call).ConfigureAwait(false);
        return reply is null ? error! : Served.Answer(reply);
    }

    private async ValueTask<RpcResult> ListAlarms(RpcCall call)
    {
        (IReadView? view, RpcError? error) = await Served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view)
        {
            ResponseHeader header = Served.Header(Served.RevisionOf(view));
            return RpcResult.Of(SharedMessages.ToMessage(KvQueries.Alarms(view), header));
        }
    }

    /// <summary>There is nothing to stop for: asks for the space of what was forgotten, and answers at once.</summary>
    public ValueTask<RpcResult> Defragment(DefragmentRequest request, RpcCall call)
    {
        if (Served.Refusal(call, allowedOnLearner: false) is { } refusal) { return new(refusal); }
        foreach (ShardId shard in _node.ShardsOfKeyspace(_shard)) { _node.Reclaim(shard); }
        return new(RpcResult.Of(new DefragmentResponse())); // Without a header, as in etcd.
    }

    /// <summary>Hashes all shards but volumes. Members agree on it only while nothing is written.</summary>
    public async ValueTask<RpcResult> Hash(HashRequest request, RpcCall call)
    {
        (IReadView? view, RpcError? error) = await Served.Read(
            ReadLevel.Local, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view)
        {
            ulong hash = await HashOf(view).ConfigureAwait(false);

            // Members of two releases must give the same value.
            Keyspace? keyspace = _node.Level >= FeatureLevel.KeyspaceHashes ? _node.Keyspaces.Find(_shard) : null;
            foreach (ShardId shard in keyspace?.ShardsWhere(static role => !role.StoresFiles && !role.IsPendingSplit)
                ?? [])
            {
                if (shard == _shard) { continue; }
                ReadResult read = await _node.ReadAsync(shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
                using IReadView? other = read.View;
                if (other is null) { return RpcErrors.LacksShards; }
                hash = unchecked((hash * 31) + await HashOf(other).ConfigureAwait(false));
            }

            return RpcResult.Of(new HashResponse
            {
                Header = Served.Header(Served.RevisionOf(view)),
                Hash = (uint)(hash >> 32) ^ (uint)hash,
            });
        }

        async Task<ulong> HashOf(IReadView state)
        {
            IStateHasher hasher = Served.Kinds.Find(Served.Machine)!.Create().NewHasher();
            await _options.Memory.Turns.RunAsync(state, hasher.Step, call.Stop).ConfigureAwait(false);
            return hasher.Value;
        }
    }

    /// <summary>No version of etcd reads this program's files, so there is none to go down to; what is asked is judged as etcd does.</summary>
    public async ValueTask<RpcResult> Downgrade(DowngradeRequest request, RpcCall call)
    {
        if (request.Action == DowngradeRequest.Types.DowngradeAction.Cancel)
        {
            (IReadView? view, RpcError? error) = await Served.Read(
                ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
            view?.Dispose();
            return error ?? RpcErrors.NoDowngrade;
        }

        return IsVersion(request.Version) ? RpcErrors.InvalidDowngradeTarget : RpcErrors.WrongDowngradeVersion;
    }

    // The default keyspace answers for the whole member.
    private IEnumerable<ReplicaFigures> Replicas() =>
        (_shard == ShardId.First ? _node.AllShards() : _node.Keyspaces.Find(_shard)?.AllShards ?? [])
            .Select(_node.StatusOf).OfType<ShardStatus>().Select(static replica => new ReplicaFigures
            {
                Shard = replica.Shard.Value,
                DiskBytes = replica.DiskBytes + replica.PinnedObsoleteBytes,
                Commit = replica.Commit.Value,
                Applied = replica.Applied.Value,
                Votes = !replica.IsLearner && replica.Members.Any(member => member.Replica == replica.Replica),
            });

    // 3.5 or 3.5.0, whatever the numbers are.
    private static bool IsVersion(string text) =>
        text.Split('.') is { Length: 2 or 3 } parts
        && parts.All(static part => part.Length is > 0 and <= 9 && part.All(char.IsAsciiDigit));
}
