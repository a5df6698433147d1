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
/// <param name="IsLast">
/// True for the final read of a key that is no longer in use, which checks that acknowledged writes survived.
/// </param>
public readonly record struct LoadQuestion(int Client, int Key, LoadKind Kind, int Value = 0, bool IsLast = false);

/// <summary>
/// Generates the requests of the lab, Quorate's interactive fault-injection tool, for both real and simulated clusters.
/// It uses ten keys at a time, and switches to new ones every five seconds. Linearizability is local (Herlihy and Wing,
/// 1990), so short histories per key suffice to check a long run. Not thread-safe.
/// </summary>
/// <param name="random">The source of all random choices.</param>
public sealed class LoadPlan(Prng random)
{
    /// <summary>The number of keys in use at a time.</summary>
    public const int Keys = 10;

    /// <summary>How long a set of keys stays in use, in microseconds.</summary>
    public const long KeyMicros = 5_000_000;

    /// <summary>
    /// The client timeout, in microseconds. A server takes up to seven seconds to report an unknown outcome itself.
    /// </summary>
    public const long PatienceMicros = 1_000_000;

    private readonly Queue<int> _finalReads = new();
    private int _set = -1;
    private long _until;
    private int _value;

    /// <summary>True while final reads are queued. They are sent even if the load is off.</summary>
    public bool HasLastReads => _finalReads.Count > 0;

    /// <summary>The name of a key in histories.</summary>
    public static string NameOf(int key) => string.Create(CultureInfo.InvariantCulture, $"{key / Keys}.{key % Keys}");

    /// <summary>Returns a client's next request.</summary>
    /// <param name="client">The client's number, from 0.</param>
    /// <param name="settings">The current settings.</param>
    /// <param name="now">Microseconds since the run began.</param>
    public LoadQuestion Next(int client, LoadSettings settings, long now)
    {
        if (_finalReads.TryDequeue(out int old)) { return new(client, old, LoadKind.Linearizable, IsLast: true); }
        if (now >= _until)
        {
            _set++;
            _until = now + KeyMicros;
        }

        int key = _set * Keys + random.Below(Keys);
        return random.Chance(1, 2)
            ? new(client, key, LoadKind.Write, ++_value)
            : new(client, key, settings.HasEventualReads ? LoadKind.Eventual : LoadKind.Linearizable);
    }

    /// <summary>Returns the time of a client's next request, provided that the previous one has completed.</summary>
    /// <param name="settings">The current settings.</param>
    /// <param name="asked">The time of the client's previous request.</param>
    public long After(LoadSettings settings, long asked)
    {
        long mean = 1_000_000 / settings.Rate;
        return asked + random.Between(mean / 2, mean * 3 / 2);
    }

    /// <summary>Queues a final read of each key, ahead of all other requests.</summary>
    public void ReadAgain(IEnumerable<int> keys)
    {
        foreach (int key in keys) { _finalReads.Enqueue(key); }
    }

    /// <summary>Switches to new keys and drops the queued final reads, for a reset <see cref="LiveVerdict"/>.</summary>
    public void ChangeKeys()
    {
        _until = 0;
        _finalReads.Clear();
    }
}
