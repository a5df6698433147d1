using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Answers a batch from a view of one shard, without the log.</summary>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class ViewRoute(RedisSession session, ReplyWriter reply) : IInlineCaller
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly PendingBatch _batch = session.Batch;
    private readonly ReplyRoom _room = new(session.Keyspace, session.Output.Client.Replies, reply.Bytes);
    private bool _isLinearizable; // Whether the view that was requested last is linearizable.
    private (ShardId Shard, LogIndex Entry) _seen; // The latest state that the client has read from.

    /// <inheritdoc cref="ReplyRoom.NeedsTurn"/>
    public bool NeedsTurn => _room.NeedsTurn;

    /// <summary>True if the batch's polls find nothing in this member's replica.</summary>
    public bool FindsNothing(ShardId shard)
    {
        bool isEmpty =
            _keyspace.PollProbe.FindsNothing(shard, _batch.Commands, _batch.Specs[^_batch.Count..], session.Database);
        if (isEmpty) { session.Blocking.NoteEmptyReplica(); }
        return isEmpty;
    }

    /// <summary>Requests a view. It is linearizable, unless the client has sent READONLY.</summary>
    public ValueTask<ReadResult> OpenAsync(ShardId shard)
    {
        // What the client has seen is known for one shard only. A SCAN must not go back to before a key has moved.
        bool isSession = session.ReadsHere && !session.NeedsLinearizableRead && !session.Access.IsNew
            && session.Tracking.Mode is null && _keyspace.Sharded is null && !_batch.IsWriting && !_keyspace.IsGrowing;
        _isLinearizable = !isSession;
        ReadLevel level = isSession
            ? ReadLevel.Session(SessionToken.Empty.With(_seen.Shard, _seen.Entry.Value))
            : ReadLevel.Linearizable;
        return _keyspace.ShardClient.OpenAsync(shard, level, _batch.IsBrief ? this : null);
    }

    /// <summary>Waits for the turn that a large command needs before it reads the view.</summary>
    public ValueTask TakeTurnAsync(IReadView view) => _room.TakeTurnAsync(view, session.Stops);

    /// <summary>Runs the batch's commands over a view, as far as it can, and gives the view back.</summary>
    public ViewReply Read(ShardId shard, IReadView view, long clock)
    {
        CommandBatch batch = _batch.Commands;
        (int asked, int database) = (batch.Count, session.Database);
        try
        {
            SessionAccess access = session.Access;
            long now = _keyspace.UnixMilliseconds;
            ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
            StructureReader? reader = _keyspace.Readers.Take();
            if (reader is null)
            {
                reader = new(view, clock, now, seed, access.Caller, access.IsNew, KindOf(batch), batch.LastSlot);
                (reader.Budgets, reader.ConsumerPolls) = (_keyspace.Budgets, _keyspace.ConsumerPolls);
            }
            else { reader.Reopen(view, clock, now, seed, access.Caller, access.IsNew, KindOf(batch), batch.LastSlot); }
            reader.Room = _room;
            reader.IsLinearizable = _isLinearizable;
            if (!reader.IsNobody) { access.Confirm(); }
            if (shard != _seen.Shard || view.AppliedIndex > _seen.Entry) { _seen = (shard, view.AppliedIndex); }
            session.NeedsLinearizableRead = false;
            ReadOnlySpan<CommandSpec> specs = _batch.Specs[^asked..];
            int enough = _keyspace.Budgets.UnsentBytes;
            session.Select(reader.Run(batch, specs, database, reply, enough, out bool isDone));
            _room.Trim();
            ViewStop stop = isDone ? ViewStop.None
                : reader.IsElsewhere ? ViewStop.WrongShard
                : reader.NeedsLog ? ViewStop.NeedsLog
                : ViewStop.NeedsRoom;
            var result = new ViewReply(stop, asked, database)
            {
                UsedSlots = reader.UsedSlots,
                MissingBytes = reader.MissingBytes,
                MissingScratch = reader.MissingScratch,
            };
            Report(reader);
            _keyspace.Readers.Return(reader);
            return result;
        }
        catch (CorruptFileException damage)
        {
            // The whole batch is refused, because the client would take an extra reply for the next command's.
            reply.Bytes.Clear();
            reply.Allow(long.MaxValue);
            _keyspace.Node.ReportCorruption(shard, damage);
            return new(ViewStop.Damaged, asked, database);
        }
        finally
        {
            _room.ReturnScratch();
            view.Recycle();
        }
    }

    /// <summary>Deals with the cause of an early stop. It sends the replies so far before it waits for room.</summary>
    public async ValueTask<RouteResult> ContinueAsync(ViewReply seen)
    {
        if (seen.Stop == ViewStop.WrongShard) { return RouteResult.WrongShard; }
        if (seen.Stop == ViewStop.NeedsLog) { return RouteResult.NeedsLog; }
        session.Replies.PassOn();
        await session.Output.FlushAsync().ConfigureAwait(false);
        if (session.Output.IsEnded)
        {
            session.IsClosing = true; // Large replies for a client that is gone would only displace others.
            return RouteResult.Closed;
        }

        await _room.GrowAsync(seen.MissingBytes, session.Stops).ConfigureAwait(false);
        await _room.TakeScratchAsync(seen.MissingScratch, session.Stops).ConfigureAwait(false);
        return RouteResult.NeedsView;
    }

    /// <summary>Replaces the replies of a read with errors, because earlier messages could not be delivered.</summary>
    /// <returns>False if the connection ends.</returns>
    public bool Withdraw(in ViewReply seen)
    {
        reply.Bytes.Clear();
        session.Select(seen.Database);
        return session.Replies.Fail(RequestOutcome.NoLeader, seen.Asked);
    }

    /// <summary>Leaves the batch to a remote shard. It gets a log command, and answers it from a view.</summary>
    public RouteResult Forward()
    {
        _room.ReturnScratch();
        return RouteResult.NeedsLog;
    }

    /// <summary>Deals with a request that has got no view.</summary>
    public RouteResult ForwardOrFail(ShardId shard, RequestOutcome outcome)
    {
        _room.ReturnScratch();
        bool isForwarded = _batch.IsWriting || _keyspace.IsRemote(shard);
        if (isForwarded && outcome == RequestOutcome.NoShard) { return RouteResult.NeedsLog; }
        return session.Replies.LeaveOrFail(outcome) ? RouteResult.Answered : RouteResult.Closed;
    }

    /// <summary>Records a reader's hits and misses, and the accesses that it has denied.</summary>
    public void Report(StructureReader reader)
    {
        _keyspace.Counters.CountLooks(reader.Looks);
        if (reader.Denials.Count > 0) { _keyspace.Access.Log.Hold(session.UserName, reader.Denials); }
    }

    /// <summary>The role of the shard to which commands are addressed.</summary>
    public GroupKind KindOf(CommandBatch batch) =>
        _keyspace.Sharded is null ? GroupKind.Only : batch.TellsUser ? GroupKind.Other : GroupKind.First;
}
