using System.Globalization;
using Quorate.Core;

namespace Quorate.Checking.Live;

/// <summary>What a client of the load does.</summary>
public enum LoadKind
{
    /// <summary>Sets a key.</summary>
    Write,

    /// <summary>Reads it, linearizably.</summary>
    Linearizable,

    /// <summary>Reads it as the node that is asked has it.</summary>
    Eventual,
}

/// <summary>What a client asks.</summary>
/// <param name="Client">Who, from 0.</param>
/// <param name="Key">The key's number; <see cref="LoadPlan.NameOf"/> is its name.</param>
/// <param name="Kind">What is done to it.</param>
/// <param name="Value">What a write sets, from 1, no two the same; 0 of reads.</param>
/// <param name="IsLast">The key has been left alone since its time was over, and is read once more: what was acknowledged must still be there.</param>
public readonly record struct LoadQuestion(int Client, int Key, LoadKind Kind, int Value = 0, bool IsLast = false);

/// <summary>
/// Decides what the clients of a lab do, on real processes and in a simulation alike. Ten keys at a time, others every five seconds: a history is linearizable exactly
/// if that of each key is (Herlihy and Wing, 1990), so short histories judge a long run. For one thread.
/// </summary>
/// <param name="random">All that is left to chance.</param>
public sealed class LoadPlan(Prng random)
{
    /// <summary>Keys that are in use at a time.</summary>
    public const int Keys = 10;

    /// <summary>How long, in microseconds.</summary>
    public const long KeyMicros = 5_000_000;

    /// <summary>How long a client waits for an answer, in microseconds. A server itself takes up to seven seconds to say that it does not know.</summary>
    public const long PatienceMicros = 1_000_000;

    private readonly Queue<int> _last = new();
    private int _set = -1;
    private long _until;
    private int _value;

    /// <summary>Keys wait for their last read, which is asked even of a load that is off.</summary>
    public bool HasLastReads => _last.Count > 0;

    /// <summary>The name of a key in histories.</summary>
    public static string NameOf(int key) => string.Create(CultureInfo.InvariantCulture, $"{key / Keys}.{key % Keys}");

    /// <summary>What a client asks now.</summary>
    /// <param name="client">Who, from 0.</param>
    /// <param name="settings">The load as it is now.</param>
    /// <param name="now">Microseconds since the run began.</param>
    public LoadQuestion Next(int client, LoadSettings settings, long now)
    {
        if (_last.TryDequeue(out int old)) { return new(client, old, LoadKind.Linearizable, IsLast: true); }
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

    /// <summary>When a client asks again, if it has its answer by then.</summary>
    /// <param name="settings">The load as it is now.</param>
    /// <param name="asked">When it asked last.</param>
    public long After(LoadSettings settings, long asked)
    {
        long mean = 1_000_000 / settings.Rate;
        return asked + random.Between(mean / 2, mean * 3 / 2);
    }

    /// <summary>These keys are read once more, before anything else is asked.</summary>
    public void ReadAgain(IEnumerable<int> keys)
    {
        foreach (int key in keys) { _last.Enqueue(key); }
    }

    /// <summary>Nothing that was asked so far is asked about again: other keys from now on, and no last reads. For a new <see cref="LiveVerdict"/>.</summary>
    public void ChangeKeys()
    {
        _until = 0;
        _last.Clear();
    }
}
