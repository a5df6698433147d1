using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Rpc.Routing;

/// <summary>A member's doors that answer shard requests, by name.</summary>
internal interface IShardDoors
{
    /// <inheritdoc cref="IShardDoor.NeedsReplica"/>
    bool NeedsReplica(string door, ShardId shard, ReadOnlySpan<byte> question);

    /// <summary>Passes a request to a door. The outcome is NoShard if there is no such door.</summary>
    ValueTask<ShardAnswer> AnswerAsync(
        string door, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop);
}

/// <summary>The response to a shard request: outcome u8 | the shard's leader u64 | reply.</summary>
internal readonly record struct ShardResponse(ShardAnswer Answer, NodeId Leader)
{
    public const int HeadBytes = 9;

    /// <summary>Writes it. The transport flushes the last bytes.</summary>
    public Task WriteAsync(PipeWriter to)
    {
        Span<byte> head = to.GetSpan(HeadBytes);
        head[0] = (byte)Answer.Outcome;
        BinaryPrimitives.WriteUInt64LittleEndian(head[1..], Leader.Value);
        to.Advance(HeadBytes);
        to.Write(Answer.Reply.Span);
        return Answer.Rest?.Invoke(to) ?? Task.CompletedTask;
    }
}

/// <summary>The serving side of <see cref="ShardRouting"/>. The simulator runs it too.</summary>
internal sealed class ShardResponder(INodeClient node, IShardDoors doors)
{
    /// <summary>Answers a <see cref="ShardCall"/>. Returns null to decline it; nothing has happened then.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ShardResponse?> RespondAsync(string path, ReadOnlyMemory<byte> body, CancellationToken stop)
    {
        var reader = new ByteReader(body.Span);
        var shard = new ShardId(reader.VarUInt());
        if (reader.Failed || !ShardPath.TryRead(path, out string door, out int level)) { return null; }
        ReadOnlyMemory<byte> question = body[reader.Offset..];

        // The door may propose a command that the caller has built for its own level.
        if (node.Level < level)
        {
            await node.RaiseLevelAsync(level).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (node.Level < level) { return null; }
        }

        if (!IsHere(door, shard) && doors.NeedsReplica(door, shard, question.Span)) { return null; }
        ShardAnswer answer = await doors.AnswerAsync(door, shard, question, stop).ConfigureAwait(false);
        if (answer.Outcome is RequestOutcome.NoShard or RequestOutcome.Stopping) { return null; }
        return new ShardResponse(answer, node.StatusOf(shard)?.LeaderNode ?? NodeId.None);
    }

    // A replica that waits for the cluster's lock is not shown, but it must receive that lock.
    private bool IsHere(string door, ShardId shard) => shard == ShardRequest.NoShard
        ? door is DoorNames.Etcd or DoorNames.Transactions
        : node.CanServe(shard) || node.AccessVersionOf(shard) is not null;
}
