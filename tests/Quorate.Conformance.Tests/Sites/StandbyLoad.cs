using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Xunit;
using Xunit.Sdk;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>
/// Writers that each raise their own counter in the keyspaces left and right, in one transaction. The two counters
/// differ if a transaction is half applied, and their value shows how many are lost.
/// </summary>
internal sealed class StandbyLoad : IDisposable
{
    private const int MaxCommits = 100_000;

    private readonly HttpClient _http;
    private readonly CancellationTokenSource _stop = new();
    private readonly (string Key, ConcurrentQueue<Commit> Commits)[] _writers;
    private readonly Task _running;
    private int _failures;

    public StandbyLoad(HttpClient http, int writers, string name, string[] urls)
    {
        _http = http;
        _writers = [.. Enumerable.Range(0, writers).Select(one => ($"{name}-{one}", new ConcurrentQueue<Commit>()))];
        _running = Task.WhenAll(_writers.Select((one, i) => WriteAsync(urls[i % urls.Length], one.Key, one.Commits)));
    }

    public int Acknowledged => _writers.Sum(static writer => writer.Commits.Count);

    /// <summary>The transactions that were refused, or whose outcome is unknown.</summary>
    public int Failures => _failures;

    /// <summary>Adds an amount to both counters of a key, and returns their value.</summary>
    public static async Task<long> CommitAsync(
        HttpClient http, string url, string key, int amount, CancellationToken stop = default)
    {
        string add = $$""" "then": [["INCRBY", "{{key}}", "{{amount}}"]] """;
        using var body = new StringContent(
            $$"""{"parts": [{"keyspace": "left", {{add}} }, {"keyspace": "right", {{add}} }]}""");
        using HttpResponseMessage response = await http.PostAsync(new Uri($"{url}/v1/transactions"), body, stop);
        string answer = await response.Content.ReadAsStringAsync(stop);
        Assert.True(response.IsSuccessStatusCode, answer);
        JsonArray parts = JsonNode.Parse(answer)!["parts"]!.AsArray();
        long[] values = [.. parts.Select(static part => (long)part!["results"]![0]!)];
        return values[0] == values[1]
            ? values[0]
            : throw new InvalidDataException($"A transaction on {key} is half applied: {answer}");
    }

    /// <summary>The times of all acknowledged transactions, the shortest first.</summary>
    public TimeSpan[] Latencies() =>
        [.. _writers.SelectMany(static writer => writer.Commits).Select(static commit => commit.Took).Order()];

    /// <summary>Waits until each writer has committed so many more transactions.</summary>
    public async Task AwaitCommitsAsync(int count)
    {
        int[] before = [.. _writers.Select(static writer => writer.Commits.Count)];
        await Eventually.TrueAsync(() =>
            _running.IsCompleted || _writers.Zip(before).All(pair => pair.First.Commits.Count >= pair.Second + count));
        if (_running.IsCompleted) { await _running; }
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }

    /// <summary>The acknowledged transactions that a member lacks, and the time that they span.</summary>
    public async Task<(long Count, TimeSpan Window)> LossAsync(string url)
    {
        List<Commit> lost = [];
        foreach ((string key, ConcurrentQueue<Commit> commits) in _writers)
        {
            long value = 0;
            await Eventually.HoldsAsync(async () => value = await CommitAsync(_http, url, key, amount: 0));
            Assert.True(value > 0, $"All transactions on {key} are lost.");
            lost.AddRange(commits.Where(commit => commit.Value > value));

            // A value that was acknowledged twice was lost in between.
            Assert.Distinct(commits.Select(static commit => commit.Value));
        }

        long at = _writers.SelectMany(static writer => writer.Commits).Max(static commit => commit.At);
        return (lost.Count, lost.Select(commit => Stopwatch.GetElapsedTime(commit.At, at)).DefaultIfEmpty().Max());
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task WriteAsync(string url, string key, ConcurrentQueue<Commit> commits)
    {
        CancellationToken stop = _stop.Token;
        for (int i = 0; i < MaxCommits && !stop.IsCancellationRequested; i++)
        {
            long start = Stopwatch.GetTimestamp();
            try
            {
                long value = await CommitAsync(_http, url, key, amount: 1, stop);
                commits.Enqueue(new(value, Stopwatch.GetTimestamp(), Stopwatch.GetElapsedTime(start)));
            }
            catch (Exception e) when (e is HttpRequestException or SocketException or TrueException
                or OperationCanceledException)
            {
                if (stop.IsCancellationRequested) { return; }
                Interlocked.Increment(ref _failures);
                await RealTime.PassAsync(50);
            }
        }
    }

    private sealed record Commit(long Value, long At, TimeSpan Took);
}
