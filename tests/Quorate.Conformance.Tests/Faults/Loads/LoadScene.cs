using System.Collections.Concurrent;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>A bug that the suite plants between its clients and the servers.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>Writes go to another key, topic or queue than the client has named.</summary>
    Misdirects,

    /// <summary>Writes are sent twice.</summary>
    Repeats,

    /// <summary>Reads of etcd return the version before the current one.</summary>
    ReadsStale,
}

/// <summary>What the loads of a round share. Thread-safe.</summary>
internal sealed class LoadScene(FaultCluster cluster, Journal journal) : IDisposable
{
    private const string Astray = "astray-";
    private const long MicrosPerGeneration = 10_000_000;

    private readonly ConcurrentQueue<CancellationTokenSource> _pastLives = [];
    private volatile CancellationTokenSource _life = new();
    private volatile int _skippedGenerations;
    private long _values;
    private int _openCalls;

    public FaultCluster Cluster => cluster;

    public Journal Journal => journal;

    /// <summary>The numbers of all members.</summary>
    public int[] Members => [.. Enumerable.Range(0, cluster.Shape.Members)];

    public PlantedBug Bug { get; set; }

    /// <summary>Is canceled when the clients that exist now crash.</summary>
    public CancellationToken Life => _life.Token;

    /// <summary>A part of the keys' names. It changes often, so that no key has a long history.</summary>
    public long Generation => (journal.Clock.Micros / MicrosPerGeneration) + _skippedGenerations;

    /// <summary>True while a client waits for a response.</summary>
    public bool HasOpenCalls => Volatile.Read(ref _openCalls) > 0;

    /// <summary>Returns a name, and the one to which <see cref="PlantedBug.Misdirects"/> sends its writes.</summary>
    public static string[] WithTwin(string name) => [name, Astray + name];

    /// <summary>Returns the name to which a write really goes.</summary>
    public string Routed(string name) => Bug == PlantedBug.Misdirects ? Astray + name : name;

    /// <summary>Returns a number that no client has written yet.</summary>
    public long NewValue() => Interlocked.Increment(ref _values);

    /// <summary>Moves to keys that no earlier write, not even one of unknown outcome, can have touched.</summary>
    public void UseNewKeys() => _skippedGenerations += 1000;

    public void CountOpenCalls(int change) => Interlocked.Add(ref _openCalls, change);

    /// <summary>Cancels <see cref="Life"/>, and begins a new one.</summary>
    public Task EndLifeAsync()
    {
        CancellationTokenSource ended = Interlocked.Exchange(ref _life, new());
        _pastLives.Enqueue(ended);
        return ended.CancelAsync();
    }

    public void Dispose()
    {
        foreach (CancellationTokenSource life in _pastLives) { life.Dispose(); }
        _life.Dispose();
    }
}

/// <summary>The few keys that clients contend for, and all that they have used so far. Thread-safe.</summary>
internal sealed class RotatingKeys(LoadScene scene, string prefix, int count)
{
    private readonly ConcurrentDictionary<string, bool> _used = new();

    public IEnumerable<string> Used => _used.Keys.Order(StringComparer.Ordinal);

    /// <summary>Returns a current key. Its last character is its index.</summary>
    public string Pick(Random random)
    {
        string key = $"{prefix}{scene.Generation}-{random.Next(count)}";
        _used[key] = true;
        return key;
    }
}
