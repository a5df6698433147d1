using System.Globalization;
using Quorate.Client;
using Quorate.Workflows;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>What a workflow's author may rely on, with several instances on one cluster.</summary>
[Trait("Category", "Long")]
public sealed class WorkflowTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = Eventually.Deadline;

    private readonly ClusterProcesses _cluster = Members.Start(Members.Ours, 1);
    private readonly QuorateClient _client;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];

    public WorkflowTests() => _client = _cluster.Client();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).WaitAsync(Patience);
        _client.Dispose();
        _stop.Dispose();
        _cluster.Dispose();
    }

    // Goal: an instance that stands still while others take its run for abandoned comes back too late: of two results one is recorded, with what it writes.
    [Fact]
    public async Task An_instance_that_stood_still_records_nothing()
    {
        var slowIsInside = new TaskCompletionSource();
        var slowGoesOn = new TaskCompletionSource();
        var end = new TaskCompletionSource();
        StepAction<Text> last = async (text, _) =>
        {
            await end.Task;
            return text.And("end");
        };
        Workflow<Text> slow = new Workflow<Text>("w").Step("s", async (text, step) =>
        {
            slowIsInside.TrySetResult();
            await slowGoesOn.Task;
            step.Then(Op.Put("written", "by the slow one"));
            return text.And("slow");
        }).Step("last", last);
        Workflow<Text> quick = new Workflow<Text>("w").Step("s", static (text, step) =>
        {
            step.Then(Op.Put("written", "by the quick one"));
            return Task.FromResult(text.And("quick"));
        }).Step("last", last);

        using var stopSlow = new CancellationTokenSource();
        var life = new Lifeline(); // Tells how many transactions were answered.
        using QuorateClient slowClient = life.Client(_cluster.Servers[0].Endpoint);
        Task slowRuns = new WorkflowEngine(slowClient, slow).RunAsync(stopSlow.Token);
        var engine = new WorkflowEngine(_client);
        await engine.StartAsync(slow, "1", new("begun"));
        await slowIsInside.Task.WaitAsync(Patience);
        foreach (KeyValue instance in (await _client.Kv.RangeAsync(KeyRange.Prefix("workflows/instances/"))).Items) { await _client.Leases.RevokeAsync(instance.LeaseId); }
        Run(quick);
        await Eventually.TrueAsync(async () => (await engine.FindAsync(slow, "1"))!.Step == "last");

        // The run is still under way when the slow one tries to record.
        int before = life.Passed;
        slowGoesOn.SetResult();
        await Eventually.TrueAsync(() => Task.FromResult(life.Passed >= before + 2));
        end.SetResult();
        await stopSlow.CancelAsync();
        await slowRuns.WaitAsync(Patience);
        Assert.Equal("begun quick end", (await engine.WaitAsync(slow, "1").WaitAsync(Patience)).State.Value);
        KeyValue written = (await _client.Kv.GetAsync("written"))!;
        Assert.Equal(("by the quick one", 1), (written.Value.ToString(), written.Version));
    }

    // Goal: what steps write with their result is written once, though all runs of three instances change the same key.
    [Fact]
    public async Task Runs_that_change_the_same_key_each_do_so_once()
    {
        const int Runs = 60;
        Workflow<Text> count = new Workflow<Text>("count").Step("add", async (text, step) =>
        {
            KeyValue? sum = await _client.Kv.GetAsync("sum", cancellationToken: step.Stop);
            step.If(Compare.ModRevision("sum", Relation.Equal, sum?.ModRevision ?? 0));
            step.Then(Op.Put("sum", (int.Parse(sum?.Value.ToString() ?? "0", CultureInfo.InvariantCulture) + 1).ToString(CultureInfo.InvariantCulture)));
            return text.And("counted");
        });
        for (int i = 0; i < 3; i++) { Run(count); }
        var engine = new WorkflowEngine(_client);
        await Parallel.ForAsync(0, Runs, async (i, stop) =>
        {
            await engine.StartAsync(count, $"{i}", new("begun"), stop);
            Assert.Equal("begun counted", (await engine.WaitAsync(count, $"{i}", stop).WaitAsync(Patience, stop)).State.Value);
        });
        Assert.Equal($"{Runs}", (await _client.Kv.GetAsync("sum"))!.Value.ToString());
    }

    // Goal: code that lacks a step of a run leaves it alone and says so; code that has kept the step brings it to its end, by the steps it began with.
    [Fact]
    public async Task Runs_end_by_the_steps_they_began_with()
    {
        Workflow<Text> old = new Workflow<Text>("w").Step("a", Word("a")).Step("b", Word("b"));
        var engine = new WorkflowEngine(_client);
        await engine.StartAsync(old, "1", new("old"));

        Run(new Workflow<Text>("w").Step("a", Word("a")).Step("c", Word("c")));
        await Eventually.TrueAsync(async () => (await engine.FindAsync(old, "1"))!.Error?.StartsWith("no instance can go on", StringComparison.Ordinal) == true);

        Workflow<Text> today = new Workflow<Text>("w").Step("a", Word("a")).Step("c", Word("c")).FormerStep("b", Word("b"));
        Run(today);
        await engine.StartAsync(today, "2", new("new"));
        Assert.Equal("old a b", (await engine.WaitAsync(old, "1").WaitAsync(Patience)).State.Value);
        Assert.Equal("new a c", (await engine.WaitAsync(today, "2").WaitAsync(Patience)).State.Value);
    }

    // Goal: a run that waits for a time compensates as soon as it is cancelled, and one that is over cannot be cancelled.
    [Fact]
    public async Task A_run_that_waits_can_be_cancelled()
    {
        Workflow<Text> patient = new Workflow<Text>("w").Step("a", Word("a"), Word("back")).Wait("an hour", TimeSpan.FromHours(1)).Step("b", Word("b"));
        Run(patient);
        var engine = new WorkflowEngine(_client);
        await engine.StartAsync(patient, "1", new("begun"));
        await Eventually.TrueAsync(async () => (await engine.FindAsync(patient, "1"))!.Step == "an hour");
        Assert.True((await engine.FindAsync(patient, "1"))!.Due > DateTimeOffset.UtcNow.AddMinutes(50));
        Assert.True(await engine.CancelAsync(patient, "1", "changed my mind"));
        WorkflowRun<Text> run = await engine.WaitAsync(patient, "1").WaitAsync(Patience);
        Assert.Equal((RunStatus.Compensated, "begun a back", "changed my mind"), (run.Status, run.State.Value, run.Reason));
        Assert.False(await engine.CancelAsync(patient, "1"));
        Assert.False(await engine.CancelAsync(patient, "2"));
    }

    // Goal: an id is one run for as long as it is kept, and then nothing of it is left.
    [Fact]
    public async Task A_run_starts_once_and_is_cleaned_up()
    {
        Workflow<Text> quick = new Workflow<Text>("w").Step("a", Word("a"));
        var options = new WorkflowOptions { Retention = TimeSpan.FromSeconds(5) };
        _running.Add(new WorkflowEngine(_client, options, quick).RunAsync(_stop.Token));
        var engine = new WorkflowEngine(_client, options);
        await engine.StartAsync(quick, "1", new("first"));
        Assert.Equal("first", (await engine.StartAsync(quick, "1", new("second"))).State.Value.Split(' ')[0]);
        await engine.WaitAsync(quick, "1").WaitAsync(Patience);
        Assert.Equal("first a", (await engine.StartAsync(quick, "1", new("third"))).State.Value);
        await Eventually.TrueAsync(async () => await engine.FindAsync(quick, "1") is null);
        Assert.Empty((await _client.Kv.RangeAsync(KeyRange.Prefix("workflows/runs/"))).Items);
        Assert.Empty((await _client.Kv.RangeAsync(KeyRange.Prefix("workflows/ended/"))).Items);
    }

    // Goal: a step that writes what the server refuses, or gives more than can be stored, fails like any other, and says why.
    [Fact]
    public async Task What_cannot_be_written_fails_the_step()
    {
        var once = new StepOptions { Attempts = 1 };
        Workflow<Text> twice = new Workflow<Text>("twice").Step("a", static (text, step) =>
        {
            step.Then(Op.Put("k", "1"), Op.Put("k", "2"));
            return Task.FromResult(text);
        }, options: once);
        Workflow<Text> large = new Workflow<Text>("large").Step("a", static (_, _) => Task.FromResult(new Text(new string('x', 1 << 20))), options: once);
        Run(twice, large);
        var engine = new WorkflowEngine(_client);
        await engine.StartAsync(twice, "1", new(""));
        await engine.StartAsync(large, "1", new(""));
        Assert.Contains("duplicate key", (await engine.WaitAsync(twice, "1").WaitAsync(Patience)).Reason, StringComparison.Ordinal);
        Assert.Contains(
            "the maximum is 1048576", (await engine.WaitAsync(large, "1").WaitAsync(Patience)).Reason,
            StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => engine.StartAsync(large, "2", new(new string('x', 1 << 20))));
        await Assert.ThrowsAsync<ArgumentException>(() => engine.WaitAsync(large, "2"));
        await Assert.ThrowsAsync<ArgumentException>(() => engine.StartAsync(large, "a/b", new("")));
    }

    // Goal: a step that ends while its instance stops is recorded, and nobody does it again.
    [Fact]
    public async Task What_ends_during_a_stop_is_not_done_again()
    {
        var isInside = new TaskCompletionSource();
        var goesOn = new TaskCompletionSource();
        Workflow<Text> slow = new Workflow<Text>("w").Step("s", async (text, _) =>
        {
            isInside.TrySetResult();
            await goesOn.Task;
            return text.And("done");
        });
        using var stop = new CancellationTokenSource();
        Task running = new WorkflowEngine(_client, slow).RunAsync(stop.Token);
        var engine = new WorkflowEngine(_client);
        await engine.StartAsync(slow, "1", new("begun"));
        await isInside.Task.WaitAsync(Patience);
        await stop.CancelAsync();
        goesOn.SetResult();
        await running.WaitAsync(Patience);
        Assert.Equal(RunStatus.Completed, (await engine.FindAsync(slow, "1"))!.Status);
    }

    private static StepAction<Text> Word(string word) => (text, _) => Task.FromResult(text.And(word));

    private void Run(params ReadOnlySpan<Workflow> workflows) => _running.Add(new WorkflowEngine(_client, workflows).RunAsync(_stop.Token));
}
