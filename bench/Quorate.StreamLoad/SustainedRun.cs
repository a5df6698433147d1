using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Quorate.Bench;

namespace Quorate.StreamLoad;

/// <summary>A long write load, in which each client has one thread, one connection and one request in flight.</summary>
/// <param name="open">Connects the client with the given number.</param>
/// <param name="clients">The number of clients.</param>
/// <param name="duration">How long the clients start requests.</param>
/// <param name="rate">The writes per second of an open loop, or 0 for a closed loop.</param>
internal sealed class SustainedRun(Func<int, StreamPeer> open, int clients, TimeSpan duration, double rate)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(10);

    // A client gives up if a request still fails, or has not started, this long after it was due.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Histogram _microseconds = new();
    private readonly long[] _seconds = new long[(int)Math.Ceiling(duration.TotalSeconds)];
    private readonly TimeSpan _minute = TimeSpan.FromSeconds(Math.Min(60, duration.TotalSeconds / 2));
    private long _began;
    private long _writes;
    private long _firstMinute;
    private long _lastMinute;
    private long _errors;
    private string? _firstError;
    private TimeSpan _lastAcknowledged;
    private TimeSpan _stall;
    private TimeSpan _stallBegan;
    private volatile string? _failure;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_began);

    /// <summary>Runs the load, prints its result as JSON, and returns the exit code.</summary>
    public int Run()
    {
        var peers = new StreamPeer[clients];
        try
        {
            using (StreamPeer first = open(0)) { first.Prepare(clients); }
            for (int client = 0; client < clients; client++) { peers[client] = Connect(client); }
        }
        catch (Exception e) when (IsRequestError(e))
        {
            return Fail(e.Message);
        }

        Thread[] threads = [.. peers.Select((peer, client) => new Thread(() => RunClient(peer, client)))];
        _began = Stopwatch.GetTimestamp();
        foreach (Thread thread in threads) { thread.Start(); }
        foreach (Thread thread in threads) { thread.Join(); }
        if (_failure is { } failure) { return Fail(failure); }
        Console.WriteLine(Result().ToJsonString());
        return 0;
    }

    private static bool IsRequestError(Exception e) => e is IOException or SocketException or InvalidDataException;

    private static int Fail(string reason)
    {
        Console.Error.WriteLine($"The load failed: {reason}");
        return 1;
    }

    private StreamPeer Connect(int client)
    {
        StreamPeer peer = open(client);
        try
        {
            peer.Begin();
            return peer;
        }
        catch
        {
            peer.Dispose();
            throw;
        }
    }

    private void RunClient(StreamPeer first, int client)
    {
        StreamPeer? peer = first;
        for (long request = client; _failure is null; request += clients)
        {
            TimeSpan due = rate > 0 ? TimeSpan.FromSeconds(request * first.WritesPerStep / rate) : Now;
            if (due >= duration) { break; }

            // A sleep has whole milliseconds, so a request may start early. A late one counts from when it was due.
            if ((int)(due - Now).TotalMilliseconds is > 0 and int pause) { Thread.Sleep(pause); }
            Write(ref peer, client, TimeSpan.FromTicks(Math.Min(due.Ticks, Now.Ticks)));
        }

        peer?.Dispose();
    }

    // A failed request is repeated on a new connection, and its latency includes all attempts.
    private void Write(ref StreamPeer? peer, int client, TimeSpan start)
    {
        string reason = "the server does not keep up with the rate";
        while (Now - start < MaxDelay)
        {
            try
            {
                peer ??= Connect(client);
                Record(start, peer.Step());
                return;
            }
            catch (Exception e) when (IsRequestError(e))
            {
                peer?.Dispose();
                (peer, reason) = (null, e.Message);
                lock (_lock) { (_errors, _firstError) = (_errors + 1, _firstError ?? reason); }
                Thread.Sleep(RetryPause);
            }
        }

        _failure = reason;
    }

    private void Record(TimeSpan start, int writes)
    {
        lock (_lock)
        {
            TimeSpan now = Now;
            _microseconds.Record((long)(now - start).TotalMicroseconds);
            if (now - _lastAcknowledged > _stall)
            {
                (_stall, _stallBegan) = (now - _lastAcknowledged, _lastAcknowledged);
            }

            _lastAcknowledged = now;
            if (now >= duration) { return; }
            _writes += writes;
            _seconds[(int)now.TotalSeconds] += writes;
            if (now < _minute) { _firstMinute += writes; }
            if (now >= duration - _minute) { _lastMinute += writes; }
        }
    }

    private JsonObject Result() => new()
    {
        ["writes"] = _writes,
        ["per_second"] = _writes / duration.TotalSeconds,
        ["first_minute_per_second"] = _firstMinute / _minute.TotalSeconds,
        ["last_minute_per_second"] = _lastMinute / _minute.TotalSeconds,
        ["p50_ms"] = _microseconds.Percentile(0.5) / 1e3,
        ["p99_ms"] = _microseconds.Percentile(0.99) / 1e3,
        ["p999_ms"] = _microseconds.Percentile(0.999) / 1e3,
        ["max_ms"] = _microseconds.Max / 1e3,
        ["stall_ms"] = _stall.TotalMilliseconds,
        ["stall_at_second"] = _stallBegan.TotalSeconds,
        ["errors"] = _errors,
        ["first_error"] = _firstError,
        ["each_second"] = new JsonArray([.. _seconds.Select(static count => JsonValue.Create(count))]),
    };
}
