using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Reads the <see cref="SlotAssignment"/> of the first shard, and proposes its changes. The first cluster client
/// creates it. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class SlotMapKeeper(RedisKeyspace keyspace)
{
    /// <summary>The ticks after which an unreachable master is replaced.</summary>
    public const int FailoverTicks = 3;

    // After a restart of the whole cluster, its members come up at different times.
    private const int StartTicks = 15;
    private const int MaxAttempts = 3;

    // A client waits through an election for the first map. For a later one, ioredis waits only a second.
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(700);

    private readonly Dictionary<NodeId, int> _ticksLeft = []; // Only the tick uses it.
    private volatile Stored? _stored;
    private volatile bool _hasGrown;
    private Task _tick = Task.CompletedTask;

    /// <summary>The map as this member has last read it; null if there is none.</summary>
    public SlotAssignment? Known => _stored?.Map;

    /// <summary>False while a member runs a release in which the leaders are the masters.</summary>
    public bool IsOn => keyspace.Node.Level >= FeatureLevel.SlotMaps;

    private INodeClient Node => keyspace.Node;

    private int Shards => keyspace.Sharded?.Groups.Length ?? 1;

    /// <summary>Returns the map in a view of the first shard, or null.</summary>
    public SlotAssignment? Read(ShardId first, IReadView view)
    {
        ulong epoch = ServingNodes.FindMap(view, out ReadOnlySpan<byte> bytes);
        if (_stored is { } known && (known.Shard, known.Epoch) == (first, epoch)) { return known.Map; }
        Stored? read = _stored = epoch == 0 ? null : new(first, epoch, SlotAssignment.Decode(bytes));
        return read?.Map;
    }

    /// <summary>Returns the map of this member's replica, or null.</summary>
    public SlotAssignment? ReadNow()
    {
        if (keyspace.Find() is not { } first) { return null; }
        try
        {
            using IReadView? view = keyspace.ShardClient.OpenNow(first);
            return view is null ? null : Read(first, view);
        }
        catch (IOException failure) when (failure is CorruptFileException or DiskException)
        {
            if (failure is CorruptFileException damage) { keyspace.ReportDamage(damage, first); }
            return null;
        }
    }

    /// <summary>Brings this member's replica up to date, and divides the slots if that is due.</summary>
    /// <param name="divides">True if an operator asks for a new division.</param>
    /// <returns>False if the first shard has no leader.</returns>
    public async ValueTask<bool> TryUpdateAsync(bool divides = false)
    {
        if (ReadNow() is null)
        {
            // The members of a new keyspace would publish their addresses only within the next second.
            Task others = keyspace.Members.AskAllAsync(_ => new(keyspace, QueryCode.PublishAddress, body: default));
            await Task.WhenAll(others, keyspace.TryPublishAddressAsync().AsTask()).ConfigureAwait(false);
        }

        TimeSpan limit = divides || Known is null ? LeaderTimeout : RefreshTimeout;
        return await TryChangeAsync(DivideIfDueAsync, limit).ConfigureAwait(false);

        async Task<SlotAssignment> DivideIfDueAsync(SlotAssignment map, ShardId first, IReadView view) =>
            divides || map.Ranges.IsEmpty || HasGrown(map)
                ? map.Divide(
                    await MembersAsync(map, first, view, Node.IsConnectedTo).ConfigureAwait(false),
                    await LeadersAsync(first).ConfigureAwait(false))
                : map;
    }

    /// <summary>Lists the slots and the leader of each shard. An unknown leader is the default.</summary>
    public async ValueTask<(SlotRange Slots, NodeId Leader)[]> LeadersAsync(ShardId first)
    {
        KeyspaceGroup[] shards = [.. keyspace.Sharded?.Groups ?? [new(first, SlotRange.Part(0, 1))]];
        ShardStatus?[] statuses = [.. shards.Select(shard => Node.StatusOf(shard.Shard))];
        PlacementReport? report =
            statuses.Contains(null) ? await keyspace.PlacementsAsync().ConfigureAwait(false) : null;
        Dictionary<ShardId, (NodeId Leader, long Bytes)> held = report?.LeadersAndSizes() ?? [];
        return [.. shards.Zip(statuses, (shard, own) => (shard.Slots, own?.LeaderNode ?? Reported(shard.Shard)))];

        NodeId Reported(ShardId shard) => held.GetValueOrDefault(shard).Leader;
    }

    /// <summary>Follows the failures and modes of the members. One caller calls it once a second.</summary>
    public void Tick()
    {
        if (!_tick.IsCompleted || !IsOn || keyspace.AddressPublisher is null || ReadNow() is not { } map) { return; }
        _tick = Node.Supervisor.RunAsync("redis-slot-map", () => FollowMembersAsync(map));
    }

    private async Task FollowMembersAsync(SlotAssignment known)
    {
        if (keyspace.Find() is not { } shard || Node.StatusOf(shard) is not { } status) { return; }
        HasGrown(known);
        foreach (NodeId member in known.Members.Select(static member => member.Node))
        {
            // A member without a leader may itself be the one that is cut off.
            int left = _ticksLeft.GetValueOrDefault(member, StartTicks);
            _ticksLeft[member] = Node.IsConnectedTo(member) ? FailoverTicks
                : status.LeaderNode == NodeId.None ? Math.Max(left, FailoverTicks)
                : Math.Max(0, left - 1);
        }

        // One member decides, because members can disagree about which of them are reachable.
        NodeId decider = status.Members.Select(static place => place.Node)
            .Where(node => node == Node.Node || (known.Find(node).Node == node && Node.IsConnectedTo(node)))
            .OrderBy(node => (node != status.LeaderNode, node.Value)).FirstOrDefault();
        if (decider != Node.Node || status.LeaderNode == NodeId.None) { return; }
        using (IReadView? view = keyspace.ShardClient.OpenNow(shard))
        {
            // A linearizable read would keep the shard from sleeping.
            if (view is null || AreSame(known, await PlanAsync(known, shard, view).ConfigureAwait(false))) { return; }
        }

        await TryChangeAsync(PlanAsync, LeaderTimeout).ConfigureAwait(false);
    }

    private async Task<SlotAssignment> PlanAsync(SlotAssignment map, ShardId first, IReadView view)
    {
        SlotMember[] members = await MembersAsync(map, first, view, IsUp).ConfigureAwait(false);
        SlotMember[] ready = Array.FindAll(members, static member => member.IsReady);
        bool isAdded = ready.Any(member => map.Find(member.Node).Node == NodeId.None)
            && map.Masters < Math.Min(ready.Length, Shards);
        return isAdded || HasGrown(map)
            ? map.Divide(members, await LeadersAsync(first).ConfigureAwait(false))
            : map.FailOver(members);

        bool IsUp(NodeId node) =>
            Node.IsConnectedTo(node) || (map.Find(node).IsUp && _ticksLeft.GetValueOrDefault(node, StartTicks) > 0);
    }

    // True if an operator has added shards since the last division. Only an operator makes a first split.
    private bool HasGrown(SlotAssignment map)
    {
        bool isGrowing = keyspace.IsGrowing;
        bool hasMore = map.Ranges.Length < Shards;
        _hasGrown = isGrowing || (hasMore && (_hasGrown || map.Ranges.Length == 1));
        return _hasGrown && !isGrowing;
    }

    private async ValueTask<SlotMember[]> MembersAsync(
        SlotAssignment map, ShardId first, IReadView view, Func<NodeId, bool> isUp)
    {
        NodeId[] holders = [.. Node.StatusOf(first)?.Members.Select(static place => place.Node) ?? []];
        var traits = Node.PlacementMap?.Traits ?? PlacementTable.Empty.Traits;
        NodeId[] nodes =
        [
            .. holders.Union(map.Members.Select(static member => member.Node))
                .Where(node => holders.Contains(node) || traits.ContainsKey(node) || isUp(node))
                .Where(node => ServingNodes.Find(view, node) is not null).Order(),
        ];

        // Only the report has the clock by which a maintenance expires.
        bool needsClock = nodes.Any(node => traits.GetValueOrDefault(node)?.Mode == MemberMode.Maintenance);
        long clock = needsClock ? (await keyspace.PlacementsAsync().ConfigureAwait(false))?.Clock ?? 0 : 0;
        return [.. nodes.Select(node => new SlotMember(node, isUp(node), ModeOf(traits.GetValueOrDefault(node))))];

        MemberMode ModeOf(MemberTraits? member) =>
            member is { IsStandby: true } ? MemberMode.Leaving : member?.ModeAt(clock) ?? MemberMode.Full;
    }

    private async ValueTask<bool> TryChangeAsync(
        Func<SlotAssignment, ShardId, IReadView, Task<SlotAssignment>> change, TimeSpan limit)
    {
        using var timeout = new CancellationTokenSource(limit, keyspace.Scheduler);
        for (int attempt = 0; attempt < MaxAttempts && keyspace.Find() is { } first; attempt++)
        {
            var command = new ByteWriter();
            using (IReadView? view = await OpenAsync(first, timeout.Token).ConfigureAwait(false))
            {
                if (view is null) { return false; }
                ulong epoch = ServingNodes.FindMap(view, out _);
                SlotAssignment map = Read(first, view) ?? SlotAssignment.Empty;
                SlotAssignment next = await change(map, first, view).ConfigureAwait(false);
                if (AreSame(map, next)) { return true; }
                ServingNodes.WriteMap(command, epoch + 1, next.Encode());
            }

            ProposeResult result =
                await Node.ProposeAsync(first, command.WrittenMemory, timeout.Token).ConfigureAwait(false);
            if (result is { Outcome: RequestOutcome.Done, Reply.Span: [1] }) { return ReadNow() is not null; }
        }

        return false;
    }

    private async ValueTask<IReadView?> OpenAsync(ShardId first, CancellationToken timeout)
    {
        try
        {
            return (await Node.ReadAsync(first, ReadLevel.Linearizable, timeout).ConfigureAwait(false)).View;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private static bool AreSame(SlotAssignment one, SlotAssignment other) =>
        one.Ranges.SequenceEqual(other.Ranges) && one.Members.SequenceEqual(other.Members);

    private sealed record Stored(ShardId Shard, ulong Epoch, SlotAssignment Map);
}
