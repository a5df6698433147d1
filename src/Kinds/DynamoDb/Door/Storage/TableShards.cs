using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Gives commands and reads to the <see cref="ShardClient"/>, and turns its outcomes into errors.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class TableShards(TableKeyspace keyspace)
{
    /// <summary>Proposes a command once.</summary>
    /// <exception cref="DynamoDbException">No reply has arrived. Its outcome says why.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<TableReply> ProposeAsync(ShardId shard, TableCommand command, TableCall? call = null)
    {
        Node.ProposeResult result = await SendAsync(shard, command, call?.Inline, default).ConfigureAwait(false);
        if (call is not null) { (call.Shard, call.Times) = (shard, result.Times); }
        return result.Outcome == RequestOutcome.Done
            ? TableReply.Decode(result.Reply.Span)
            : throw DynamoDbException.Of(result.Outcome);
    }

    /// <summary>Proposes a command once. Returns null if no reply arrives, which leaves the outcome unknown.</summary>
    public async ValueTask<TableReply?> TryProposeAsync(ShardId shard, TableCommand command, CancellationToken stop)
    {
        Node.ProposeResult result = await SendAsync(shard, command, caller: null, stop).ConfigureAwait(false);
        return result.Outcome == RequestOutcome.Done ? TableReply.Decode(result.Reply.Span) : null;
    }

    /// <summary>Runs a read once.</summary>
    /// <exception cref="DynamoDbException">The shard is unavailable.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ReadResult> ReadAsync(ShardId shard, TableRead read, ReadLevel level, TableCall call)
    {
        QueryResult<ReadResult> result = await keyspace.ShardClient
            .QueryAsync(shard, new ReadQuery(keyspace, read, level), call.Inline).ConfigureAwait(false);
        (call.Shard, call.Times) = (shard, result.Times);
        return ValueOf(result) ?? throw DynamoDbException.OfRead(result.Outcome);
    }

    /// <summary>Runs a read once. Returns null if the shard is unavailable.</summary>
    public async ValueTask<ReadResult?> TryReadAsync(
        ShardId shard, TableRead read, ReadLevel level, CancellationToken stop) => ValueOf(
        await keyspace.ShardClient.QueryAsync(shard, new ReadQuery(keyspace, read, level), stop: stop)
            .ConfigureAwait(false));

    // The connection or the background job logs a disk error.
    private static ReadResult? ValueOf(QueryResult<ReadResult> result) =>
        result.Failure is DiskException failure ? throw failure : result.Value;

    private ValueTask<Node.ProposeResult> SendAsync(
        ShardId shard, TableCommand command, Node.IInlineCaller? caller, CancellationToken stop)
    {
        var bytes = new ByteWriter();
        command.Write(bytes);
        return keyspace.ShardClient.ProposeAsync(shard, bytes.WrittenMemory, caller, stop);
    }
}
