using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The commands of one pipeline or transaction while they are applied. It can stop and go on later.</summary>
/// <param name="runner">Runs each command.</param>
/// <param name="commands">The commands, as <see cref="Arguments.Write"/> encodes them.</param>
/// <param name="replies">Gets the replies.</param>
/// <param name="pacer">Decides what is too long for the node's own thread.</param>
internal sealed class BatchRun(CommandRunner runner, ReadOnlyMemory<byte> commands, ReplyWriter replies, Pacer pacer)
{
    private const long UnboundedPipelineReplyBytes = 32 * 1024 * 1024; // Below FeatureLevel.BoundedRedis.
    private const long MaxTransactionCost = 512 * 1024 * 1024;

    private readonly bool _isTransaction = runner.Context == CommandContext.Transaction;
    private readonly int _begin = replies.BeginArray();
    private readonly long _costBefore = runner.Data.Cost;
    private readonly Arguments _words = new();
    private int _offset;
    private int _count;
    private RidingRead? _ridingRead;
    private Nested? _nested; // The transaction of a pipeline that has begun and not ended.

    /// <summary>True if the keyspace is over its memory limit when the transaction begins.</summary>
    public bool IsFull { get; init; }

    /// <inheritdoc cref="CommandBatch.MayDecline"/>
    public bool MayDecline { get; init; }

    /// <summary>True if the command after the first <see cref="Part"/> ones was declined.</summary>
    public bool HasDeclined { get; private set; }

    /// <summary>How many commands of a pipeline ran, if the others wait for the next entry; else 0.</summary>
    public int Part { get; private set; }

    /// <summary>True if a command ran whose reply had no room.</summary>
    public bool HasCut { get; private set; }

    private Dataset Data => runner.Data;

    /// <summary>Runs the commands that are left.</summary>
    /// <returns>False if the rest must run in steps.</returns>
    public bool TryRun()
    {
        if (!_isTransaction || !runner.IsAtomic) { return TryRunEach(); }
        if (pacer.CanDefer) { return !pacer.IsSpent && TryAttempt(spec: null); }
        RunAtomically();
        return true;
    }

    private void RunAtomically()
    {
        (_offset, _count) = (0, 0);
        var scope = new AtomicScope(runner, IsFull);
        try
        {
            TryRunEach();
            scope.Commit();
        }
        catch (LimitReachedException limit)
        {
            scope.Abort();
            replies.Replace(_begin, $"EXECABORT Transaction discarded because of: {limit.Message}");
        }
        catch (KeyLockedException)
        {
            scope.Abort();
            replies.Bytes.Truncate(_begin);
            runner.IsLocked = true;
        }
    }

    private bool TryRunEach()
    {
        while (_offset < commands.Length)
        {
            long cost = Data.Cost - _costBefore;
            if (!_isTransaction && _nested is null && (cost > Data.Budgets.PipelineCost || HasUsedItsShare()))
            {
                Part = _count;
                break;
            }

            if (cost > MaxTransactionCost && runner.IsAtomic)
            {
                throw new LimitReachedException("ERR the transaction reads or writes too much: split it");
            }

            ReadOnlyMemory<byte> rest = commands[_offset..];
            var reader = new ByteReader(rest.Span);
            if (!_words.TryRead(rest, ref reader)) { replies.Error("ERR this member cannot read the command"); }
            else if (cost > MaxTransactionCost)
            {
                replies.Error("ERR the transaction does more than it may; what comes before this was done");
            }
            else if (!_isTransaction && PipelinedTransaction.Begins(_words) && TryBeginNested(rest[reader.Offset..]))
            {
                if (!TryRunNested()) { return false; }
                if (!runner.IsLocked) { continue; }
            }
            else if (CommandTable.Find(_words, replies, runner.Data.Level) is { } spec
                && !(MayDecline ? TryRunOrDecline(spec) : TryRun(spec)))
            {
                return false;
            }

            if (runner.IsLocked || HasDeclined)
            {
                Part = _count;
                break;
            }

            _offset = commands.Length - reader.Remaining;
            _count++;
        }

        if (_isTransaction) { replies.EndArray(_begin, _count); }
        HasCut = runner.HasCut;
        return true;
    }

    // Returns false if no EXEC follows.
    private bool TryBeginNested(ReadOnlyMemory<byte> rest)
    {
        if (_nested is not null) { return true; }
        (var words, int begin) = (new Arguments(), replies.Bytes.Length);
        var reader = new ByteReader(rest.Span);
        for (int count = 0, length = 0; words.TryRead(rest, ref reader); count++, length = reader.Offset)
        {
            if (!PipelinedTransaction.Ends(words)) { continue; }
            PipelinedTransaction.WriteQueued(replies, count);
            runner.Context = CommandContext.Transaction;
            var run = new BatchRun(runner, rest[..length], replies, pacer) { IsFull = !runner.HasRoom() };
            _nested = new(run, count + 2, commands.Length - reader.Remaining, begin, runner.MostReplyBytes);
            runner.MostReplyBytes += runner.ReplySize; // The earlier replies do not count against its limit.
            return true;
        }

        return false;
    }

    private bool TryRunNested()
    {
        Nested nested = _nested!;
        if (!nested.Run.TryRun()) { return false; }
        (runner.Context, runner.MostReplyBytes, _nested) = (CommandContext.Single, nested.MaxReplyBytes, null);
        replies.Allow(long.MaxValue);
        if (runner.IsLocked) { replies.Bytes.Truncate(nested.ReplyOffset); }
        else { (_offset, _count) = (nested.End, _count + nested.Commands); }
        return true;
    }

    // No command of a pipeline may reach a limit because of the commands before it.
    private bool HasUsedItsShare() => runner.IsAtomic && (runner.ScriptSteps < ScriptHost.MostSteps ||
        runner.ReplySize > (Data.Memory.IsBounded ? Data.Budgets.PipelineReplyBytes : UnboundedPipelineReplyBytes));

    private bool TryRunOrDecline(CommandSpec spec)
    {
        if (spec.RidesUnderBudget)
        {
            if (pacer.CanDefer && pacer.IsSpent) { return false; }
            bool isDone = (_ridingRead ??= new(runner, replies, pacer)).TryRun(_words, spec, out bool isDeclined);
            HasDeclined = isDeclined;
            return isDone;
        }

        int begin = replies.Bytes.Length;
        if (!TryRun(spec)) { return false; }
        HasDeclined = spec.IsPoll && WaitTime.FoundNothing(replies.Bytes.Written[begin..])
            && WaitTime.Of(spec, _words) is not null;
        if (HasDeclined) { replies.Bytes.Truncate(begin); }
        return true;
    }

    private bool TryRun(CommandSpec spec)
    {
        if (pacer.CanDefer && runner.Scope is null)
        {
            if (pacer.IsSpent) { return false; }
            CommandLength length = CommandLengths.Of(spec, _words, runner.IsAtomic);
            if (length == CommandLength.Long) { return false; }

            // Evictions come before the undo log, so a second run would evict again.
            if (length == CommandLength.Unknown) { return Data.Limit is not { IsExceeded: true } && TryAttempt(spec); }
        }

        runner.Run(_words, spec, replies);
        return true;
    }

    // Runs a command, or without one the transaction. If that takes long, it leaves no trace.
    private bool TryAttempt(CommandSpec? spec)
    {
        if (runner.Monitor is { IsMonitoring: true }) { return false; } // It would show a script's commands twice.
        (CommandRunner.Mark mark, int replyLength) = (runner.Save(), replies.Bytes.Length);
        bool needsUndo = spec is not null && !runner.HasOwnScope(_words, spec);
        pacer.BeginAttempt(Data);
        try
        {
            if (needsUndo) { Data.BeginUndo(isScope: false); }
            if (spec is null) { RunAtomically(); }
            else { runner.Run(_words, spec, replies); }
            if (needsUndo) { Data.EndUndo(isKept: true); }
            return true;
        }
        catch (AttemptTooLongException)
        {
            Data.EndUndo(isKept: false);
            runner.Restore(mark);
            replies.Bytes.Truncate(replyLength);
            replies.Allow(long.MaxValue);
            return false;
        }
        finally
        {
            pacer.EndAttempt();
        }
    }

    private sealed record Nested(BatchRun Run, int Commands, int End, int ReplyOffset, long MaxReplyBytes);
}
