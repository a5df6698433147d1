using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Writes one history of a run, as its clients go on. Any thread.</summary>
internal sealed class Recorder : IDisposable
{
    private readonly HistoryWriter _writer;
    private readonly RunClock _clock;
    private readonly Lock _lock = new();
    private readonly int[] _counts = new int[4];
    private bool _isClosed;

    /// <summary>Begins a file.</summary>
    /// <param name="path">Where.</param>
    /// <param name="model">The model to judge it by.</param>
    /// <param name="about">What a reader should know of the run.</param>
    /// <param name="clock">The run's clock.</param>
    public Recorder(string path, string model, JsonObject about, RunClock clock)
    {
        Path = path;
        Model = model;
        _clock = clock;
        _writer = new HistoryWriter(new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read, 1 << 16), model, about);
    }

    public string Path { get; }

    public string Name => System.IO.Path.GetFileNameWithoutExtension(Path);

    public string Model { get; }

    /// <summary>Lines of this type that clients have written so far.</summary>
    public int Count(HistoryEventType type) => Volatile.Read(ref _counts[(int)type]);

    /// <summary>A client asks, or has heard, now.</summary>
    public void Write(
        int process, HistoryEventType type, string function, string? key = null, JsonNode? value = null, bool applied = true,
        params ReadOnlySpan<(string Name, JsonNode? Value)> more)
    {
        // The clock is read inside, so that the lines are in its order.
        lock (_lock) { Write(HistoryEvent.Create(process, type, function, _clock.Micros, key, value, applied, more)); }
    }

    /// <summary>Writes a line that has its time. A library's late callback finds the history closed.</summary>
    public void Write(HistoryEvent line)
    {
        lock (_lock)
        {
            if (_isClosed) { return; }
            if (!line.IsFault) { _counts[(int)line.Type]++; }
            _writer.Write(line);
        }
    }

    /// <summary>Returns what its model finds wrong, or null. Call it after <see cref="Dispose"/>.</summary>
    public string? Judge()
    {
        using FileStream file = File.OpenRead(Path);
        Verdict verdict = Models.Find(Model)!.Check(HistoryReader.Read(file), new CheckOptions());
        return verdict.IsLegal ? null : $"{Name}: {verdict.Explanation}";
    }

    public void Dispose()
    {
        lock (_lock)
        {
            if (!_isClosed) { _writer.Dispose(); }
            _isClosed = true;
        }
    }
}
