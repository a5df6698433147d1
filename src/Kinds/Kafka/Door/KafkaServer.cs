using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Figures;
using Quorate.Kafka.Door.Groups;
using Quorate.Kafka.Door.Registry;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Kafka.Door;

/// <summary>What the Kafka door needs. Read once, when it is made.</summary>
public sealed record KafkaServerOptions : ConnectionDoorOptions
{
    /// <summary>Where clients are told to connect to a port: they ask at any, and then go to all nodes.</summary>
    public required Func<DoorPort, BrokerPlace> PlaceOf { get; init; }

    /// <summary>The kinds whose changes can be topics. Default: etcd alone.</summary>
    public Catalog Catalog { get; init; } = Catalog.Base;

    /// <summary>For what clients do wrong.</summary>
    public required INodeLog Log { get; init; }

    /// <summary>
    /// Longest request. Default: 16 MiB, what every release can propose. Kafka's own limit is 100 MiB, but its clients
    /// send at most 1 MiB by default.
    /// </summary>
    public int MostRequestBytes { get; init; } = 16 * 1024 * 1024 - 64 * 1024;

    /// <summary>The host names that the schema registry serves without TLS. Default: all.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>What the machines report. Default: null, any partition may have changed with each entry.</summary>
    internal ShardChanges? Changes { get; init; }
}

/// <summary>
/// The Kafka door, for unchanged producers, consumers and tools. The protocol has no answer for a keyspace that no
/// member can serve: clients connect again.
/// </summary>
/// <param name="options">The options.</param>
internal sealed class KafkaServer(KafkaServerOptions options)
    : ConnectionDoor<KafkaKeyspace>(options), IShardDoor, IResetDoor, IDeadLetterDoor
{
    private static readonly TimeSpan AdvertiseInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);

    private readonly KafkaServerOptions _options = options;
    private readonly QuietGroups _quiet = new(options.Node, DoorScheduler.Of(options.Node));
    private volatile ConnectedConsumers? _connected;

    /// <inheritdoc/>
    public override string Name => "kafka";

    /// <summary>The memory budget of all doors.</summary>
    public RequestMemory Memory => _options.Memory;

    /// <inheritdoc/>
    public override void WriteMetrics(MetricsText page, string? keyspace) =>
        StreamMetrics.Write(page, Keyspaces.Where(served => keyspace is null || served.Name == keyspace));

    /// <inheritdoc/>
    public IEnumerable<DeadLetterCount> CountDeadLetters() => Keyspaces.SelectMany(StreamMetrics.CountDeadLetters);

    /// <inheritdoc/>
    public override async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known)
    {
        KafkaKeyspace keyspace = KeyspaceOf(port.Keyspace!);
        bool isHttp = RegistryConnection.Serves(port) || (port.Scheme == HttpDoorClient.Scheme && known.IsEmpty
            && await RegistryConnection.BeginsAsync(connection, Stops).ConfigureAwait(false));
        return await (isHttp
            ? RegistryConnection.ServeAsync(connection, keyspace, _options.AllowedHosts, known, Stops)
            : KafkaConnection.ServeAsync(
                connection, keyspace, port.NameAmong(Ports), _options.MostRequestBytes, known, Stops))
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ProposeResult answer =
            await KafkaQueries.AnswerAsync(_options.Node, shard, question, stop).ConfigureAwait(false);
        return new(answer.Outcome, answer.Reply);
    }

    /// <inheritdoc/>
    public void TrackClients() => _connected = new(DoorScheduler.Of(_options.Node));

    /// <inheritdoc/>
    public IEnumerable<(string Keyspace, string Client)> Clients() => _connected?.All() ?? [];

    /// <inheritdoc/>
    protected override KafkaKeyspace Open(string name) =>
        new(_options.Node, name, _options.Log, catalog: _options.Catalog, changes: _options.Changes)
        {
            Quiet = _quiet,
            Connected = () => _connected,
            SlowRequests = _options.Slow,
            Audit = _options.Audit,
            Memory = _options.Memory,
        };

    /// <inheritdoc/>
    protected override IEnumerable<CallMeter> MetersOf(KafkaKeyspace keyspace) => keyspace.Meters;

    /// <inheritdoc/>
    protected override IEnumerable<(string Name, Func<Task> Run)> Tasks()
    {
        IEnumerable<DoorPort> brokers = Ports.Where(static port => !RegistryConnection.Serves(port));
        foreach (IGrouping<string, DoorPort> ports in brokers.GroupBy(static port => port.Keyspace!))
        {
            KafkaKeyspace keyspace = KeyspaceOf(ports.Key);
            var places = ports.ToImmutableSortedDictionary(
                port => port.NameAmong(Ports), _options.PlaceOf, StringComparer.Ordinal);
            yield return (
                "address", () => AdvertiseAsync(keyspace, AdvertiseInterval, _ => TryPublishAsync(keyspace, places)));
        }

        yield return ("compaction", () => new Compactor().KeepAsync(() => Keyspaces, _options.Node.Time, Stops));
        yield return ("sessions", () => _quiet.RunAsync(Stops));
        var jobs = new LeaderJobs(
            _options.Node, DoorScheduler.Of(_options.Node), CompletionJob.TaskName, FirstShards,
            map => [new CompletionJob(KeyspaceOf(map.Name))]);
        yield return ("shards", () => jobs.RunAsync(IdleInterval, Stops));
    }

    // Any member may lead a shard, even of a keyspace for which it has no port.
    private IEnumerable<ShardId> FirstShards(KeyspaceList list)
    {
        Keyspace[] sharded = [.. list.All.Where(static map => map.IsSharded && map.Machine == KafkaKind.Machine.Id)];

        // The compactor and the metrics see only the keyspaces that are open.
        foreach (Keyspace map in sharded) { KeyspaceOf(map.Name); }
        return sharded.Select(static map => map.Shard);
    }

    // Stores this member's addresses by the names of their ports. A member may have one port for each network.
    private async Task<bool> TryPublishAsync(
        KafkaKeyspace keyspace, ImmutableSortedDictionary<string, BrokerPlace> places)
    {
        using (IReadView? view = await keyspace.ReadAsync(ReadLevel.Linearizable, Stops).ConfigureAwait(false))
        {
            if (view is null) { return false; }
            Broker? known = StreamQueries.Brokers(view).FirstOrDefault(broker => broker.Node == keyspace.Node.Node);
            if (known is not null && known.Places.SequenceEqual(places)) { return true; }
        }

        var command = new ByteWriter();
        TellPlace.Write(command, keyspace.Node.Node, places);
        (StreamError error, _) = await keyspace.ProposeAsync(command.WrittenMemory, Stops).ConfigureAwait(false);
        return error == StreamError.None;
    }
}
