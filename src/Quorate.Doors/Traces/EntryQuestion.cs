using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;

namespace Quorate.Doors.Traces;

/// <summary>
/// Asks a member over its peer port when entries of logs passed the stages there. Question: u8 (0x54) | u8 (1) | of each entry shard varuint, index varuint. Answer: the first two bytes |
/// the member's wall clock u64 | of each entry how long ago it was logged, synced, agreed on and applied, varuint each. All in nanoseconds; 0: not yet, or not known any more. A member of a
/// release that does not know the question answers with nothing.
/// </summary>
internal static class EntryQuestion
{
    /// <summary>As many entries as have room in a question of the peer port, whatever their numbers.</summary>
    public const int MostEntries = 24;

    private const byte Kind = 0x54;
    private const byte Format = 1;

    // For a busy loop. The member that asks waits for one second.
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(800);

    /// <summary>The question's bytes.</summary>
    public static byte[] Write(ReadOnlySpan<(ShardId Shard, LogIndex Entry)> entries)
    {
        var question = new ByteWriter();
        question.U8(Kind);
        question.U8(Format);
        foreach ((ShardId shard, LogIndex entry) in entries)
        {
            question.VarUInt(shard.Value);
            question.VarUInt(entry.Value);
        }

        return question.ToArray();
    }

    /// <summary>Answers it; null if that was not the question.</summary>
    /// <param name="question">The bytes that came.</param>
    /// <param name="moments">Knows this node's stamps.</param>
    public static byte[]? Answer(ReadOnlySpan<byte> question, Func<ImmutableArray<(ShardId Shard, LogIndex Entry)>, Task<ImmutableArray<EntryTimestamps>>> moments)
    {
        var reader = new ByteReader(question);
        if (reader.U8() != Kind || reader.U8() != Format) { return null; }
        ImmutableArray<(ShardId, LogIndex)>.Builder entries = ImmutableArray.CreateBuilder<(ShardId, LogIndex)>();
        while (reader.Remaining > 0 && entries.Count < MostEntries) { entries.Add((new(reader.VarUInt()), new(reader.VarUInt()))); }
        if (!reader.AtEnd) { return null; }
        Task<ImmutableArray<EntryTimestamps>> looking = moments(entries.ToImmutable());
        if (Task.WaitAny([looking], Patience) != 0 || !looking.IsCompletedSuccessfully) { return []; }

        ClockLook now = ClockLook.Now();
        var answer = new ByteWriter();
        answer.U8(Kind);
        answer.U8(Format);
        answer.U64((ulong)now.Unix);
        foreach (EntryTimestamps entry in looking.Result)
        {
            foreach (long stamp in (ReadOnlySpan<long>)[entry.Appended, entry.Synced, entry.Committed, entry.Applied]) { answer.VarUInt(stamp == 0 ? 0 : (ulong)Math.Max(1, now.Since(stamp))); }
        }

        return answer.ToArray();
    }

    /// <summary>Reads an answer: the moments of each entry as Unix time by the asker's clock, in nanoseconds. Empty if there is none, or a malformed one.</summary>
    /// <param name="answer">The bytes that came.</param>
    /// <param name="entries">How many were asked for.</param>
    /// <param name="asked">When the question went.</param>
    /// <param name="answered">When the answer came.</param>
    public static ImmutableArray<EntryTimestamps> Read(
        ReadOnlySpan<byte> answer, int entries, long asked, long answered)
    {
        var reader = new ByteReader(answer);
        if (reader.U8() != Kind || reader.U8() != Format) { return []; }

        // Clocks that differ by less than the way took are taken for the same, since nothing says otherwise.
        long clock = (long)(reader.U64() & long.MaxValue);
        long way = (answered - asked) / 2;
        long now = Math.Abs(clock - asked - way) <= way ? clock : asked + way;
        ImmutableArray<EntryTimestamps>.Builder moments = ImmutableArray.CreateBuilder<EntryTimestamps>(entries);
        for (int i = 0; i < entries; i++) { moments.Add(new(Moment(ref reader), Moment(ref reader), Moment(ref reader), Moment(ref reader))); }
        return reader.AtEnd ? moments.MoveToImmutable() : [];

        long Moment(ref ByteReader from) => (long)Math.Min(from.VarUInt(), (ulong)now) is > 0 and var ago ? now - ago : 0;
    }
}
