using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Workflows;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>Workflows that a host executes.</summary>
public sealed class HostedWorkflowTests(Members members)
{
    [Fact]
    public async Task The_host_executes_runs_and_logs_failures_retries_and_compensation()
    {
        Workflow<int> counting = new Workflow<int>("counting").Step("add", static (n, _) => Task.FromResult(n + 1));
        Workflow<int> failing = new Workflow<int>("failing").Step(
            "pay",
            static (_, _) => throw new IOException("closed"),
            static (n, step) => step.Attempt == 1 ? throw new IOException("still closed") : Task.FromResult(n),
            new StepOptions { Attempts = 2, FirstPause = TimeSpan.FromMilliseconds(1) });
        var log = new EventLog();
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddSingleton(members.Client).AddSingleton<ILogger<WorkflowEngine>>(log)
            .AddSingleton(new WorkflowOptions { Prefix = "hosted/" })
            .AddWorkflows(counting).AddWorkflow(_ => failing);
        using IHost host = builder.Build();
        using var deadline = new CancellationTokenSource(Eventually.Deadline);
        await host.StartAsync(deadline.Token);

        var engine = host.Services.GetRequiredService<WorkflowEngine>();
        await engine.StartAsync(counting, "1", 1, deadline.Token);
        await engine.StartAsync(failing, "1", 1, deadline.Token);
        Assert.Equal(2, (await engine.WaitAsync(counting, "1", deadline.Token)).State);
        WorkflowRun<int> run = await engine.WaitAsync(failing, "1", deadline.Token);
        await host.StopAsync(deadline.Token);

        Assert.NotNull(await members.Client.Kv.GetAsync("hosted/ended/failing/1", cancellationToken: deadline.Token));
        Assert.Contains("\"Status\":\"compensated\"", JsonSerializer.Serialize(run), StringComparison.Ordinal);
        Assert.Equal(RunStatus.Compensated, JsonSerializer.Deserialize<RunStatus>("3"));
        Assert.Equal(
            [
                "StepFailed closed", "RetryScheduled", "StepFailed closed", "RunCompensating",
                "CompensationFailed still closed", "RetryScheduled", "RunEnded",
            ],
            log.Events);
    }

    private sealed class EventLog : ILogger<WorkflowEngine>
    {
        public ConcurrentQueue<string> Events { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (formatter(state, exception).Contains("failing/1", StringComparison.Ordinal))
            {
                Events.Enqueue($"{eventId.Name} {exception?.Message}".Trim());
            }
        }
    }
}
