using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Restores a keyspace into the running cluster (restorepb.Restores). It keeps no state, so a client may send each call
/// to any member. The map and the shards decide; see Restores.md in Quorate.Replication.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
/// <param name="placement">Chooses the members for a new keyspace.</param>
/// <param name="sites">Places the sites of a new keyspace.</param>
/// <param name="spreader">Copies the cluster's users to a restored keyspace.</param>
internal sealed class RestoreAdmin(
    ServedKeyspace served, ClusterRecords records, PlacementAdmin placement, SiteAdmin sites, UserSpreader spreader)
{
    private const int MaxBatchBytes = 256 * 1024; // A few milliseconds of the node's loop.
    private const int ShardsAtOnce = 16;
    private const string Default = KeyspaceRules.DefaultName;

    private readonly INodeClient _node = served.Node;
    private readonly RestoreSender _sender = new(served.Node);

    public async ValueTask<RpcResult> Begin(RestoreBeginRequest request, RpcCall call)
    {
        await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false);
        if (await Admit(call).ConfigureAwait(false) is { } denied) { return denied; }
        if (served.Kinds.Find(request.Kind) is not { } kind)
        {
            return RpcErrors.UnknownKind(request.Kind, served.Kinds);
        }

        ImmutableArray<SlotRange> slots = SlotsOf(request);
        if (Objection(request, kind, slots) is { } objection) { return objection; }
        RpcError? error = request.Name == Default
            ? await BeginDefault(request, call).ConfigureAwait(false)
            : await BeginNew(request, kind, slots, call).ConfigureAwait(false);
        if (error is null && !request.CheckOnly && request.Limits is { } limits)
        {
            error = await ChangeMap(LimitAdmin.CommandOf(request.Name, limits), call).ConfigureAwait(false);
        }

        if (error is not null) { return error; }
        (ulong initialRoot, ulong root) = (0, 0);
        (bool isSeeded, string[] seededUsers) = (false, []);
        if (request is { Name: Default, CheckOnly: true })
        {
            (IReadView? opened, error) = await served.Read(
                ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
            using IReadView? view = opened;
            if (view is null) { return error!; }
            (initialRoot, root) = (AccessRows.InitialRoot(view), AccessRows.CurrentRoot(view));
            (isSeeded, seededUsers) = await RestoreSeeds.FindAsync(_node, view, call.Stop).ConfigureAwait(false);
        }

        IEnumerable<ShardId> placed = request.Copies > 0
            && _node.Keyspaces.FindIncludingRestoring(request.Name) is { } keyspace
            ? keyspace.PlacedShards
            : [];
        return Answer(new()
        {
            InitialRoot = initialRoot,
            Root = root,
            IsSeeded = isSeeded,
            SeededUsers = { seededUsers },
            BatchBytes = Math.Min(MaxBatchBytes, served.Member.MaxRequestBytes),
            SurplusReplicas = placed.Sum(shard => Math.Max(0, _node.NodesHosting(shard).Count - request.Copies)),
        });
    }

    public async ValueTask<RpcResult> Write(RestoreWriteRequest request, RpcCall call)
    {
        if (request.Records.Length > MaxBatchBytes) { return RpcErrors.RequestTooLarge; }
        (ShardId shard, RpcError? error) =
            await ShardOf(request.Name, request.Id, request.Shard, call).ConfigureAwait(false);
        if (error is null && request.Number == 0 && request.Name != Default)
        {
            var begin = new RestoreStep(RestoreAction.Begin, request.Id);
            error = await Step(request.Name, shard, begin, call).ConfigureAwait(false);
        }

        if (error is not null) { return error; }
        var step = new RestoreStep(RestoreAction.Write, request.Id)
        {
            Number = request.Number,
            IsPartial = request.Partial,
        };
        (_, error) = await _sender
            .StepAsync(request.Name, shard, step.Encode(request.Records.Span), call.Stop).ConfigureAwait(false);
        return error is null ? Answer(new()) : error;
    }

    public async ValueTask<RpcResult> Seal(RestoreSealRequest request, RpcCall call)
    {
        (ShardId shard, RpcError? error) =
            await ShardOf(request.Name, request.Id, request.Shard, call).ConfigureAwait(false);
        if (error is not null) { return error; }
        var step = new RestoreStep(RestoreAction.Seal, request.Id)
        {
            Number = request.Batches,
            Point = new(request.Revision, request.Compacted, request.Clock),
        };
        (RestoreReply reply, error) =
            await _sender.StepAsync(request.Name, shard, step.Encode(), call.Stop).ConfigureAwait(false);
        return error is null ? Answer(new() { More = reply == RestoreReply.More }) : error;
    }

    public async ValueTask<RpcResult> Finish(RestoreFinishRequest request, RpcCall call)
    {
        if (await Admit(call).ConfigureAwait(false) is { } denied) { return denied; }
        if (await RestoreSeeds.RecordAsync(_node, request.SeedSteps.ToByteArray(), call.Stop).ConfigureAwait(false)
            is { } unrecorded)
        {
            return unrecorded;
        }

        ReadOnlyMemory<byte> open = new RestoreStep(RestoreAction.Open, request.Id)
        {
            Number = request.ContinuesHistory ? 1u : 0,
            Source = request.EpochReached,
        }.Encode();
        (RestoreReply reply, RpcError? error) = (RestoreReply.Done, null);
        if (request.Name == Default)
        {
            (reply, error) = await _sender.StepAsync(Default, served.Shard, open, call.Stop).ConfigureAwait(false);
            if (error is null && request.Changes)
            {
                error = await ChangeMap(new KvCommand.KeyspaceTell(Default, IsTold: true), call).ConfigureAwait(false);
            }
        }
        else if (Find(request.Name, request.Id) is not { } keyspace) { error = RestoreErrors.NotRunning; }
        else if (keyspace.IsRestoring) { error = await Publish(keyspace, open, request, call).ConfigureAwait(false); }

        if (error is not null) { return error; }

        // The restore is complete even if this is late: the members copy the users in the background too.
        _ = await spreader.SpreadAsync(call.Stop, request.Name == Default ? null : request.Name).ConfigureAwait(false);
        return Answer(new() { KeptUsers = reply == RestoreReply.KeptUsers });
    }

    public async ValueTask<RpcResult> Cancel(RestoreCancelRequest request, RpcCall call)
    {
        if (request.Id == 0) { return RestoreErrors.NoId; }
        if (await Admit(call).ConfigureAwait(false) is { } denied) { return denied; }
        RpcError? error = RestoreErrors.NotRunning;
        if (request.Name == Default)
        {
            var step = new RestoreStep(RestoreAction.Cancel, request.Id);
            error = await Step(Default, served.Shard, step, call).ConfigureAwait(false);
        }
        else if (Find(request.Name, request.Id) is { IsRestoring: true } keyspace)
        {
            // A server would create a missing keyspace of its port again, empty and open. So a restore that no client
            // continues keeps the name, and the data is freed all the same.
            KvCommand end = keyspace.Restore!.HasReplaced
                ? new KvCommand.KeyspaceCreate(request.Name, QuotaBytes: 0)
                {
                    Machine = keyspace.Machine,
                    Restore = new(request.Id == 1 ? 2UL : 1, Source: 0),
                }
                : new KvCommand.KeyspaceRestoreEnd(request.Name, request.Id, IsComplete: false);
            error = await ChangeMap(end, call).ConfigureAwait(false);
        }

        return error is null ? Answer(new()) : error;
    }

    /// <summary>Serves the deletion of the default keyspace, which can only cancel its restore.</summary>
    public async ValueTask<RpcResult> DeleteDefault(RpcCall call)
    {
        if (served.IsDefault && _node.Level < FeatureLevel.LiveRestore) { return RpcErrors.KeyspaceIsDefault; }
        RpcError? error = await Admit(call).ConfigureAwait(false)
            ?? await Step(Default, served.Shard, new(RestoreAction.Cancel, Id: 0), call).ConfigureAwait(false);
        if (error is not null) { return error == RestoreErrors.NotRunning ? RpcErrors.KeyspaceIsDefault : error; }
        return RpcResult.Of(new KeyspaceResponse { Header = served.Header(revision: 1), Shard = served.Shard.Value });
    }

    private static ImmutableArray<SlotRange> SlotsOf(RestoreBeginRequest request) =>
    [
        .. request.LastSlots.Select((last, i) =>
            new SlotRange(i == 0 ? 0 : Math.Min(request.LastSlots[i - 1], SlotRange.Count) + 1, last)),
    ];

    private static IEnumerable<ShardId> FilledShards(Keyspace keyspace) =>
        keyspace.ShardsWhere(static role => role.IsRestoredFromDump);

    private static ErasureScheme ErasureOf(RestoreBeginRequest request) =>
        new(request.DataFragments, request.ParityFragments);

    private RpcError? Objection(RestoreBeginRequest request, MachineKind kind, ImmutableArray<SlotRange> slots) =>
        request.Id == 0 ? RestoreErrors.NoId
        : !KeyspaceRules.IsName(request.Name) ? RpcErrors.Of(KvRefusal.KeyspaceName)
        : request.QuotaBytes < 0 ? RpcErrors.KeyspaceQuota
        : request.Limits is not null && LimitAdmin.Objection(_node, request.Limits) is { } unfit ? unfit
        : AutoSplitRules.Objection(_node, request.AutoSplit, !slots.IsEmpty, isCache: false) is { } wrong ? wrong
        : request.NotBefore > _node.AgreedTime.ToUnixTimeMilliseconds() ? RestoreErrors.ClockIsBehind(_node.AgreedTime)
        : request.Name == Default && kind.Id != Catalog.KeyValue.Id ? RestoreErrors.DefaultIsEtcd(kind.Name)
        : _node.Level < kind.Level ? RpcErrors.NotEverywhere($"{kind.Name} keyspaces", kind.Level, _node.MemberLevels)
        : ErasureOf(request) != default && (kind.Volumes is null || !ErasureOf(request).IsValid) ? RestoreErrors.Erasure
        : request.Sites is not null && (request.Name == Default || request.DumpedSites < 1) ? RestoreErrors.NoSuchShard
        : slots.IsEmpty ? null
        : kind.Slots is null ? RpcErrors.OneGroup(kind, served.Kinds)
        : _node.Level < kind.ShardedLevel
            ? RpcErrors.NotEverywhere("sharded keyspaces", kind.ShardedLevel, _node.MemberLevels)
        : KeyspaceRules.CoverAllSlots(slots) ? null
        : RestoreErrors.Slots;

    private async ValueTask<RpcError?> BeginDefault(RestoreBeginRequest request, RpcCall call)
    {
        (_, RpcError? error) =
            await placement.PlacesFor(request.Copies, isNew: false, call.Stop).ConfigureAwait(false);

        // If the backup has no label, the keyspace keeps its own, as it does with its replication factor.
        string label = request.Label.Length > 0 || request.Copies == 0
            ? request.Label
            : _node.PlacementMap?.LabelOf(Catalog.DefaultKeyspace) ?? "";
        error ??= await LabelAdmin.ObjectionAsync(
            _node, LabelNeed.Of(Catalog.DefaultKeyspace, label, request.Copies), isRestore: label == request.Label,
            call.Stop).ConfigureAwait(false);
        KvCommand place = request.Label.Length > 0
            ? new KvCommand.KeyspaceLabel(Default, request.Label, request.Copies)
            : new KvCommand.KeyspaceCopies(Default, request.Copies);
        RestoreAction action = request.CheckOnly ? RestoreAction.Check : RestoreAction.Begin;
        var step = new RestoreStep(action, request.Id) { Source = request.Source };
        error ??= await Step(Default, served.Shard, step, call).ConfigureAwait(false);
        return error is not null || request.CheckOnly || request.Copies == 0
            ? error
            : await ChangeMap(place, call).ConfigureAwait(false);
    }

    private async ValueTask<RpcError?> BeginNew(
        RestoreBeginRequest request, MachineKind kind, ImmutableArray<SlotRange> slots, RpcCall call)
    {
        if (Find(request.Name, request.Id) is not null) { return null; }
        Keyspace? present = _node.Keyspaces.Find(request.Name);
        if (present is not null
            && (!present.DataRole.IsOnlyDataShard || served.Kinds.NameOf(present.Machine) != present.Name))
        {
            return RestoreErrors.Taken(request.Name);
        }

        long shards = Math.Max(1L, slots.Length) + (request.Sites?.Count ?? 0);
        int others =
            _node.Keyspaces.ShardCount - (_node.Keyspaces.FindIncludingRestoring(request.Name)?.AllShards.Count() ?? 0);
        if (others + shards > KeyspaceRules.MaxKeyspaces) { return RpcErrors.TooManyKeyspaces; }
        int copies = request.Sites is null ? request.Copies : 0;
        (ImmutableArray<NodeId> places, RpcError? error) = await placement.PlacesFor(
            copies, isNew: slots.IsEmpty || copies == 0, call.Stop).ConfigureAwait(false);
        var create = new KvCommand.KeyspaceCreate(request.Name, request.QuotaBytes)
        {
            Machine = kind.Id,
            Groups = Math.Max(1, slots.Length),
            Copies = request.Copies,
            Places = places,
            Erasure = ErasureOf(request),
            Restore = new(request.Id, request.Source),
            Slots = slots,
            AutoSplit = AutoSplitRules.PolicyOf(request.AutoSplit),
            Replaces = present?.Shard.Value ?? 0,
        };
        if (error is null && request.Sites is { } asked)
        {
            (create, error) = await sites.PlanAsync(create, kind, asked, call.Stop).ConfigureAwait(false);
            create = create with
            {
                Sites = [.. create.Sites.Select((site, i) => site with { IsAddedLater = i >= request.DumpedSites })],
            };
        }

        if (error is null)
        {
            (create, error) = await LabelAdmin.TieAsync(_node, create, request.Label, call.Stop).ConfigureAwait(false);
        }

        // Servers create the keyspaces that are named after kinds. Such a one gives way if it has accepted no write.
        if (error is null && present is not null)
        {
            var step = new RestoreStep(request.CheckOnly ? RestoreAction.Check : RestoreAction.Close, request.Id);
            error = await Step(request.Name, present.Shard, step, call).ConfigureAwait(false);
        }

        if (error is not null || request.CheckOnly) { return error; }

        // A keyspace may be closed by now, so this goes on without the client.
        return await ChangeMap(create, call with { Stop = CancellationToken.None }).ConfigureAwait(false);
    }

    // All shards open at the end, so that no deadline in an early shard runs while a late one is filled.
    private async ValueTask<RpcError?> Publish(
        Keyspace keyspace, ReadOnlyMemory<byte> open, RestoreFinishRequest request, RpcCall call)
    {
        foreach (ShardId[] shards in FilledShards(keyspace).Chunk(ShardsAtOnce))
        {
            (RestoreReply Reply, RpcError? Error)[] replies = await Task.WhenAll(
                shards.Select(shard => _sender.StepAsync(keyspace.Name, shard, open, call.Stop))).ConfigureAwait(false);
            if (replies.FirstOrDefault(static one => one.Error is not null).Error is { } error) { return error; }
        }

        // A keyspace that gets no change topic drops the journal of its dump.
        if (keyspace.DataRole.IsOnlyDataShard && served.Kinds.Find(keyspace.Machine)?.Journal is { } journal)
        {
            ProposeResult result = await _sender
                .ProposeAsync(keyspace.Shard, journal.Command(request.Changes), call.Stop).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done) { return RpcErrors.Of(result.Outcome); }
        }

        var end = new KvCommand.KeyspaceRestoreEnd(keyspace.Name, request.Id, IsComplete: true);
        return await ChangeMap(end with { IsTold = request.Changes }, call).ConfigureAwait(false);
    }

    // Afterwards this member's map is as new as the call.
    private async ValueTask<RpcError?> Admit(RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        if (await records.CatchUp(call).ConfigureAwait(false) is { } behind) { return behind; }
        return _node.Level >= FeatureLevel.LiveRestore
            ? null
            : RpcErrors.NotEverywhere("restores into a running cluster", FeatureLevel.LiveRestore, _node.MemberLevels);
    }

    /// <summary>Admits the caller, and finds a shard of a running restore by its position.</summary>
    public async ValueTask<(ShardId Shard, RpcError? Error)> ShardOf(
        string name, ulong id, int position, RpcCall call)
    {
        if (await Admit(call).ConfigureAwait(false) is { } denied) { return (default, denied); }
        IEnumerable<ShardId>? shards = name == Default ? [served.Shard]
            : Find(name, id) is { IsRestoring: true } keyspace ? FilledShards(keyspace)
            : null;
        if (shards is null) { return (default, RestoreErrors.NotRunning); }
        ShardId shard = shards.ElementAtOrDefault(position);
        return (shard, shard == default ? RestoreErrors.NoSuchShard : null);
    }

    private Keyspace? Find(string name, ulong id) =>
        _node.Keyspaces.FindIncludingRestoring(name) is { Restore: { } restore } keyspace && restore.Id == id
            ? keyspace
            : null;

    private async ValueTask<RpcError?> Step(string name, ShardId shard, RestoreStep step, RpcCall call) =>
        (await _sender.StepAsync(name, shard, step.Encode(), call.Stop).ConfigureAwait(false)).Error;

    // The caller was admitted before, and a restore of the default keyspace may have replaced its user since.
    private async ValueTask<RpcError?> ChangeMap(KvCommand command, RpcCall call) =>
        await MemberCommands.ProposeAsync(_node, command, call.Stop).ConfigureAwait(false) switch
        {
            null => RpcErrors.TimedOut,
            KvReply.Refused { Refusal: KvRefusal.KeyspaceNotFound } => RestoreErrors.NotRunning,
            KvReply.Refused refused => RpcErrors.Of(refused.Refusal),
            _ => null,
        };

    private RpcResult Answer(RestoreResponse response)
    {
        response.Header = served.ClusterHeader();
        return RpcResult.Of(response);
    }
}
