using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.FrontDoors.Common;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Sends commands and reads to any shard or site, on this member or another. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class ShardClient(TableKeyspace keyspace)
{
    /// <summary>The first byte of the question that proposes a command. The command follows.</summary>
    public const byte Propose = RoutedNodeClient.Propose;

    /// <summary>The first byte of the question that runs a read: is linearizable u8 | read.</summary>
    public const byte Read = 2;

    private readonly RoutedNodeClient _router = new(keyspace.Node, DynamoDbKind.Machine.Name);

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
    public ValueTask<ReadResult> ReadAsync(ShardId shard, TableRead read, ReadLevel level, TableCall call) =>
        RouteAsync(shard, read, level, call, default)!;

    /// <summary>Runs a read once. Returns null if the shard is unavailable.</summary>
    public ValueTask<ReadResult?> TryReadAsync(
        ShardId shard, TableRead read, ReadLevel level, CancellationToken stop) =>
        RouteAsync(shard, read, level, call: null, stop);

    /// <summary>Opens a view of the local replica, which the caller disposes of. Returns null without one.</summary>
    public IReadView? ReadNow(ShardId shard)
    {
        ValueTask<Node.ReadResult> read = keyspace.Node.ReadAsync(shard, ReadLevel.Local);
        return read.IsCompletedSuccessfully ? read.Result.View : null;
    }

    /// <summary>Answers a <see cref="Propose"/> or a <see cref="Read"/> of another member.</summary>
    public async ValueTask<Node.ProposeResult> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, ForwardedRead forwarded, CancellationToken stop)
    {
        if (question.Span is [Propose, > 1, ..])
        {
            return await keyspace.Node.ProposeAsync(shard, question[1..], CancellationToken.None).ConfigureAwait(false);
        }

        if (question.Span is not [Read, var isLinearizable, .. var body] || TableRead.Decode(body) is not { } read)
        {
            return new(RequestOutcome.NoShard, default);
        }

        ReadLevel level = isLinearizable == 0 ? ReadLevel.Local : ReadLevel.Linearizable;
        Answer answer = await ReadHereAsync(shard, read, level, call: null, forwarded, stop).ConfigureAwait(false);
        var reply = new ByteWriter();
        answer.Result?.Write(reply);
        return new(answer.Outcome, reply.WrittenMemory);
    }

    private ValueTask<Node.ProposeResult> SendAsync(
        ShardId shard, TableCommand command, Node.IInlineCaller? caller, CancellationToken stop)
    {
        var bytes = new ByteWriter();
        command.Write(bytes);
        Node.DoorThread.Caller = caller;
        try { return _router.ProposeAsync(shard, bytes.WrittenMemory, stop); }
        finally { Node.DoorThread.Caller = null; }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult?> RouteAsync(
        ShardId shard, TableRead read, ReadLevel level, TableCall? call, CancellationToken stop)
    {
        while (true)
        {
            if (!_router.IsAway(shard))
            {
                Answer answer =
                    await ReadHereAsync(shard, read, level, call, forwarded: null, stop).ConfigureAwait(false);
                if (answer.Outcome != RequestOutcome.NoShard || !_router.IsAway(shard)) { return answer.For(call); }
            }

            var body = new ByteWriter();
            body.Bool(level.Kind != ReadKind.Local);
            read.Write(body);
            if (await _router.AskAsync(Read, shard, body.WrittenMemory, stop).ConfigureAwait(false) is { } asked)
            {
                bool isDone = asked.Outcome == RequestOutcome.Done;
                return new Answer(asked.Outcome, isDone ? ReadResult.Decode(asked.Reply.Span) : null).For(call);
            }
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Answer> ReadHereAsync(
        ShardId shard, TableRead read, ReadLevel level, TableCall? call, ForwardedRead? forwarded,
        CancellationToken stop)
    {
        Node.ReadResult opened = call is null
            ? await keyspace.Node.ReadAsync(shard, level, stop).ConfigureAwait(false)
            : await keyspace.ReadAsync(shard, level, call.Inline).ConfigureAwait(false);
        if (call is not null) { (call.Shard, call.Times) = (shard, opened.Times); }
        using IReadView? view = opened.View;
        if (view is null) { return new(opened.Outcome, null); }
        if (forwarded is not null) { await forwarded.ReserveAsync(read).ConfigureAwait(false); }
        bool respectsLocks = level.Kind == ReadKind.Linearizable;
        try
        {
            return new(RequestOutcome.Done, read is ScanPage or MeasureTable or CountRows or MeasureStreams
                ? await ScanAsync(read, view, respectsLocks).ConfigureAwait(false)
                : read.Run(view, respectsLocks));
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, shard);
            return new(RequestOutcome.NoShard, null);
        }
    }

    private ValueTask<ReadResult> ScanAsync(TableRead read, IReadView view, bool respectsLocks) =>
        keyspace.Scans.RunOnceAsync(() => read.Run(view, respectsLocks), CancellationToken.None);

    private readonly record struct Answer(RequestOutcome Outcome, ReadResult? Result)
    {
        // A client's request fails, while a background job tries again later.
        public ReadResult? For(TableCall? call) =>
            Result is null && call is not null ? throw DynamoDbException.OfRead(Outcome) : Result;
    }
}
