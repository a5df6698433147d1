using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Machine;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Node.Logging;
using Quorate.Raft;

namespace Quorate.Amqp.Door.Server;

/// <summary>The options of a <see cref="QueueServer"/>.</summary>
internal sealed record QueueOptions : ConnectionDoorOptions
{
    /// <summary>The server's log.</summary>
    public required INodeLog Log { get; init; }

    /// <summary>The value of <c>--host-whitelist</c>.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];
}

/// <summary>
/// The door of message queues. A client that it cannot serve at all is disconnected without a reply, because its
/// protocol is not known yet. AMQP and SQS clients then connect again.
/// </summary>
internal sealed class QueueServer(QueueOptions options) : ConnectionDoor<QueueKeyspace>(options), IDeadLetterDoor
{
    private readonly QueueOptions _options = options;

    /// <inheritdoc/>
    public override string Name => AmqpKind.Machine.Name;

    /// <inheritdoc/>
    public override Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known)
    {
        connection.Features.Set(port);
        return QueuePort.ServeAsync(connection, KeyspaceOf(port.Keyspace!), known, Stops);
    }

    /// <inheritdoc/>
    /// <remarks>A member can lead a keyspace for which it has no port.</remarks>
    public override void WriteMetrics(MetricsText page, string? keyspace) => QueueMetrics.Write(
        page,
        _options.Node.Keyspaces.All
            .Where(map => map.Machine == AmqpKind.Machine.Id && (keyspace ?? map.Name) == map.Name)
            .Select(map => KeyspaceOf(map.Name)));

    /// <inheritdoc/>
    public IEnumerable<DeadLetterCount> CountDeadLetters() => _options.Node.Keyspaces.All
        .Where(map => map.Machine == AmqpKind.Machine.Id && _options.Node.StatusOf(map.Shard)?.Role == Role.Leader)
        .Select(map => new DeadLetterCount(
            map.Name, map.Shard, QueueMetrics.CountDeadLetters(KeyspaceOf(map.Name)),
            $"queues/{map.Name}?sort=deadLetters"));

    /// <inheritdoc/>
    protected override QueueKeyspace Open(string name) => new(_options.Node, name)
    {
        IsRouted = true,
        Log = _options.Log,
        SlowRequests = _options.Slow,
        Audit = _options.Audit,
        PasswordCost = _options.PasswordCost,
        Memory = _options.Memory,
        AllowedHosts = _options.AllowedHosts,
        Ports = [.. _options.Ports.Where(port => port.Keyspace == name)],
    };

    /// <inheritdoc/>
    protected override IEnumerable<CallMeter> MetersOf(QueueKeyspace keyspace) => keyspace.Meters;

    /// <inheritdoc/>
    protected override IEnumerable<(string Name, Func<Task> Run)> Tasks() => [];
}
