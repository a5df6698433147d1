using System.Text.Json.Nodes;
using Quorate.DynamoDb.Verbs.Cap;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>What the lab's CAP comparison calls a stale read.</summary>
public sealed class CapHistoryTests
{
    [Theory]
    [InlineData(-1, 900)] // The oldest write that it missed counts.
    [InlineData(1, 700)]
    [InlineData(2, 0)] // The later writes are unacknowledged, concurrent with the read, or of another key.
    public void A_read_is_stale_if_it_misses_a_write_that_was_acknowledged_before_it(int newest, int staleness)
    {
        var history = new CapHistory(new(["n1"], "n1", Write: 1, Read: 1, Seconds: 5));
        history.AddWrite(Request(tick: 1, ended: 100));
        history.AddWrite(Request(tick: 2, ended: 300));
        history.AddWrite(Request(tick: 3, ended: 400) with { Outcome = CapOutcome.Unknown });
        history.AddWrite(Request(tick: 4, ended: 1001));
        history.AddWrite(Request(tick: 5, ended: 600) with { Key = "other" });
        history.AddRead(Request(CapPlan.CutTick, ended: 1010), newest);
        history.AddRead(Request(CapPlan.CutTick + 1, ended: 2000) with { Outcome = CapOutcome.Refused }, newest: -1);

        JsonNode reads = history.ToJson()["n1"]!["reads"]!;
        Assert.Equal(staleness > 0 ? "sr" : "or", $"{reads["marks"]}".Trim());
        Assert.Equal($"1 of 2, {staleness}", $"{reads["ok"]} of {reads["sent"]}, {reads["staleness"]}");
    }

    private static CapRequest Request(int tick, int ended) =>
        new("n1", "key", tick, TimeSpan.FromMilliseconds(ended - 10), TimeSpan.FromMilliseconds(ended), CapOutcome.Ok);
}
