using System.Collections.Concurrent;
using System.Globalization;
using Quorate.Client;
using Quorate.Workflows;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Instances that die at any point of a run: whoever comes after them brings it to its end, and every effect is there once or not at all.</summary>
[Trait("Category", "Long")]
public sealed class WorkflowCrashTests : IDisposable
{
    private static readonly TimeSpan Patience = Eventually.Deadline;

    // Instances that have died try for some seconds to write down what they did, which does not get out. Nobody waits for each of them.
    private readonly ConcurrentBag<Task> _dead = [];
    private readonly ClusterProcesses _cluster = Members.Start(Members.Ours, 1);

    public void Dispose() => _cluster.Dispose();

    // Goal: no point between two writes, or around an effect, at which a death leaves a run half done or does anything twice.
    // Method: a run without a death counts the points; then one run for each of them, whose second instance dies too, each time elsewhere.
    [Theory]
    [InlineData("order", RunStatus.Completed)]
    [InlineData("refused", RunStatus.Compensated)]
    public async Task Runs_end_whole_whenever_instances_die(string id, RunStatus end)
    {
        int points = await RunAsync($"{id}-0", end);
        Assert.True(points > 12, $"only {points} points: the test kills too little");
        await Parallel.ForEachAsync(
            Enumerable.Range(1, points),
            new ParallelOptions { MaxDegreeOfParallelism = 6 },
            async (point, _) => await RunAsync($"{id}-{point}", end, point, 1 + (point * 7 % points)));
        await Task.WhenAll(_dead).WaitAsync(Patience);
    }

    // Gives the number of points that the last instance has passed: 16, or fewer if the end is seen before its last one, or the pause is over before it is written.
    private async Task<int> RunAsync(string id, RunStatus end, params int[] deaths)
    {
        var outside = new Outside();
        var options = new WorkflowOptions { Prefix = $"{id}/" };
        using QuorateClient client = _cluster.Client();
        var observer = new WorkflowEngine(client, options);
        await client.Kv.PutAsync($"stock/{id}", "10");
        await observer.StartAsync(Order(outside, client, new Lifeline()), id, new("begun"));
        Task<WorkflowRun<Text>> ended = observer.WaitAsync(Order(outside, client, new Lifeline()), id).WaitAsync(Patience);

        var lives = new List<(Lifeline Life, CancellationTokenSource Stop, Task Running, QuorateClient Client)>();
        int passed = 0;
        foreach (int death in deaths.Append(int.MaxValue))
        {
            var life = new Lifeline(death);
            QuorateClient own = life.Client(_cluster.Servers[0].Endpoint);
            var stop = new CancellationTokenSource();
            lives.Add((life, stop, new WorkflowEngine(own, options, Order(outside, own, life)).RunAsync(stop.Token), own));
            await Task.WhenAny(life.Death, ended);
            passed = life.Passed;
            if (ended.IsCompleted) { break; }

            // Its lease's time is up.
            foreach (KeyValue instance in (await client.Kv.RangeAsync(KeyRange.Prefix($"{id}/instances/"))).Items) { await client.Leases.RevokeAsync(instance.LeaseId); }
        }

        WorkflowRun<Text> run = await ended;
        foreach ((Lifeline life, CancellationTokenSource stop, Task running, QuorateClient own) in lives)
        {
            Task ending = EndAsync(stop, running, own);
            if (life.Death.IsCompleted) { _dead.Add(ending); }
            else { await ending; }
        }

        string trace = $"{id}, deaths at {string.Join(", ", deaths)}: {run.Status}, {run.Reason}, in force: {string.Join(' ', outside.InForce)}";
        string[] keys = [$"orders/{id}/pay", $"orders/{id}/ship"];
        Assert.True(run.Status == end, trace);
        Assert.True(outside.Keys.SequenceEqual(keys), trace);
        Assert.True(outside.InForce.SequenceEqual(end == RunStatus.Completed ? keys : []), trace);
        string stock = (await client.Kv.GetAsync($"stock/{id}"))!.Value.ToString();
        Assert.True(stock == (end == RunStatus.Completed ? "9" : "10"), $"{trace}; stock {stock}");
        Assert.Equal(end == RunStatus.Completed ? "begun paid reserved shipped" : "begun paid reserved not-shipped back-in-stock refunded", run.State.Value);
        return passed;
    }

    private static async Task EndAsync(CancellationTokenSource stop, Task running, QuorateClient client)
    {
        await stop.CancelAsync();
        await running.WaitAsync(Patience);
        client.Dispose();
        stop.Dispose();
    }

    // An effect outside that fails at first, one in the cluster, a pause, and one outside that may be refused when it has happened already.
    private static Workflow<Text> Order(Outside outside, QuorateClient client, Lifeline life) => new Workflow<Text>("orders")
        .Step(
            "pay",
            async (text, step) =>
            {
                if (step.Attempt == 1) { throw new TimeoutException("the bank does not answer"); }
                await life.AroundAsync(() => outside.Do(step.Key), step.Stop);
                return text.And("paid");
            },
            async (text, step) =>
            {
                await life.AroundAsync(() => outside.TakeBack(step.ActionKey), step.Stop);
                return text.And("refunded");
            },
            new StepOptions { FirstPause = TimeSpan.FromMilliseconds(1) })
        .Step("reserve", (text, step) => ChangeStockAsync(client, text.And("reserved"), step, -1), (text, step) => ChangeStockAsync(client, text.And("back-in-stock"), step, 1))
        .Wait("time to cancel", TimeSpan.FromMilliseconds(5))
        .Step(
            "ship",
            async (text, step) =>
            {
                await life.AroundAsync(() => outside.Do(step.Key), step.Stop);
                return step.RunId.StartsWith("refused", StringComparison.Ordinal) ? throw new RunAbortedException("no such address") : text.And("shipped");
            },
            async (text, step) =>
            {
                await life.AroundAsync(() => outside.TakeBack(step.ActionKey), step.Stop);
                return text.And("not-shipped");
            });

    private static async Task<Text> ChangeStockAsync(QuorateClient client, Text text, StepContext step, int change)
    {
        KeyValue stock = (await client.Kv.GetAsync($"stock/{step.RunId}", cancellationToken: step.Stop))!;
        int left = int.Parse(stock.Value.ToString(), CultureInfo.InvariantCulture) + change;
        step.If(Compare.ModRevision(stock.Key, Relation.Equal, stock.ModRevision));
        step.Then(Op.Put(stock.Key, left.ToString(CultureInfo.InvariantCulture)));
        return text;
    }
}

/// <summary>A state that tells which steps it went through.</summary>
internal sealed record Text(string Value)
{
    public Text And(string word) => new($"{Value} {word}");
}
