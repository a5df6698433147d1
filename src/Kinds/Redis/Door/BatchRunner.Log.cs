using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

// Proposes a batch to one shard, takes the reply, and waits if the batch has met a lock.
internal sealed partial class BatchRunner
{
    private const int HeaderBytes = 256; // Of a log command. Only one with the rules of a user has more.

    private readonly ProposalBuffers _buffers = new() { AdmitsReply = bytes => Admits(session, bytes) };
    private readonly LogReplyRoom _logRoom = new(session);
    private bool _crossesSlots; // Whether the next command, or the transaction, has a script that needs another slot.
    private bool _isDeclined; // Whether the machine has declined the next command.
    private bool _isAnsweredHere; // Then no call to another member refers to the command.
    private LockWait? _lockWait; // Of the command that has met a lock.

    /// <summary>Pauses after a reply with <see cref="IsLocked"/>. False: the command has waited long enough.</summary>
    public async ValueTask<bool> WaitForLockAsync(ShardId shard)
    {
        if (_logRoom.IsLacking)
        {
            EndLockWait();
            await _logRoom.WaitAsync().ConfigureAwait(false);
            ReplyLimit.Change(_buffers.Command, _logRoom.Bytes);
            return true;
        }

        ReplyLimit.Change(_buffers.Command, _logRoom.Bytes);
        _lockWait ??= _keyspace.NewLockWait();
        if (await _lockWait.PauseAsync(shard, session.Stops).ConfigureAwait(false)) { return true; }
        EndLockWait();
        return false;
    }

    /// <summary>Takes the machine's reply. False: the commands ran, but their reply is too large for the log.</summary>
    /// <param name="answer">The reply; see <see cref="CommandBatch"/>.</param>
    /// <param name="part">How many commands ran, if not all did; else 0.</param>
    public bool TakeReply(ReadOnlySpan<byte> answer, out int part)
    {
        (part, IsElsewhere, IsLocked) = (0, false, false);
        _hasUnseen = true;
        _logRoom.End(answer);
        if ((answer[0] & CommandBatch.IsNobody) == 0) { session.Access.Confirm(); }
        if ((answer[0] & CommandBatch.Cut) != 0) { return Fail(RequestOutcome.Unknown, replies: 0); }
        session.Select(answer[0] & CommandBatch.DatabaseBits);
        bool isPart = (answer[0] & CommandBatch.Part) != 0;
        if ((answer[0] & CommandBatch.HasRead) != 0) { session.Tracking.NoteScriptRead(); }
        bool isLocked = false;
        if (isPart) { part = CommandBatch.CountIn(answer, out isLocked); }
        else { ForgetUnreadScriptKeys(); }
        _isDeclined = CommandBatch.IsDeclinedIn(answer);
        (IsLocked, IsElsewhere) = (isLocked, isPart && part == 0 && !isLocked && !_isDeclined);
        _crossesSlots = CommandBatch.CrossesSlotsIn(answer);
        if (!isLocked || part > 0 || _crossesSlots) { EndLockWait(); }
        _isAnsweredHere = _buffers.Reply.Length > 0;
        _spare.Grow(_bytes, _bytes.Length + answer.Length);
        _bytes.Raw(isPart ? answer[1..^4] : answer[1..]);
        _buffers.Reply.Clear(mostKept: session.Output.Client.KeptBytes);
        return true;
    }

    // A command without a reply limit has run by now, so the connection cannot wait for the memory.
    private static bool Admits(RedisSession session, int bytes)
    {
        MemoryClient client = session.Output.Client;
        if (client.TakesJobs) { client.Replies.Overdraw(bytes); }
        if (client.Replies.TryOverdraw(bytes)) { return true; }
        client.Report($"its reply needs {bytes} bytes at once, and other replies have used up the memory");
        return false;
    }

    private ValueTask<ProposeResult> ProposeAsync(ShardId shard)
    {
        MarkIfClientLeft(_buffers.Command);
        _isAnsweredHere = false;
        session.Output.Client.IsWriting = true; // Until the command is released.
        return _keyspace.Sharded is null
            ? _keyspace.ShardClient.ProposeHereAsync(shard, _buffers, this) // This saves a lookup of the shard.
            : _keyspace.ShardClient.ProposeAsync(shard, _buffers, this);
    }

    private void MarkIfClientLeft(ByteWriter command)
    {
        if (!session.GivesUpPop || _keyspace.Node.Level < FeatureLevel.FifthRelease) { return; }
        CommandBatch.MarkClientLeft(command);
    }

    private void EndLockWait()
    {
        _lockWait?.Dispose();
        _lockWait = null;
    }

    private void ReleaseCommand()
    {
        if (_isAnsweredHere) { _spare.Release(_buffers.Command); }
        _buffers.Command.Clear(mostKept: session.Output.Client.KeptBytes);
        session.Output.Client.IsWriting = false;
        _logRoom.EndUnreserved(_bytes.Length);
    }

    // Scripts and expiry times can free space, but only the machine sees whether they do.
    private bool TryForbidGrowth(RequestOutcome outcome, ByteWriter command) => outcome == RequestOutcome.OverQuota
        && _keyspace.Node.Level >= FeatureLevel.FifthRelease && CommandBatch.TryForbidGrowth(command);

    private bool MayRunWithoutGrowth(in ProposeResult result)
    {
        if (!TryForbidGrowth(result.Outcome, _buffers.Command)) { return false; }
        _buffers.Order = null; // The refusal has broken it.
        return true;
    }

    // A small command gets an order only when the replica is busy, so that the usual case allocates nothing.
    private bool MayWait(in ProposeResult result)
    {
        if (result.Outcome != RequestOutcome.TooBusy || _buffers.Order is not null) { return false; }
        _buffers.Order = new ProposalOrder();
        return true;
    }

    private void WriteCommand(CommandBatch batch, bool isTransaction)
    {
        SessionAccess access = session.Access;
        _buffers.Command.Clear(mostKept: session.Output.Client.KeptBytes);
        _spare.Grow(_buffers.Command, batch.Length + HeaderBytes);
        batch.Origin = session.Tracking.Origin;
        batch.MaxReplyBytes = isTransaction || _returnsData ? _logRoom.Begin() : null;
        batch.MayDecline = !isTransaction && (HasBlockingPops || (_hasBudgetedReads && IsWriting && MayDecline));
        batch.Write(_buffers.Command, session.Database, session.Protocol, isTransaction, access.Caller, access.IsNew);

        // A busy replica holds an ordered command until it has room, and would refuse any other.
        _buffers.Order = _buffers.Command.Length > RequestMemory.SmallBytes ? new ProposalOrder() : null;
    }
}
