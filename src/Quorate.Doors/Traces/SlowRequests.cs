using System.Net;
using Quorate.Node;

namespace Quorate.Doors.Traces;

/// <summary>A request that took long, was refused, or has an outcome that nobody knows.</summary>
/// <param name="Door">Which door.</param>
/// <param name="Call">What its clients call it.</param>
/// <param name="Key">The first key that it is about, cut; empty if there is none.</param>
/// <param name="Took">From the request to its answer.</param>
/// <param name="Status">ok, or what the client was told.</param>
/// <param name="Client">Its address.</param>
/// <param name="User">Its user, or empty.</param>
/// <param name="Times">Where the time went, if the node knows.</param>
public sealed record SlowRequest(string Door, string Call, byte[] Key, TimeSpan Took, string Status, string Client, string User, RequestTimes? Times)
{
    /// <summary>When it ended, by <see cref="Environment.TickCount64"/>.</summary>
    public long At { get; } = Environment.TickCount64;

    /// <summary>Where the time went outside the node.</summary>
    internal RequestWaits Waits { get; init; }

    /// <summary>True if the console has sent it. Its connections are in memory, so they have the port 0.</summary>
    internal bool IsFromConsole => IPEndPoint.TryParse(Client, out IPEndPoint? address) && address.Port == 0;
}

/// <summary>The last slow and refused requests of a node, whatever door they came by. Any thread.</summary>
public sealed class SlowRequests
{
    /// <summary>Longer keys are cut.</summary>
    public const int MostKeyBytes = 64;

    private const int Most = 256;

    // Without a leader thousands are refused in a second, all for one reason: they must not cost much, nor push out what came before.
    private const int MostInSecond = 50;

    private readonly Lock _gate = new();
    private long _second;
    private int _inSecond;

    /// <summary>Takes the requests that are traced, whether they were slow or not; null: none is.</summary>
    public RequestTraces? Traces { get; init; }

    /// <summary>The last ones.</summary>
    public Recent<SlowRequest> Recent { get; } = new(Most);

    /// <summary>Whether another one may be added now: to be asked before anything is found out about it.</summary>
    public bool TryEnter()
    {
        long second = Environment.TickCount64 / 1000;
        lock (_gate)
        {
            if (second != _second) { (_second, _inSecond) = (second, 0); }
            return _inSecond++ < MostInSecond;
        }
    }

    /// <summary>As much of a key as is kept.</summary>
    public static byte[] Cut(ReadOnlySpan<byte> key) => key[..Math.Min(key.Length, MostKeyBytes)].ToArray();
}
