using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Creates, changes and deletes keyspaces (keyspacepb.Keyspaces). The list of keyspaces belongs to the cluster, whose
/// users are those of the default keyspace, so only calls to that keyspace are served.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
/// <param name="placement">Chooses the members for a new keyspace.</param>
/// <param name="sites">Places the sites of a new keyspace.</param>
/// <param name="spreader">Copies the cluster's users to a new keyspace.</param>
/// <param name="restores">Cancels the restore of the default keyspace.</param>
/// <param name="deletion">Deletes any other keyspace.</param>
/// <param name="limits">Sets the limits of a new keyspace.</param>
internal sealed class KeyspaceAdmin(
    ServedKeyspace served, ClusterRecords records, PlacementAdmin placement, SiteAdmin sites, UserSpreader spreader,
    RestoreAdmin restores, KeyspaceDeletion deletion, LimitAdmin limits)
{
    private const string UsualPolicy = "allkeys-lru";

    private readonly MemberServices _member = served.Member;
    private readonly INodeClient _node = served.Node;

    public async ValueTask<RpcResult> Create(KeyspaceCreateRequest request, RpcCall call)
    {
        // Clients of the first release say none.
        MachineKind? kind = request.Kind.Length == 0 ? Catalog.KeyValue : served.Kinds.Find(request.Kind);
        if (kind is null) { return RpcErrors.UnknownKind(request.Kind, served.Kinds); }
        bool needsLevel = kind.Level > FeatureLevel.First || request.Groups > 1 || request.Copies > 0
            || request.Limits is not null;
        if (needsLevel) { await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false); }
        if (_node.Level < kind.Level)
        {
            return RpcErrors.NotEverywhere($"{kind.Name} keyspaces", kind.Level, _node.MemberLevels);
        }

        string policy = request.MaxMemoryPolicy.Length == 0 ? UsualPolicy : request.MaxMemoryPolicy;
        byte[]? limit = request.MaxMemory > 0 ? kind.LimitMemory?.Invoke(request.MaxMemory, policy) : null;
        if (limit is null && (request.MaxMemory != 0 || request.MaxMemoryPolicy.Length > 0))
        {
            return RpcErrors.NoCache(kind, policy);
        }

        if (request.Limits is not null && LimitAdmin.Objection(_node, request.Limits) is { } bad) { return bad; }
        if (request.Groups < 0) { return RpcErrors.KeyspaceGroups; }
        if (request.Groups > 1)
        {
            if (kind.Slots is null) { return RpcErrors.OneGroup(kind, served.Kinds); }
            if (_node.Level < kind.ShardedLevel)
            {
                return RpcErrors.NotEverywhere("sharded keyspaces", kind.ShardedLevel, _node.MemberLevels);
            }
        }

        (bool isSharded, bool isCache) = (request.Groups > 1, limit is not null);
        if (AutoSplitRules.Objection(_node, request.AutoSplit, isSharded, isCache) is { } wrong) { return wrong; }
        bool splitsByDefault = isSharded && !isCache && _node.Level >= FeatureLevel.AutomaticSplits;
        var erasure = new ErasureScheme(request.ErasureData, request.ErasureParity);
        RpcError? unfit = await ErasureRules.ObjectionAsync(_node, kind, erasure, call.Stop).ConfigureAwait(false);
        if (unfit is not null) { return unfit; }
        int copies = request.Sites is null ? request.Copies : 0;
        (ImmutableArray<NodeId> places, RpcError? error) = await placement.PlacesFor(
            copies, isNew: request.Groups <= 1 || copies == 0, call.Stop, request.Name).ConfigureAwait(false);
        if (error is not null) { return error; }
        var create = new KvCommand.KeyspaceCreate(request.Name, request.QuotaBytes)
        {
            Machine = kind.Id,
            Groups = Math.Max(1, request.Groups),
            Copies = request.Copies,
            Places = places,
            Erasure = erasure,
            AutoSplit = AutoSplitRules.PolicyOf(request.AutoSplit ?? (splitsByDefault ? new() : null)),
        };
        if (request.Sites is { } asked)
        {
            (create, error) = await sites.PlanAsync(create, kind, asked, call.Stop).ConfigureAwait(false);
            if (error is not null) { return error; }
        }

        (create, error) = await LabelAdmin.TieAsync(_node, create, request.Label, call.Stop).ConfigureAwait(false);
        if (error is not null) { return error; }
        RpcResult result = await records.ProposeInDefault(create, call).ConfigureAwait(false);
        if (result.Error is not null) { return result; }
        ((KeyspaceResponse)result.Response!).AutoSplit = AutoSplitRules.MessageOf(create.AutoSplit);
        if (request.Sites is not null && result.Response is KeyspaceResponse response)
        {
            response.Sites =
                new() { Count = create.Sites.Length, Write = create.Quorums.Write, Read = create.Quorums.Read };
        }

        if (request.Limits is not null && result.Response is KeyspaceResponse created)
        {
            RpcResult limited = await limits.SetAfterCreation(request, call).ConfigureAwait(false);
            if (limited.Response is not KeyspaceResponse set) { return limited; }
            created.Limits = set.Limits;
        }

        if (await spreader.SpreadAsync(call.Stop, request.Name).ConfigureAwait(false) is { } late) { return late; }
        if (limit is null) { return result; }

        // It is there, empty, and as soon as it is served its first command makes a cache of it.
        return await TellKeyspace(request.Name, kind, limit, call).ConfigureAwait(false)
            ? result
            : RpcErrors.NoLimitYet(request.Name);
    }

    public ValueTask<RpcResult> Update(KeyspaceUpdateRequest request, RpcCall call) =>
        records.ProposeInDefault(new KvCommand.KeyspaceUpdate(request.Name, request.QuotaBytes), call);

    public ValueTask<RpcResult> Delete(KeyspaceDeleteRequest request, RpcCall call) =>
        request.Name == KeyspaceRules.DefaultName ? restores.DeleteDefault(call) : deletion.RunAsync(request, call);

    public async ValueTask<RpcResult> SetChanges(KeyspaceChangesRequest request, RpcCall call)
    {
        if (_node.Level < FeatureLevel.ChangeTopics)
        {
            return RpcErrors.NotEverywhere("change topics", FeatureLevel.ChangeTopics, _node.MemberLevels);
        }

        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (await records.CatchUp(call).ConfigureAwait(false) is { } behind) { return behind; }
        Keyspace? keyspace = _node.Keyspaces.Find(request.Name);
        if (keyspace is { DataRole.HasSlots: true } or { TargetShardCount: > 0 }) { return RpcErrors.NoOrderedChanges; }
        MachineKind? kind = keyspace is null ? Catalog.KeyValue : served.Kinds.Find(keyspace.Machine);
        if (kind is not { HasChanges: true })
        {
            return RpcErrors.NoChanges(request.Name, kind?.Name ?? "unknown", served.Kinds);
        }

        if (request.On && request.Name != KeyspaceRules.DefaultName)
        {
            if (keyspace is null) { return RpcErrors.KeyspaceNotFound; }
            var check = new AdministratorCheck(_node, _member.Auth, served.Kinds);
            RpcError? objection =
                await check.ObjectionAsync(keyspace, call with { Token = request.KeyspaceToken }).ConfigureAwait(false);
            if (objection is not null) { return objection; }
        }

        RpcResult result = await records.ProposeInDefault(
            new KvCommand.KeyspaceTell(request.Name, request.On), call).ConfigureAwait(false);
        if (result.Error is not null || kind.Journal is not { } journal) { return result; }
        return await TellKeyspace(request.Name, kind, journal.Command(request.On), call).ConfigureAwait(false)
            ? result
            : RpcErrors.ChangesNotKeptYet(request.Name);
    }

    // Until each of its groups has done a command; false if the caller has no more time.
    private async ValueTask<bool> TellKeyspace(string name, MachineKind kind, byte[] command, RpcCall call)
    {
        var shards = ShardClient.ForAnyMember(_node, kind.Name);
        HashSet<ShardId> told = [];
        while (!call.Stop.IsCancellationRequested)
        {
            ShardId[] groups = [.. _node.Keyspaces.Find(name)?.Shards ?? []];
            foreach (ShardId group in groups.Where(group => !told.Contains(group)))
            {
                ProposeResult result = await shards.ProposeAsync(group, command, stop: call.Stop).ConfigureAwait(false);
                if (result.Outcome == RequestOutcome.Done) { told.Add(group); }
            }

            if (groups.Length > 0 && told.Count == groups.Length) { return true; }
            await Task.Delay(ClusterRecords.BetweenAttempts, _node.Time, CancellationToken.None).ConfigureAwait(false);
        }

        return false;
    }
}
