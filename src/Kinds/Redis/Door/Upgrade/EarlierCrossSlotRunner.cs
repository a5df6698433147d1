using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs a session's transactions and commands across slots during an upgrade, while some members lack
/// <see cref="FeatureLevel.CrossSlotEffects"/>. If each command can be divided by slot, every shard runs its own
/// commands. Otherwise <see cref="OptimisticRun"/> computes whole values here.
/// </summary>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class EarlierCrossSlotRunner(RedisSession session, ReplyWriter reply)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly PartCommitter _committer = new(session);

    /// <inheritdoc cref="PartCommitter.WaitForSettleAsync"/>
    public ValueTask WaitForSettleAsync() => _committer.WaitForSettleAsync();

    /// <summary>Runs commands atomically, and writes the reply. False: the connection ends without one.</summary>
    /// <param name="batch">The commands.</param>
    /// <param name="watched">The conditions of a transaction; null for a single command.</param>
    public async ValueTask<bool> RunAsync(CommandBatch batch, IReadOnlyList<PartStep.Watched>? watched)
    {
        await WaitForSettleAsync().ConfigureAwait(false);
        List<PartStep.Command> commands = CommandsOf(batch, out int database);
        var replies = new ReplyWriter(new ByteWriter()) { Protocol = session.Protocol };
        CommitResult result = ObjectionTo(commands) is { } objection ? new(TransactionStatus.Denied, objection)
            : commands.Exists(CarriesValues)
                ? await new OptimisticRun(session, _committer, commands)
                    .RunAsync(watched ?? [], replies).ConfigureAwait(false)
            : await RunInShardsAsync(commands, watched ?? [], replies).ConfigureAwait(false);
        switch (result.Status)
        {
            case TransactionStatus.Done:
                if (watched is not null) { reply.Array(commands.Count); }
                reply.Bytes.Raw(replies.Bytes.Written);
                session.Select(database);
                session.Tracking.ForgetUnreadScriptKeys();
                return true;
            case TransactionStatus.ConditionFailed:
                reply.NullArray();
                return true;
            case TransactionStatus.Invalid or TransactionStatus.Denied:
                reply.Error(
                    watched is null ? result.Error : $"EXECABORT Transaction discarded because of: {result.Error}");
                return true;
            case TransactionStatus.Unknown:
                return session.Replies.Fail(RequestOutcome.Unknown, replies: 0);
            default:
                reply.Error(result.Error);
                return true;
        }
    }

    private static bool CarriesValues(PartStep.Command command)
    {
        CommandSpec spec = CommandTable.Resolve(command.Words)!;
        return RedisPart.ReadsUnnamedKeys(spec, command.Words)
            || (spec.Spread == SpreadForm.Whole && CommandSlot.Of(spec, command.Words) == CommandSlot.Several);
    }

    // Every shard must know each command's database, so SELECT is followed here.
    private List<PartStep.Command> CommandsOf(CommandBatch batch, out int database)
    {
        var commands = new List<PartStep.Command>(batch.Count);
        int current = session.Database;
        long room = (TransactionLimits.MaxBytes / 2) - batch.Length; // Scripts must not make it exceed its limit.
        batch.ForEach(words =>
        {
            Arguments? eval = room > 0 ? _keyspace.RecentScripts.Expand(words, session.Access.Caller) : null;
            room -= eval is null ? 0 : eval[1].Length;
            commands.Add(new(current, eval ?? words.Clone()));
            current = RedisPart.DatabaseAfter(words, current);
        });
        database = current;
        return commands;
    }

    // The door reads keys on the client's behalf, so it checks the rights first.
    private string? ObjectionTo(List<PartStep.Command> commands)
    {
        foreach (PartStep.Command command in commands)
        {
            if (session.Access.Caller.Judge(CommandTable.Resolve(command.Words)!, command.Words) is not { } denial)
            {
                continue;
            }

            _keyspace.Access.Log.Add(session.UserName, denial, session);
            return denial.Error;
        }

        return null;
    }

    private async ValueTask<CommitResult> RunInShardsAsync(
        List<PartStep.Command> commands, IReadOnlyList<PartStep.Watched> watched, ReplyWriter replies)
    {
        ScatteredBatch? scattered = null;
        CommitResult result = await _committer.CommitAsync((keyspace, add) =>
        {
            foreach (PartStep.Watched condition in watched)
            {
                add(keyspace.GroupOf(KeySlot.Of(condition.Key.Span)), condition);
            }

            int database = 0;
            scattered = new ScatteredBatch(keyspace, isWriting: true, session.Protocol, seed: 0)
            {
                User = session.Access.Caller,
                Added = (shard, words) => add(shard, new PartStep.Command(database, words)),
            };
            foreach (PartStep.Command command in commands)
            {
                database = command.Database;
                scattered.Add(command.Words);
            }
        }).ConfigureAwait(false);
        if (result.Status != TransactionStatus.Done) { return result; }
        if (result.Replies is null) { return new(TransactionStatus.Unknown); } // It has committed, but they are lost.
        foreach (ShardBatch part in scattered!.Parts) { part.Replies.Raw(result.Replies[part.Shard].Span); }
        Invariant.Holds(scattered.TryAnswer(replies), $"a transaction of {commands.Count} commands lacks a reply");
        session.Tracking.NoteScriptRead(); // A part does not report whether its scripts have read.
        return result;
    }
}
