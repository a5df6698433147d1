using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Checking.Live;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

/// <summary>The checks of the loads on logs and queues, with histories of one request at a time.</summary>
public sealed class LoadModelTests
{
    // "w1" writes 1, "r12" reads 1 and 2, and "f" is a final read. A mark makes the outcome unknown (?), refused (-)
    // or a flagged redelivery (+). In a log, the value N has the offset N.
    [Theory]
    [InlineData("log", "w1 w2? w3 r1 r r3 f13", "durable and in order so far: 6 operations")]
    [InlineData("log", "w1 w2 f1", "VIOLATED: lost record")]
    [InlineData("log", "w1 w2 w3 r1 r3", "VIOLATED: lost record")]
    [InlineData("log", "w1- r1", "VIOLATED: refused record")]
    [InlineData("queue", "w1 w2 r1 r2 r1+ f", "delivered at least once so far: 6 operations")]
    [InlineData("queue", "w1 w2 r? r2 f1+ f", "delivered at least once so far: 5 operations")]
    [InlineData("queue", "w1 r1 r1", "VIOLATED: popped twice")]
    [InlineData("queue", "w1 w2 r2", "VIOLATED: overtaken")]
    [InlineData("queue", "w1 w2 r? f", "VIOLATED: lost element")]
    public void The_verdict_and_the_exported_history_agree(string model, string requests, string expected)
    {
        var checker = new LiveChecker(static () => []) { Model = model == "log" ? LoadModel.Log : LoadModel.Queue };
        long now = 0;
        foreach (string word in requests.Split(' '))
        {
            int[] values = [.. word.Where(char.IsDigit).Select(static digit => digit - '0')];
            int value = values.FirstOrDefault();
            LoadRequest request = word[0] == 'w'
                ? new(0, 0, LoadKind.Write, value)
                : new(1, 0, LoadKind.Linearizable, IsFinalRead: word[0] == 'f');
            LoadResponse response = word[^1] switch
            {
                '?' => new(LoadOutcome.Unknown),
                '-' => new(LoadOutcome.Refused),
                _ => new(LoadOutcome.Ok, value, Revision: value)
                {
                    Records = [.. values.Select(static one => ((long)one, one))],
                    IsRedelivered = word[^1] == '+',
                },
            };
            checker.RecordCompletion(checker.RecordRequest(request, "n1", ++now), response, ++now);
        }

        checker.Check();
        Assert.Equal(expected, checker.Summary);

        var scene = new JsonObject();
        checker.AddTo(scene, new(), now);
        JsonArray bars = scene["verdict"]!["picture"]?["operations"]!.AsArray() ?? [];
        Assert.Equal(checker.IsViolated ? 1 : 0, bars.Count(static bar => (bool)bar!["isOdd"]!));

        using var file = new MemoryStream();
        checker.WriteHistory(file, [], withEventualReads: false);
        History history = HistoryReader.Read(new MemoryStream(file.ToArray()));
        Assert.Equal(model, history.Model);
        Assert.Equal(!checker.IsViolated, Models.Find(model)!.Check(history, new()).IsLegal);
    }
}
