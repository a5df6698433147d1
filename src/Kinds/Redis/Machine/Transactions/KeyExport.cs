using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A key as one view had it.</summary>
/// <param name="Condition">Holds as long as the key stays so.</param>
/// <param name="Value">Its value.</param>
public sealed record ExportedKey(PartStep.Unchanged Condition, KeyCopy Value);

/// <summary>How a shard has answered a <see cref="KeyExport"/>. The numbers are sent between members.</summary>
public enum ExportStatus : byte
{
    /// <summary>The keys follow.</summary>
    Done = 0,

    /// <summary>The shard has other slots.</summary>
    Moved = 1,

    /// <summary>A prepared transaction will write one of the keys.</summary>
    Locked = 2,

    /// <summary>The values exceed the budget.</summary>
    TooLarge = 3,

    /// <summary>
    /// A hash exceeds the budget while timers still remove its expired fields, so it may fit soon. No hash is in that
    /// state below <see cref="FeatureLevel.ProportionalWork"/>.
    /// </summary>
    Expiring = 4,
}

/// <summary>Reads keys from a view of their shard, for a <see cref="ScratchMachine"/>.</summary>
/// <remarks>
/// <code>
/// question   last slot varuint | budget varuint | to the end: database u8, key bytes
/// answer     status u8 | stored bytes varuint | for each key: fingerprint u64, KeyCopy
/// </code>
/// </remarks>
public static class KeyExport
{
    /// <summary>Writes the question.</summary>
    public static ReadOnlyMemory<byte> Ask(int lastSlot, long budget, IEnumerable<(int Database, byte[] Key)> keys)
    {
        var question = new ByteWriter();
        question.VarUInt((ulong)lastSlot);
        question.VarUInt((ulong)budget);
        foreach ((int database, byte[] key) in keys)
        {
            question.U8((byte)database);
            question.Bytes(key);
        }

        return question.WrittenMemory;
    }

    /// <summary>Answers it from a view.</summary>
    public static ReadOnlyMemory<byte> Answer(ReadOnlySpan<byte> question, IReadView view, long clock, long unixTime)
    {
        var reader = new ByteReader(question);
        var shard = new StructureReader(view, clock, unixTime, seed: 0, lastSlot: reader.ReadCount(SlotRange.Count));
        long budget = reader.ReadCount(KeyCopy.MaxReadBytes);
        (Dataset data, long left, var keys) = (shard.Data, budget, new ByteWriter());
        if (shard.IsElsewhere) { return Refusal(ExportStatus.Moved); }
        while (reader.Remaining > 0 && !reader.Failed)
        {
            (int database, byte[] key) = (reader.U8() % StateHead.Databases, reader.Bytes().ToArray());
            if (data.IsLocked(key, isWrite: false)) { return Refusal(ExportStatus.Locked); }
            data.Begin();
            Entry entry = data.Open(database, key);
            keys.U64(KeyCopy.Fingerprint(data, entry, ref left));
            if (left < 0 && FieldExpiry.Of(entry).Hidden > 0) { return Refusal(ExportStatus.Expiring); }
            if (left < 0) { return Refusal(ExportStatus.TooLarge); }
            KeyCopy.Of(data, entry).Write(keys);
        }

        var answer = new ByteWriter(keys.Length + 16);
        answer.U8((byte)ExportStatus.Done);
        answer.VarUInt((ulong)(budget - left));
        answer.Raw(keys.Written);
        return answer.WrittenMemory;
    }

    /// <summary>Reads the answer.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="keys">The keys of the question.</param>
    /// <param name="found">Gets them.</param>
    /// <param name="budget">Is reduced by their stored size.</param>
    public static ExportStatus Read(
        ReadOnlySpan<byte> answer, IEnumerable<(int Database, byte[] Key)> keys, List<ExportedKey> found,
        ref long budget)
    {
        var reader = new ByteReader(answer);
        var status = (ExportStatus)reader.U8();
        if (status != ExportStatus.Done) { return status; }
        budget -= reader.ReadCount(KeyCopy.MaxReadBytes);
        foreach ((int database, byte[] key) in keys)
        {
            found.Add(new(new(database, key, reader.U64()), KeyCopy.Read(ref reader)));
        }

        return budget < 0 ? ExportStatus.TooLarge : status;
    }

    private static byte[] Refusal(ExportStatus status) => [(byte)status];
}
