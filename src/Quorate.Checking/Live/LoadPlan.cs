using System.Globalization;
using Quorate.Core;

namespace Quorate.Checking.Live;

/// <summary>The type of a request of the generated workload (the load).</summary>
public enum LoadKind
{
    /// <summary>Sets a key, or appends to a log or a queue.</summary>
    Write,

    /// <summary>A linearizable read, or any read of a log or a queue.</summary>
    Linearizable,

    /// <summary>A read of the target node's local state, which may be stale.</summary>
    Eventual,
}

/// <summary>A request of the workload.</summary>
/// <param name="Client">The client's number, from 0.</param>
/// <param name="Key">The key's number. <see cref="LoadPlan.NameOf"/> returns its name.</param>
/// <param name="Kind">The type of the request.</param>
/// <param name="Value">For a write, a unique positive value. For a read, 0.</param>
/// <param name="IsFinalRead">
/// True for the final read of a key that is no longer in use, which checks that acknowledged writes survived.
/// </param>
public readonly record struct LoadRequest(int Client, int Key, LoadKind Kind, int Value = 0, bool IsFinalRead = false)
{
    /// <summary>The number of the key's set.</summary>
    public int Set => Key / LoadPlan.KeysPerSet;

    /// <summary>The offset at which a read of a log starts.</summary>
    public long Offset { get; init; }
}

/// <summary>
/// Generates the workload of the lab, Quorate's interactive fault-injection tool, for both real and simulated clusters.
/// The workload uses ten keys at a time, and switches to new keys every five seconds. Linearizability is compositional
/// (Herlihy and Wing, 1990), so checking the short history of each key suffices to check a long run. Not thread-safe.
/// </summary>
/// <param name="random">The source of all random choices.</param>
public sealed class LoadPlan(Prng random)
{
    /// <summary>The number of keys in use at a time.</summary>
    public const int KeysPerSet = 10;

    /// <summary>How long a set of keys stays in use, in microseconds.</summary>
    public const long KeySetMicros = 5_000_000;

    /// <summary>
    /// The client-side timeout, in microseconds. Clients do not wait for the server's own timeout, which can take
    /// several seconds.
    /// </summary>
    public const long TimeoutMicros = 1_000_000;

    private readonly Queue<int> _finalReads = new();
    private int _keySet = -1;
    private long _keySetEnd;
    private int _requestsOfSet;
    private int _lastValue;

    /// <summary>Says how many keys of a set are used. Default: linearizable registers.</summary>
    public LoadModel Model { get; init; } = LoadModel.Register;

    /// <summary>True while final reads are queued. Final reads are sent even if the workload is turned off.</summary>
    public bool HasFinalReads => _finalReads.Count > 0;

    /// <summary>The name of a key in histories.</summary>
    public static string NameOf(int key) =>
        string.Create(CultureInfo.InvariantCulture, $"{key / KeysPerSet}.{key % KeysPerSet}");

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

        if (now >= _keySetEnd || ++_requestsOfSet >= Model.MaxRequestsPerSet)
        {
            _keySet++;
            _requestsOfSet = 0;
            _keySetEnd = now + KeySetMicros;
        }

        int key = _keySet * KeysPerSet + random.Below(Model.KeysInUse);
        return random.Chance(1, 2)
            ? new(client, key, LoadKind.Write, ++_lastValue)
            : new(client, key, settings.HasEventualReads ? LoadKind.Eventual : LoadKind.Linearizable);
    }

    /// <summary>
    /// Returns the time at which a client should send its next request. The client must also wait until its previous
    /// request has completed.
    /// </summary>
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

    /// <summary>
    /// Switches to new keys and drops the queued final reads. Call it after <see cref="LiveChecker.Reset"/>.
    /// </summary>
    public void ChangeKeys()
    {
        _keySetEnd = 0;
        _finalReads.Clear();
    }
}
