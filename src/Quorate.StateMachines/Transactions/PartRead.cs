using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>How a <see cref="PartRead"/> has ended. Members send the numbers to each other.</summary>
public enum ReadEnd : byte
{
    /// <summary>The reply is what the log would have given.</summary>
    Answered = 0,

    /// <summary>The same, but a row that the part has read may have been written since the mark.</summary>
    Changed = 1,

    /// <summary>The part would write something, for example to remove an expired key.</summary>
    NeedsLog = 2,

    /// <summary>The part reads more than the caller has allowed.</summary>
    TooLong = 3,
}

/// <summary>A moment of one shard, which means the same to all its replicas.</summary>
/// <param name="Applied">The last entry.</param>
/// <param name="Layout">See <see cref="IPartReader.LayoutOf"/>.</param>
public readonly record struct ShardMark(LogIndex Applied, ulong Layout)
{
    /// <summary>Reads it.</summary>
    public static ShardMark Read(ref ByteReader reader) => new(new(reader.VarUInt()), reader.U64());

    /// <summary>Writes it for another member.</summary>
    public void Write(ByteWriter writer)
    {
        writer.VarUInt(Applied.Value);
        writer.U64(Layout);
    }
}

/// <summary>The answer to a <see cref="PartRead"/>.</summary>
/// <param name="End">How it has ended.</param>
/// <param name="Reply">The status and the results, as in the reply to a Prepare.</param>
public sealed record PartReading(ReadEnd End, TransactionReply Reply)
{
    /// <summary>Reads it.</summary>
    public static PartReading Read(ref ByteReader reader) =>
        new((ReadEnd)reader.U8(), TransactionReply.Read(ref reader));

    /// <summary>
    /// Combines the answers of all shards. A refusal has the same precedence as in two-phase commit, where the
    /// coordinator runs its part only after all others have succeeded.
    /// </summary>
    /// <returns>Null if the outcome would rest on answers that may not have held at one moment.</returns>
    public static TransactionOutcome? OutcomeOf(ImmutableArray<PlannedPart> parts, IReadOnlyList<PartReading> readings)
    {
        ShardId coordinator = TransactionAttempt.CoordinatorOf(parts).Shard;
        List<(PlannedPart Part, TransactionReply Reply)> judged =
            [.. parts.Zip(readings.Select(static one => one.Reply)).OrderBy(one => one.First.Shard != coordinator)];
        bool isRefused = judged.Skip(1)
            .Any(static one => one.Reply.Status is not (TransactionStatus.Done or TransactionStatus.LacksMemory));
        if (isRefused && judged[0].Reply.Status != TransactionStatus.Denied) { judged.RemoveAt(0); }
        TransactionStatus status = judged.Select(static one => one.Reply.Status).MinBy(TransactionAttempt.Precedence);

        // One false condition is enough, whatever the other shards had at its moment.
        return status is TransactionStatus.Done or TransactionStatus.Invalid
            && readings.Any(static one => one.End != ReadEnd.Answered)
            ? null
            : new(status, [.. judged.Where(one => one.Reply.Status == status)
                .SelectMany(static one => TransactionAttempt.Labeled(one.Part, one.Reply))]);
    }

    /// <summary>Writes it for another member.</summary>
    public void Write(ByteWriter writer)
    {
        writer.U8((byte)End);
        Reply.Write(writer);
    }
}

/// <summary>Runs a part that only reads on a linearizable view, with the code that runs it in the log.</summary>
/// <param name="Part">The part.</param>
/// <param name="Since">The moment since which its rows must be unchanged; null if it is the only part.</param>
/// <param name="ResultLimit">See <see cref="TransactionCommand.Prepare.ResultLimit"/>.</param>
/// <param name="Seed">For random choices.</param>
public sealed record PartRead(ReadOnlyMemory<byte> Part, ShardMark? Since, int ResultLimit, ulong Seed)
{
    /// <summary>Reads another member's request.</summary>
    public static PartRead Read(ref ByteReader reader) => new(
        TransactionCodec.Copy(ref reader), reader.Bool() ? ShardMark.Read(ref reader) : null,
        reader.ReadCount(int.MaxValue), reader.U64());

    /// <summary>Writes it for another member.</summary>
    public void Write(ByteWriter writer)
    {
        writer.Bytes(Part.Span);
        writer.Bool(Since is not null);
        Since?.Write(writer);
        writer.VarUInt((ulong)ResultLimit);
        writer.U64(Seed);
    }

    /// <summary>Runs the part. The status is Wait if a prepared transaction will write one of its keys.</summary>
    /// <param name="reader">That of the shard's kind.</param>
    /// <param name="view">The shard.</param>
    /// <param name="slots">See <see cref="IStateMachine.SetInitialSlots"/>.</param>
    /// <param name="command">Has the time and the feature level that the next entry would have.</param>
    /// <param name="maxBytes">How much it may read.</param>
    public PartReading Run(
        IPartReader reader, IReadView view, SlotRange slots, in CommittedCommand command, long maxBytes)
    {
        var store = new WatchedView(view, maxBytes);
        try
        {
            ITransactionParts parts =
                reader.Open(command, store, slots) ?? throw new ReadStoppedException(ReadEnd.NeedsLog);
            store.After = Since?.Applied;
            TransactionReply reply = Run(parts, view, store, command);
            bool hasChanged = store.HasChanged || (Since is { } mark && mark.Layout != reader.LayoutOf(view));
            return new(hasChanged ? ReadEnd.Changed : ReadEnd.Answered, reply);
        }
        catch (ReadStoppedException stop)
        {
            return new(stop.End, new(TransactionStatus.Done));
        }
    }

    private TransactionReply Run(
        ITransactionParts parts, IReadView view, WatchedView store, in CommittedCommand command)
    {
        (var locks, var results) = (new LockSet(), new ByteWriter());
        TransactionStatus status = parts.Admit(command, Part, store, locks, results);
        if (status != TransactionStatus.Done) { return TransactionBook.Reply(status, results.WrittenMemory); }
        if (LockTable.Check(view, locks, age: 0, own: null).Status != TransactionStatus.Done)
        {
            return TransactionBook.Reply(TransactionStatus.Wait, results: default);
        }

        // Unlike a trial, this mode attempts every write that the part implies, and so finds out if it needs the log.
        var run = new PartRun(PartMode.Decide, command.Clock, command.StampedAt, Seed);
        status = parts.Run(command, Part, run, store, results);
        return (status == TransactionStatus.Done ? TransactionBook.RefusalOfSize(results.Length, ResultLimit) : null)
            ?? TransactionBook.Reply(status, results.WrittenMemory, parts.Revision);
    }
}
