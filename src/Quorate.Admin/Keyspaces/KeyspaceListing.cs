using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Dashboard.Reports;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Lists the keyspaces and their shards (keyspacepb.Keyspaces/List).</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
internal sealed class KeyspaceListing(ServedKeyspace served, ClusterRecords records)
{
    private readonly INodeClient _node = served.Node;
    private readonly ShardId _shard = served.Shard;

    public async ValueTask<RpcResult> List(KeyspaceListRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        (IReadView? view, RpcError? error) = await served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
        if (view is null) { return error!; }
        var response = new KeyspaceListResponse();
        var own = new Keyspace(KeyspaceRules.DefaultName, _shard, Catalog.KeyValue.Id, [], QuotaBytes: 0);
        using (view)
        {
            response.Header = served.Header(KvQueries.CurrentRevision(view));
            if (RestoreState.Read(view) is { } state)
            {
                own = own with { Restore = new(state.Id, state.Source) { IsDone = !state.IsInProgress } };
            }
        }

        if (records.Shard != _shard && await records.CatchUp(call).ConfigureAwait(false) is { } behind)
        {
            return behind;
        }

        if (request.WithSeedSteps)
        {
            ReadResult read = await _node.ReadAsync(records.Shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
            using IReadView? book = read.View;
            if (book is null) { return RpcErrors.Of(read.Outcome); }
            if (SeedBook.ReadAll(book) is { } steps) { response.SeedSteps = ByteString.CopyFrom(steps); }
        }

        // The node has applied what the read has seen. There may be thousands of keyspaces, most of them asleep: none
        // of them is read for this.
        KeyspaceList list = _node.Keyspaces;
        Keyspace[] asked =
            [.. list.All.Concat(list.Restoring).OrderBy(static keyspace => keyspace.Name, StringComparer.Ordinal)
                .Prepend(own)
                .Where(keyspace => request.Name.Length == 0 || request.Name == keyspace.Name)];
        bool needsReport =
            asked.Any(one => !one.HasOneShard || one.TargetShardCount > 0 || served.IsWithOthers(one.Shard));
        PlacementReport? report = needsReport ? await _node.PlacementsAsync().ConfigureAwait(false) : null;
        Dictionary<ShardId, (NodeId Leader, long Bytes)> held = report?.LeadersAndSizes() ?? [];
        foreach (Keyspace keyspace in asked)
        {
            KeyspaceInfo info = Describe(keyspace, held);
            info.Changes = list.CdcKeyspaces.Contains(keyspace.Name);
            info.Limits = list.Limits.TryGetValue(keyspace.Name, out KeyspaceLimits? limits)
                ? LimitAdmin.MessageOf(limits)
                : null;
            info.Copies = _node.ReplicationFactorOf(keyspace.PlacedShards.First());
            info.Label = _node.PlacementMap?.LabelOf(keyspace) ?? "";
            if (keyspace.TargetShardCount > 0 && report is not null)
            {
                info.GrowthObstacle = GrowthRules.BlockingReason(report, keyspace, NameOf) ?? "";
            }

            if (keyspace.DataRole.HasSlots) { info.Parts.AddRange(PartsOf(keyspace, held)); }
            info.Volumes.AddRange(keyspace.Volumes.Select(volume => WithState(Describe(volume), held)));
            info.DbSize += info.Volumes.Sum(static volume => volume.ContentBytes);
            info.Sites.AddRange(keyspace.Sites.Select(site => WithState(Describe(site), held)));
            info.DbSize += info.Sites.Select(static site => site.DbSize).DefaultIfEmpty().Max();
            response.Keyspaces.Add(info);
        }

        return RpcResult.Of(response);
    }

    private KeyspaceInfo Describe(Keyspace keyspace, Dictionary<ShardId, (NodeId Leader, long Bytes)> held)
    {
        var info = new KeyspaceInfo
        {
            Name = keyspace.Name,
            Shard = keyspace.Shard.Value,
            QuotaBytes = keyspace.QuotaBytes,
            Kind = served.Kinds.NameOf(keyspace.Machine),
            Restoring = keyspace.IsRestoring,
            RestoredFrom = keyspace.Restore?.Source ?? 0,
            ErasureData = keyspace.Erasure.Data,
            ErasureParity = keyspace.Erasure.Parity,
            Write = keyspace.Quorums.Write,
            Read = keyspace.Quorums.Read,
            AutoSplit = AutoSplitRules.MessageOf(keyspace.AutoSplit),
            WantedShards = keyspace.TargetShardCount,
            ConvertedPercent = keyspace.ConvertedPercent,
        };
        if (_node.StatusOf(keyspace.Shard) is { } status)
        {
            info.IsHere = true;
            info.Leader = status.LeaderNode.Value;
            info.RaftTerm = status.Term.Value;
            info.RaftAppliedIndex = status.Applied.Value;
            info.DbSize = status.DiskBytes - status.DeadBytes;
            info.Revision = status.Revision;
            info.Members.AddRange(status.Members.Select(static member => member.Node.Value));
        }
        else { info.Members.AddRange(_node.NodesHosting(keyspace.Shard).Select(static member => member.Value)); }

        if (served.IsWithOthers(keyspace.Shard)
            && held.TryGetValue(keyspace.Shard, out (NodeId Leader, long Bytes) told))
        {
            (info.Leader, info.DbSize) = (told.Leader.Value, told.Bytes);
        }

        if (!keyspace.DataRole.HasSlots) { return info; }
        info.Groups = keyspace.Groups.Length;
        foreach (ShardId shard in keyspace.Shards.Skip(1))
        {
            if (served.IsWithOthers(shard))
            {
                info.DbSize += held.GetValueOrDefault(shard).Bytes;
                continue;
            }

            ShardStatus? other = _node.StatusOf(shard);
            info.IsHere &= other is not null;
            info.DbSize += other is null ? 0 : other.DiskBytes - other.DeadBytes;
            if (other is null || other.LeaderNode == NodeId.None) { info.Leader = 0; }
        }

        return info;
    }

    private GroupInfo Describe(KeyspaceSite site) => new()
    {
        Shard = site.Shard.Value,
        IsSite = true,
        Region = site.Region,
        IsFilling = site.IsCatchingUp,
        IsUnreachable = !_node.ReachesQuorumOf(site.Shard),
    };

    private GroupInfo Describe(KeyspaceVolume volume) => new()
    {
        Shard = volume.Shard.Value,
        IsVolume = true,
        Erasure = volume.Erasure.IsNone ? "" : volume.Erasure.ToString(),
        ContentBytes = _node.Volumes.SizeOf(volume.Shard).ContentBytes,
    };

    private IEnumerable<GroupInfo> PartsOf(Keyspace keyspace, Dictionary<ShardId, (NodeId Leader, long Bytes)> held)
    {
        foreach (ShardId shard in keyspace.ShardsWhere(static role => role.HasSlots))
        {
            GroupSplit? split = keyspace.SplitThatCreated(shard);
            bool isBegun = split is { Stage: SplitStage.Begun };
            SlotRange slots = isBegun ? split!.Child.Slots : keyspace.SlotsOf(shard);
            var info = new GroupInfo
            {
                Shard = shard.Value,
                FirstSlot = slots.First,
                LastSlot = slots.Last,
                SplitFrom = split?.Parent.Value ?? 0,
                IsBegun = isBegun,
            };
            yield return WithState(info, held);
        }
    }

    // What is not here is known from what members tell each other.
    private GroupInfo WithState(GroupInfo info, Dictionary<ShardId, (NodeId Leader, long Bytes)> held)
    {
        var shard = new ShardId(info.Shard);
        if (_node.StatusOf(shard) is { } status)
        {
            (info.Leader, info.RaftTerm, info.RaftAppliedIndex, info.DbSize) =
                (status.LeaderNode.Value, status.Term.Value, status.Applied.Value, status.DiskBytes);
            info.Members.AddRange(status.Members.Select(static member => member.Node.Value));
        }
        else
        {
            (NodeId leader, info.DbSize) = held.GetValueOrDefault(shard);
            info.Leader = leader.Value;
            info.Members.AddRange(_node.NodesHosting(shard).Select(static member => member.Value));
        }

        return info;
    }

    private string NameOf(NodeId member) => MemberNames.Of(_node)[member];
}
