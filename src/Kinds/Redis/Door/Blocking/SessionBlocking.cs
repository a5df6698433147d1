using System.Diagnostics;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs a session's commands that wait for a key. The machine answers them at once, with an empty reply if there is
/// nothing. Then the client waits in a queue for its keys, and the command runs again when one of them has changed. The
/// client is in the queue before the first attempt, so it misses no change.
/// </summary>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class SessionBlocking(RedisSession session, ReplyWriter reply)
{
    // A client that waits for several shards polls while this member gets no changes of one of them.
    private const int AwayPollMilliseconds = 50;

    // Other members do not report a SET, which ends the wait of a consumer if it replaces its stream.
    private const int ConsumerPollMilliseconds = 2000;

    // A read that takes longer has probably waited for a leader, and may show elements that came after the pop.
    private const int MaxCheckMilliseconds = 200;

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly ByteWriter _bytes = reply.Bytes;
    private bool _isPopping; // Whether the current command takes what it finds.
    private bool _isFollowed; // Whether the client has sent more behind it.
    private long? _emptyAt; // When this member's replica had nothing for it, if it is the client's last command.

    /// <summary>True while the client waits in a queue of this member or of another.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>True if an attempt or a linearizable read has shown that the current command has to wait.</summary>
    public bool AwaitsData { get; set; }

    /// <summary>True if the client has closed while its pop waits for data. The pop must then take nothing.</summary>
    public bool GivesUpPop => _isPopping && session.Gone.IsCancellationRequested
        && (AwaitsData || _keyspace.Scheduler.CoarseMilliseconds - _emptyAt > MaxCheckMilliseconds);

    /// <summary>Notes that this member's replica has nothing for the current batch of polls.</summary>
    public void NoteEmptyReplica()
    {
        if (_isPopping && !_isFollowed) { _emptyAt ??= _keyspace.Scheduler.CoarseMilliseconds; }
    }

    /// <summary>Takes a command that may wait. Within a pipeline, the first attempt of a pop joins the batch.</summary>
    /// <param name="spec">The command.</param>
    /// <param name="words">Its words.</param>
    /// <param name="isFollowed">True if the client has sent more behind it.</param>
    /// <param name="mayJoin">False if it must run by itself.</param>
    public ValueTask TakeAsync(CommandSpec spec, Arguments words, bool isFollowed, bool mayJoin) =>
        mayJoin && spec.IsPoll && (isFollowed || session.Batch.Count > 0) && !AwaitsData
        && session.Batch.TryAddBlockingPop(spec, words)
            ? default
            : RunAsync(spec, words, isFollowed);

    // Runs the commands before this one, then this one, and sends its reply.
    private async ValueTask RunAsync(CommandSpec spec, Arguments words, bool isFollowed)
    {
        BatchRunner runner = session.Runner;
        await session.FinishBatchAsync().ConfigureAwait(false);
        if (session.Handover.HasEnded(words)) { return; }
        session.LastCommand = spec.Name;
        await runner.WaitForWokenAsync().ConfigureAwait(false);
        runner.HasWritten = !spec.IsReadOnly;
        await session.WaitForPauseAsync(spec, words).ConfigureAwait(false);
        long microseconds = 0; // Of the attempt that was answered: waiting is no work.
        TimeProvider clock = _keyspace.Scheduler;
        long came = clock.GetTimestamp();
        long time = WaitTime.Of(spec, words)!.Value; // 0: for ever.
        using BlockedClients.Waiter waiter = _keyspace.Blocked.Add(session.Database, spec, words);
        if (spec.HasAny(CommandTraits.TakesLastId))
        {
            if (await ResolveAsync(spec, words).ConfigureAwait(false) is not { } resolved) { return; }
            words = resolved;
        }

        (_isPopping, _isFollowed, _emptyAt) = (spec.IsPoll, isFollowed, null); // Each early return below ends the session.
        for (bool isFirst = true; ; isFirst = false)
        {
            if (GivesUpPop)
            {
                _bytes.Clear();
                reply.Error(CommandBatch.LeftError);
                break;
            }

            if (session.TryLeave())
            {
                // The client waits at the next member for the rest of its time.
                session.Handover.Keep(time > 0 ? WaitTime.With(spec, words, Left()) : words);
                return;
            }

            runner.Forget();
            bool isRemote = KeyRouting.TryFindShard(_keyspace, words, out KeyspaceGroup group, out _, out _)
                && _keyspace.IsRemote(group.Shard);

            // A close cancels the wait at another member, so the first attempt is sent as an ordinary command.
            if (isRemote && !isFirst)
            {
                waiter.Dispose(); // No client here may wait for this one to take its turn.
                IsWaiting = true;
                if (!await WaitElsewhereAsync(words, Left).ConfigureAwait(false)) { return; }
                IsWaiting = false;
                break;
            }

            session.Batch.AddBlocking(spec, words, waiter.ExpectsWork);
            session.Tracking.Begin(session.Batch.Commands);
            long begun = Stopwatch.GetTimestamp();
            bool isDone = (await runner.RunAsync().ConfigureAwait(false)).IsAnswered;
            microseconds = (long)Stopwatch.GetElapsedTime(begun).TotalMicroseconds;
            runner.Forget();
            if (!isDone && !session.Handover.IsLeaving) { AuditedCommands.Record(session, spec, words, reply: []); }
            if (!isDone) { return; }
            _keyspace.Access.Log.Take(session);
            if (_bytes.Written.StartsWith("-"u8)) { waiter.PassOn(); }
            if (!isFirst && BlockedReply.InPlaceOf(_bytes.Written, spec, session.Protocol) is { } other)
            {
                _bytes.Clear();
                _bytes.Raw(other);
            }

            long left = Left();
            if (!WaitTime.FoundNothing(_bytes.Written) || left <= 0) { break; }
            AwaitsData = true;
            if (isRemote) { continue; }

            // What was answered so far must not wait for this.
            session.Tracking.End();
            session.Output.Begin();
            IsWaiting = true;
            _keyspace.Blocked.Name(waiter, session.Id);
            bool isCalled;
            using (session.Output.Input?.ReadAhead())
            {
                TimeSpan timeout = TimeSpan.FromMilliseconds(Math.Min(left, MillisecondsUntilPoll(spec, words)));
                isCalled = await waiter.WaitAsync(timeout, session.Gone).ConfigureAwait(false);
            }

            IsWaiting = false;
            if (session.IsClosing) { return; } // A client that was killed must leave the element to the next one.
            if (waiter.Reason is { Length: > 0 } error)
            {
                _bytes.Clear();
                reply.Error(error);
            }

            if (waiter.Reason is not null || (!isCalled && Left() <= 0)) { break; }
        }

        if (GivesUpPop && _bytes.Written.StartsWith("-"u8)) { session.IsClosing = true; }
        (_isPopping, AwaitsData) = (false, false);
        BatchStatistics.NoteCommand(session, spec, words, microseconds, _bytes.Written);
        session.Send();
        waiter.Dispose(); // The next client in the queue must not wait for this one to read.
        if (session.Output.MustFlush) { await session.Output.FlushAsync().ConfigureAwait(false); }

        long Left() => time > 0 ? time - (long)clock.GetElapsedTime(came).TotalMilliseconds : long.MaxValue;
    }

    private static Arguments WordsOf(ReadOnlyMemory<byte> written)
    {
        var words = new Arguments();
        var reader = new ByteReader(written.Span);
        words.TryRead(written, ref reader);
        return words;
    }

    // $ means the last entry as of now. If each attempt resolved it again, the client would never get an entry.
    // Null: it cannot be resolved now, and the client has its error or goes on at another member.
    private async ValueTask<Arguments?> ResolveAsync(CommandSpec spec, Arguments words)
    {
        if (!CrossSlotRunner.Serves(session) || CommandSlot.Of(spec, words) != CommandSlot.Several)
        {
            return await ResolveInShardAsync(words, words).ConfigureAwait(false);
        }

        byte[][] all = [.. Enumerable.Range(0, words.Count).Select(i => words[i].ToArray())];
        List<(int Place, KeyPlaces Keys)> streams = CommandKeys.Of(spec, words);
        foreach ((int place, _) in streams)
        {
            int id = place + streams.Count;
            if (id >= all.Length || all[id] is not [(byte)'$']) { continue; }
            var one = new Arguments();
            one.Set(all[0], "STREAMS"u8.ToArray(), all[place], all[id]);
            if (await ResolveInShardAsync(one, words).ConfigureAwait(false) is not { } found) { return null; }
            all[id] = found[found.Count - 1].ToArray();
        }

        var resolved = new Arguments();
        resolved.Set(all);
        return resolved;
    }

    private int MillisecondsUntilPoll(CommandSpec spec, Arguments words) =>
        !HasRemoteKey(spec, words) ? int.MaxValue
        : !_keyspace.RemoteChanges.TryFollow() ? AwayPollMilliseconds
        : spec.Name == "xreadgroup" ? ConsumerPollMilliseconds
        : int.MaxValue;

    private bool HasRemoteKey(CommandSpec spec, Arguments words) => _keyspace.Sharded is { } sharded
        && CommandKeys.Of(spec, words)
            .Exists(key => _keyspace.IsRemote(sharded.ShardOf(KeySlot.Of(words[key.Place]))));

    private async ValueTask<Arguments?> ResolveInShardAsync(Arguments words, Arguments command)
    {
        for (int attempt = 0; ; attempt++)
        {
            if (!KeyRouting.TryFindShard(_keyspace, words, out KeyspaceGroup group, out Keyspace? believed, out _))
            {
                // The keyspace may have become sharded meanwhile.
                return believed is not null && CrossSlotRunner.IsAllowed(session)
                    ? await ResolveAsync(CommandTable.Resolve(command)!, command).ConfigureAwait(false)
                    : words;
            }

            var query = new KeysQuery(_keyspace, QueryCode.Resolve, session.Database, words, group.Slots.Last);
            var answer = await _keyspace.ShardClient.QueryAsync(group.Shard, query).ConfigureAwait(false);
            bool isDone = answer.IsDone;
            if (isDone && !answer.Value.IsEmpty) { return WordsOf(answer.Value); }
            if (isDone && await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            if (session.TryLeave()) { session.Handover.Keep(command); }
            else if (isDone ? Refuse(CommandSlot.Elsewhere) : session.Replies.Fail(answer.Outcome, replies: 1))
            {
                session.Send();
            }

            return null;
        }
    }

    // The client waits at a member that holds the keys. False: the connection ends.
    private async ValueTask<bool> WaitElsewhereAsync(Arguments words, Func<long> left)
    {
        _bytes.Clear();
        if (_keyspace.TryFind(out ShardId first, out _) &&
            await session.Access.ObjectionToUserAsync(first).ConfigureAwait(false) is { } refused)
        {
            return Refuse(refused);
        }

        session.Tracking.End();
        session.Output.Begin(); // What was answered so far must not wait for this.
        using RespInput.Wait? readsAhead = session.Output.Input?.ReadAhead();
        for (int attempt = 0; ; attempt++)
        {
            if (!KeyRouting.TryFindShard(
                _keyspace, words, out KeyspaceGroup group, out Keyspace? believed, out string objection))
            {
                return Refuse(objection);
            }

            // A client must not block while it holds the memory that its last attempt has lacked.
            long held = session.Output.Client.Replies.Bytes;
            var batch = new CommandBatch
            {
                MaxReplyBytes = _keyspace.Node.Level < FeatureLevel.ReplyLimits
                    ? null
                    : Math.Max(held, session.Output.SmallBytes),
                TellsUser = true,
                LastSlot = KeyRouting.LastSlotOf(_keyspace, group),
                Origin = session.Tracking.Origin,
            };
            batch.Add(words);
            var command = new ByteWriter();
            batch.Write(command, session.Database, session.Protocol, isTransaction: false, session.Access.Caller);
            var query = new WaitQuery(
                _keyspace, _keyspace.Members.AreOneRedis ? session.Id : null, held > 0 ? 0 : Math.Max(0, left()),
                session.Database, session.Protocol, words, command.WrittenMemory);
            var result = await _keyspace.ShardClient.QueryAsync(group.Shard, query, stop: session.Gone)
                .ConfigureAwait(false);
            if (!result.IsDone) { return session.Replies.Fail(result.Outcome, replies: 1); }
            LogStop stop = session.Runner.Log.Take(result.Value.Span).Stop;
            if (stop == LogStop.ReplyLost) { return false; }
            if (stop == LogStop.Locked)
            {
                if (await session.Runner.Log.WaitForLockAsync(group.Shard).ConfigureAwait(false)) { continue; }
                return Refuse(BatchReplies.Locked);
            }

            if (held > 0 && left() > 0 && WaitTime.FoundNothing(_bytes.Written))
            {
                _bytes.Clear();
                continue;
            }

            if (stop != LogStop.WrongShard) { return true; }
            if (await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            return Refuse(CommandSlot.Elsewhere);
        }
    }

    private bool Refuse(string error)
    {
        reply.Error(error);
        return true;
    }
}
