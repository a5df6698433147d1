using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Checking.Live;
using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests.Live;

public sealed class LiveVerdictTests
{
    // Goal: a store that is right is never accused, though answers are late or never come; and the sentence counts exactly what was answered.
    [Fact]
    public void A_store_that_is_right_is_never_accused()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var load = new LoadOnMemory(seed);
            load.Run(seconds: 12);
            Assert.Equal($"linearizable so far: {load.Answered:N0} operations", load.Verdict.Summary);
            Assert.True(load.Verdict.IsFullyChecked);
            JsonObject verdict = VerdictOf(load);
            Assert.Equal((load.Answered, load.Unanswered, 0), ((int)verdict["operations"]!, (int)verdict["unknown"]!, (int)verdict["old"]!));
            Assert.Equal(30, (int)verdict["again"]![0]!); // Three times ten keys.
            Assert.True(load.Answered > 2000, $"only {load.Answered} operations prove little");
        }
    }

    // Goal: each way of being wrong is found, and is shown by a few operations.
    [Theory]
    [InlineData(nameof(StoreFlaw.LosesWrites))]
    [InlineData(nameof(StoreFlaw.ReadsOldValues))]
    [InlineData(nameof(StoreFlaw.LosesLastWrites))]
    public void A_store_that_is_wrong_is_found_out(string flaw)
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var load = new LoadOnMemory(seed, Enum.Parse<StoreFlaw>(flaw));
            load.Run(seconds: 7);
            Assert.Equal("VIOLATED: stale read", load.Verdict.Summary);
            JsonNode picture = VerdictOf(load)["picture"]!;
            Assert.InRange(picture["operations"]!.AsArray().Count, 2, 4);
            Assert.Single(picture["operations"]!.AsArray(), static one => (bool)one!["isOdd"]!);
            Assert.Equal(3, picture["order"]!.AsArray().Count);
        }
    }

    // Goal: eventual reads may be old and are only counted; judged by what they do not promise, they are found out.
    [Fact]
    public void Old_eventual_reads_are_counted_and_shown_when_they_are_judged_as_linearizable()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var load = new LoadOnMemory(seed) { Settings = new() { IsOn = true, HasEventualReads = true }, Lag = 1_500_000 };
            load.Run(seconds: 7);
            Assert.True(load.Verdict.Summary.StartsWith("linearizable so far: ", StringComparison.Ordinal), load.Verdict.Explanation);
            JsonObject verdict = VerdictOf(load);
            Assert.True((int)verdict["old"]! > 100);
            Assert.InRange((long)verdict["oldest"]!, 1000, 1500);
            Assert.True((int)verdict["operations"]! < load.Answered, "eventual reads were counted as judged");

            JsonObject judged = load.Verdict.CheckEventualReads();
            Assert.Equal("VIOLATED: stale read", (string?)judged["text"]);
            Assert.InRange(judged["picture"]!["operations"]!.AsArray().Count, 2, 4);
            Assert.Equal("n1 is cut off from the others", (string?)judged["picture"]!["faults"]![0]!["text"]);
        }
    }

    [Fact]
    public void Eventual_reads_that_are_up_to_date_pass_as_linearizable()
    {
        var load = new LoadOnMemory(seed: 1) { Settings = new() { IsOn = true, HasEventualReads = true } };
        load.Run(seconds: 7);
        Assert.Equal(0, (int)VerdictOf(load)["old"]!);
        Assert.Equal($"linearizable so far: {load.Answered:N0} operations", (string?)load.Verdict.CheckEventualReads()["text"]);
    }

    // Goal: what is exported is what was judged, and the checker says the same of it.
    [Theory]
    [InlineData(nameof(StoreFlaw.None), "legal")]
    [InlineData(nameof(StoreFlaw.ReadsOldValues), "VIOLATED")]
    public void The_history_gives_the_same_verdict(string flaw, string expected)
    {
        var load = new LoadOnMemory(seed: 3, Enum.Parse<StoreFlaw>(flaw));
        load.Run(seconds: 7);
        using var file = new MemoryStream();
        load.Verdict.WriteHistory(file, [], withEventualReads: false);
        History history = HistoryReader.Read(new MemoryStream(file.ToArray()));
        Assert.Equal(load.Answered + load.Unanswered, history.Operations.Count);
        Assert.StartsWith(expected, Models.Find(history.Model!)!.Check(history, new()).Summary, StringComparison.Ordinal);
    }

    [Fact]
    public void The_picture_says_in_words_what_cannot_be()
    {
        var verdict = new LiveChecker(static () => []);
        void Do(int client, LoadKind kind, int value, long from, long to) =>
            verdict.RecordCompletion(verdict.RecordRequest(new(client, Key: 0, kind, kind == LoadKind.Write ? value : 0), "n1", from), new(LoadOutcome.Ok, kind == LoadKind.Write ? 0 : value), to);
        Do(0, LoadKind.Write, 5, 10, 20);
        Do(1, LoadKind.Write, 7, 30, 40);
        Do(2, LoadKind.Linearizable, 5, 2_000_000, 2_000_100);
        verdict.Check();

        var scene = new JsonObject();
        verdict.AddTo(scene, new(), now: 3_000_000);
        JsonNode picture = scene["verdict"]!["picture"]!;
        Assert.Equal(
            "'read: 5' of client 3 found an older value, although 'write 7' of client 2 had already ended before the read began.", (string?)picture["sentence"]);
        Assert.Equal(
            [
                "'write 5' of client 1 had ended before 'write 7' of client 2 began: 5 came before 7.",
                "'write 7' of client 2 had ended before 'read: 5' of client 3 began: 7 came before 5.",
                "Each value was written once, so both orders cannot be true.",
            ],
            picture["order"]!.AsArray().Select(static one => (string?)one));
        Assert.Equal(
            """{"client":"client 3","text":"read: 5","isOdd":true,"from":2,"to":2.0001}""", picture["operations"]![2]!.ToJsonString());
    }

    [Fact]
    public void A_new_verdict_knows_nothing_of_the_old_one()
    {
        var verdict = new LiveChecker(static () => []);
        verdict.RecordCompletion(
            verdict.RecordRequest(new(0, Key: 0, LoadKind.Linearizable), "n1", 1), new(LoadOutcome.Ok, Value: 9), 2);
        verdict.Check();
        Assert.Equal("VIOLATED: phantom value", verdict.Summary);
        verdict.Reset();
        verdict.Check();
        Assert.Equal("linearizable so far: 0 operations", verdict.Summary);
    }

    // Goal: the page shows since when writes wait, and forgets what is older than a minute.
    [Fact]
    public void Gaps_and_the_last_minute_are_told()
    {
        var verdict = new LiveChecker(static () => []);
        void Write(int value, long from, long to, LoadOutcome outcome) => verdict.RecordCompletion(verdict.RecordRequest(new(0, Key: 0, LoadKind.Write, value), "n2", from), new(outcome), to);
        Write(1, 100_000, 101_000, LoadOutcome.Ok);
        Write(2, 200_000, 1_200_000, LoadOutcome.Unknown);
        Write(3, 1_210_000, 1_400_000, LoadOutcome.Ok);
        Write(4, 5_000_000, 5_001_000, LoadOutcome.Ok); // Nobody asked in between: that is no gap.
        LoadOperation open = verdict.RecordRequest(new(0, Key: 0, LoadKind.Write, 5), "n2", 6_000_000);

        Assert.Equal("""{"1":[0.2,1.4],"2":[6]}""", LoadOf(6_500_000)["gaps"]!.ToJsonString());
        Assert.Equal("""{"0":{"n2":[1,0,0,0]},"2":{"n2":[1,0,1,0]},"10":{"n2":[1,0,0,0]}}""", LoadOf(6_500_000)["spans"]!.ToJsonString());
        Assert.Equal("""{"10":{"n2":[1,0,0,0]}}""", LoadOf(64_000_000)["spans"]!.ToJsonString());
        verdict.RecordCompletion(open, new(LoadOutcome.Ok), 64_000_000);
        Assert.Equal("""{"1":[0.2,1.4],"2":[6,64]}""", LoadOf(64_000_000)["gaps"]!.ToJsonString());

        JsonNode LoadOf(long now)
        {
            var scene = new JsonObject();
            verdict.AddTo(scene, new(), now);
            return scene["load"]!;
        }
    }

    [Fact]
    public void An_outage_is_a_gap_even_if_all_clients_wait_for_reads()
    {
        var verdict = new LiveChecker(static () => []);
        void Ask(LoadKind kind, long from, long to, LoadOutcome outcome) => verdict.RecordCompletion(
            verdict.RecordRequest(new(0, Key: 0, kind, kind == LoadKind.Write ? (int)to : 0), "n2", from), new(outcome),
            to);
        Ask(LoadKind.Linearizable, 100_000, 1_100_000, LoadOutcome.Unknown);
        Ask(LoadKind.Linearizable, 1_110_000, 1_200_000, LoadOutcome.Ok);

        // A read that succeeds does not end a gap in which a write has failed.
        Ask(LoadKind.Write, 2_000_000, 3_000_000, LoadOutcome.Unknown);
        Ask(LoadKind.Linearizable, 3_100_000, 3_200_000, LoadOutcome.Ok);
        Ask(LoadKind.Write, 3_300_000, 3_400_000, LoadOutcome.Ok);

        var scene = new JsonObject();
        verdict.AddTo(scene, new(), 9_000_000);
        Assert.Equal("""{"1":[0.1,1.2],"2":[2,3.4]}""", scene["load"]!["gaps"]!.ToJsonString());
    }

    [Fact]
    public void Keys_change_every_five_seconds_and_no_value_is_written_twice()
    {
        var plan = new LoadPlan(new Prng(5));
        LoadRequest[] questions = [.. Enumerable.Range(0, 12_000).Select(i => plan.Next(i % 8, new(), i * 1000L))];
        Assert.Equal(30, questions.Select(static question => question.Key).Distinct().Count());
        Assert.All(questions.Chunk(5000), static (five, i) => Assert.All(five, question => Assert.Equal(i, question.Key / LoadPlan.KeysPerSet)));
        int[] written = [.. questions.Where(static question => question.Kind == LoadKind.Write).Select(static question => question.Value)];
        Assert.Equal(written.Length, written.Distinct().Count());
        Assert.InRange(written.Length, 5000, 7000);
    }

    private static JsonObject VerdictOf(LoadOnMemory load)
    {
        var scene = new JsonObject();
        load.Verdict.AddTo(scene, load.Settings, load.Now);
        return scene["verdict"]!.AsObject();
    }
}
