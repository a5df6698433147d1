using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Simulation.Etcd;

/// <summary>
/// What NodeRuntime is to the doors of a real node: requests reach NodeCore, and answers the door, a moment later, as if there
/// were an inbox and a thread pool in between. All of it happens on the simulator's thread.
/// </summary>
internal sealed class SimNodeClient : INodeClient
{
    // From a door to the loop, or back.
    private const long MaxHopMicros = 200;

    private readonly SimCluster _cluster;
    private readonly SimNode _node;
    private readonly Prng _random;
    private bool _isAside;
    private readonly SortedDictionary<ShardId, (long At, int Life, ShardStatus? Status)> _statuses = [];

    public SimNodeClient(SimCluster cluster, SimNode node, Prng random)
    {
        _cluster = cluster;
        _node = node;
        _random = random;
    }

    /// <inheritdoc/>
    public ClusterId Cluster => SimOptions.Cluster;

    /// <inheritdoc/>
    public NodeId Node => _node.Id;

    /// <inheritdoc/>
    public int Level => _node.Level;

    /// <summary>The call whose code runs now; what is asked of the node meanwhile is asked for it.</summary>
    public SimEtcdCall? Running { get; private set; }

    /// <summary>Brings commands to other nodes whose replica leaves this one, for the call that waits; null: nobody does.</summary>
    public Func<SimEtcdCall, OrphanedProposal, ValueTask<ProposeResult>>? GoesOn { get; set; }

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        Propose(shard, command, identity: null, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(OrphanedProposal command, CancellationToken cancellationToken = default) =>
        Propose(command.Shard, command.Command, command.Identity, cancellationToken);

    private ValueTask<ProposeResult> Propose(ShardId shard, ReadOnlyMemory<byte> command, CommandIdentity? identity, CancellationToken cancellationToken)
    {
        SimEtcdCall call = Enter();
        var request = new SimProposal(this, call, Math.Max(_node.Level, identity?.Level ?? FeatureLevel.First))
        {
            Shard = shard,
            Command = command.ToArray(),
            Identity = identity,
        };
        request.Answer.CancelWith(cancellationToken);
        Hop(call, core => core.Propose(request));
        return request.Answer.Task;
    }

    /// <inheritdoc/>
    public ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default)
    {
        if (level.Kind != ReadKind.Linearizable)
        {
            DemandInside();
            LocalRead near = _node.ReadLocal(shard, level);
            if (near.View is not null || level.Kind == ReadKind.Local)
            {
                return new(new ReadResult(near.View is null ? RequestOutcome.NoShard : RequestOutcome.Done, near.View) { Served = near.Served });
            }
        }

        SimEtcdCall call = Enter();
        var request = new SimRead(this, call) { Shard = shard, Level = level };
        request.Answer.CancelWith(cancellationToken);
        Hop(call, core => core.Read(request));
        return request.Answer.Task;
    }

    /// <inheritdoc/>
    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to)
    {
        if (to == Node && !_cluster.Options.BalancesLeaders) { return new(true); } // The recorded seeds pin nothing.
        SimEtcdCall call = Enter();
        var request = new SimHandOver(this, call) { Shard = shard, To = to };
        Hop(call, core => core.TransferAndPinLeadership(request));
        return request.Answer.Task;
    }

    /// <inheritdoc/>
    public IDisposable Subscribe(ShardId shard, Action published) =>
        throw new NotSupportedException("SimEtcdServer listens itself");

    /// <inheritdoc/>
    public KeyspaceList Keyspaces => _node.Core?.Keyspaces ?? KeyspaceList.Empty;

    /// <inheritdoc/>
    public ShardId ClusterShard => _node.Core?.Map.MapShard ?? ShardId.First;

    /// <inheritdoc/>
    public bool CanServe(ShardId shard) => _node.Core!.CanServe(shard)
        && (_cluster.Options.HasStandby || _node.Index < _cluster.Options.Nodes - _cluster.Options.Askers);

    /// <inheritdoc/>
    public PlacementTable? PlacementMap => _cluster.Options.HasStandby ? _node.Core?.Map.Placements : null;

    /// <inheritdoc/>
    public IReadOnlyList<NodeId> NodesHosting(ShardId shard) => _node.Core?.NodesHosting(shard) ?? [];

    /// <inheritdoc/>
    public void Reclaim(ShardId shard)
    {
        DemandInside();
        _node.Later(_random.Between(0, MaxHopMicros), () => _node.Do(core => core.Reclaim(shard)));
    }

    /// <inheritdoc/>
    public void ReportCorruption(ShardId shard, CorruptFileException damage) =>
        _node.Later(_random.Between(0, MaxHopMicros), () => _node.Do(core => core.ReportCorruption(shard, damage)));

    /// <inheritdoc/>
    public ShardStatus? StatusOf(ShardId shard)
    {
        DemandInside();
        if (!_statuses.TryGetValue(shard, out (long At, int Life, ShardStatus? Status) known) ||
            known.Life != _node.Lives || _cluster.Now - known.At >= _node.TickMicros)
        {
            known = (_cluster.Now, _node.Lives, _node.Core!.StatusOf(shard));
            _statuses[shard] = known;
        }

        return known.Status;
    }

    /// <summary>Runs a piece of a call's code, up to where it waits for the node again, or to its end.</summary>
    public void Step(SimEtcdCall call, Action code)
    {
        // A context would send continuations elsewhere: xunit has one.
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        Running = call;
        try
        {
            code();
        }
        finally
        {
            Running = null;
            SynchronizationContext.SetSynchronizationContext(outer);
        }

        call.Stepped();
    }

    /// <summary>Runs code of the service that belongs to no call, a moment later, if the node lives. It may look at the node, not ask it.</summary>
    public void Aside(long micros, Action code) => _node.Later(micros + _random.Between(0, MaxHopMicros), () => _node.Do(_ =>
    {
        _isAside = true;
        try
        {
            code();
        }
        finally
        {
            _isAside = false;
        }
    }));

    /// <summary>The node has answered: the call goes on a moment later, if the node lives.</summary>
    public void Resume(SimEtcdCall call, Action code)
    {
        // What an earlier life completes when it is torn down, nobody hears.
        if (call.Life == _node.Lives) { Hop(call, _ => Step(call, code)); }
    }

    /// <inheritdoc cref="FeatureLevelInvariant.Completed"/>
    public void CheckLevel(ProposeRequest request, int level) => _cluster.Levels.Completed(_node, request, level);

    private void Hop(SimEtcdCall call, Action<NodeCore> action)
    {
        Invariant.Holds(call.Life == _node.Lives, $"a call of life {call.Life} goes on in life {_node.Lives}");
        _node.Later(_random.Between(0, MaxHopMicros), () => _node.Do(action));
    }

    private void DemandInside()
    {
        _cluster.DemandThread();
        Invariant.Holds(Running is not null || _isAside, $"the node was asked by nobody's call");
    }

    private SimEtcdCall Enter()
    {
        _cluster.DemandThread();
        return Running ?? throw new InvariantException("the node was asked by nobody's call");
    }
}
