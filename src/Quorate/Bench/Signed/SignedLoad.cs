using System.Diagnostics;
using Quorate.Cli;

namespace Quorate.Bench.Signed;

/// <summary>What a <see cref="SignedLoad"/> sends, and with which access key.</summary>
internal sealed record LoadPlan(
    Uri[] Endpoints, string Container, bool IsPut, int Size, int Clients, TimeSpan Duration, string Service,
    string Region, string KeyId, string Secret);

/// <summary>A closed loop: each client is a thread with one connection, which sends one request at a time.</summary>
internal abstract class SignedLoad(LoadPlan plan)
{
    /// <summary>The plan.</summary>
    protected LoadPlan Plan => plan;

    /// <summary>Runs the load, and returns the latencies in microseconds. The first failed request ends it.</summary>
    public async Task<(Histogram Latencies, TimeSpan Elapsed)> RunAsync(CancellationToken stop)
    {
        using (var connection = new LoadConnection(plan.Endpoints[0], plan)) { CreateContainer(connection); }
        long began = 0;
        using var ready = new Barrier(plan.Clients, _ => began = Stopwatch.GetTimestamp());
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Histogram Run(int client)
        {
            try
            {
                using var connection = new LoadConnection(plan.Endpoints[client % plan.Endpoints.Length], plan);
                return Measure(PrepareClient(connection, client), ready, failed.Token);
            }
            catch
            {
                failed.Cancel();
                throw;
            }
        }

        Histogram[] all = await Task.WhenAll(Enumerable.Range(0, plan.Clients).Select(client => Task.Factory.StartNew(
            () => Run(client), failed.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        return (Histogram.Of(all), Stopwatch.GetElapsedTime(began));
    }

    /// <summary>Returns the exception for a failed request.</summary>
    protected static IOException Refusal(string request, int status, string error) =>
        new($"{request} failed with status {status}: {TerminalText.Clean(error)}"
            + (status is 404 or 405 ? " (check that --endpoints names the port of this API)" : ""));

    /// <summary>Creates the container unless it exists.</summary>
    protected abstract void CreateContainer(LoadConnection connection);

    /// <summary>Writes what a client will read, and returns what sends its request with a given number.</summary>
    protected abstract Action<long> PrepareClient(LoadConnection connection, int client);

    private Histogram Measure(Action<long> send, Barrier ready, CancellationToken stop)
    {
        ready.SignalAndWait(stop);
        var latencies = new Histogram();
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < plan.Duration;)
        {
            stop.ThrowIfCancellationRequested();
            long sent = Stopwatch.GetTimestamp();
            send(latencies.Count);
            latencies.Record((long)Stopwatch.GetElapsedTime(sent).TotalMicroseconds);
        }

        return latencies;
    }
}
