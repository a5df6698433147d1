using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>The one clock of a run.</summary>
internal sealed class RunClock
{
    /// <summary>When the run began, by the system's monotonic clock, in nanoseconds: programs in other languages read that, too.</summary>
    public long Begin { get; } = Stopwatch.GetTimestamp();

    /// <summary>Microseconds since then.</summary>
    public long Micros => Stopwatch.GetElapsedTime(Begin).Ticks / TimeSpan.TicksPerMicrosecond;
}

/// <summary>The histories of a run, with their clock and their process numbers. Thread-safe.</summary>
internal sealed class Journal : IDisposable
{
    private readonly string _directory;
    private readonly JsonObject _about;
    private readonly ConcurrentQueue<Recorder> _histories = [];
    private int _processes;

    /// <summary>Begins the two histories of etcd's clients.</summary>
    public Journal(string directory, JsonObject about)
    {
        (_directory, _about) = (directory, about);
        Strikes = new Strikes(Clock);
        Store = Open("etcd", "etcd");
        Registers = Open("register", "register");
    }

    public RunClock Clock { get; } = new();

    /// <summary>Every request and answer of every client, in the words of the model etcd.</summary>
    public Recorder Store { get; }

    /// <summary>Reads, writes and compare-and-sets of registers.</summary>
    public Recorder Registers { get; }

    /// <summary>Which faults had an effect.</summary>
    public Strikes Strikes { get; }

    /// <summary>The responses to etcd's clients so far.</summary>
    public int Acknowledged => Store.Count(HistoryEventType.Ok);

    /// <summary>A number for a client that begins, or goes on after an unknown outcome.</summary>
    public int NewProcess() => Interlocked.Increment(ref _processes) - 1;

    /// <summary>Begins a further history.</summary>
    public Recorder Open(string name, string model)
    {
        var history = new Recorder(Path.Combine(_directory, name + ".jsonl"), model, _about, Clock);
        _histories.Enqueue(history);
        return history;
    }

    /// <summary>A fault begins or ends.</summary>
    public void Fault(string what, string detail)
    {
        foreach (Recorder history in _histories) { history.Write(-1, HistoryEventType.Info, what, value: detail); }
    }

    public void Dispose()
    {
        foreach (Recorder history in _histories) { history.Dispose(); }
    }
}
