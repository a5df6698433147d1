using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Lab;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

/// <summary>Steps as pages send them and people write them into files.</summary>
public sealed class LabStepTests
{
    // Goal: what a file has comes back as it was, whatever the action.
    [Fact]
    public void A_step_that_is_written_and_read_is_the_same()
    {
        foreach (LabAction action in LabActions.All)
        {
            var step = new LabStep(
                action, At: 1.5, action.Target == LabTarget.All ? null : "leader", action.Target == LabTarget.Link ? "n2" : null, action.Range.Most, action.CanBeOneWay);
            Assert.Equal(step, Read(step.ToJson().ToJsonString(), out string[] problems));
            Assert.Empty(problems);
        }
    }

    // Goal: each mistake is named, with what was found and what there may be; all at once.
    [Theory]
    [InlineData("[]", "A step must be an object")]
    [InlineData("{}", "'do' is missing; it must be one of kill,")]
    [InlineData("""{"do":"fly"}""", "'do' is 'fly'; it must be one of kill,")]
    [InlineData("""{"do":7}""", "'do' must be a string.")]
    [InlineData("""{"do":"kill"}""", "kill: 'node' is missing; it must be n1, n2, n3, leader or follower.")]
    [InlineData("""{"do":"kill","node":"n9"}""", "kill: 'node' is 'n9'; it must be n1, n2, n3, leader or follower.")]
    [InlineData("""{"do":"cut","node":"n1","to":"n1"}""", "cut: 'node' and 'to' are both n1.")]
    [InlineData("""{"do":"slow","node":"n1","to":"n2","value":1e300}""", "slow: 'value' is 1E+300; it must be 1 to 10000 ms.")]
    [InlineData("""{"do":"slow","node":"n1","to":"n2","value":"much"}""", "'value' must be a number.")]
    [InlineData("""{"do":"mend","at":-1}""", "mend: 'at' is -1; it must be 0 to 86400 seconds.")]
    [InlineData("""{"do":"reset","node":"n1","to":"n2","oneWay":true}""", "reset: 'oneWay' applies only to")]
    [InlineData("""{"do":"cut","node":"n1","to":"n2","oneWay":"yes"}""", "'oneWay' must be true or false.")]
    [InlineData(
        """{"do":"kill","nod":"n1","at":"soon"}""",
        "Unknown field 'nod'. A step has the fields", "kill: 'node' is missing", "'at' must be a number.")]
    public void Each_mistake_in_a_step_is_named(string json, params string[] expected)
    {
        Assert.Null(Read(json, out string[] problems));
        foreach (string part in expected) { Assert.Contains(problems, problem => problem.Contains(part, StringComparison.Ordinal)); }
    }

    // Goal: what the lab tells of a step that was done can be done again.
    [Fact]
    public void A_step_that_was_done_can_be_read_again()
    {
        var step = new LabStep(LabActions.Isolate, At: 2, Node: "leader");
        JsonObject done = new DoneStep(step, ["n2"], "n2 is cut off", DateTimeOffset.UnixEpoch).ToJson();
        Assert.Equal("n2", done["was"]![0]!.GetValue<string>());
        Assert.Equal(step with { RecordedLeader = "n2" }, Read(done.ToJsonString(), out _));
    }

    // Goal: a fault on the leader is recorded by role. Other nodes, and all repairs, are recorded by name.
    [Theory]
    [InlineData("""{"do":"kill","node":"n2"}""", """{"at":0,"do":"kill","node":"leader","was":["n2"]}""")]
    [InlineData("""{"do":"kill","node":"leader"}""", """{"at":0,"do":"kill","node":"leader","was":["n2"]}""")]
    [InlineData("""{"do":"kill","node":"n1","was":7}""", """{"at":0,"do":"kill","node":"n1"}""")]
    [InlineData("""{"do":"mend-node","node":"n2"}""", """{"at":0,"do":"mend-node","node":"n2"}""")]
    [InlineData(
        """{"do":"cut","node":"n1","to":"n2"}""",
        """{"at":0,"do":"cut","node":"n1","to":"leader","was":["n1","n2"]}""")]
    public void A_fault_on_the_leader_is_recorded_by_role(string sent, string expected)
    {
        LabStep recorded = Read(sent, out _)!.ByRole("n2");
        Assert.Equal(expected, recorded.ToJson().ToJsonString());
        Assert.Equal(recorded, Read(expected, out _));
    }

    private static LabStep? Read(string json, out string[] problems)
    {
        using JsonDocument document = JsonDocument.Parse(json);
        var found = new List<string>();
        LabStep? step = LabStep.Read(document.RootElement, ["n1", "n2", "n3"], found);
        problems = [.. found];
        return step;
    }
}
