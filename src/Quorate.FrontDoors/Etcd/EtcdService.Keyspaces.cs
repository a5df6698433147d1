using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.FrontDoors.Etcd;

// keyspacepb.Keyspaces. The list of keyspaces is the cluster's, and its users are the default keyspace's: so only that one's service serves it.
internal sealed partial class EtcdService
{
    public ValueTask<EtcdResult> KeyspaceUpdate(KeyspaceUpdateRequest request, EtcdCall call) =>
        ProposeKeyspace(new KvCommand.KeyspaceUpdate(request.Name, request.QuotaBytes), call);

    public ValueTask<EtcdResult> KeyspaceDelete(KeyspaceDeleteRequest request, EtcdCall call) =>
        ProposeKeyspace(new KvCommand.KeyspaceDelete(request.Name), call);

    public async ValueTask<EtcdResult> KeyspaceList(KeyspaceListRequest request, EtcdCall call)
    {
        if (!IsDefault) { return EtcdErrors.OnlyInDefaultKeyspace; }
        (IReadView? view, EtcdError? error) = await Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
        if (view is null) { return error!; }
        var response = new KeyspaceListResponse();
        using (view) { response.Header = Header(KvQueries.CurrentRevision(view)); }
        if (MembersShard != _shard)
        {
            ReadResult read = await _node.ReadAsync(MembersShard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
            if (read.View is null) { return EtcdErrors.Of(read.Outcome); }
            read.View.Dispose();
        }

        // The node has applied what the read has seen. There may be thousands of keyspaces, most of them asleep: none of them is read for this.
        KeyspaceList list = _node.Keyspaces;
        Keyspace[] asked =
            [.. list.All.Prepend(new(KeyspaceRules.DefaultName, _shard, Catalog.KeyValue.Id, [], QuotaBytes: 0)).Where(keyspace => request.Name.Length == 0 || request.Name == keyspace.Name)];
        PlacementReport? report = asked.Any(keyspace => keyspace.IsSpread || IsWithOthers(keyspace.Shard)) ? await _node.PlacementsAsync().ConfigureAwait(false) : null;
        Dictionary<ShardId, (NodeId Leader, long Bytes)> held = report?.Held() ?? [];
        foreach (Keyspace keyspace in asked)
        {
            KeyspaceInfo info = Describe(keyspace, held);
            info.Changes = list.Told.Contains(keyspace.Name);
            info.Copies = _node.CopiesOf(keyspace.PlacedShards.First());
            info.Parts.AddRange(PartsOf(keyspace, held));
            response.Keyspaces.Add(info);
        }

        return EtcdResult.Of(response);
    }

    private bool IsDefault => _options.Keyspace == KeyspaceRules.DefaultName;

    private async ValueTask<EtcdResult> ProposeKeyspace(KvCommand command, EtcdCall call)
    {
        if (!IsDefault) { return EtcdErrors.OnlyInDefaultKeyspace; }
        return await ProposeToCluster(command, call).ConfigureAwait(false);
    }

    // Others hold it, and serve what this member is asked for.
    private bool IsWithOthers(ShardId shard) => _node.StatusOf(shard) is null && _node.SeemsElsewhere(shard);

    private KeyspaceInfo Describe(Keyspace keyspace, Dictionary<ShardId, (NodeId Leader, long Bytes)> held)
    {
        var info = new KeyspaceInfo { Name = keyspace.Name, Shard = keyspace.Shard.Value, QuotaBytes = keyspace.QuotaBytes, Kind = Kinds.NameOf(keyspace.Machine) };
        if (_node.StatusOf(keyspace.Shard) is { } status)
        {
            info.IsHere = true;
            info.Leader = status.LeaderNode.Value;
            info.RaftTerm = status.Term.Value;
            info.RaftAppliedIndex = status.Applied.Value;
            info.DbSize = status.DiskBytes;
            info.Revision = status.Revision;
            info.Members.AddRange(status.Members.Select(static member => member.Node.Value));
        }
        else { info.Members.AddRange(_node.HoldersOf(keyspace.Shard).Select(static member => member.Value)); }

        if (IsWithOthers(keyspace.Shard) && held.TryGetValue(keyspace.Shard, out (NodeId Leader, long Bytes) told)) { (info.Leader, info.DbSize) = (told.Leader.Value, told.Bytes); }
        if (!keyspace.IsSpread) { return info; }
        info.Groups = keyspace.Groups.Length;
        foreach (ShardId shard in keyspace.Shards.Skip(1))
        {
            if (IsWithOthers(shard))
            {
                info.DbSize += held.GetValueOrDefault(shard).Bytes;
                continue;
            }

            ShardStatus? other = _node.StatusOf(shard);
            info.IsHere &= other is not null;
            info.DbSize += other?.DiskBytes ?? 0;
            if (other is null || other.LeaderNode == NodeId.None) { info.Leader = 0; }
        }

        return info;
    }
}
