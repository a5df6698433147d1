using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.Traces;

public sealed class EntryQuestionTests
{
    private const long Second = 1_000_000_000; // In nanoseconds.

    private static readonly (ShardId, LogIndex)[] Entries = [(new(1), new(7)), (new(ulong.MaxValue), new(ulong.MaxValue))];

    private static byte[]? Answer(ReadOnlySpan<byte> question, params ImmutableArray<EntryTimestamps> moments) => EntryQuestion.Answer(question, asked => Task.FromResult(asked.Length == moments.Length ? moments : []));

    // Goal: moments are told by the asker's clock, though the other's is an hour ahead; what is not known stays so.
    [Fact]
    public void Moments_come_back_as_the_time_of_who_asks()
    {
        long now = Stopwatch.GetTimestamp();
        byte[] answer = Answer(EntryQuestion.Write(Entries), new(now - Stopwatch.Frequency, now, 0, 0), default)!;
        long took = Stopwatch.GetElapsedTime(now).Ticks * 100;
        long asked = ClockLook.Now().Unix - (3600 * Second);
        ImmutableArray<EntryTimestamps> read = EntryQuestion.Read(answer, Entries.Length, asked, asked);
        Assert.InRange(read[0].Synced - read[0].Appended, Second - 1000, Second + 1000);
        Assert.InRange(read[0].Synced, asked - took - 1000, asked);
        Assert.Equal((0, 0), (read[0].Committed, read[0].Applied));
        Assert.Equal(default, read[1]);
    }

    [Fact]
    public void Clocks_that_agree_as_far_as_anybody_can_tell_are_not_corrected()
    {
        long before = ClockLook.Now().Unix;
        byte[] answer = Answer(EntryQuestion.Write(Entries), new(Stopwatch.GetTimestamp(), 0, 0, 0), default)!;
        long after = ClockLook.Now().Unix;
        Assert.InRange(EntryQuestion.Read(answer, Entries.Length, before - (5 * Second), after + Second)[0].Appended, before - 1000, after + 1000);
    }

    [Fact]
    public void As_many_entries_as_are_asked_for_at_once_have_room() =>
        Assert.InRange(EntryQuestion.Write([.. Enumerable.Repeat(Entries[1], EntryQuestion.MostEntries)]).Length, 1, 512);

    // Property: whatever comes in by the peer port is a question or none, and whatever comes back an answer or none.
    [Fact]
    public void Any_bytes_are_read_or_refused()
    {
        var random = new Random(27);
        byte[] question = EntryQuestion.Write(Entries);
        byte[] answer = Answer(question, new(1, 2, 3, 4), new(5, 6, 7, 8))!;
        Assert.Null(Answer([0x52, 1, 0]));
        Assert.Empty(EntryQuestion.Read([], 2, 0, 0)); // Of an older release.
        for (int round = 0; round < 20_000; round++)
        {
            byte[] bytes = [.. (round % 2 == 0 ? question : answer)];
            for (int i = random.Next(4); i > 0; i--) { bytes[random.Next(bytes.Length)] = (byte)random.Next(256); }
            bytes = bytes[..random.Next(bytes.Length + 1)];
            _ = Answer(bytes, new EntryTimestamps(1, 2, 3, 4));
            Assert.True(EntryQuestion.Read(bytes, 2, 10 * Second, 20 * Second).Length is 0 or 2);
        }
    }
}
