using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

// Answers a batch from a view of one shard.
internal sealed partial class BatchRunner
{
    private readonly ReplyRoom _room = new(session.Keyspace, session.Output.Client.Replies, reply.Bytes);
    private (int Reply, long Scratch) _missing; // The memory that the last read over a view has lacked.
    private ulong _usedSlots; // The slots that it has used.
    private bool _isLinearizable; // Whether the last view is.
    private bool _hasUnseen; // Whether the next read must be linearizable.
    private (ShardId Shard, LogIndex Entry) _seen; // The latest state that the client has read from.

    /// <summary>Makes the next read linearizable, because it is unknown what the client has seen.</summary>
    public void ForgetSeen() => _hasUnseen = true;

    private bool FindsNothing(ShardId shard) =>
        _keyspace.PollProbe.FindsNothing(shard, Batch, Specs[^Batch.Count..], session.Database);

    private ValueTask<ReadResult> ReadAsync(ShardId shard)
    {
        // What the client has seen is known for one shard only. A SCAN must not go back to before a key has moved.
        bool isSession = session.ReadsHere && !_hasUnseen && !session.Access.IsNew && session.Tracking.Mode is null &&
            _keyspace.Sharded is null && !IsWriting && !_keyspace.IsGrowing;
        _isLinearizable = !isSession;
        ReadLevel level = isSession
            ? ReadLevel.Session(SessionToken.Empty.With(_seen.Shard, _seen.Entry.Value))
            : ReadLevel.Linearizable;
        return _keyspace.ShardClient.OpenAsync(shard, level, _isBrief ? this : null);
    }

    // False: the view is damaged. The node heals it.
    private bool TryReadView(ShardId shard, IReadView view, long clock, out bool isDone, out bool needsLog)
    {
        (isDone, needsLog) = (false, false);
        try
        {
            SessionAccess access = session.Access;
            long now = _keyspace.UnixMilliseconds;
            ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
            StructureReader? reader = _keyspace.Readers.Take();
            if (reader is null)
            {
                reader = new(view, clock, now, seed, access.Caller, access.IsNew, KindOf(Batch), Batch.LastSlot);
                (reader.Budgets, reader.ConsumerPolls) = (_keyspace.Budgets, _keyspace.ConsumerPolls);
            }
            else { reader.Reopen(view, clock, now, seed, access.Caller, access.IsNew, KindOf(Batch), Batch.LastSlot); }
            reader.Room = _room;
            reader.IsLinearizable = _isLinearizable;
            if (!reader.IsNobody) { access.Confirm(); }
            if (shard != _seen.Shard || view.AppliedIndex > _seen.Entry) { _seen = (shard, view.AppliedIndex); }
            _hasUnseen = false;
            ReadOnlySpan<CommandSpec> specs = Specs[^Batch.Count..];
            int enough = _keyspace.Budgets.UnsentBytes;
            session.Select(reader.Run(Batch, specs, session.Database, reply, enough, out isDone));
            _room.Trim();
            (needsLog, _usedSlots) = (reader.NeedsLog, reader.UsedSlots);
            IsElsewhere = reader.IsElsewhere;
            _missing = (reader.MissingBytes, reader.MissingScratch);
            Report(reader);
            _keyspace.Readers.Return(reader);
            return true;
        }
        catch (CorruptFileException damage)
        {
            _bytes.Clear(); // The whole batch is refused: the client would take an extra reply for the next command's.
            reply.Allow(long.MaxValue);
            _keyspace.Node.Damaged(shard, damage);
            return false;
        }
        finally
        {
            _room.ReturnScratch();
            view.GiveBack();
        }
    }

    private void Report(StructureReader reader)
    {
        _keyspace.Counters.CountLooks(reader.Looks);
        if (reader.Denials.Count > 0) { _keyspace.Access.Log.Hold(session.UserName, reader.Denials); }
    }

    private GroupKind KindOf(CommandBatch batch) =>
        _keyspace.Sharded is null ? GroupKind.Only : batch.TellsUser ? GroupKind.Other : GroupKind.First;
}
