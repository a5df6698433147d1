using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Amqp.Tests;

/// <summary>A member that reaches the machine of a <see cref="TestDoor"/> only while it is the holder.</summary>
internal sealed class TestMember(TestDoor door, ulong id) : INodeClient, ICallConnections
{
    public ClusterId Cluster => door.Cluster;

    public NodeId Node => new(id);

    public int Level => door.Level;

    public int ElectionMilliseconds => door.ElectionMilliseconds;

    public DateTimeOffset AgreedTime => door.AgreedTime;

    public KeyspaceList Keyspaces => door.Keyspaces;

    public ICallConnections CallConnections => this;

    ImmutableArray<NodeId> ICallConnections.Peers => [];

    Action<CallConnection>? ICallConnections.AcceptHandler
    {
        set { }
    }

    private bool IsHolder => door.Holder.Node == this;

    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) => IsHolder
            ? door.ProposeAsync(shard, command, cancellationToken)
            : new(new ProposeResult(RequestOutcome.NoShard, default));

    public ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        IsHolder ? door.ReadAsync(shard, level, cancellationToken) : new(new ReadResult(RequestOutcome.NoShard, null));

    public IDisposable Subscribe(ShardId shard, Action published) => door.Subscribe(shard, published);

    public ShardStatus? StatusOf(ShardId shard) => IsHolder ? door.StatusOf(shard) : null;

    public void Reclaim(ShardId shard) => throw new NotSupportedException();

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => throw new NotSupportedException();

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => throw new NotSupportedException();

    CallConnection? ICallConnections.Connect(NodeId peer) => null;
}
