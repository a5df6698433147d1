using System.Diagnostics;
using BenchmarkDotNet.Attributes;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Replication;

namespace Quorate.Benchmarks;

/// <summary>What each request pays for it that a slow one can tell where its time went. A put takes 23 us of CPU (src/Quorate.Node/Costs.md).</summary>
public class StampBenchmarks
{
    private const int Together = 64; // Requests in a turn of the loop, as with 64 clients.

    private readonly CallMeter _meter = new("put");
    private readonly TurnTimes _times = new();
    private readonly SlowRequests _slow = new();
    private ulong _entry;

    /// <summary>The door's count, with its time.</summary>
    [Benchmark]
    public TimeSpan Meter() => _meter.End(CallOutcome.Ok, CallMeter.Begin());

    /// <summary>The stamps of a lone request: it comes in one turn, and its entry is durable in another.</summary>
    [Benchmark]
    public RequestTimes? Alone() => Turns(requests: 1);

    /// <summary>The stamps of 64 requests that come together.</summary>
    [Benchmark(OperationsPerInvoke = Together)]
    public RequestTimes? With63Others() => Turns(Together);

    /// <summary>What a follower does besides, for those who trace: it stamps when it has applied.</summary>
    [Benchmark]
    public void Applied()
    {
        _times.BeginTurn();
        _entry++;
        _times.Progressed(ShardId.First, new(_entry), new(_entry), new(_entry));
        _times.Applied(ShardId.First, new(_entry));
        _times.Published();
    }

    /// <summary>The times of a request that is told all, since somebody traces.</summary>
    [Benchmark]
    public RequestTimes? Told()
    {
        _times.RecordsAllRequests = true;
        RequestTimes? times = Turns(requests: 1);
        _times.RecordsAllRequests = false;
        return times;
    }

    /// <summary>A slow one, which is kept.</summary>
    [Benchmark]
    public void Slow()
    {
        _times.BeginTurn();
        RequestTimes? times = _times.TimesOf(ShardId.First, new(_entry), RequestOutcome.Unknown, Stopwatch.GetTimestamp(), _times.TurnStart);
        _slow.TryEnter();
        _slow.Recent.Add(new SlowRequest("etcd", "KV/Put", [], RequestTimes.SlowThreshold, "ok", "", "", times));
    }

    private RequestTimes? Turns(int requests)
    {
        long asked = 0;
        for (int i = 0; i < requests; i++) { asked = Stopwatch.GetTimestamp(); }
        _times.BeginTurn();
        _entry++;
        _times.Progressed(ShardId.First, new(_entry), new(_entry - 1), new(_entry - 1));
        long taken = _times.TurnStart;
        _times.BeginTurn();
        _times.Progressed(ShardId.First, new(_entry), new(_entry), new(_entry));
        RequestTimes? times = null;
        for (int i = 0; i < requests; i++) { times = _times.TimesOf(ShardId.First, new(_entry), RequestOutcome.Done, asked, taken); }
        _times.Published();
        return times;
    }
}
