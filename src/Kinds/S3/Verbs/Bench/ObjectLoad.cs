using System.Diagnostics;
using Quorate.Bench;
using Quorate.Cli;

namespace Quorate.S3.Verbs.Bench;

/// <summary>What <c>quorate s3 bench</c> sends, and with which access key.</summary>
internal sealed record LoadPlan(
    Uri[] Endpoints, string Bucket, bool IsPut, int Size, int Clients, TimeSpan Duration, string Region, string KeyId,
    string Secret);

/// <summary>A closed loop: each client is a thread with one connection, which sends one request at a time.</summary>
internal static class ObjectLoad
{
    private const int MaxReadKeys = 16; // For each client.
    private const int ReadBytes = 8 * 1024 * 1024;
    private const int StampDistance = 64 * 1024;

    /// <summary>Runs the load, and returns the latencies in microseconds. The first failed request ends it.</summary>
    public static async Task<(Histogram Latencies, TimeSpan Elapsed)> RunAsync(LoadPlan plan, CancellationToken stop)
    {
        using (var connection = new LoadConnection(plan.Endpoints[0], plan))
        {
            (int status, _, string error) = connection.Send("PUT", $"/{plan.Bucket}", []);
            if (status is not (200 or 409)) { throw Refusal("creating the bucket", status, error); }
        }

        string prefix = $"/{plan.Bucket}/{Random.Shared.NextInt64():x16}";
        long began = 0;
        using var ready = new Barrier(plan.Clients, _ => began = Stopwatch.GetTimestamp());
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Histogram Run(int client)
        {
            try
            {
                using var connection = new LoadConnection(plan.Endpoints[client % plan.Endpoints.Length], plan);
                return Measure(plan, connection, $"{prefix}/{client}", ready, failed.Token);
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

    private static Histogram Measure(
        LoadPlan plan, LoadConnection connection, string prefix, Barrier ready, CancellationToken stop)
    {
        byte[] body = new byte[plan.Size];
        Random.Shared.NextBytes(body);
        int keys = plan.IsPut ? 0 : Math.Clamp(ReadBytes / Math.Max(1, plan.Size), 1, MaxReadKeys);
        for (int key = 0; key < keys; key++) { Put(connection, $"{prefix}/{key}", body); }
        ready.SignalAndWait(stop);

        var latencies = new Histogram();
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < plan.Duration;)
        {
            stop.ThrowIfCancellationRequested();
            long sent = Stopwatch.GetTimestamp();
            if (plan.IsPut) { Put(connection, $"{prefix}/{latencies.Count}", body); }
            else { Get(connection, $"{prefix}/{latencies.Count % keys}", plan.Size); }
            latencies.Record((long)Stopwatch.GetElapsedTime(sent).TotalMicroseconds);
        }

        return latencies;
    }

    private static void Put(LoadConnection connection, string path, byte[] body)
    {
        // Some servers store equal blocks once, so no two bodies share one.
        for (int at = 0; at + sizeof(long) <= body.Length; at += StampDistance)
        {
            Random.Shared.NextBytes(body.AsSpan(at, sizeof(long)));
        }

        (int status, _, string error) = connection.Send("PUT", path, body);
        if (status != 200) { throw Refusal($"PUT {path}", status, error); }
    }

    private static void Get(LoadConnection connection, string path, int size)
    {
        (int status, long length, string error) = connection.Send("GET", path, []);
        if (status != 200) { throw Refusal($"GET {path}", status, error); }
        if (length != size) { throw new IOException($"GET {path} returned {length} bytes instead of {size}"); }
    }

    private static IOException Refusal(string request, int status, string error) =>
        new($"{request} failed with status {status}: {TerminalText.Clean(error)}");
}
