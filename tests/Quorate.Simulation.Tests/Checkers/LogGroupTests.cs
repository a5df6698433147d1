using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Xunit;

namespace Quorate.Simulation.Tests.Checkers;

/// <summary>What the model <c>log</c> demands of a consumer group. Three records, 10 to 12, are at offsets 0 to 2 of each partition.</summary>
public sealed class LogGroupTests
{
    private readonly History _history = new();
    private int _process;
    private long _time;

    public LogGroupTests()
    {
        for (int i = 0; i < 3; i++) { Add("send", "p", 10 + i, HistoryEventType.Ok, [], [("offset", i)]); }
    }

    [Fact]
    public void Good_histories_hold()
    {
        Begin("a", generation: 1, offset: 0);
        Read(0, 1);
        Commit(generation: 1, offset: 2);
        Commit(generation: 1, offset: 1, HistoryEventType.Fail);
        Begin("a", generation: 1, offset: 2); // It has joined again, and nobody else.
        Begin("b", generation: 2, offset: 2);
        Read(2);
        Commit(generation: 2, offset: 3);
        Begin("c", generation: 3, offset: 3);
        Assert.Empty(Rules());
    }

    // Goal: an old commit that nobody has heard of may come late, within its generation.
    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void What_had_no_answer_may_come_late(int generation, bool isLegal)
    {
        Begin("a", generation: 1, offset: 0);
        Read(0, 1, 2);
        Commit(generation, offset: 1, HistoryEventType.Info);
        Commit(generation: 1, offset: 3);
        Begin("b", generation: 2, offset: 1);
        Assert.Equal(isLegal ? [] : ["commit lost"], Rules());
    }

    // Goal: a static member that was replaced shares its generation with its successor, whose commit may overlap the
    // member's slow OffsetFetch. The answer must show the commit only if the request came after it.
    [Theory]
    [InlineData(true)]
    [InlineData(false, "commit lost")]
    public void A_fetched_offset_is_judged_by_the_time_of_its_request(bool overlaps, params string[] broken)
    {
        Begin("a", generation: 1, offset: 0);
        Read(0, 1, 2);
        Commit(generation: 1, offset: 1);
        long before = _time++;
        Commit(generation: 1, offset: 3);
        long asked = overlaps ? before : _time++;
        (string, JsonNode?)[] member = [("offset", 1), ("generation", 1), ("by", "a"), ("asked", asked)];
        Add("assign", "p", null, HistoryEventType.Ok, member, []);
        Assert.Equal(broken, Rules());
    }

    [Fact]
    public void A_partition_has_one_owner_in_a_generation()
    {
        Begin("a", generation: 1, offset: 0);
        Begin("b", generation: 1, offset: 0);
        Assert.Equal(["two owners"], Rules());
    }

    // Goal: it is enough that somebody has heard of the new generation in another partition.
    [Fact]
    public void An_old_generation_tells_nothing_any_more()
    {
        Begin("a", generation: 1, offset: 0);
        Read(0);
        Begin("b", generation: 2, offset: 0, key: "q");
        Commit(generation: 1, offset: 1);
        Assert.Equal(["commit of an old generation"], Rules());
    }

    [Fact]
    public void Commits_are_neither_lost_nor_invented()
    {
        Begin("a", generation: 1, offset: 0);
        Read(0, 1, 2);
        Commit(generation: 1, offset: 2);
        Begin("b", generation: 2, offset: 0);
        Assert.Equal(["commit lost"], Rules());
        Commit(generation: 2, offset: 3, HistoryEventType.Fail);
        Begin("c", generation: 3, offset: 3);
        Assert.Equal(["commit lost", "invented commit"], Rules());
    }

    [Fact]
    public void No_record_is_passed_by()
    {
        Begin("a", generation: 1, offset: 0);
        Read(0);
        Commit(generation: 1, offset: 2);
        Begin("b", generation: 2, offset: 2);
        Assert.Equal(["record passed by"], Rules());
    }

    [Theory]
    [InlineData(new[] { 10, 11 })]
    [InlineData(new[] { 10 }, "work lost")]
    [InlineData(new[] { 10, 11, 11 }, "work done twice")]
    public void Work_is_done_once(int[] done, params string[] broken)
    {
        Begin("a", generation: 1, offset: 0);
        Read(0, 1);
        for (int i = 0; i < done.Length; i++) { Add("send", "results", 100 + i, HistoryEventType.Ok, [("of", done[i])], [("offset", i)]); }
        Commit(generation: 1, offset: 2);
        Begin("b", generation: 2, offset: 2);
        Assert.Equal(broken, Rules());
    }

    private void Begin(string by, int generation, long offset, string key = "p") => Add("assign", key, null, HistoryEventType.Ok, [("offset", offset), ("generation", generation), ("by", by)], []);

    private void Read(params int[] offsets) =>
        Add("poll", "p", null, HistoryEventType.Ok, [], [("records", new JsonArray([.. offsets.Select(static offset => new JsonArray(offset, 10 + offset))]))]);

    private void Commit(int generation, long offset, HistoryEventType type = HistoryEventType.Ok) => Add("commit", "p", offset, type, [("generation", generation)], []);

    // One after the other, each by a process of its own.
    private void Add(string function, string key, JsonNode? value, HistoryEventType type, (string, JsonNode?)[] asked, (string, JsonNode?)[] heard)
    {
        _history.Add(HistoryEvent.Create(_process, HistoryEventType.Invoke, function, _time++, key, value, extraFields: asked));
        _history.Add(HistoryEvent.Create(_process++, type, function, _time++, key, extraFields: heard));
    }

    private IEnumerable<string> Rules() => Models.Find("log")!.Check(_history, new CheckOptions()).Violations.Select(static violation => violation.Rule);
}
