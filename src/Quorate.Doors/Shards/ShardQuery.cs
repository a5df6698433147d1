using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Doors.Shards;

/// <summary>Where a query runs.</summary>
/// <param name="Node">The member.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Read">The view with its clock, if the query has a <see cref="ShardQuery.Consistency"/>.</param>
/// <param name="Stop">Signals that nobody waits for the answer.</param>
internal readonly record struct QuerySource(INodeClient Node, ShardId Shard, ReadResult Read, CancellationToken Stop)
{
    /// <summary>The view. It is valid until the query has run.</summary>
    public IReadView View => Read.View!;
}

/// <summary>What became of a query.</summary>
/// <param name="Outcome">What happened.</param>
/// <param name="Value">The answer if the query is done, and otherwise the default value.</param>
internal readonly record struct QueryResult<T>(RequestOutcome Outcome, T? Value)
{
    public bool IsDone => Outcome == RequestOutcome.Done;

    /// <inheritdoc cref="ReadResult.Times"/>
    public RequestTimes? Times { get; init; }

    /// <summary>The damage or disk error that kept this member from answering, if any.</summary>
    public IOException? Failure { get; init; }
}

/// <summary>A request that runs where its shard is. It is encoded only if that is another member.</summary>
/// <param name="code">The first byte of the request.</param>
/// <param name="consistency">The level of the view that the query reads, or null if it needs no view.</param>
internal abstract class ShardQuery(byte code, ReadLevel? consistency)
{
    /// <summary>The level of the view that the client opens for the query, or null if it opens none.</summary>
    public ReadLevel? Consistency => consistency;

    /// <summary>False if the query has an effect, and so must not be sent again after an unknown outcome.</summary>
    public virtual bool ChangesNothing => true;

    /// <summary>The feature level from which other members know the query. It is not sent below that level.</summary>
    public virtual int MinLevel => 0;

    /// <summary>False if a query to one member is sent even while the Raft connection to that member is down.</summary>
    public virtual bool SkipsDisconnected => true;

    /// <inheritdoc cref="ShardRequest.AdmitsReply"/>
    public Func<int, bool>? AdmitsReply { get; init; }

    /// <summary>Returns the request for another member.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var request = new ByteWriter();
        request.U8(code);
        Write(request);
        return request.WrittenMemory;
    }

    /// <summary>Runs the query for another member, and encodes the answer.</summary>
    public abstract ValueTask<ProposeResult> ServeAsync(ShardClient client, ShardId shard, CancellationToken stop);

    /// <summary>Writes what follows the first byte. The door's <see cref="QueryTable{T}"/> reads it.</summary>
    protected virtual void Write(ByteWriter to)
    {
    }
}

/// <summary>A query with the type of its answer.</summary>
internal abstract class ShardQuery<T>(byte code, ReadLevel? consistency) : ShardQuery(code, consistency)
{
    /// <summary>Says that this member cannot answer, and that nothing has happened. Another member may.</summary>
    protected static QueryResult<T> Declined => new(RequestOutcome.NoShard, default);

    /// <summary>Computes the answer. The client handles damaged files and disk errors.</summary>
    public abstract ValueTask<QueryResult<T>> RunAsync(QuerySource source);

    /// <summary>Decodes the reply of another member. The outcome of a malformed one is Unknown.</summary>
    public virtual QueryResult<T> ResultOf(ProposeResult reply)
    {
        if (reply.Outcome != RequestOutcome.Done) { return new(reply.Outcome, default); }
        var from = new ByteReader(reply.Reply.Span);
        T answer = ReadAnswer(ref from);
        return from.AtEnd ? Done(answer) : new(RequestOutcome.Unknown, default);
    }

    /// <summary>Encodes an answer for another member.</summary>
    public virtual ReadOnlyMemory<byte> EncodeAnswer(T answer)
    {
        var reply = new ByteWriter();
        WriteAnswer(answer, reply);
        return reply.WrittenMemory;
    }

    /// <inheritdoc/>
    public sealed override async ValueTask<ProposeResult> ServeAsync(
        ShardClient client, ShardId shard, CancellationToken stop)
    {
        QueryResult<T> result = await client.QueryHereAsync(shard, this, stop: stop).ConfigureAwait(false);
        return new(result.Outcome, result.IsDone ? EncodeAnswer(result.Value!) : default);
    }

    protected static QueryResult<T> Done(T answer) => new(RequestOutcome.Done, answer);

    protected abstract void WriteAnswer(T answer, ByteWriter to);

    protected abstract T ReadAnswer(ref ByteReader from);
}
