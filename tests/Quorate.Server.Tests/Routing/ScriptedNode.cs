using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Raft;
using Quorate.Replication;

namespace Quorate.Server.Tests.Routing;

/// <summary>A member that records what it is asked to do. Its keyspace <c>k</c> has two shards.</summary>
internal sealed class ScriptedNode : INodeClient, IShardCalls
{
    public static readonly ShardId First = new(2);
    public static readonly ShardId Second = new(3);

    private readonly FakeNode _empty = new();

    public ClusterId Cluster => _empty.Cluster;

    public NodeId Node => _empty.Node;

    public KeyspaceList Keyspaces { get; set; } = KeyspaceList.Empty.With(
        new("k", First, Machine: 0, [], QuotaBytes: 0) { Groups = [new(First, default), new(Second, default)] });

    public Supervisor Supervisor { get; init; } = Supervisor.None;

    public IShardCalls? ShardCalls
    {
        get => this;
        set { }
    }

    /// <summary>The shards that it holds. Their views are empty, and have applied nothing.</summary>
    public Dictionary<ShardId, ShardStatus> Held { get; } = [];

    /// <summary>Gives the outcome of a request to other members; null if the shard is here by now.</summary>
    public Func<RequestOutcome?> OutcomeElsewhere { get; init; } = static () => RequestOutcome.Unknown;

    /// <summary>Gives the outcome of a proposal to its own replica.</summary>
    public Func<RequestOutcome> OutcomeHere { get; set; } = static () => RequestOutcome.Unknown;

    public List<ShardRequest> Forwarded { get; } = [];

    public int Proposals { get; private set; }

    public List<ShardId> Damages { get; } = [];

    public void Hold(ShardId shard, Role role = Role.Follower, ulong term = 1, ulong applied = 0) => Held[shard] =
        _empty.StatusOf(FakeNode.Shard)! with { Shard = shard, Role = role, Term = new(term), Applied = new(applied) };

    public ValueTask<ProposeResult?> CallShardAsync(
        ShardRequest request, CancellationToken cancellationToken = default)
    {
        Forwarded.Add(request);
        if (OutcomeElsewhere() is { } outcome) { return new(new ProposeResult(outcome, default)); }
        Hold(request.Shard);
        return default;
    }

    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        Proposals++;
        return new(new ProposeResult(OutcomeHere(), default));
    }

    public ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        _empty.ReadAsync(FakeNode.Shard, level, cancellationToken);

    public ShardStatus? StatusOf(ShardId shard) => Held.GetValueOrDefault(shard);

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => Damages.Add(shard);

    public IDisposable Subscribe(ShardId shard, Action published) => throw new NotSupportedException();

    public void Reclaim(ShardId shard) => throw new NotSupportedException();

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => throw new NotSupportedException();
}
