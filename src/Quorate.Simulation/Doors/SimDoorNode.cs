using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Simulation;

/// <summary>
/// What NodeRuntime, the thread pool and the clock are to the door of a kind, for one life of a node. Requests reach the node in the order in which they were made, as through its
/// inbox; answers come a moment later, each in its own time. All of it happens on the simulator's thread.
/// </summary>
internal class SimDoorNode(SimCluster cluster, SimNode node, Prng random) : DoorScheduler, INodeClient
{
    // From a door to the loop, or back.
    private const long MaxHopMicros = 200;

    private long _lastAsked;
    private (KeyspaceList? Of, KeyspaceList List) _old = (null, KeyspaceList.Empty);
    private Exception? _failure;

    /// <summary>The simulated cluster, and the position of the door's node in it.</summary>
    public (SimCluster Cluster, int Index) Place => (cluster, node.Index);

    /// <inheritdoc/>
    public ClusterId Cluster => SimOptions.Cluster;

    /// <inheritdoc/>
    public NodeId Node => node.Id;

    /// <inheritdoc/>
    public KeyspaceList Keyspaces
    {
        get
        {
            if (node.Core?.Keyspaces is not { } keyspaces) { return KeyspaceList.Empty; }
            if (HeldMap is { } held) { return held; }
            if (!HasOldMap || cluster.IsHealed) { return keyspaces; }
            if (!ReferenceEquals(_old.Of, keyspaces)) { _old = (keyspaces, new(keyspaces.Next, keyspaces.All.Select(Changed))); }
            return _old.List;
        }
    }

    /// <summary>An earlier map that its door still sees, as if the node lagged behind the cluster's group.</summary>
    public KeyspaceList? HeldMap { get; set; }

    /// <summary>True if its doors take two groups of a keyspace for each other, as if slots had moved since they looked.</summary>
    public bool HasOldMap { get; init; }

    /// <summary>True if its door sees broken peer connections. Default: all peers seem connected.</summary>
    public bool SeesLinks { get; init; }

    /// <summary>True if its door sees the members that a recovery has given up. Default: there seem none.</summary>
    public bool SeesRecoveries { get; init; }

    /// <inheritdoc/>
    public ImmutableSortedSet<NodeId> LostMembers => SeesRecoveries ? node.Core?.LostMembers ?? [] : [];

    /// <summary>True if its door gets reports of the placement map. Default: there seems to be no map.</summary>
    public bool SeesPlacements { get; init; }

    /// <summary>The percentage of proposals that end as Unknown and still proceed, until the cluster heals.</summary>
    public int UnknownPercent { get; init; }

    /// <summary>Returns the microseconds by which a command is late, until the cluster heals. Default: none.</summary>
    public Func<ReadOnlyMemory<byte>, long>? DelayOf { get; init; }

    /// <summary>Returns the microseconds by which a read is late, until the cluster heals. Default: none.</summary>
    public Func<long>? ReadDelay { get; init; }

    /// <inheritdoc/>
    public Supervisor Supervisor { get; set; } = Supervisor.None;

    /// <inheritdoc/>
    public ShardId ClusterShard => node.Core?.Map.MapShard ?? ShardId.First;

    /// <inheritdoc/>
    public IShardCalls? ShardCalls { get; set; }

    /// <summary>If doors ask each other: connections end when their keyspace leaves the node. Their clients take another one.</summary>
    public ICallConnections? CallConnections => ShardCalls is null ? null : NoConnections.Instance;

    /// <inheritdoc/>
    public int Level => node.Level;

    /// <inheritdoc/>
    public Task RaiseLevelAsync(int level)
    {
        var raised = new TaskCompletionSource();
        Ask(core =>
        {
            core.Level = Math.Max(core.Level, level);
            Soon(raised.SetResult);
        });
        return raised.Task;
    }

    /// <inheritdoc/>
    public AccessVersion? AccessVersionOf(ShardId shard) => node.Core?.AccessOf(shard);

    /// <inheritdoc/>
    public bool IsConnectedTo(NodeId member)
    {
        if (!SeesLinks || member == node.Id) { return true; }
        int peer = (int)member.Value - 1;
        return cluster.Network.HasStreams
            ? cluster.Network.IsConnected(node.Index, peer)
            : cluster.Nodes[peer].Core is not null;
    }

    /// <inheritdoc/>
    public bool CanServe(ShardId shard) => node.Core?.CanServe(shard) == true;

    /// <inheritdoc/>
    public IReadOnlyList<NodeId> NodesHosting(ShardId shard) => node.Core?.NodesHosting(shard) ?? [];

    /// <inheritdoc/>
    public PlacementTable? PlacementMap => cluster.Options.HasStandby ? node.Core?.Map.Placements : null;

    /// <inheritdoc/>
    public INodeVolumes Volumes => node.Core!.Volumes;

    /// <inheritdoc/>
    public bool IsOverQuota(ShardId shard) => node.Core?.Volumes.IsOverQuota(shard) == true;

    /// <inheritdoc/>
    public ValueTask<PlacementReport?> PlacementsAsync() =>
        new(SeesPlacements ? node.Core?.GetPlacementReport() : null);

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> AddVolumeAsync(Keyspace keyspace, bool isCoded)
    {
        var answer = new TaskCompletionSource<RequestOutcome>();
        Ask(core => core.AddVolume(keyspace, isCoded, IsConnectedTo, outcome => Soon(() => answer.SetResult(outcome))));
        return new(answer.Task);
    }

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> ReplaceSiteAsync(ShardId site)
    {
        var answer = new TaskCompletionSource<RequestOutcome>();
        Ask(core => core.ReplaceSite(site, outcome => Soon(() => answer.SetResult(outcome))));
        return new(answer.Task);
    }

    /// <inheritdoc/>
    public override bool HasThreads => false;

    /// <inheritdoc/>
    public override long CoarseMilliseconds => cluster.Now / 1_000;

    /// <inheritdoc/>
    public override long TimestampFrequency => 1_000_000;

    /// <inheritdoc/>
    public override long GetTimestamp() => cluster.Now;

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => AgreedTime;

    /// <inheritdoc/>
    public DateTimeOffset AgreedTime =>
        DateTimeOffset.FromUnixTimeMilliseconds(node.Core?.Clock.At(node.Clock.SteadyMillis) ?? node.Clock.WallMillis);

    /// <inheritdoc/>
    public DateTimeOffset MajorityReachedTime =>
        DateTimeOffset.FromUnixTimeMilliseconds(node.Core?.Clock.MajorityReachedTime ?? 0);

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SimTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <inheritdoc/>
    public override ulong NextRandom() => random.Next();

    /// <inheritdoc/>
    public override void Begin(Action work) => Soon(work);

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        cluster.Transactions is { } transactions && TransactionCommand.Is(command.Span)
            ? transactions.CarryAsync(this, shard, command, () => Propose(shard, command, order: null))
            : Propose(shard, command, order: null);

    /// <inheritdoc/>
    public async ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ProposalBuffers buffers, CancellationToken cancellationToken = default)
    {
        ProposeResult result = await Propose(shard, buffers.Command.WrittenMemory, buffers.Order).ConfigureAwait(false);
        buffers.Reply.Clear();
        buffers.Reply.Raw(result.Reply.Span);
        return result;
    }

    /// <inheritdoc/>
    public ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default)
    {
        if (level.Kind != ReadKind.Linearizable)
        {
            LocalRead near = node.ReadLocal(shard, level);
            if (near.View is not null || level.Kind == ReadKind.Local)
            {
                return new(new ReadResult(near.View is null ? RequestOutcome.NoShard : RequestOutcome.Done, near.View) { Served = near.Served });
            }
        }

        var request = new Question(this) { Shard = shard, Level = level };
        long delay = cluster.IsHealed ? 0 : ReadDelay?.Invoke() ?? 0;
        if (delay > 0) { node.Later(delay, () => Ask(core => core.Read(request))); }
        else { Ask(core => core.Read(request)); }
        return new(request.Answer.Task);
    }

    /// <inheritdoc/>
    public void ReportCorruption(ShardId shard, CorruptFileException damage) =>
        Ask(core => core.ReportCorruption(shard, damage));

    /// <inheritdoc/>
    public ShardStatus? StatusOf(ShardId shard) => node.Core?.StatusOf(shard);

    /// <inheritdoc/>
    public IDisposable Subscribe(ShardId shard, Action published)
    {
        var subscription = new Subscription();
        int life = node.Lives;
        node.OnPublished(changed =>
        {
            if (changed == shard && node.Lives == life && !subscription.IsOver) { published(); }
        });
        return subscription;
    }

    /// <inheritdoc/>
    public void Reclaim(ShardId shard) => throw new NotSupportedException("no command of the door reclaims space");

    /// <inheritdoc/>
    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => throw new NotSupportedException("no command of the door hands over");

    /// <summary>Runs code of the door, up to where it waits, if the node lives then. Within <see cref="SimNode.Do"/> only.</summary>
    public void Step(Action code)
    {
        // A context would send continuations elsewhere: xunit has one.
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            code();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }

        if (_failure is not { } failure) { return; }
        _failure = null;
        ExceptionDispatchInfo.Throw(failure);
    }

    /// <summary>Another node has answered: the door goes on a moment later, if that life of the node has not ended.</summary>
    public void Resume(int life, Action code)
    {
        if (node.Lives == life) { Soon(code); }
    }

    /// <summary>Something has come out of a connection's code that is none of its client's business: the step in which it happened fails.</summary>
    public void Fail(Exception failure) => _failure ??= failure;

    private static Keyspace Changed(Keyspace keyspace) => keyspace.Groups is not [.. var others, var one, var other] ? keyspace
        : keyspace with { Groups = [.. others, one with { Shard = other.Shard }, other with { Shard = one.Shard }] };

    private ValueTask<ProposeResult> Propose(ShardId shard, ReadOnlyMemory<byte> command, CommandOrder? order)
    {
        var request = new Proposal(this, Level) { Shard = shard, Command = command.ToArray(), Order = order };
        long delay = cluster.IsHealed ? 0 : DelayOf?.Invoke(command) ?? 0;
        if (delay > 0) { node.Later(delay, () => Ask(core => core.Propose(request))); }
        else { Ask(core => core.Propose(request)); }
        bool isUnknown = UnknownPercent > 0 && !cluster.IsHealed && random.Chance(UnknownPercent, 100);
        return isUnknown ? new(new ProposeResult(RequestOutcome.Unknown, default)) : new(request.Answer.Task);
    }

    private void CheckLevel(ProposeRequest request, int level) => cluster.Levels.Completed(node, request, level);

    private void Soon(Action code, long micros = 0)
    {
        cluster.DemandThread();
        node.Later(micros + random.Between(0, MaxHopMicros), () => node.Do(_ => Step(code)));
    }

    private void Ask(Action<NodeCore> ask)
    {
        cluster.DemandThread();
        _lastAsked = Math.Max(_lastAsked, cluster.Now + random.Between(0, MaxHopMicros));
        node.Later(_lastAsked - cluster.Now, () => node.Do(ask));
    }

    // What follows an answer runs inside SetResult.
    private sealed class Proposal(SimDoorNode door, int level) : ProposeRequest
    {
        public TaskCompletionSource<ProposeResult> Answer { get; } = new();

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
            door.CheckLevel(this, level);
            SpentCommand.Spoil(this);
            var result = new ProposeResult(outcome, outcome == RequestOutcome.Done ? reply.ToArray() : default);
            door.Soon(() => Answer.SetResult(result));
        }
    }

    private sealed class Question(SimDoorNode door) : ReadRequest
    {
        public TaskCompletionSource<ReadResult> Answer { get; } = new();

        public override void Complete(RequestOutcome outcome, IReadView? view) => door.Soon(() => Answer.SetResult(new(outcome, view, Clock)));
    }

    private sealed class NoConnections : ICallConnections
    {
        public static readonly NoConnections Instance = new();

        public ImmutableArray<NodeId> Peers => [];

        public Action<CallConnection>? AcceptHandler
        {
            set { }
        }

        public CallConnection? Connect(NodeId peer) => null;
    }

    private sealed class Subscription : IDisposable
    {
        public bool IsOver { get; private set; }

        public void Dispose() => IsOver = true;
    }

    private sealed class SimTimer(SimDoorNode door, Action call) : ITimer
    {
        private int _settings;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Invariant.Holds(period == Timeout.InfiniteTimeSpan, $"a timer of the door repeats itself");
            int setting = ++_settings;
            if (dueTime == Timeout.InfiniteTimeSpan) { return true; }
            door.Soon(
                () =>
                {
                    if (setting == _settings) { call(); }
                },
                (long)dueTime.TotalMicroseconds);
            return true;
        }

        public void Dispose() => _settings++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
