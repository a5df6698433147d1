using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// <see cref="Route.Scatter"/> and <see cref="Route.Redirect"/>: the shards run their parts of a batch in parallel.
/// </summary>
/// <remarks>A method that runs commands returns false if their outcome is unknown.</remarks>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the merged replies.</param>
/// <param name="log">The session's log route, whose rules also apply to the parts that write.</param>
/// <param name="views">The session's view route, whose rules also apply to the parts that read.</param>
internal sealed class ScatterRoute(RedisSession session, ReplyWriter reply, LogRoute log, ViewRoute views)
{
    private static readonly TimeSpan OverdrawnPause = TimeSpan.FromMilliseconds(100);

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly PendingBatch _batch = session.Batch;
    private readonly BatchReplies _replies = session.Replies;

    /// <summary>Runs the batch and writes its replies.</summary>
    /// <param name="keyspace">The sharded keyspace.</param>
    /// <param name="redirects">True if a command gets MOVED when another member is the master of its slot.</param>
    public async ValueTask<bool> RunAsync(Keyspace keyspace, bool redirects)
    {
        bool lists = session.IsCluster && _batch.HasAny(CommandTraits.ListsKeys);
        ClusterMap? map = lists ? await ClusterMap.ReadCurrentAsync(session).ConfigureAwait(false)
            : redirects ? await ClusterMap.ReadAsync(session).ConfigureAwait(false)
            : null;
        ClusterMap? listed = lists ? map : null;
        if (listed is not null) { await session.Map!.ReviewAsync(listed).ConfigureAwait(false); }
        ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
        var scattered = new ScatteredBatch(keyspace, _batch.IsWriting, session.Protocol, seed)
        {
            User = session.Access.Caller,
            Map = redirects ? map : null,
            Listed = listed?.ListedShards(keyspace) ?? keyspace.Groups,
            ScansAll = session.Map is { HasMisrouted: true },
            ObjectionToListing = listed is null ? null : spec => session.Map!.ObjectionToListing(listed, spec),
            SendsSlots = KeyRouting.SendsSlots(_keyspace),
        };
        _batch.Commands.ForEach(scattered.Add);
        if (scattered.Denials.Count > 0) { _keyspace.Access.Log.Hold(session.UserName, scattered.Denials); }
        while (true)
        {
            if (!await RunPartsAsync(scattered).ConfigureAwait(false))
            {
                return _replies.Fail(RequestOutcome.Unknown, replies: 0);
            }

            if (scattered.TryAnswer(reply)) { break; }
            _replies.PassOn();
            await session.Output.FlushAsync().ConfigureAwait(false);
            if (scattered.IsPartlyApplied) { return _replies.Fail(RequestOutcome.Unknown, replies: 0); }
        }

        _batch.ForgetUnreadScriptKeys();
        return true;
    }

    private async ValueTask<bool> RunPartsAsync(ScatteredBatch scattered)
    {
        long? limit = _batch.IsWriting && _batch.ReturnsData && log.NeedsReplyLimit()
            ? session.Output.SmallBytes
            : null;
        foreach (ShardBatch part in scattered.Parts) { part.Batch.MaxReplyBytes = limit; }
        Task<bool>[] running = [.. scattered.Parts.Select(RunPartAsync)];
        bool isKnown = true;
        foreach (Task<bool> part in running) { isKnown &= await part.ConfigureAwait(false); }
        return isKnown;
    }

    // Runs one shard's part until it is done or has many replies to send.
    private async Task<bool> RunPartAsync(ShardBatch part)
    {
        if (_batch.IsPolling && part.IsWriting && FindsNothing(part)) { part.IsWriting = false; }
        ShardReplyRoom? room = null;
        while (part.Batch.Count > 0 && part.Unsent < _keyspace.Budgets.UnsentBytes)
        {
            part.ForgetSent();
            RequestOutcome outcome;
            if (part.WasSplit)
            {
                if (!await ScatterAgainAsync(part).ConfigureAwait(false)) { return false; }
                continue;
            }

            if (part.IsWriting)
            {
                outcome = await WriteAsync(part).ConfigureAwait(false);
            }
            else if (await OpenAsync(part).ConfigureAwait(false) is { } read)
            {
                if (room is not { NeedsTurn: true })
                {
                    room = new(_keyspace, session.Output.Client.Replies, part.Replies);
                }
                else if (read.View is not null) { await room.TakeTurnAsync().ConfigureAwait(false); }
                ulong slots = 0;
                outcome = read.View is { } view ? Read(part, room, view, read.Clock, ref slots) : read.Outcome;
                if (!await _keyspace.Messages.TryCompleteReadAsync(part.Shard, slots).ConfigureAwait(false))
                {
                    return false;
                }
            }
            else
            {
                part.IsWriting = true; // Reads reach a remote shard as a log command.
                continue;
            }

            if (outcome == RequestOutcome.Done) { continue; }
            if (_replies.Explain(outcome) is not { } error) { return false; }
            _replies.Refusal = error;
            part.Refuse(error);
        }

        return true;
    }

    // Returns null if the shard is on other members.
    private async ValueTask<ReadResult?> OpenAsync(ShardBatch part)
    {
        if (!part.Specs.Exists(SettledViews.AreNeededBy) || _keyspace.IsRemote(part.Shard))
        {
            return await _keyspace.ShardClient.OpenUnlessAwayAsync(part.Shard).ConfigureAwait(false);
        }

        ReadResult read = await SettledViews.OpenAsync(_keyspace, part.Shard).ConfigureAwait(false);
        return read.Outcome == RequestOutcome.NoShard && _keyspace.IsRemote(part.Shard) ? null : read;
    }

    private bool FindsNothing(ShardBatch part) => _keyspace.PollProbe.FindsNothing(
        part.Shard, part.Batch, CollectionsMarshal.AsSpan(part.Specs)[^part.Batch.Count..], session.Database);

    // Proposes a part's commands until at least one of them has run, or has waited in vain for a lock.
    private async ValueTask<RequestOutcome> WriteAsync(ShardBatch part)
    {
        // The parts wait in parallel, so each has its own share, and only until its reply has arrived.
        using MemoryShare? room = part.Batch.MaxReplyBytes > session.Output.SmallBytes
            ? new(_keyspace.Memory.Replies, session.Output.Client)
            : null;
        if (room is not null)
        {
            // The replies of parts overdraw, and those with jobs do so without a limit.
            while (session.Output.Client is { TakesJobs: true, Replies.Bytes: 0 }
                && _keyspace.Memory.Replies.IsExhaustedBy(_keyspace.Name))
            {
                _keyspace.Memory.Replies.NoteWaiting(session.Output.Client.Scheduler);
                await _keyspace.Scheduler.DelayAsync(OverdrawnPause, session.Stops).ConfigureAwait(false);
            }

            await room.GrowAsync(part.Batch.MaxReplyBytes!.Value, session.Stops).ConfigureAwait(false);
        }

        var command = new ByteWriter();
        part.Batch.Origin = session.Tracking.Origin;
        part.Batch.Write(command, session.Database, session.Protocol, isTransaction: false, session.Access.Caller);
        int count = part.Batch.Count;
        using LockWait wait = _keyspace.NewLockWait();
        do
        {
            log.MarkIfClientLeft(command);
            ProposeResult result = await _keyspace.ShardClient
                .ProposeOrWaitAsync(part.Shard, command.WrittenMemory).ConfigureAwait(false);
            if (log.TryForbidGrowth(result.Outcome, command))
            {
                result = await _keyspace.ShardClient
                    .ProposeOrWaitAsync(part.Shard, command.WrittenMemory).ConfigureAwait(false);
            }

            if (result.Outcome != RequestOutcome.Done) { return result.Outcome; }
            if (!part.Take(result.Reply.Span, out bool hasRead)) { return RequestOutcome.Unknown; }
            if (hasRead) { session.Tracking.NoteScriptRead(); }
            if (ReplyLimit.NeededIn(result.Reply.Span) is > 0 and var needed)
            {
                part.Batch.MaxReplyBytes = needed;
                return RequestOutcome.Done;
            }

            if (!part.IsLocked || part.Batch.Count < count) { return RequestOutcome.Done; }
        }
        while (await wait.PauseAsync(part.Shard, session.Stops).ConfigureAwait(false));

        part.Refuse(_replies.Refusal = BatchReplies.Locked);
        return RequestOutcome.Done;
    }

    // The part's shard was split. The shards that have its slots now run the remaining commands.
    private async Task<bool> ScatterAgainAsync(ShardBatch part)
    {
        Keyspace? now;
        for (int attempt = 0; (now = KeyRouting.PartOf(_keyspace, part.Slots)) is null; attempt++)
        {
            if (_keyspace.Sharded is { } believed &&
                await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            part.Refuse(_replies.Refusal = CommandSlot.Elsewhere);
            return true;
        }

        ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
        var scattered = new ScatteredBatch(now, part.IsWriting, session.Protocol, seed)
        {
            User = session.Access.Caller,
            SendsSlots = KeyRouting.SendsSlots(_keyspace),
        };
        part.Batch.ForEach(scattered.Add);
        part.Batch.Clear();
        var replies = new ReplyWriter(part.Replies) { Protocol = session.Protocol };
        while (true)
        {
            if (!await RunPartsAsync(scattered).ConfigureAwait(false)) { return false; }
            if (scattered.TryAnswer(replies)) { return true; }
            if (scattered.IsPartlyApplied) { return false; }
        }
    }

    private RequestOutcome Read(ShardBatch part, ShardReplyRoom room, IReadView view, long clock, ref ulong usedSlots)
    {
        using (view)
        {
            int begin = part.Replies.Length;
            try
            {
                CommandBatch batch = part.Batch;
                long now = _keyspace.UnixMilliseconds;
                ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
                var reader = new StructureReader(
                    view, clock, now, seed, session.Access.Caller, isNew: false, views.KindOf(batch), batch.LastSlot);
                var replies = new ReplyWriter(part.Replies) { Protocol = session.Protocol };
                reader.Room = room;
                (reader.IsLinearizable, reader.ConsumerPolls) = (true, _keyspace.ConsumerPolls);
                reader.Budgets = _keyspace.Budgets;
                reader.Run(
                    batch, CollectionsMarshal.AsSpan(part.Specs)[^batch.Count..], session.Database, replies,
                    part.Sent + _keyspace.Budgets.UnsentBytes, out bool isDone);
                if (isDone) { batch.Clear(); }
                if (reader.LacksRoom && !room.NeedsTurn) { part.Refuse(_replies.Refusal = ShardReplyRoom.Refusal); }
                part.IsWriting = reader.NeedsLog;
                part.WasSplit = reader.IsElsewhere;
                usedSlots = reader.UsedSlots;
                views.Report(reader);
                return RequestOutcome.Done;
            }
            catch (CorruptFileException damage)
            {
                part.Replies.Truncate(begin);
                _keyspace.Node.ReportCorruption(part.Shard, damage);
                return RequestOutcome.NoShard;
            }
            finally
            {
                room.ReturnScratch();
            }
        }
    }
}
