using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.Redis.Door;
using Quorate.Replication;

namespace Quorate.Redis.Tests.Door;

/// <summary>A node that lacks some groups of a keyspace. What its door asks about them is answered by the door of one that has all.</summary>
/// <param name="all">The other node.</param>
/// <param name="other">The keyspace there.</param>
internal sealed class PartNode(SpreadNode all, RedisKeyspace other) : INodeClient, IShardCalls
{
    /// <summary>The groups that it lacks.</summary>
    public HashSet<ShardId> Away { get; } = [];

    /// <summary>Others do what it is asked to do for groups that have left it, as a node has them do for a while.</summary>
    public bool HasOthersDo { get; init; }

    /// <summary>Groups that others were asked about.</summary>
    public List<ShardRequest> Asked { get; } = [];

    /// <summary>The requests that have been answered, with their answers.</summary>
    public List<(ShardRequest Request, ProposeResult Answer)> Answered { get; } = [];

    /// <summary>Runs before the other node gets a request.</summary>
    public Func<ShardRequest, Task>? BeforeAsk { get; set; }

    /// <summary>Delays the answer to a request.</summary>
    public Func<ShardRequest, Task>? Delay { get; set; }

    public int Level { get; init; } = FeatureLevel.Newest;

    public IShardCalls? ShardCalls
    {
        get => this;
        set { }
    }

    /// <summary>Its clients go on at another member once it lacks the first group.</summary>
    public bool SendsClientsOn { get; set; }

    public ICallConnections? CallConnections => SendsClientsOn ? new NoConnections() : null;

    public ClusterId Cluster => all.Cluster;

    public NodeId Node => new(0xB2);

    public MemberClock Time => all.Time;

    public DateTimeOffset AgreedTime => all.AgreedTime;

    public KeyspaceList Keyspaces => all.Keyspaces;

    public async ValueTask<ProposeResult?> CallShardAsync(ShardRequest request, CancellationToken cancellationToken = default)
    {
        lock (Asked) { Asked.Add(request); }
        if (BeforeAsk is { } before) { await before(request); }
        ProposeResult answer = await other.AnswerAsync(request.Shard, request.Body, cancellationToken);
        lock (Answered) { Answered.Add((request, answer)); }
        if (Delay is { } delay) { await delay(request); }
        return answer;
    }

    public bool CanServe(ShardId shard) => !Away.Contains(shard);

    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        CanServe(shard) || HasOthersDo ? all.ProposeAsync(shard, command, cancellationToken) : new(new ProposeResult(RequestOutcome.NoShard, default));

    public ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        CanServe(shard) ? all.ReadAsync(shard, level, cancellationToken) : new(new ReadResult(RequestOutcome.NoShard, null));

    public IDisposable Subscribe(ShardId shard, Action published) => all.Subscribe(shard, published);

    public void Reclaim(ShardId shard) => all.Reclaim(shard);

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => all.ReportCorruption(shard, damage);

    public ShardStatus? StatusOf(ShardId shard) => CanServe(shard) ? all.StatusOf(shard) : null;

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => all.TransferLeadershipAsync(shard, to);

    private sealed class NoConnections : ICallConnections
    {
        public ImmutableArray<NodeId> Peers => [];

        public Action<CallConnection>? AcceptHandler
        {
            set { }
        }

        public CallConnection? Connect(NodeId peer) => null;
    }
}
