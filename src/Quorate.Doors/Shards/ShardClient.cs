using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Doors.Shards;

/// <summary>Proposes commands to any shard and runs queries on it, on this member or another. Thread-safe.</summary>
/// <remarks>
/// If a method is given an <see cref="IInlineCaller"/>, any thread of the node may resume the caller, which must then
/// not block.
/// </remarks>
/// <param name="node">This member.</param>
/// <param name="door">The name of the door that answers on other members.</param>
internal sealed class ShardClient(INodeClient node, string door)
{
    /// <summary>The first byte of the request to propose a command, in every door. The command follows.</summary>
    public const byte Propose = 1;

    private const int MaxSearches = 3; // Each takes a second.

    private bool _isForAnyMember;

    /// <summary>This member.</summary>
    public INodeClient Node => node;

    /// <summary>Recognizes commands that change nothing, and so may be sent again. Default: there are none.</summary>
    public Func<ReadOnlyMemory<byte>, bool>? IsRepeatable { get; init; }

    /// <summary>Returns a request that carries a command to another member, or null for the usual one.</summary>
    public Func<ReadOnlyMemory<byte>, byte[]?>? Wrap { get; set; }

    /// <summary>
    /// True if the leader's member proposes the commands while this member's replica receives a snapshot. That replica
    /// could reply only afterwards.
    /// </summary>
    public bool BypassesSnapshots { get; set; }

    /// <summary>Follows the commands that <c>ProposeAsync</c> gives to a local shard other than the first.</summary>
    public ICommandFollowUp? FollowUp { get; set; }

    /// <summary>
    /// Creates a client for work that runs on any member, and that repeats refused commands itself. It forwards even to
    /// the first shard of a keyspace. It does not wait for a split, and its commands do not follow a shard that leaves.
    /// </summary>
    public static ShardClient ForAnyMember(INodeClient node, string door) => new(node, door) { _isForAnyMember = true };

    /// <summary>True if requests for a shard go to other members. A member that serves clients has the first.</summary>
    public bool IsAway(ShardId shard) => !node.CanServe(shard) && node.ShardCalls is not null
        && (_isForAnyMember || (node.Keyspaces.Find(shard) is { } keyspace && keyspace.Shard != shard));

    /// <summary>Proposes a command to any shard. It is never sent again after an unknown outcome.</summary>
    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, IInlineCaller? caller = null, CancellationToken stop = default) =>
        IsNeverAway(shard)
            ? ProposeHereAsync(shard, command, caller, stop)
            : RouteAsync(shard, command, buffers: null, caller, stop);

    /// <summary>Does the same with reused buffers. The reply of another member is only in the result.</summary>
    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ProposalBuffers buffers, IInlineCaller? caller = null, CancellationToken stop = default) =>
        IsNeverAway(shard)
            ? ProposeHereAsync(shard, buffers, caller, stop)
            : RouteAsync(shard, buffers.Command.WrittenMemory, buffers, caller, stop);

    /// <summary>Proposes a command to this member's replica only.</summary>
    public ValueTask<ProposeResult> ProposeHereAsync(
        ShardId shard, ReadOnlyMemory<byte> command, IInlineCaller? caller = null, CancellationToken stop = default)
    {
        using var scope = new CallerScope(caller);
        return node.ProposeAsync(shard, command, stop);
    }

    /// <summary>Does the same with reused buffers. Only such commands keep their <see cref="ProposalOrder"/>.</summary>
    public ValueTask<ProposeResult> ProposeHereAsync(
        ShardId shard, ProposalBuffers buffers, IInlineCaller? caller = null, CancellationToken stop = default)
    {
        using var scope = new CallerScope(caller);
        return node.ProposeAsync(shard, buffers, stop);
    }

    /// <summary>Opens a view of this member's replica. The caller disposes of it, and reports its damage.</summary>
    public ValueTask<ReadResult> OpenAsync(
        ShardId shard, ReadLevel level, IInlineCaller? caller = null, CancellationToken stop = default)
    {
        using var scope = new CallerScope(caller);
        return node.ReadAsync(shard, level, stop);
    }

    /// <summary>Does the same for the applied state, which needs no wait. Returns null without a replica.</summary>
    public IReadView? OpenNow(ShardId shard)
    {
        ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local);
        return read.IsCompletedSuccessfully ? read.Result.View : null;
    }

    /// <summary>Opens a linearizable view. Returns null if the shard is on other members, or has just left.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ReadResult?> OpenUnlessAwayAsync(ShardId shard, CancellationToken stop = default)
    {
        if (IsAway(shard)) { return null; }
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        return read.Outcome == RequestOutcome.NoShard && IsAway(shard) ? null : read;
    }

    /// <summary>Runs a query on any shard. It follows a shard that arrives or leaves meanwhile.</summary>
    public ValueTask<QueryResult<T>> QueryAsync<T>(
        ShardId shard, ShardQuery<T> query, IInlineCaller? caller = null, CancellationToken stop = default) =>
        IsNeverAway(shard) ? QueryHereAsync(shard, query, caller, stop) : RouteAsync(shard, query, caller, stop);

    /// <summary>Runs a query on this member only. The outcome is NoShard if its replica cannot be read.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<QueryResult<T>> QueryHereAsync<T>(
        ShardId shard, ShardQuery<T> query, IInlineCaller? caller = null, CancellationToken stop = default)
    {
        ReadResult read = default;
        if (query.Consistency is { } level)
        {
            read = await OpenAsync(shard, level, caller, stop).ConfigureAwait(false);
            if (read.View is null) { return new(read.Outcome, default) { Times = read.Times }; }
        }

        using IReadView? view = read.View;
        try
        {
            QueryResult<T> result = await query.RunAsync(new(node, shard, read, stop)).ConfigureAwait(false);
            return result with { Times = result.Times ?? read.Times };
        }
        catch (IOException failure) when (failure is CorruptFileException or DiskException)
        {
            if (failure is CorruptFileException damage) { node.ReportCorruption(shard, damage); }
            return new(RequestOutcome.NoShard, default) { Times = read.Times, Failure = failure };
        }
    }

    /// <summary>Runs a query once on one member, which may be this one. NoShard means that nothing happened.</summary>
    public async ValueTask<QueryResult<T>> QueryMemberAsync<T>(
        NodeId member, ShardId shard, ShardQuery<T> query, CancellationToken stop)
    {
        if (member == node.Node) { return await QueryHereAsync(shard, query, stop: stop).ConfigureAwait(false); }
        bool isSkipped = query.SkipsDisconnected && !node.IsConnectedTo(member);
        if (node.Level < query.MinLevel || isSkipped || node.ShardCalls is not { } calls)
        {
            return new(RequestOutcome.NoShard, default);
        }

        try
        {
            ShardRequest request = RequestOf(shard, query);
            return query.ResultOf(await calls.CallMemberAsync(member, request, stop).ConfigureAwait(false));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return new(RequestOutcome.Unknown, default);
        }
    }

    /// <summary>
    /// Asks the other holders of a shard in turn, each once. A search takes a second to give up, so this suits a caller
    /// that can turn to another shard.
    /// </summary>
    /// <returns>The last result, and the member that gave it.</returns>
    public async ValueTask<(QueryResult<T> Result, NodeId Member)> QueryHoldersAsync<T>(
        ShardId shard, ShardQuery<T> query, NodeId preferred, CancellationToken stop)
    {
        (QueryResult<T> Result, NodeId Member) last = (new(RequestOutcome.NoShard, default), default);
        foreach (NodeId member in node.NodesHosting(shard).OrderBy(member => member != preferred))
        {
            if (member == node.Node || !node.IsConnectedTo(member)) { continue; }
            last = (await QueryMemberAsync(member, shard, query, stop).ConfigureAwait(false), member);
            bool mayHaveEffect = last.Result.Outcome == RequestOutcome.Unknown && !query.ChangesNothing;
            if (last.Result.IsDone || mayHaveEffect || stop.IsCancellationRequested) { break; }
        }

        return last;
    }

    /// <summary>Forwards an encoded request that may be repeated, for services that have no table.</summary>
    /// <returns>Null if this member holds the shard. Nothing has happened then.</returns>
    public ValueTask<ProposeResult?> ForwardAsync(
        ShardId shard, ReadOnlyMemory<byte> request, Func<int, bool>? admitsReply, CancellationToken stop) =>
        SearchAsync(new(door, shard, request, IsRetryable: true) { AdmitsReply = admitsReply }, stop);

    /// <summary>Answers the request of another member. It declines one that is unknown or malformed.</summary>
    public ValueTask<ProposeResult> AnswerAsync<TContext>(
        QueryTable<TContext> table, TContext context, ShardId shard, ReadOnlyMemory<byte> request,
        CancellationToken stop) =>
        table.Decode(context, request)?.ServeAsync(this, shard, stop)
            ?? new(new ProposeResult(RequestOutcome.NoShard, default));

    // The requests of such a shard need no async method here.
    private bool IsNeverAway(ShardId shard) => !_isForAnyMember && node.Keyspaces.Find(shard)?.Shard == shard;

    private ShardRequest RequestOf(ShardId shard, ShardQuery query) =>
        new(door, shard, query.Encode(), query.ChangesNothing) { AdmitsReply = query.AdmitsReply };

    private ShardRequest RequestOf(ShardId shard, ReadOnlyMemory<byte> command, ProposalBuffers? buffers)
    {
        byte[] bytes = Wrap?.Invoke(command) ?? [Propose, .. command.Span];
        return new(door, shard, bytes, IsRepeatable?.Invoke(command) == true) { AdmitsReply = buffers?.AdmitsReply };
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ProposeResult> RouteAsync(
        ShardId shard, ReadOnlyMemory<byte> command, ProposalBuffers? buffers, IInlineCaller? caller,
        CancellationToken stop)
    {
        while (true)
        {
            if (!IsAway(shard))
            {
                if (BypassesSnapshots && node.ShardCalls is { } calls
                    && node.StatusOf(shard) is { IsReceivingSnapshot: true, Leader.IsNone: false } status)
                {
                    return await calls.CallMemberAsync(status.LeaderNode, RequestOf(shard, command, buffers), stop)
                        .ConfigureAwait(false);
                }

                ProposeResult result = buffers is null
                    ? await ProposeHereAsync(shard, command, caller, stop).ConfigureAwait(false)
                    : await ProposeHereAsync(shard, buffers, caller, stop).ConfigureAwait(false);
                if (result.Outcome == RequestOutcome.Done && FollowUp is { } work
                    && !await work.TryCompleteAsync(shard).ConfigureAwait(false))
                {
                    return new(RequestOutcome.Unknown, default);
                }

                if (result.Outcome != RequestOutcome.NoShard || _isForAnyMember || !IsAway(shard)) { return result; }
            }

            ShardRequest request = RequestOf(shard, command, buffers);
            if (await SearchAsync(request, stop).ConfigureAwait(false) is { } answer) { return answer; }
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<QueryResult<T>> RouteAsync<T>(
        ShardId shard, ShardQuery<T> query, IInlineCaller? caller, CancellationToken stop)
    {
        while (true)
        {
            if (!IsAway(shard))
            {
                QueryResult<T> result = await QueryHereAsync(shard, query, caller, stop).ConfigureAwait(false);
                if (result.Outcome != RequestOutcome.NoShard || !IsAway(shard)) { return result; }
            }

            if (node.Level < query.MinLevel) { return new(RequestOutcome.NoShard, default); }
            if (await SearchAsync(RequestOf(shard, query), stop).ConfigureAwait(false) is { } answer)
            {
                return query.ResultOf(answer);
            }
        }
    }

    // Returns null if this member holds the shard by now. Nothing has happened then.
    private async ValueTask<ProposeResult?> SearchAsync(ShardRequest request, CancellationToken stop)
    {
        for (int search = 1; ; search++)
        {
            ProposeResult? answer = await node.ShardCalls!.CallShardAsync(request, stop).ConfigureAwait(false);
            bool awaitsSplit = answer is { Outcome: RequestOutcome.NoShard } && !_isForAnyMember
                && node.Keyspaces.Find(request.Shard)?.ActiveSplit?.Child.Shard == request.Shard;
            if (!awaitsSplit || search == MaxSearches) { return answer; }
        }
    }
}
