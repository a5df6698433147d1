using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/*
 * MULTI and WATCH. Commands are queued here and checked as they come; EXEC sends them as one command of the log, with the keys that were watched and the entry that had changed
 * each of them last. So it is the log that judges, on whichever node and under whichever leader.
 */
internal sealed partial class RedisSession
{
    private const int MostAttempts = 5;
    private const int MostInsertedBytes = 64 * 1024 * 1024; // Of replies to what the connection itself answers.
    private const int MostShortReplyBytes = 512;
    private const int MostTransactionBytes = 15 * 1024 * 1024; // A command of the log may have 16 MiB.
    private const int MostWatched = 10_000;

    private readonly List<(int Database, byte[] Key, LogIndex Changed)> _watched = [];
    private Transaction? _transaction;

    /// <summary>Begins to queue.</summary>
    public void Multi(ReplyWriter reply)
    {
        if (_transaction is not null)
        {
            reply.Error("ERR MULTI calls can not be nested");
            return;
        }

        _transaction = new Transaction();
        reply.Ok();
    }

    /// <summary>Forgets what was queued and watched.</summary>
    public void Discard(ReplyWriter reply)
    {
        if (_transaction is null)
        {
            reply.Error("ERR DISCARD without MULTI");
            return;
        }

        ForgetTransaction();
        reply.Ok();
    }

    /// <summary>Forgets what was watched.</summary>
    public void Unwatch() => _watched.Clear();

    /// <summary>Back to where no transaction is.</summary>
    public void ForgetTransaction()
    {
        _transaction = null;
        _watched.Clear();
    }

    /// <summary>Notes which entry has changed each key last.</summary>
    public async ValueTask WatchAsync(Arguments words, ReplyWriter reply)
    {
        if (_transaction is not null)
        {
            reply.Error("ERR WATCH inside MULTI is not allowed");
            return;
        }

        if (_watched.Count + words.Count > MostWatched)
        {
            FailWatch(words);
            reply.Error("ERR too many keys are watched");
            return;
        }

        for (int attempt = 0; ; attempt++)
        {
            if (!TryFindGroup(words, out KeyspaceGroup group, out Core.Keyspace? believed, out string objection))
            {
                if (objection != CommandSlot.Crossed) { FailWatch(words); }
                reply.Error(objection);
                return;
            }

            ProposeResult found = await AskAboutAsync(GroupQuestion.Watch, group, words).ConfigureAwait(false);
            if (found.Outcome != RequestOutcome.Done)
            {
                _bytes.Clear();
                if (found.Outcome != RequestOutcome.NoShard || !TryLeave())
                {
                    FailWatch(words);
                    Fail(found.Outcome, replies: 1);
                }

                HasEnded(words);
                return;
            }

            if (found.Reply.IsEmpty)
            {
                if (await Keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
                FailWatch(words);
                reply.Error(CommandSlot.Elsewhere);
                return;
            }

            bool needsLog = found.Reply.Span[0] != 0;
            if (!needsLog || attempt >= MostAttempts)
            {
                AddWatched(words, found.Reply.Span[1..]);
                reply.Ok();
                return;
            }

            // The log removes keys past their deadline, so that this is not taken for a change, and marks absent keys.
            byte[] name = (Keyspace.Node.Level >= FeatureLevel.AtomicRedis ? "watch"u8 : "exists"u8).ToArray();
            var look = new Arguments();
            look.Set([.. Enumerable.Range(0, words.Count).Select(i => i == 0 ? name : words[i].ToArray())]);
            _batch.Add(look);
            _isWriting = true;
            await RunAsync().ConfigureAwait(false);
            _batch.Clear();
            _bytes.Clear();
            if (IsClosing)
            {
                _left.Clear(); // The look was ours; WATCH itself is asked for elsewhere.
                HasEnded(words);
                return;
            }
        }
    }

    // A client that pipelines WATCH and EXEC sees the error too late. No key has this version, so EXEC does nothing.
    private void FailWatch(Arguments words)
    {
        _watched.Clear();
        _watched.Add((Database, words[1].ToArray(), new LogIndex(ulong.MaxValue)));
    }

    /// <summary>Runs what was queued.</summary>
    public async ValueTask ExecAsync(ReplyWriter reply)
    {
        if (_transaction is not { } transaction)
        {
            reply.Error("ERR EXEC without MULTI");
            return;
        }

        _transaction = null;
        if (transaction.IsSpoiled)
        {
            _watched.Clear();
            reply.Error("EXECABORT Transaction discarded because of previous errors.");
            return;
        }

        foreach ((int database, byte[] key, LogIndex changed) in _watched) { transaction.Batch.Watch(database, key, changed); }
        foreach ((_, byte[] key, _) in _watched) { transaction.Slot = CommandSlot.Join(transaction.Slot, KeySlot.Of(key)); }
        _watched.Clear();
        if (Keyspace.Spread is not null && transaction.Slot == CommandSlot.Several)
        {
            reply.Error(CommandSlot.Crossed);
            return;
        }

        if (Keyspace.Pause.IsOn)
        {
            bool writes = false;
            ReadResult read = Keyspace.TryFind(out ShardId shard, out _) ? await Keyspace.Node.ReadAsync(shard, ReadLevel.Local).ConfigureAwait(false) : default;
            transaction.Batch.ForEach(words => writes |= CommandTable.Find(words[0]) is { } spec && MayWrite(spec, words, read.View));
            read.View?.Dispose();
            await Keyspace.Pause.WaitAsync(writes, Gone).ConfigureAwait(false);
        }

        if (_hasWritten) { await Keyspace.Blocked.SettleAsync().ConfigureAwait(false); }
        if (transaction.Batch.Count == 0 && transaction.Verbs.Count == 0 && !transaction.Batch.HasWatched)
        {
            reply.Array(0);
            return;
        }

        await RunAsync(transaction).ConfigureAwait(false);
        if (transaction.ChangesSettings) { await Keyspace.RefreshEverywhereAsync().ConfigureAwait(false); }
        if (transaction.Verbs.Count > 0 && !IsClosing && _bytes.Written[0] == (byte)'*' && !_bytes.Written.StartsWith("*-1"u8))
        {
            await InsertVerbsAsync(transaction).ConfigureAwait(false);
        }
    }

    private async ValueTask RunAsync(Transaction transaction)
    {
        BeginTracked(transaction.Batch, isTransaction: true);
        for (int attempt = 0; await TryRunAsync(transaction).ConfigureAwait(false) is { } believed; attempt++)
        {
            if (await Keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            _reply.Error(CommandSlot.Elsewhere);
            return;
        }
    }

    // Gives the keyspace by which the group was chosen, if that has other slots by now: then nothing was done.
    private async ValueTask<Core.Keyspace?> TryRunAsync(Transaction transaction)
    {
        if (!Keyspace.TryFind(out ShardId shard, out string objection))
        {
            _reply.Error(objection);
            return null;
        }

        Core.Keyspace? spread = Keyspace.Spread;
        if (spread is not null)
        {
            if (await ObjectionToUserAsync(shard).ConfigureAwait(false) is { } refused)
            {
                _reply.Error(refused);
                return null;
            }

            ShardId first = shard;
            KeyspaceGroup group = spread.GroupOf(Math.Max(0, transaction.Slot));
            shard = group.Shard;
            transaction.Batch.TellsUser = shard != first;
            transaction.Batch.LastSlot = LastSlotOf(group);
        }

        transaction.Batch.Origin = Tracking?.Origin ?? 0;
        _buffers.Command.Clear(mostKept: 64 * 1024);
        transaction.Batch.Write(_buffers.Command, Database, Protocol, isTransaction: true, Caller, _isNew);
        ProposeResult result = await ProposeAsync(shard).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done)
        {
            Fail(result.Outcome, replies: 1);
            return null;
        }

        TakeReply(result.Reply.Span, out _);
        if (_isElsewhere) { return spread; }
        _hasWritten = true;
        Settle();
        return null;
    }

    private static bool RunsAtOnce(CommandSpec spec) => spec.Name is "exec" or "discard" or "multi" or "watch" or "quit" or "reset";

    private ValueTask QueueAsync(CommandSpec spec, Arguments words)
    {
        if ((spec.Flags & CommandFlags.NoMulti) != 0)
        {
            _reply.Error("ERR Command not allowed inside a transaction");
            return AnswerAsync(words, spoils: true);
        }

        Transaction transaction = _transaction!;
        if (transaction.Batch.Length + transaction.VerbBytes + words.Length > MostTransactionBytes)
        {
            _reply.Error("ERR the transaction is too large");
            return AnswerAsync(words, spoils: true);
        }

        if (spec.IsOfMachine && Keyspace.TryFind(out _, out _) && Keyspace.Spread is not null)
        {
            int slot = CommandSlot.Of(spec, words);
            int all = CommandSlot.Join(transaction.Slot, slot);
            bool isAboutAll = slot == CommandSlot.None && spec.Spread != SpreadForm.Whole;
            if (isAboutAll || all == CommandSlot.Several)
            {
                _reply.Error(isAboutAll ? CommandSlot.AboutAll(spec) : CommandSlot.Crossed);
                return AnswerAsync(words, spoils: true);
            }

            transaction.Slot = all;
        }

        if (DoorVerbs.Find(spec.Name) is { } verb && (!spec.IsOfMachine || spec.Group == "pubsub"))
        {
            transaction.Verbs.Add((transaction.Count, verb, words.Clone()));
            transaction.VerbBytes += words.Length;
        }
        else { transaction.Batch.Add(words); }
        transaction.ChangesSettings |= spec.Name is "config|set" or "acl|setuser" or "acl|deluser";
        _reply.Simple("QUEUED"u8);
        return AnswerAsync(words, spoils: false);
    }

    // What the connection answers has its place among the replies of the log.
    private async ValueTask InsertVerbsAsync(Transaction transaction)
    {
        byte[] replies = _bytes.ToArray();
        int at = RespScan.EndOfLine(replies, 0);
        _bytes.Clear();
        _reply.Array(transaction.Count);
        var verbs = new Queue<(int Place, DoorVerb Verb, Arguments Words)>(transaction.Verbs);
        for (int place = 0; place < transaction.Count; place++)
        {
            if (verbs.TryPeek(out (int Place, DoorVerb Verb, Arguments Words) next) && next.Place == place)
            {
                verbs.Dequeue();
                int begin = _bytes.Length;
                await next.Verb(this, next.Words, _reply).ConfigureAwait(false);

                // The transaction has taken effect, so every command runs. Only long reports can be left out.
                if (_bytes.Length - at > MostInsertedBytes && _bytes.Length - begin > MostShortReplyBytes)
                {
                    _reply.Replace(begin, "ERR the replies of this transaction are too large: ask outside of it");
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

        public long VerbBytes { get; set; }

        public int Count => Batch.Count + Verbs.Count;

        public bool IsSpoiled { get; set; }

        public int Slot { get; set; } = CommandSlot.None; // Of its keys, in a spread keyspace.

        public bool ChangesSettings { get; set; }
    }
}
