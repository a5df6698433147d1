using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// MULTI and WATCH of a session. Commands are checked and queued as they come. EXEC sends them as one command of the
/// log, with the watched keys and the entry that had changed each of them last. So the log decides, on any node and
/// under any leader.
/// </summary>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class SessionTransaction(RedisSession session, ReplyWriter reply)
{
    private const int MaxAttempts = 5;
    private const int MaxInsertedBytes = 64 * 1024 * 1024; // Of replies to what the connection itself answers.
    private const int MaxShortReplyBytes = 512;
    private const int MaxTransactionBytes = 24 * 1024 * 1024; // A leader holds about ten copies of it.
    private const int MaxEarlierTransactionBytes = 15 * 1024 * 1024; // Earlier releases propose at most 16 MiB.
    private const int MaxWatchedBytes = 8 * 1024 * 1024;
    private const int WatchOverheadBytes = 16; // In the command: database, length and version.
    private const int VerbOverheadBytes = 128;
    private const int MaxWatched = 10_000;

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly ByteWriter _bytes = reply.Bytes;
    private readonly List<(int Database, byte[] Key, LogIndex Changed)> _watched = [];
    private Transaction? _open;
    private int _watchedBytes;

    /// <summary>True between MULTI and EXEC.</summary>
    public bool IsOpen => _open is not null;

    /// <summary>How many commands are queued; -1 if no transaction is open.</summary>
    public int Queued => _open?.Count ?? -1;

    /// <summary>The number of watched keys.</summary>
    public int Watched => _watched.Count;

    /// <summary>The size of the queued commands and the watched keys.</summary>
    public int Bytes => _watchedBytes + (_open is { } open ? open.Batch.Length + open.VerbBytes : 0);

    /// <summary>
    /// How many replies to MULTI and the queued commands are held back. If EXEC arrives before the session must send
    /// them, the transaction can join the batch as a <see cref="PipelinedTransaction"/>.
    /// </summary>
    public int HeldReplies { get; set; }

    /// <summary>True if an EXEC has run since the session last finished its input.</summary>
    public bool FollowsExec { get; set; }

    /// <summary>True if the open transaction needs nothing but its place in a batch.</summary>
    public bool MayJoinBatch =>
        HeldReplies > 0 && _open is { Verbs.Count: 0, IsAudited: false, ChangesSettings: false }
        && !(_open.HasScripts && session.Access.DraftsScripts)
        && Bytes <= _keyspace.Budgets.BatchBytes && !_keyspace.Pause.IsOn && !_keyspace.IsShortOfSpace;

    /// <summary>Begins to queue without a reply, if MULTI comes within a pipeline.</summary>
    public bool TryBeginHeld()
    {
        if ((session.Batch.Count == 0 && !FollowsExec) || IsOpen || Watched > 0 || session.Skipped > 0
            || session.Tracking.Mode?.Caching is not null
            || _keyspace.Node.Level < FeatureLevel.BatchedMulti || session.Batch.HasBlockingPops)
        {
            return false;
        }

        (_open, HeldReplies) = (new(), 1);
        return true;
    }

    /// <summary>Does EXEC by adding the transaction to the batch, which writes all its replies.</summary>
    public void JoinBatch()
    {
        session.Batch.AddTransaction(_open!.Batch);
        (_open, HeldReplies) = (null, 0);
    }

    /// <summary>Sends the replies that were held back. The transaction then runs by itself.</summary>
    public void SendHeld()
    {
        _bytes.Clear();
        PipelinedTransaction.WriteQueued(reply, HeldReplies - 1);
        HeldReplies = 0;
        Arguments multi = PipelinedTransaction.Multi;
        BatchStatistics.NoteCommand(session, CommandTable.Resolve(multi)!, multi, microseconds: 0, _bytes.Written);
        session.Send();
    }

    /// <summary>Begins to queue.</summary>
    public void Multi()
    {
        if (_open is not null)
        {
            reply.Error("ERR MULTI calls can not be nested");
            return;
        }

        _open = new Transaction();
        reply.Ok();
    }

    /// <summary>Forgets what was queued and watched, and replies.</summary>
    public void Discard()
    {
        if (_open is null)
        {
            reply.Error("ERR DISCARD without MULTI");
            return;
        }

        Forget();
        reply.Ok();
    }

    /// <summary>Forgets what was watched.</summary>
    public void Unwatch()
    {
        _watched.Clear();
        _watchedBytes = 0;
    }

    /// <summary>Forgets what was queued and watched.</summary>
    public void Forget()
    {
        _open = null;
        Unwatch();
    }

    /// <summary>Makes EXEC fail, if a transaction is open, because one of its commands was refused.</summary>
    public void Spoil() => _open?.IsSpoiled = true;

    /// <summary>Writes the watched keys for the member that takes the connection over.</summary>
    public void WriteWatched(ByteWriter to)
    {
        to.VarUInt((ulong)_watched.Count);
        foreach ((int database, byte[] key, LogIndex changed) in _watched)
        {
            to.U8((byte)database);
            to.Bytes(key);
            to.VarUInt(changed.Value);
        }
    }

    /// <summary>Reads what <see cref="WriteWatched"/> has written.</summary>
    public void ReadWatched(ref ByteReader reader)
    {
        for (int left = reader.ReadCount(MaxWatched); left > 0; left--)
        {
            Add(reader.U8(), reader.Bytes().ToArray(), new(reader.VarUInt()));
        }
    }

    /// <summary>Notes which entry has changed each key last.</summary>
    public async ValueTask WatchAsync(Arguments words)
    {
        if (_open is not null)
        {
            reply.Error("ERR WATCH inside MULTI is not allowed");
            return;
        }

        if (_watched.Count + words.Count - 1 > MaxWatched || _watchedBytes + words.Length > MaxWatchedBytes)
        {
            FailWatch(words);
            reply.Error($"ERR too many keys are watched: the limit is {MaxWatched} keys and {MaxWatchedBytes} bytes");
            return;
        }

        if (await TryWatchAllAsync(words).ConfigureAwait(false)) { reply.Ok(); }
    }

    /// <summary>Queues a command in the open transaction, and writes the reply. False: it was refused.</summary>
    public bool TryQueue(CommandSpec spec, Arguments words)
    {
        if ((spec.Flags & CommandFlags.NoMulti) != 0)
        {
            reply.Error("ERR Command not allowed inside a transaction");
            return false;
        }

        Transaction transaction = _open!;
        int limit =
            _keyspace.Node.Level >= FeatureLevel.LargeCommands ? MaxTransactionBytes : MaxEarlierTransactionBytes;
        if (Bytes + words.Length + words.Count > limit)
        {
            reply.Error($"ERR the transaction is too large: the limit is {limit} bytes; split it");
            return false;
        }

        if (spec.IsOfMachine && _keyspace.TryFind(out _, out _) && _keyspace.Sharded is not null)
        {
            // Only the first shard can count the receivers of a message.
            bool needsFirst = spec.Name == "publish" && !session.IsCluster && _keyspace.Messages.IsOn;
            int slot = needsFirst ? 0 : CommandSlot.Of(spec, words);
            int all = CommandSlot.Join(transaction.Slot, slot);
            bool isAboutAll = slot == CommandSlot.None && spec.Spread != SpreadForm.Whole;
            if (isAboutAll && CrossSlotRunner.Drafts(session) && Draft.Takes(spec)) { all = CommandSlot.Several; }
            else if (isAboutAll || (all == CommandSlot.Several && !CrossSlotRunner.IsAllowed(session)))
            {
                reply.Error(isAboutAll ? CommandSlot.AboutAll(spec) : CommandSlot.Crossed);
                return false;
            }

            transaction.Slot = all;
        }
        else if (spec.IsOfMachine) { transaction.IsUnrouted = true; }

        if (DoorVerbs.Find(spec) is { } verb && (!spec.IsOfMachine || spec.Group == "pubsub"))
        {
            transaction.Verbs.Add((transaction.Count, verb, words.Clone()));
            transaction.VerbBytes += (int)words.Length + (8 * words.Count) + VerbOverheadBytes;
        }
        else
        {
            transaction.IsAudited |= AuditedCommands.IsWanted(session, spec);
            transaction.Batch.Add(words);
        }

        transaction.HasScripts |= spec.HasAny(CommandTraits.Scripting);
        transaction.ChangesSettings |= spec.HasAny(CommandTraits.ChangesSettings | CommandTraits.ChangesUsers);
        reply.Simple("QUEUED"u8);
        return true;
    }

    /// <summary>Runs what was queued.</summary>
    public async ValueTask ExecAsync()
    {
        if (_open is not { } transaction)
        {
            reply.Error("ERR EXEC without MULTI");
            return;
        }

        (_open, FollowsExec) = (null, true);
        if (transaction.IsSpoiled)
        {
            Unwatch();
            reply.Error("EXECABORT Transaction discarded because of previous errors.");
            return;
        }

        if (transaction.IsAudited && HasRefusedChange(transaction.Batch))
        {
            Unwatch();
            reply.Error($"EXECABORT Transaction discarded because of: {AuditedCommands.Refusal}");
            return;
        }

        int slot = transaction.Slot;
        foreach ((_, byte[] key, _) in _watched) { slot = CommandSlot.Join(slot, KeySlot.Of(key)); }
        bool isRouted = _keyspace.Sharded is not null && !transaction.IsUnrouted;
        bool hasSlots = isRouted && slot == CommandSlot.Several;
        bool isAcross = hasSlots || (transaction.HasScripts && session.Access.DraftsScripts);
        bool hasShardScripts = !isAcross && transaction.HasScripts && CrossSlotRunner.Serves(session);
        CommandBatch batch = hasShardScripts
            ? _keyspace.RecentScripts.ExpandFirstCalls(transaction.Batch, session.Access.Caller)
            : transaction.Batch;
        batch.MayCrossSlots = hasShardScripts && CrossSlotRunner.Drafts(session);
        foreach ((int database, byte[] key, LogIndex changed) in _watched) { batch.Watch(database, key, changed); }
        Unwatch();
        if (hasSlots && !CrossSlotRunner.IsAllowed(session))
        {
            reply.Error(CommandSlot.Crossed);
            return;
        }

        if (_keyspace.Pause.IsOn)
        {
            bool writes = false;
            ReadResult read = _keyspace.TryFind(out ShardId shard, out _)
                ? await _keyspace.Node.ReadAsync(shard, ReadLevel.Local).ConfigureAwait(false)
                : default;
            batch.ForEach(words =>
                writes |= CommandTable.Find(words[0]) is { } spec && RedisSession.MayWrite(spec, words, read.View));
            read.View?.Dispose();
            await _keyspace.Pause.WaitAsync(writes, session.Gone).ConfigureAwait(false);
        }

        await session.Runner.WaitForWokenAsync().ConfigureAwait(false);
        if (batch.Count == 0 && transaction.Verbs.Count == 0 && !batch.HasWatched)
        {
            reply.Array(0);
            return;
        }

        foreach (Arguments words in transaction.ChangesSettings ? batch.First(batch.Count) : [])
        {
            await _keyspace.Configuration.AdmitNewcomersAsync(CommandTable.Resolve(words)!, words)
                .ConfigureAwait(false);
        }

        session.Audit.BeginTransaction(batch);
        session.Tracking.Begin(batch, isTransaction: true);
        BatchStatistics.NoteUses(session, batch);
        if (isAcross
            || !await session.Runner.Exec.TryRunInSlotAsync(batch, isRouted ? slot : null).ConfigureAwait(false))
        {
            if (!isRouted && CrossSlotRunner.Serves(session)) { _keyspace.RecentScripts.Note(batch); }
            await session.Runner.Exec.RunAcrossSlotsAsync(batch, batch.ReadWatched()).ConfigureAwait(false);
        }

        session.Audit.EndTransaction(_bytes.Written);
        if (transaction.ChangesSettings)
        {
            await _keyspace.Configuration.RefreshEverywhereAsync().ConfigureAwait(false);
        }

        if (transaction.Verbs.Count > 0 && !session.IsClosing &&
            _bytes.Written[0] == (byte)'*' && !_bytes.Written.StartsWith("*-1"u8))
        {
            await InsertVerbsAsync(transaction).ConfigureAwait(false);
        }
    }

    // The audit log may have failed since the commands were queued.
    private bool HasRefusedChange(CommandBatch batch)
    {
        bool isRefused = false;
        batch.ForEach(words => isRefused |= AuditedCommands.IsRefused(session, CommandTable.Resolve(words)!));
        return isRefused;
    }

    // A WATCH for each slot, if the session may use several.
    private IEnumerable<Arguments> BySlot(Arguments words)
    {
        if (!_keyspace.TryFind(out _, out _) || _keyspace.Sharded is null || !CrossSlotRunner.IsAllowed(session))
        {
            return [words];
        }

        return Enumerable.Range(1, words.Count - 1).GroupBy(i => KeySlot.Of(words[i])).Select(places =>
        {
            var keys = new Arguments();
            keys.Set([words[0].ToArray(), .. places.Select(i => words[i].ToArray())]);
            return keys;
        });
    }

    private async ValueTask<bool> TryWatchAllAsync(Arguments words)
    {
        foreach (Arguments keys in BySlot(words))
        {
            if (!await TryWatchAsync(words, keys).ConfigureAwait(false)) { return false; }
        }

        return true;
    }

    // Watches those keys of a command that lie in one slot. False: the command has its error, or the connection ends.
    private async ValueTask<bool> TryWatchAsync(Arguments words, Arguments keys)
    {
        for (int attempt = 0; ; attempt++)
        {
            if (!KeyRouting.TryFindShard(
                _keyspace, keys, out KeyspaceGroup group, out Keyspace? believed, out string objection))
            {
                if (objection != CommandSlot.Crossed) { FailWatch(words); }
                else if (CrossSlotRunner.IsAllowed(session))
                {
                    return await TryWatchAllAsync(words).ConfigureAwait(false); // The keyspace has become sharded.
                }

                reply.Error(objection);
                return false;
            }

            var query = new KeysQuery(_keyspace, QueryCode.Watch, session.Database, keys, group.Slots.Last);
            var found = await _keyspace.ShardClient.QueryAsync(group.Shard, query).ConfigureAwait(false);
            if (!found.IsDone)
            {
                _bytes.Clear();
                if (found.Outcome != RequestOutcome.NoShard || !session.TryLeave())
                {
                    FailWatch(words);
                    session.Replies.Fail(found.Outcome, replies: 1);
                }

                session.Handover.HasEnded(words);
                return false;
            }

            if (found.Value.IsEmpty)
            {
                if (await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
                FailWatch(words);
                reply.Error(CommandSlot.Elsewhere);
                return false;
            }

            bool needsLog = found.Value.Span[0] != 0;
            if (!needsLog || attempt >= MaxAttempts)
            {
                AddWatched(keys, found.Value.Span[1..]);
                return true;
            }

            // The log removes keys past their deadline, so that this is not taken for a change, and marks absent keys.
            byte[] name = (_keyspace.Node.Level >= FeatureLevel.AtomicRedis ? "watch"u8 : "exists"u8).ToArray();
            var look = new Arguments();
            look.Set([.. Enumerable.Range(0, keys.Count).Select(i => i == 0 ? name : keys[i].ToArray())]);
            string? refusal = await session.Runner.RunOwnAsync(look).ConfigureAwait(false);
            if (session.IsClosing)
            {
                session.Handover.ForgetKept(); // The next member gets WATCH itself, not the door's own command.
                session.Handover.HasEnded(words);
                return false;
            }

            if (refusal != BatchReplies.Locked) { continue; }
            FailWatch(words);
            reply.Error(BatchReplies.Locked);
            return false;
        }
    }

    // The first look at a key counts, whatever has happened since.
    private void AddWatched(Arguments words, ReadOnlySpan<byte> changes)
    {
        var reader = new ByteReader(changes);
        int database = session.Database;
        for (int i = 1; i < words.Count; i++)
        {
            byte[] key = words[i].ToArray();
            var changed = new LogIndex(reader.VarUInt());
            if (_watched.Exists(known => known.Database == database && known.Key.AsSpan().SequenceEqual(key)))
            {
                continue;
            }

            Add(database, key, changed);
        }
    }

    // A client that pipelines WATCH and EXEC sees the error too late. No key has this version, so EXEC does nothing.
    private void FailWatch(Arguments words)
    {
        Unwatch();
        Add(session.Database, words[1].ToArray(), new LogIndex(ulong.MaxValue));
    }

    private void Add(int database, byte[] key, LogIndex changed)
    {
        _watched.Add((database, key, changed));
        _watchedBytes += key.Length + WatchOverheadBytes;
    }

    // What the connection answers has its place among the replies of the log.
    private async ValueTask InsertVerbsAsync(Transaction transaction)
    {
        int count = transaction.Count;
        byte[] replies = _bytes.ToArray();
        int at = RespScan.EndOfLine(replies, 0);
        _bytes.Clear();
        reply.Array(count);
        var verbs = new Queue<(int Place, DoorVerb Verb, Arguments Words)>(transaction.Verbs);
        for (int place = 0; place < count; place++)
        {
            if (verbs.TryPeek(out (int Place, DoorVerb Verb, Arguments Words) next) && next.Place == place)
            {
                verbs.Dequeue();
                int begin = _bytes.Length;
                await next.Verb(session, next.Words, reply).ConfigureAwait(false);
                AuditedCommands.RecordAnswer(
                    session, CommandTable.Resolve(next.Words)!, next.Words, _bytes.Written[begin..]);

                // The transaction has taken effect, so every command runs. Only long reports can be left out.
                if (_bytes.Length - at > MaxInsertedBytes && _bytes.Length - begin > MaxShortReplyBytes)
                {
                    reply.Replace(
                        begin, "ERR the replies of this transaction are too large; read outside the transaction");
                }

                continue;
            }

            int end = RespScan.EndOfReply(replies, at);
            _bytes.Raw(replies.AsSpan(at, end - at));
            at = end;
        }
    }

    private sealed class Transaction
    {
        public CommandBatch Batch { get; } = new();

        public List<(int Place, DoorVerb Verb, Arguments Words)> Verbs { get; } = [];

        public int VerbBytes { get; set; }

        public int Count => Batch.Count + Verbs.Count;

        public bool IsSpoiled { get; set; }

        public int Slot { get; set; } = CommandSlot.None; // Of its keys, in a sharded keyspace.

        public bool IsUnrouted { get; set; } // Whether the keyspace was unsharded when a command was queued.

        public bool HasScripts { get; set; }

        public bool ChangesSettings { get; set; }

        public bool IsAudited { get; set; }
    }
}
