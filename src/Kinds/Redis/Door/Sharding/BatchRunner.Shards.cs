using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.FrontDoors.Transactions;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

// Runs a batch of a sharded keyspace: in one shard, in several at once, or across slots.
internal sealed partial class BatchRunner
{
    // Returns the one group that is to run the batch. Or runs the batch, and returns whether its outcome is known.
    private async ValueTask<(bool? IsAnswered, ShardId Group)> SpreadAsync(ShardId first)
    {
        if (await session.Access.ObjectionToUserAsync(first).ConfigureAwait(false) is { } refused)
        {
            if (refused == ErrorOf(RequestOutcome.NoShard)) { return (LeaveOrFail(RequestOutcome.NoShard), first); }
            RefuseAll(refused, Batch.Count);
            return (true, first);
        }

        if (_callsUnloaded) { await LoadScriptsAsync().ConfigureAwait(false); }
        Keyspace keyspace = _keyspace.Spread!;
        if (_route == Route.Across) { return (await RunAcrossAsync().ConfigureAwait(false), first); }
        KeyspaceGroup? only = KeyRouting.FindOnlyGroup(keyspace, Batch);
        if (only is null && _followsUnsure) { return (await RunAcrossAsync().ConfigureAwait(false), first); }
        bool mayCross = _hasScripts && CrossSlotRunner.Drafts(session);
        if (only is null && _route == Route.Alone && Batch.First(1) is [var words]
            && EarlierCrossSlotRunner.Takes(session, CommandTable.Resolve(words)!, words))
        {
            return (await EarlierCrossSlot.RunAsync(Batch, watched: null).ConfigureAwait(false), first);
        }

        bool isElsewhere = session.FollowsMap && !(session.ReadsHere && !IsWriting) &&
            (only is null || _keyspace.Node.StatusOf(only.Value.Shard)?.Role != Role.Leader);
        if (only is { } group && !isElsewhere)
        {
            Batch.TellsUser = group.Shard != first;
            Batch.LastSlot = KeyRouting.LastSlotOf(_keyspace, group);
            Batch.MayCrossSlots = mayCross;
            return (null, group.Shard);
        }

        bool lists = session.IsCluster && _specs.Exists(static spec => spec.HasAny(CommandTraits.ListsKeys));
        ClusterMap? map = isElsewhere || lists ? await ClusterMap.ReadAsync(_keyspace).ConfigureAwait(false) : null;
        var spread = new SpreadBatch(keyspace, IsWriting, session.Protocol, (ulong)_keyspace.Scheduler.GetTimestamp())
        {
            User = session.Access.Caller,
            Map = isElsewhere ? map : null,
            Listed = lists && map is not null ? map.ListedGroups(keyspace) : keyspace.Groups,
            TellsSlots = KeyRouting.SendsSlots(_keyspace),
            MayCrossSlots = mayCross,
        };
        Batch.ForEach(spread.Add);
        if (spread.Denials.Count > 0) { _keyspace.Access.Log.Hold(session.UserName, spread.Denials); }
        return (await RunSpreadAsync(spread).ConfigureAwait(false), first);
    }

    private Route RouteOf(CommandSpec spec, Arguments words)
    {
        if (!spec.MayCrossSlots && !spec.Keys.IsEmpty) { return Route.Any; }
        if (!CrossSlotRunner.Serves(session)) { return Route.Shards; }
        if (!CrossSlotRunner.Drafts(session))
        {
            return EarlierCrossSlotRunner.Takes(session, spec, words) ? Route.Alone : Route.Shards;
        }

        _callsUnloaded |= ScriptRoutes.Concerns(spec) && _keyspace.RecentScripts.IsUnloaded(words);
        return CrossSlotRunner.Takes(session, spec, words) ? Route.Across
            : ScriptRoutes.Concerns(spec) ? _keyspace.Scripts.RouteOf(spec, words)
            : !spec.Keys.IsEmpty ? Route.Any
            : Draft.Takes(spec) ? Route.Shards
            : Route.Alone;
    }

    // Commands in one slot stay on their own way, unless they follow one that runs across slots.
    private bool MayJoin(Route route) => _route != Route.Alone && route switch
    {
        Route.Any => true,
        Route.Shards or Route.Unsure => _route != Route.Across,
        Route.Across => _route == Route.Across,
        _ => false,
    };

    private async ValueTask LoadScriptsAsync()
    {
        _callsUnloaded = false;
        foreach (Arguments words in Batch.First(Batch.Count))
        {
            await _keyspace.RecentScripts.LoadAsync(_keyspace, words, session.Access.Caller).ConfigureAwait(false);
        }
    }

    // False: the outcome is unknown.
    private async ValueTask<bool> RunAcrossAsync()
    {
        for (int count = Batch.Count; ; count = Math.Min(Batch.Count, 2 * count))
        {
            count = await CrossSlot.RunAsync(Batch.First(count), reply, isUsedLater: null).ConfigureAwait(false);
            if (count == 0) { return false; }
            if (count == Batch.Count) { break; }
            Batch.Skip(count);
            WriteReplies();
            await session.Output.FlushAsync().ConfigureAwait(false);
        }

        session.Tracking.ForgetUnreadScriptKeys();
        return true;
    }

    // Runs the script at which a shard has stopped a batch. False: the outcome is unknown.
    private async ValueTask<bool> RunScriptAcrossAsync(CommandBatch batch, ReplyWriter to, Func<int, bool>? isUsedLater)
    {
        List<Arguments> script = batch.First(1);
        _keyspace.Scripts.NoteCrossed(script[0]);
        if (await CrossSlot.RunAsync(script, to, isUsedLater).ConfigureAwait(false) == 0) { return false; }
        batch.Skip(1);
        if (batch.Count > 0) { await CrossSlot.WaitForSettleAsync().ConfigureAwait(false); }
        return true;
    }

    private async ValueTask<bool> RunSpreadAsync(SpreadBatch spread)
    {
        while (true)
        {
            Task<bool>[] groups = [.. spread.Groups.Select(RunGroupAsync)];
            bool isKnown = true;
            foreach (Task<bool> group in groups) { isKnown &= await group.ConfigureAwait(false); }
            if (!isKnown) { return Fail(RequestOutcome.Unknown, replies: 0); }
            if (spread.TryAnswer(reply)) { break; }
            WriteReplies();
            await session.Output.FlushAsync().ConfigureAwait(false);
            if (spread.Awaited is not { CrossesSlots: true } stopped) { continue; }
            var replies = new ReplyWriter(stopped.Replies) { Protocol = session.Protocol };
            if (!await RunScriptAcrossAsync(stopped.Batch, replies, spread.UsedLater()).ConfigureAwait(false))
            {
                return false;
            }

            stopped.CrossesSlots = false;
        }

        session.Tracking.ForgetUnreadScriptKeys();
        return true;
    }

    // A group runs its part, until that is done or there is much to send. False: the outcome is unknown.
    private async Task<bool> RunGroupAsync(GroupBatch group)
    {
        if (_isPolling && group.IsWriting && FindsNothing(group)) { group.IsWriting = false; }
        while (group.Batch.Count > 0 && group.Unsent < RedisSession.MostUnsent && !group.CrossesSlots)
        {
            group.ForgetSent();
            RequestOutcome outcome;
            if (group.IsElsewhere)
            {
                if (!await RunPartedAsync(group).ConfigureAwait(false)) { return false; }
                continue;
            }

            if (group.IsWriting)
            {
                outcome = await WriteAsync(group).ConfigureAwait(false);
            }
            else
            {
                ReadResult read = await _keyspace.Node.ReadAsync(group.Shard, ReadLevel.Linearizable)
                    .ConfigureAwait(false);
                outcome = read.View is { } view ? Read(group, view, read.Clock) : read.Outcome;
            }

            if (outcome == RequestOutcome.Done) { continue; }
            if (Explain(outcome) is not { } error) { return false; }
            Refusal = error;
            group.Refuse(error);
        }

        return true;
    }

    // Proposes a group's commands until at least one of them has run, or has waited in vain for a lock.
    private async ValueTask<RequestOutcome> WriteAsync(GroupBatch group)
    {
        var command = new ByteWriter();
        group.Batch.Origin = session.Tracking.Origin;
        group.Batch.Write(command, session.Database, session.Protocol, isTransaction: false, session.Access.Caller);
        int count = group.Batch.Count;
        using LockWait wait = _keyspace.NewLockWait();
        do
        {
            ProposeResult result = await RedisNodeClient
                .ProposeOrWaitAsync(_keyspace.Node, group.Shard, command.WrittenMemory).ConfigureAwait(false);
            if (TryForbidGrowth(result.Outcome, command))
            {
                result = await RedisNodeClient
                    .ProposeOrWaitAsync(_keyspace.Node, group.Shard, command.WrittenMemory).ConfigureAwait(false);
            }

            if (result.Outcome != RequestOutcome.Done) { return result.Outcome; }
            if (!group.Take(result.Reply.Span, out bool hasRead)) { return RequestOutcome.Unknown; }
            if (hasRead) { session.Tracking.NoteScriptRead(); }
            if (!group.IsLocked || group.CrossesSlots || group.Batch.Count < count) { return RequestOutcome.Done; }
        }
        while (await wait.PauseAsync(group.Shard, session.Stops).ConfigureAwait(false));

        group.Refuse(Refusal = Locked);
        return RequestOutcome.Done;
    }

    // The group was split. The groups that have its slots now run what it has not run.
    private async Task<bool> RunPartedAsync(GroupBatch group)
    {
        Keyspace? now;
        for (int attempt = 0; (now = KeyRouting.PartOf(_keyspace, group.Slots)) is null; attempt++)
        {
            if (_keyspace.Spread is { } believed &&
                await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            group.Refuse(Refusal = CommandSlot.Elsewhere);
            return true;
        }

        var parted = new SpreadBatch(now, group.IsWriting, session.Protocol, (ulong)_keyspace.Scheduler.GetTimestamp())
        {
            User = session.Access.Caller,
            TellsSlots = KeyRouting.SendsSlots(_keyspace),
            MayCrossSlots = group.Batch.MayCrossSlots,
        };
        group.Batch.ForEach(parted.Add);
        group.Batch.Clear();
        var replies = new ReplyWriter(group.Replies) { Protocol = session.Protocol };
        while (true)
        {
            Task<bool>[] groups = [.. parted.Groups.Select(RunGroupAsync)];
            bool isKnown = true;
            foreach (Task<bool> one in groups) { isKnown &= await one.ConfigureAwait(false); }
            if (!isKnown) { return false; }
            if (parted.TryAnswer(replies)) { return true; }
            if (parted.Awaited is not { CrossesSlots: true } stopped) { continue; }
            if (parted.AwaitsLast)
            {
                // The script runs once the commands before it in the whole batch are done.
                stopped.Batch.ForEach(group.Batch.Add);
                group.CrossesSlots = true;
                return true;
            }

            _keyspace.Scripts.NoteCrossed(stopped.Batch.First(1)[0]);
            stopped.Refuse(Refusal = CommandSlot.Elsewhere);
            stopped.CrossesSlots = false;
        }
    }

    private RequestOutcome Read(GroupBatch group, IReadView view, long clock)
    {
        using (view)
        {
            int begin = group.Replies.Length;
            try
            {
                CommandBatch batch = group.Batch;
                long now = _keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
                ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
                var reader = new StructureReader(
                    view, clock, now, seed, session.Access.Caller, isNew: false, KindOf(batch), batch.LastSlot);
                var replies = new ReplyWriter(group.Replies) { Protocol = session.Protocol };
                reader.Room = new GroupReplyRoom(session.Output.Client.Replies, group.Replies);
                (reader.IsLinearizable, reader.ConsumerPolls) = (true, _keyspace.ConsumerPolls);
                reader.Run(
                    batch, CollectionsMarshal.AsSpan(group.Specs)[^batch.Count..], session.Database, replies,
                    group.Sent + RedisSession.MostUnsent, out bool isDone);
                if (isDone) { batch.Clear(); }
                if (reader.LacksRoom) { group.Refuse(Refusal = GroupReplyRoom.Refusal); }
                group.IsWriting = reader.NeedsLog;
                group.IsElsewhere = reader.IsElsewhere;
                Report(reader);
                return RequestOutcome.Done;
            }
            catch (CorruptFileException damage)
            {
                group.Replies.Truncate(begin);
                _keyspace.Node.Damaged(group.Shard, damage);
                return RequestOutcome.NoShard;
            }
        }
    }
}
