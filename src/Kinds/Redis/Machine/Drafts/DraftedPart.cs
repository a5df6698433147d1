using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// One shard's share of a <see cref="RedisPart"/> that has run as a <see cref="Draft"/>. It carries the results, so
/// that the coordinator stores them with the client's id. It needs <see cref="FeatureLevel.DraftedParts"/>.
/// </summary>
/// <remarks>
/// <code>
/// part  format u8 (4) | status u8 | publishes bool | results bytes | an EffectPart to the end
/// </code>
/// </remarks>
/// <param name="Status">Done; ConditionFailed or Invalid for a refusal; or Aborted to ask for another plan.</param>
/// <param name="Results">The replies of the commands, or the details of the refusal.</param>
/// <param name="Effects">An encoded <see cref="EffectPart"/>.</param>
public sealed record DraftedPart(TransactionStatus Status, ReadOnlyMemory<byte> Results, ReadOnlyMemory<byte> Effects)
{
    /// <summary>The first byte.</summary>
    internal const byte Format = 4;

    /// <summary>True if its effects have messages.</summary>
    public bool Publishes { get; init; }

    /// <summary>Returns the effects of a shard in which a draft has done nothing.</summary>
    public static ReadOnlyMemory<byte> NoEffects(KeyspaceGroup shard) => new EffectPart(shard.Slots.Last).Encode();

    /// <summary>Writes the part for Prepare or Decide.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ByteWriter(16 + Results.Length + Effects.Length);
        to.U8(Format);
        to.U8((byte)Status);
        to.Bool(Publishes);
        to.Bytes(Results.Span);
        to.Raw(Effects.Span);
        return to.WrittenMemory;
    }

    /// <summary>Reads a part. Returns null if the bytes are none.</summary>
    internal static DraftedPart? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes.Span);
        if (reader.U8() != Format) { return null; }
        (var status, bool publishes) = ((TransactionStatus)reader.U8(), reader.Bool());
        ReadOnlyMemory<byte> results = Effect.Slice(bytes, ref reader);
        return !reader.Failed && status is <= TransactionStatus.Invalid or TransactionStatus.Aborted
            ? new(status, results, bytes[reader.Offset..]) { Publishes = publishes }
            : null;
    }

    /// <summary>Runs the admitted part. A key that has changed is no false condition, but needs another plan.</summary>
    internal TransactionStatus Run(
        RedisMachine machine, EffectPartRunner runner, in CommittedCommand command, in PartRun run, IStoreWriter store,
        ByteWriter results)
    {
        if (Status != TransactionStatus.Done)
        {
            results.Raw(Results.Span);
            return Status;
        }

        TransactionStatus status = runner.Run(command, Effects, run, store, results);
        if (run.Mode == PartMode.Settle) { return status; }
        results.Clear();
        if (status != TransactionStatus.Done) { return TransactionStatus.Aborted; }
        bool hasMessages = Publishes || machine.Outbox.HasMessages || machine.Outbox.HasEvents(store);
        RedisPart.WriteResults(results, hasMessages ? [RedisPart.MessagesMark] : [], Results.Span);
        return TransactionStatus.Done;
    }
}
