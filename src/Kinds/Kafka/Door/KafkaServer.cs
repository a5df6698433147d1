using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.FrontDoors.Dashboard.Reports;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Metrics;
using Quorate.Kafka.Door.Figures;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.StateMachines;

namespace Quorate.Kafka.Door;

/// <summary>What the Kafka door needs. Read once, when it is made.</summary>
public sealed record KafkaServerOptions
{
    /// <summary>The node.</summary>
    public required INodeClient Node { get; init; }

    /// <summary>The kinds whose changes can be topics. Default: etcd alone.</summary>
    public Catalog Catalog { get; init; } = Catalog.Base;

    /// <summary>Where it listens; each port is for a keyspace.</summary>
    public required ImmutableArray<DoorPort> Ports { get; init; }

    /// <summary>Where clients are told to connect to a port: they ask at any, and then go to all nodes.</summary>
    public required Func<DoorPort, BrokerPlace> PlaceOf { get; init; }

    /// <summary>For what clients do wrong.</summary>
    public required INodeLog Log { get; init; }

    /// <summary>Gets the requests that were slow, not served, or are traced. Default: a list of its own.</summary>
    public SlowRequests Slow { get; init; } = new();

    /// <summary>Longest request. Default: 16 MiB, what a command of the log may have; Kafka's own is 100 MiB, but its clients send 1 MiB at most unless they are told to.</summary>
    public int MostRequestBytes { get; init; } = 16 * 1024 * 1024 - 64 * 1024;

    /// <summary>Makes the keyspaces that are to be there. Begun with the door. Default: none.</summary>
    public Func<CancellationToken, Task> MakeKeyspaces { get; init; } = static _ => Task.CompletedTask;
}

/// <summary>The Kafka door, for unchanged producers, consumers and tools.</summary>
public sealed class KafkaServer : IMovingDoor
{
    private readonly KafkaServerOptions _options;
    private readonly ConcurrentDictionary<string, KafkaKeyspace> _keyspaces = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stops = new();
    private Task _working = Task.CompletedTask;

    /// <summary>Makes the door.</summary>
    public KafkaServer(KafkaServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
    }

    /// <inheritdoc/>
    public string Name => "kafka";

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports => _options.Ports;

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls => _keyspaces.Values.Select(static keyspace => new KeyspaceCalls(keyspace.Name, keyspace.Meters));

    /// <inheritdoc/>
    public void WriteMetrics(MetricsText page, string? keyspace) => StreamMetrics.Write(page, _keyspaces.Values.Where(served => keyspace is null || served.Name == keyspace));

    /// <inheritdoc/>
    public void Start() => _working = Task.WhenAll([MakeAsync(), .. Ports.GroupBy(static port => port.Keyspace!).SelectMany(ports => Keep(KeyspaceOf(ports.Key), [.. ports]))]);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> AwayAnswer => default; // The protocol has no words for it: clients connect again.

    /// <inheritdoc/>
    public Task ServeAsync(ConnectionContext connection, DoorPort port) => ServeAsync(connection, port, known: default);

    /// <inheritdoc/>
    public Task<ReadOnlyMemory<byte>?> ServeAsync(ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known) =>
        KafkaConnection.ServeAsync(connection, KeyspaceOf(port.Keyspace!), port.NameAmong(Ports), _options.MostRequestBytes, known, _stops.Token);

    /// <inheritdoc/>
    public void EndStreams() => _stops.Cancel();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stops.CancelAsync().ConfigureAwait(false);
        await _working.ConfigureAwait(false);
        foreach (KafkaKeyspace keyspace in _keyspaces.Values) { keyspace.Dispose(); }
        _stops.Dispose();
    }

    private KafkaKeyspace KeyspaceOf(string name) => _keyspaces.GetOrAdd(name, static (key, options) => new KafkaKeyspace(options.Node, key, options.Log, catalog: options.Catalog) { SlowRequests = options.Slow }, _options);

    // What is done for a keyspace whether anybody asks or not.
    private IEnumerable<Task> Keep(KafkaKeyspace keyspace, DoorPort[] ports) =>
    [
        BrokerPlaces.KeepAsync(keyspace, ports.ToImmutableSortedDictionary(port => port.NameAmong(Ports), port => _options.PlaceOf(port), StringComparer.Ordinal), _stops.Token),
        Compactor.KeepAsync(keyspace, _stops.Token),
    ];

    private async Task MakeAsync()
    {
        try
        {
            await _options.MakeKeyspaces(_stops.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The server stops before all are there: the next start goes on.
        }
    }
}
