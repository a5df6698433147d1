using System.Text.Json;
using Quorate.Workflows;
using Quorate.Workflows.Runs;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>What is stored of a run: people read it, and later versions go on with it.</summary>
public sealed class RunRecordTests
{
    // Never change this text: runs are stored like it.
    private const string Stored =
        """{"format":1,"status":"compensating","next":["hotel"],"done":["flight"],"state":{"to":"Köln"},"failures":2,"error":"TimeoutException: late","reason":"full","due":"2026-01-02T03:04:05+00:00","owner":"7587","started":"2026-01-02T03:00:00+00:00","trace":"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}""";

    [Fact]
    public void The_stored_form_stays() => Assert.Equal(Stored, RunRecord.Parse(Stored)!.ToBlob().ToString());

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"status":"running","next":null,"done":[],"state":1}""")]
    [InlineData("""{"status":"running","next":[],"done":[],"state":1}""")]
    [InlineData("""{"status":"asleep","next":["a"],"done":[],"state":1}""")]
    public void What_is_no_run_is_nobodys(string value) => Assert.Null(RunRecord.Parse(value));

    // Goal: a step that was begun is compensated though it failed, since nobody knows what became of it; one without a compensation is passed over.
    [Fact]
    public void Attempts_end_in_compensation_the_last_step_first()
    {
        Workflow<int> workflow = new Workflow<int>("w")
            .Step("a", Same, Same).Step("b", Same).Step("c", Same, Same).Step("d", Same, Same, new StepOptions { Attempts = 2 }).Step("e", Same, Same);
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        RunRecord run = RunRecord.Begin(workflow, JsonSerializer.SerializeToElement(1), now);
        for (int i = 0; i < 3; i++) { run = run.Succeeded(run.State, workflow, now); }
        StepOptions options = workflow.Find("d")!.Options;
        run = run.Failed("once", options, workflow, now, 0.5);
        Assert.Equal((RunStatus.Running, now.AddSeconds(1)), (run.Status, run.Due));
        run = run.Failed("twice", options, workflow, now, 0.5);
        Assert.Equal((RunStatus.Compensating, "twice"), (run.Status, run.Reason));
        Assert.Equal(["d", "c", "a"], run.Next);
        for (int i = 0; i < 50; i++) { run = run.Failed("again and again", options, workflow, now, 0.5); }
        Assert.Equal((RunStatus.Compensating, now.AddMinutes(1)), (run.Status, run.Due));
        for (int i = 0; i < 3; i++) { run = run.Succeeded(run.State, workflow, now); }
        Assert.Equal((RunStatus.Compensated, true, "twice"), (run.Status, run.HasEnded, run.Reason));

        static Task<int> Same(int state, StepContext step) => Task.FromResult(state);
    }

    [Fact]
    public void Wrong_definitions_are_refused_at_once()
    {
        Workflow<int> workflow = new Workflow<int>("w").Step("a", static (state, _) => Task.FromResult(state));
        Assert.Throws<ArgumentException>(() => new Workflow<int>("a/b"));
        Assert.Throws<ArgumentException>(() => new Workflow<int>(new string('a', 201)));
        Assert.Contains(
            "already has a step 'a'",
            Assert.Throws<ArgumentException>(() => workflow.Wait("a", TimeSpan.FromSeconds(1))).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "Attempts is 0",
            Assert.Throws<ArgumentException>(() => workflow.Step("b", static (state, _) => Task.FromResult(state), options: new() { Attempts = 0 })).Message,
            StringComparison.Ordinal);
        using var client = new Client.QuorateClient("http://127.0.0.1:1");
        Assert.Throws<ArgumentException>(() => new WorkflowEngine(client, new Workflow<int>("empty")));
        Assert.Throws<ArgumentException>(() => new WorkflowEngine(client, workflow, workflow));
        Assert.Contains(
            "must end with '/'",
            Assert.Throws<ArgumentException>(() => new WorkflowEngine(client, new WorkflowOptions { Prefix = "w" }, workflow)).Message,
            StringComparison.Ordinal);
    }
}
