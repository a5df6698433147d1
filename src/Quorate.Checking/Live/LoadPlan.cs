using System.Globalization;
using Quorate.Core;

namespace Quorate.Checking.Live;

/// <summary>The type of a request of the generated workload (the load).</summary>
public enum LoadKind
{
    /// <summary>Sets a key.</summary>
    Write,

    /// <summary>A linearizable read.</summary>
    Linearizable,

    /// <summary>A read of the target node's local state, which may be stale.</summary>
    Eventual,
}

/// <summary>A request of the load.</summary>
/// <param name="Client">The client's number, from 0.</param>
/// <param name="Key">The key's number. <see cref="LoadPlan.NameOf"/> returns its name.</param>
/// <param name="Kind">The type of the request.</param>
/// <param name="Value">For a write, a unique value from 1. For a read, 0.</param>
/// <param name="IsFinalRead">
/// True for the final read of a key that is no longer in use, which checks that acknowledged writes survived.
/// </param>
public readonly record struct LoadRequest(int Client, int Key, LoadKind Kind, int Value = 0, bool IsFinalRead = false);

/// <summary>
/// Generates the requests of the lab, Quorate's interactive fault-injection tool, for both real and simulated clusters.
/// It uses ten keys at a time, and switches to new ones every five seconds. Linearizability is local (Herlihy and Wing,
/// 1990), so short histories per key suffice to check a long run. Not thread-safe.
/// </summary>
/// <param name="random">The source of all random choices.</param>
public sealed class LoadPlan(Prng random)
{
    /// <summary>The number of keys in use at a time.</summary>
    public const int KeysPerSet = 10;

    /// <summary>How long a set of keys stays in use, in microseconds.</summary>
    public const long KeySetMicros = 5_000_000;

    /// <summary>
    /// The client timeout, in microseconds. A server takes up to seven seconds to report an unknown outcome itself.
    /// </summary>
    public const long TimeoutMicros = 1_000_000;

    private readonly Queue<int> _finalReads = new();
    private int _keySet = -1;
    private long _keySetEnd;
    private int _lastValue;

    /// <summary>True while final reads are queued. They are sent even if the load is off.</summary>
    public bool HasFinalReads => _finalReads.Count > 0;

    /// <summary>The name of a key in histories.</summary>
    public static string NameOf(
        int key) => string.Create(CultureInfo.InvariantCulture, $"{key / KeysPerSet}.{key % KeysPerSet}");

    /// <summary>Returns a client's next request.</summary>
    /// <param name="client">The client's number, from 0.</param>
    /// <param name="settings">The current settings.</param>
    /// <param name="now">Microseconds since the run began.</param>
    public LoadRequest Next(int client, LoadSettings settings, long now)
    {
        if (_finalReads.TryDequeue(out int finalKey))
        {
            return new(client, finalKey, LoadKind.Linearizable, IsFinalRead: true);
        }

        if (now >= _keySetEnd)
        {
            _keySet++;
            _keySetEnd = now + KeySetMicros;
        }

        int key = _keySet * KeysPerSet + random.Below(KeysPerSet);
        return random.Chance(1, 2)
            ? new(client, key, LoadKind.Write, ++_lastValue)
            : new(client, key, settings.HasEventualReads ? LoadKind.Eventual : LoadKind.Linearizable);
    }

    /// <summary>Returns the time of a client's next request, provided that the previous one has completed.</summary>
    /// <param name="settings">The current settings.</param>
    /// <param name="previous">The time of the client's previous request.</param>
    public long NextRequestTime(LoadSettings settings, long previous)
    {
        long mean = 1_000_000 / settings.Rate;
        return previous + random.Between(mean / 2, mean * 3 / 2);
    }

    /// <summary>Queues a final read of each key, ahead of all other requests.</summary>
    public void QueueFinalReads(IEnumerable<int> keys)
    {
        foreach (int key in keys) { _finalReads.Enqueue(key); }
    }

    /// <summary>Switches to new keys and drops the queued final reads, for a reset <see cref="LiveChecker"/>.</summary>
    public void ChangeKeys()
    {
        _keySetEnd = 0;
        _finalReads.Clear();
    }
}
