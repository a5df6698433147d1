using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Health;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>How background tasks are restarted and reported.</summary>
[ExpectsErrors("task-failed")]
public sealed class SupervisorTests
{
    private readonly FakeTime _time = new();
    private readonly RecordingLog _log = new();

    [Fact]
    public async Task A_task_is_restarted_after_growing_pauses_and_recovers()
    {
        const int Failures = 12;
        using var supervisor = new Supervisor(_log, _time);
        var starts = new List<TimeSpan>();
        Task running = supervisor.RunAsync(
            "task",
            () =>
            {
                starts.Add(_time.Now);
                return starts.Count > Failures ? Task.CompletedTask : throw new InsufficientMemoryException();
            },
            TestContext.Current.CancellationToken);
        TimeSpan[] pauses =
        [
            .. Enumerable.Range(0, Failures).Select(static i => Supervisor.MinBackoff * (1 << i))
                .Select(static pause => pause < Supervisor.MaxBackoff ? pause : Supervisor.MaxBackoff),
        ];
        foreach (TimeSpan pause in pauses)
        {
            await Eventually.TrueAsync(() => _time.Timers == 1);
            _time.Advance(pause / 2);
            Assert.Equal(1, _time.Timers);
            _time.Advance(pause / 2);
        }

        await running.WaitAsync(Eventually.Deadline, TestContext.Current.CancellationToken);
        Assert.Equal(pauses, starts.Zip(starts.Skip(1), static (before, after) => after - before));
        Assert.Equal(
            [new("task", Failures, nameof(InsufficientMemoryException), IsFailing: true)], supervisor.Failures);
        Assert.Contains(nameof(InsufficientMemoryException), _log.Lines.First(), StringComparison.Ordinal);
        _time.Advance(Supervisor.RecoveryPeriod);
        Assert.False(supervisor.Failures[0].IsFailing);
        Assert.Equal(Supervisor.MinBackoff, supervisor.Report("task", new IOException()));
    }

    [Fact]
    public async Task A_cancellation_is_a_failure_unless_the_task_was_stopped()
    {
        using var supervisor = new Supervisor(_log, _time);
        using var stop = new CancellationTokenSource();
        Task stopped =
            supervisor.RunAsync("stopped", () => new TaskCompletionSource().Task.WaitAsync(stop.Token), stop.Token);
        Task timedOut =
            supervisor.RunAsync("timed-out", static () => throw new OperationCanceledException(), stop.Token);
        await stop.CancelAsync();
        await Task.WhenAll(stopped, timedOut);
        Assert.Equal("timed-out", Assert.Single(supervisor.Failures).Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [ExpectsErrors("fatal")]
    public async Task A_call_that_the_end_of_the_node_cancels_is_not_a_failure(bool isFatal)
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        if (isFatal) { _ = node.CallAsync<bool>(static _ => throw new InvalidOperationException("planted")); }
        await (isFatal ? node.Fatal : node.StopAsync()).WaitAsync(Eventually.Deadline);

        Task watch = node.Supervisor.RunAsync("watch", () => node.LearnDeclaredLostAsync(node.Node, []));
        Assert.Empty(node.Supervisor.Failures);
        await watch.WaitAsync(Eventually.Deadline);

        await node.Supervisor.RunAsync("defect", static () => throw new IOException()).WaitAsync(Eventually.Deadline);
        Assert.Equal("defect", Assert.Single(node.Supervisor.Failures).Name);
    }

    [Fact]
    public async Task A_periodic_action_continues_after_a_failure()
    {
        using var supervisor = new Supervisor(_log, _time);
        int calls = 0;
        using IDisposable timer = supervisor.Every("timer", TimeSpan.FromSeconds(1), () =>
        {
            if (Interlocked.Increment(ref calls) == 1) { throw new IOException(); }
        });
        await Eventually.TrueAsync(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return Volatile.Read(ref calls) >= 3;
        });
        Assert.Equal(1, _log.Count("task-failed"));
    }
}
