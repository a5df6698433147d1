using System.Text.Json.Nodes;
using Quorate.Core;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>
/// A service of fixed capacity, and its clients, during a burst of requests. Time advances in ticks, so the outcome
/// does not depend on the speed of the machine.
/// </summary>
/// <param name="backsOff">The clients delay their retries, and have a budget for them.</param>
/// <param name="refuses">The service refuses requests while its queue is full.</param>
internal sealed class BusyService(bool backsOff, bool refuses)
{
    /// <summary>The ticks in a second.</summary>
    public const int TicksPerSecond = 10;

    private const int Seconds = 12;
    private const int Capacity = 5; // Requests per tick, as are the next two.
    private const int UsualArrivals = 3;
    private const int BurstArrivals = 10;
    private const int BurstStart = 2 * TicksPerSecond;
    private const int BurstEnd = 4 * TicksPerSecond;
    private const int Timeout = TicksPerSecond;
    private const int MaxRetries = 3;
    private const int RequestsPerRetry = 10;
    private const int MaxQueued = 4 * Capacity;

    private readonly Prng _jitter = new(1);
    private readonly Queue<Attempt> _queue = [];
    private readonly PriorityQueue<int, int> _retries = new(); // The number of each retry, by its tick.
    private readonly (int Sent, int Succeeded, int Wait)[] _seconds = new (int, int, int)[Seconds];
    private int _tick;
    private int _requests;
    private int _retried;
    private int _wasted;

    /// <summary>True after the last tick.</summary>
    public bool IsOver => _tick == Seconds * TicksPerSecond;

    /// <summary>Runs one tick, and returns how many requests the service has worked on.</summary>
    public int Tick()
    {
        foreach (Attempt late in _queue.Where(one => _tick - one.Sent == Timeout)) { Retry(late.Number + 1); }
        while (_retries.TryPeek(out _, out int due) && due <= _tick) { Send(_retries.Dequeue()); }
        for (int i = _tick is >= BurstStart and < BurstEnd ? BurstArrivals : UsualArrivals; i > 0; i--)
        {
            _requests++;
            Send(0);
        }

        int served = Math.Min(Capacity, _queue.Count);
        ref (int Sent, int Succeeded, int Wait) second = ref _seconds[_tick / TicksPerSecond];
        for (int i = 0; i < served; i++)
        {
            int wait = _tick - _queue.Dequeue().Sent;
            second.Wait = Math.Max(second.Wait, wait + 1);
            if (wait < Timeout) { second.Succeeded++; }
            else { _wasted++; }
        }

        _tick++;
        return served;
    }

    /// <summary>Returns the lesson's facts, whose names end with the suffix.</summary>
    public JsonObject ToFacts(string suffix) => new()
    {
        ["requests"] = _requests,
        ["capacity"] = Capacity * TicksPerSecond,
        [$"succeeded{suffix}"] = _seconds.Sum(static one => one.Succeeded),
        [$"wasted{suffix}"] = _wasted,
        [$"lastRate{suffix}"] = _seconds[^1].Sent,
        [$"lastSucceeded{suffix}"] = _seconds[^1].Succeeded,
        [$"latency{suffix}"] = SecondsOf(_seconds.Max(static one => one.Wait)),
        [$"seconds{suffix}"] = new JsonArray(
            [.. _seconds.Select(static one => new JsonArray(one.Sent, one.Succeeded, SecondsOf(one.Wait)))]),
    };

    private static double SecondsOf(int ticks) => (double)ticks / TicksPerSecond;

    private void Send(int number)
    {
        _seconds[_tick / TicksPerSecond].Sent++;
        if (refuses && _queue.Count >= MaxQueued) { Retry(number + 1); }
        else { _queue.Enqueue(new(_tick, number)); }
    }

    private void Retry(int number)
    {
        if (number > MaxRetries || (backsOff && _retried >= _requests / RequestsPerRetry)) { return; }
        _retried++;
        _retries.Enqueue(number, backsOff ? _tick + 1 + _jitter.Below(Timeout << number) : _tick);
    }

    // The number is 0 for the first attempt of a request.
    private readonly record struct Attempt(int Sent, int Number);
}
