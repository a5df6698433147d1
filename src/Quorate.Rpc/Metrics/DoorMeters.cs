using System.Collections.Concurrent;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;

namespace Quorate.Rpc.Metrics;

/// <summary>What one keyspace's door counts. Any thread.</summary>
/// <remarks>A node may have thousands of doors, of which each is asked for a few kinds of calls: what counts the others is made when somebody wants to know.</remarks>
internal sealed class DoorMeters
{
    private readonly ConcurrentDictionary<string, RpcMeter> _rpcs = new(concurrencyLevel: 1, capacity: 4, StringComparer.Ordinal); // By path.
    private readonly ConcurrentDictionary<string, HttpCallMeter> _routes = new(1, capacity: 1, StringComparer.Ordinal);
    private readonly RpcTable _table;
    private long _receivedBytes;
    private long _sentBytes;

    /// <param name="table">The RPCs that are served.</param>
    /// <param name="slow">Gets those that took long or were refused.</param>
    public DoorMeters(RpcTable table, SlowRequests slow) => (_table, Slow) = (table, slow);

    /// <summary>Of every RPC that is served.</summary>
    public IEnumerable<RpcMeter> All => _table.ByPath.Keys.Concat(_table.StreamsByPath.Keys).Select(Of);

    /// <summary>Of those that were called, or asked about, so far; each time anew.</summary>
    public IEnumerable<CallMeter> Called =>
        _rpcs.Select(static rpc => (CallMeter)rpc.Value).Concat(_routes.Select(static route => route.Value));

    /// <summary>Calls that took long or were refused.</summary>
    public SlowRequests Slow { get; }

    /// <summary>Bytes of messages from clients over gRPC.</summary>
    public long ReceivedBytes => Volatile.Read(ref _receivedBytes);

    /// <summary>Bytes of messages to clients over gRPC.</summary>
    public long SentBytes => Volatile.Read(ref _sentBytes);

    /// <summary>Answers of the health pages: check, passed or not, how often.</summary>
    public HealthMeter Health { get; } = new();

    /// <summary>Of one that is served.</summary>
    public RpcMeter Of(string path) => _rpcs.GetOrAdd(path, static (key, meters) => meters.NewMeter(key), this);

    /// <summary>The meter of a JSON route. These are separate, because etcd's gRPC metrics omit them.</summary>
    public HttpCallMeter OfRoute(string path, bool writes, bool waits) =>
        _routes.GetOrAdd(path, static (key, kind) => new(key, kind.writes, kind.waits), (writes, waits));

    /// <summary>A message came.</summary>
    public void CountReceived(RpcMeter rpc, int bytes)
    {
        rpc.CountReceived();
        Interlocked.Add(ref _receivedBytes, bytes);
    }

    /// <summary>A message went.</summary>
    public void CountSent(RpcMeter rpc, long bytes)
    {
        rpc.CountSent();
        Interlocked.Add(ref _sentBytes, bytes);
    }

    private RpcMeter NewMeter(string path) => new(path, _table.StreamsByPath.GetValueOrDefault(path));
}

/// <summary>Counts checks of health. Any thread; asked for by probes, so a lock is cheap enough.</summary>
internal sealed class HealthMeter
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<(string Page, string Check), (long Passed, long Failed, bool Last)> _checks = [];

    /// <summary>All checks so far.</summary>
    public IReadOnlyList<(string Page, string Check, long Passed, long Failed, bool Last)> All
    {
        get { lock (_gate) { return [.. _checks.Select(c => (c.Key.Page, c.Key.Check, c.Value.Passed, c.Value.Failed, c.Value.Last))]; } }
    }

    /// <summary>A check was made.</summary>
    public void Count(string page, string check, bool passed)
    {
        lock (_gate)
        {
            (long good, long bad, bool _) = _checks.GetValueOrDefault((page, check));
            _checks[(page, check)] = (good + (passed ? 1 : 0), bad + (passed ? 0 : 1), passed);
        }
    }
}
