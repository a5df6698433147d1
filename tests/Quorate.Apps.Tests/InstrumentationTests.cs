using System.Collections.Concurrent;
using System.Diagnostics;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Quorate.Client;
using Quorate.Workflows;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>Quorate.OpenTelemetry, with the OpenTelemetry SDK.</summary>
[Trait("Category", "Long")]
public sealed class InstrumentationTests
{
    [Fact]
    public async Task Calls_and_workflow_steps_are_exported()
    {
        var spans = new Collector<Activity>(static span => span.Source.Name);
        var metrics = new Collector<Metric>(static metric => metric.MeterName);
        using TracerProvider tracing = Sdk.CreateTracerProviderBuilder().AddQuorateInstrumentation()
            .AddProcessor(new SimpleActivityExportProcessor(spans)).Build();
        using MeterProvider meters = Sdk.CreateMeterProviderBuilder().AddQuorateInstrumentation()
            .AddReader(new BaseExportingMetricReader(metrics)).Build();
        using var cluster = ClusterProcesses.StartReady(1);
        using var client = new QuorateClient(cluster.Servers[0].Endpoint.ToString());
        using var stop = new CancellationTokenSource(Eventually.Deadline);

        Workflow<int> workflow = new Workflow<int>("count").Step("add", static (n, _) => Task.FromResult(n + 1));
        var engine = new WorkflowEngine(client, workflow);
        Task running = engine.RunAsync(stop.Token);
        await engine.StartAsync(workflow, "1", 0, stop.Token);
        await engine.WaitAsync(workflow, "1", stop.Token);
        await stop.CancelAsync();
        await running;

        meters.ForceFlush();
        Assert.Equal([QuorateTelemetry.Name, WorkflowTelemetry.Name], spans.Names.Distinct().Order());
        Assert.Contains(QuorateTelemetry.Name, metrics.Names);
    }

    private sealed class Collector<T>(Func<T, string> nameOf) : BaseExporter<T>
        where T : class
    {
        public ConcurrentQueue<string> Names { get; } = [];

        public override ExportResult Export(in Batch<T> batch)
        {
            foreach (T item in batch) { Names.Enqueue(nameOf(item)); }
            return ExportResult.Success;
        }
    }
}
