using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs commands that carry values between slots. It reads their keys, runs them on a <see cref="ScratchMachine"/>, and
/// commits the new values on the condition that no key has changed. If one has, it begins again.
/// </summary>
/// <param name="session">The session.</param>
/// <param name="committer">Commits the values.</param>
/// <param name="commands">The commands.</param>
internal sealed class OptimisticRun(RedisSession session, PartCommitter committer, List<PartStep.Command> commands)
{
    // SORT and scripts find some of their keys only while they run, and one key may lead to the next.
    private const int MaxReads = 8;

    // Values beyond this size wait for the memory budget. The allowance grows in steps, up to KeyCopy.MaxReadBytes.
    private const int FreeBytes = KeyCopy.MaxReadBytes / (Growth * Growth);
    private const int Growth = 8;
    private const int Copies = 16; // As read, on the scratch machine, as dumps, in the commands, and in the shards.

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly List<ExportedKey> _keys = [];
    private ShardId? _locked;
    private long _allowance = FreeBytes;
    private long _budget;
    private int _moves;

    /// <summary>Runs the commands. If the result is Done, their replies have been written.</summary>
    public async ValueTask<CommitResult> RunAsync(IReadOnlyList<PartStep.Watched> watched, ReplyWriter replies)
    {
        using LockWait wait = _keyspace.NewLockWait();
        do
        {
            CommitResult result = await AttemptAsync(watched, replies).ConfigureAwait(false);
            while (result.Status == TransactionStatus.LacksMemory)
            {
                _allowance *= Growth;
                _keys.Clear();
                MemoryShare memory = session.Output.Client.Replies;
                memory.Shrink(0);
                await memory.GrowAsync(Copies * _allowance, session.Stops).ConfigureAwait(false);
                result = await AttemptAsync(watched, replies).ConfigureAwait(false);
            }

            if (result is not { Status: TransactionStatus.ConditionFailed, IsWatchBroken: false }) { return result; }
        }
        while (await wait.PauseAsync(_locked, session.Stops).ConfigureAwait(false));

        return CommitResult.GivenUp(TransactionStatus.Conflict);
    }

    private static int SlotOf(PartStep step) => step switch
    {
        PartStep.OfKey one => KeySlot.Of(one.Key.Span),
        PartStep.Command one => ScatteredBatch.SlotOf(CommandTable.Resolve(one.Words)!, one.Words),
        _ => throw Invariant.Unreachable(step),
    };

    // ConditionFailed without a broken watch asks for another attempt.
    private async ValueTask<CommitResult> AttemptAsync(IReadOnlyList<PartStep.Watched> watched, ReplyWriter replies)
    {
        (_locked, _budget) = (null, _allowance);
        _keys.Clear();
        List<(int Database, byte[] Key)> wanted = DeclaredKeys();
        for (int reads = 0; reads < MaxReads && _keys.Count + wanted.Count <= TransactionLimits.MaxLocks; reads++)
        {
            if (await ReadAsync(wanted).ConfigureAwait(false) is { } refusal) { return refusal; }
            replies.Bytes.Clear();
            (ScratchMachine? machine, CommitResult? failure) = await ComputeAsync(replies).ConfigureAwait(false);
            if (machine is { Missing.Count: > 0 })
            {
                wanted = machine.Missing;
                continue;
            }

            if (failure is not null) { return failure; }
            if (watched.Count == 0 && await IsEmptyMoveAsync(replies).ConfigureAwait(false))
            {
                return new(TransactionStatus.Done);
            }

            CommitResult result = await committer.CommitAsync((keyspace, add) =>
            {
                foreach (PartStep step in watched.Concat(machine!.Steps)) { add(keyspace.GroupOf(SlotOf(step)), step); }
            }).ConfigureAwait(false);
            if (result.Status != TransactionStatus.Done) { return result; }
            if (machine!.HasRead) { session.Tracking.NoteScriptRead(); }
            foreach (AccessDenial denial in machine.Denials)
            {
                _keyspace.Access.Log.Add(session.UserName, denial, session);
            }

            return result;
        }

        return new(
            TransactionStatus.Invalid,
            "CROSSSLOT Keys in request don't hash to the same slot. Across slots, a command can use "
            + $"{TransactionLimits.MaxLocks} keys, and a script should declare all of them");
    }

    // A move from an empty list depends on one key and needs no commit. The export cannot show that the list is absent,
    // because it leaves out keys that have expired by this member's estimate.
    private async ValueTask<bool> IsEmptyMoveAsync(ReplyWriter replies)
    {
        if (commands is not [var move] || CommandTable.Resolve(move.Words) is not { Name: "lmove" or "rpoplpush" }
            || !WaitTime.FoundNothing(replies.Bytes.Written) || _keyspace.Sharded is not { } keyspace)
        {
            return false;
        }

        KeyspaceGroup group = keyspace.GroupOf(KeySlot.Of(move.Words[1]));
        var exists = new Arguments();
        exists.Set(["EXISTS"u8.ToArray(), move.Words[1].ToArray()]);
        var batch = new CommandBatch { LastSlot = KeyRouting.LastSlotOf(_keyspace, group) };
        batch.Add(exists);
        var command = new ByteWriter();
        batch.Write(command, move.Database, protocol: 2, isTransaction: false);
        var query = new CommandQuery(_keyspace, command.WrittenMemory);
        var answer = await _keyspace.ShardClient.QueryAsync(group.Shard, query).ConfigureAwait(false);
        return answer.IsDone && answer.Value.Span[1..].SequenceEqual(":0\r\n"u8);
    }

    private List<(int Database, byte[] Key)> DeclaredKeys() =>
    [
        .. commands
            .SelectMany(static one => CommandKeys.Of(CommandTable.Resolve(one.Words)!, one.Words)
                .Select(key => (one.Database, Key: one.Words[key.Place].ToArray())))
            .DistinctBy(static one => (one.Database, Encoding.Latin1.GetString(one.Key))),
    ];

    // The shards are read at different moments. The commit shows that there was one at which all values held.
    private async ValueTask<CommitResult?> ReadAsync(List<(int Database, byte[] Key)> wanted)
    {
        if (!_keyspace.TryFind(out _, out _) || _keyspace.Sharded is not { } keyspace)
        {
            return CommitResult.Unread(RequestOutcome.NoShard);
        }

        IGrouping<KeyspaceGroup, (int Database, byte[] Key)>[] shards =
            [.. wanted.GroupBy(one => keyspace.GroupOf(KeySlot.Of(one.Key)))];
        Task<QueryResult<ReadOnlyMemory<byte>>>[] asked =
        [
            .. from keys in shards
               let query = RedisQueries.Export(_keyspace, KeyExport.Ask(keys.Key.Slots.Last, _budget, keys))
               select _keyspace.ShardClient.QueryAsync(keys.Key.Shard, query).AsTask(),
        ];
        var answers = new QueryResult<ReadOnlyMemory<byte>>[asked.Length];
        for (int i = 0; i < asked.Length; i++) { answers[i] = await asked[i].ConfigureAwait(false); }
        for (int i = 0; i < answers.Length; i++)
        {
            if (!answers[i].IsDone) { return CommitResult.Unread(answers[i].Outcome); }
            switch (KeyExport.Read(answers[i].Value.Span, shards[i], _keys, ref _budget))
            {
                case ExportStatus.Done:
                    break;
                case ExportStatus.Locked:
                    _locked = shards[i].Key.Shard;
                    return new(TransactionStatus.ConditionFailed);
                case ExportStatus.Expiring:
                    return new(TransactionStatus.ConditionFailed);
                case ExportStatus.Moved:
                    return await _keyspace.WaitForSplitAsync(keyspace, _moves++).ConfigureAwait(false)
                        ? new(TransactionStatus.ConditionFailed)
                        : CommitResult.GivenUp(TransactionStatus.Moved);
                case ExportStatus.TooLarge when _allowance < KeyCopy.MaxReadBytes:
                    return new(TransactionStatus.LacksMemory);
                default:
                    return new(TransactionStatus.Invalid, ScratchMachine.TooLarge);
            }
        }

        return null;
    }

    private async ValueTask<(ScratchMachine? Machine, CommitResult? Failure)> ComputeAsync(ReplyWriter replies)
    {
        ReadResult read = default;
        ShardId first = default;
        if (commands.Exists(static one => ScratchMachine.NeedsFirstShard(CommandTable.Resolve(one.Words)!)))
        {
            if (!_keyspace.TryFind(out first, out _) || _keyspace.IsRemote(first))
            {
                return (null, CommitResult.Unread(RequestOutcome.NoShard));
            }

            read = await _keyspace.Node.ReadAsync(first, ReadLevel.Linearizable).ConfigureAwait(false);
            if (read.View is null) { return (null, CommitResult.Unread(read.Outcome)); }
        }

        using IReadView? shared = read.View;
        if (_keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        try
        {
            var machine = new ScratchMachine(
                shared, _keyspace.UnixMilliseconds, _keyspace.Scheduler.NextRandom(),
                session.Keyspace.Node.Level);
            string? error = machine.Run(_keys, commands, session.Access.Caller, replies);
            return (machine, error is null ? null : new(TransactionStatus.Invalid, error));
        }
        catch (CorruptFileException damage)
        {
            _keyspace.Node.ReportCorruption(first, damage);
            return (null, CommitResult.Unread(RequestOutcome.NoShard));
        }
    }
}
