using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Xunit;

namespace Quorate.Simulation.Tests.Checkers;

/// <summary>
/// Each history is a list of operations that run one after the other. An operation has a name, its values, and
/// fields. The word "info" or "fail" replaces the outcome "ok".
/// </summary>
public sealed class DeliveryModelTests
{
    [Theory]
    [InlineData("send 1; receive 1 redelivered=false; receive 1 redelivered=true; ack 1; rest")]
    [InlineData("send 1; send 2; receive 2; receive 1; rest 1 2")]
    [InlineData("send 1 info; send 2 info; receive 2; ack 2 info; rest")]
    [InlineData("send 1; receive 1; ack 1 info; receive 1; rest 1")]
    [InlineData("send 1; receive 1 autoAck=true; receive 1 autoAck=true; rest")]
    [InlineData("send 1 retried=true; receive 1 id=7 redelivered=false; ack 1 id=7; receive 1 id=8 redelivered=false")]
    [InlineData("send 1 info txn=1; send 1 info txn=1 key=9; rest key=9; rest 1")]
    [InlineData("send 1 group=1; send 2 group=1; send 3 group=2; receive 3; receive 1; ack 1 info; receive 2")]
    [InlineData("send 1 group=1 info; send 2 group=1; receive 2; ack 2; receive 1")]
    public void A_legal_history_is_accepted(string history) => Assert.Empty(RulesBrokenBy(history));

    [Theory]
    [InlineData("invented message", "send 1; receive 2")]
    [InlineData("invented message", "send 1 fail; rest 1")]
    [InlineData("invented message", "receive 1; send 1")]
    [InlineData("lost message", "send 1; send 2; rest 2")]
    [InlineData("lost message", "send 1 info; receive 1; rest")]
    [InlineData("lost message", "send 1; receive 1; ack 1 fail; rest")]
    [InlineData("lost message", "send 1 info txn=1; send 1 info txn=1 key=9; rest 1; rest key=9")]
    [InlineData("doubled message", "send 1; receive 1 id=7; receive 1 id=8")]
    [InlineData("doubled message", "send 1; rest 1 1")]
    [InlineData("unmarked redelivery", "send 1; receive 1 redelivered=false; receive 1 redelivered=false")]
    [InlineData("came back", "send 1 retried=true; receive 1 id=7; ack 1 id=7; receive 1 id=7")]
    [InlineData("came back", "send 1; receive 1; ack 1; rest 1")]
    [InlineData("overtaken", "send 1 group=1; send 2 group=1; receive 1; receive 2; ack 1")]
    public void A_broken_rule_is_named(string rule, string history) => Assert.Equal([rule], RulesBrokenBy(history));

    [Theory]
    [InlineData("send 1; send 1")]
    [InlineData("send")]
    [InlineData("pop 1")]
    public void A_malformed_history_is_refused(string history) =>
        Assert.Throws<HistoryException>(() => RulesBrokenBy(history));

    private static string[] RulesBrokenBy(string operations)
    {
        var history = new History();
        foreach ((int process, string operation) in operations.Split("; ").Index())
        {
            string[] words = operation.Split(' ');
            JsonNode?[] values = [.. words.Where(static word => word.All(char.IsDigit)).Select(Parse)];
            JsonNode? value = words[0] == "rest" ? new JsonArray(values) : values.FirstOrDefault();
            Dictionary<string, JsonNode?> fields = words.Select(static word => word.Split('='))
                .Where(static pair => pair.Length == 2).ToDictionary(static pair => pair[0], pair => Parse(pair[1]));
            string key = fields.Remove("key", out JsonNode? given) ? given!.ToString() : "q";
            HistoryEventType outcome = words.Contains("info") ? HistoryEventType.Info
                : words.Contains("fail") ? HistoryEventType.Fail
                : HistoryEventType.Ok;
            (string, JsonNode?)[] more = [.. fields.Select(static field => (field.Key, field.Value))];
            history.Add(
                HistoryEvent.Create(process, HistoryEventType.Invoke, words[0], 2 * process, key, value, true, more));
            history.Add(HistoryEvent.Create(process, outcome, words[0], (2 * process) + 1, key, value, true, more));
        }

        Verdict verdict = Models.Find("delivery")!.Check(history, new CheckOptions());
        return [.. verdict.Violations.Select(static violation => violation.Rule)];
    }

    private static JsonNode? Parse(string json) => JsonNode.Parse(json);
}
