using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Doors.Safety;
using Quorate.DynamoDb.Door.Connections;
using Quorate.DynamoDb.Machine;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door;

/// <summary>The DynamoDB door. Every member has one, even without a port, because any can lead a shard.</summary>
internal sealed class DynamoDbServer(TableOptions options)
    : ConnectionDoor<TableKeyspace>(options), IShardDoor, ISafetySource
{
    private readonly TableService _service = new(options);
    private readonly ImmutableArray<PortDefault> _portDefaults = options.PortDefaults;

    /// <inheritdoc/>
    public override string Name => DynamoDbKind.Machine.Name;

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> FullAnswer { get; } = Refusal(RequestOutcome.TooBusy);

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> AwayAnswer { get; } = Refusal(RequestOutcome.NoShard);

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> Introduce(DoorPort port) =>
        PortDefault.Encode(_portDefaults.RemoveAll(rule => rule.Port != port.Address.Port), rest: []);

    /// <inheritdoc/>
    public override Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known)
    {
        connection.Features.Set(port);
        return TableConnection.ServeAsync(connection, KeyspaceOf(port.Keyspace!), known, Stops);
    }

    /// <inheritdoc/>
    public ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        _service.AnswerAsync(shard, question, stop);

    /// <inheritdoc/>
    public IEnumerable<(ShardId Shard, double Seconds)> Lags() => _service.SiteLags();

    /// <inheritdoc/>
    public override void WriteMetrics(MetricsText page, string? keyspace) => _service.WriteMetrics(page, keyspace);

    /// <inheritdoc/>
    protected override TableKeyspace Open(string name) => _service.KeyspaceOf(name);

    /// <inheritdoc/>
    protected override IEnumerable<CallMeter> MetersOf(TableKeyspace keyspace) => keyspace.Meters.All;

    /// <inheritdoc/>
    protected override IEnumerable<(string Name, Func<Task> Run)> Tasks() => _service.Tasks(Stops);

    private static byte[] Refusal(RequestOutcome outcome) =>
        ResponseDocument.Refusal(DynamoDbException.Of(outcome), DynamoDbException.Service);
}
