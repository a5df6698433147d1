using System.Collections.Immutable;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Transactions;
using Quorate.DynamoDb.Door.Connections;

namespace Quorate.DynamoDb.Door;

/// <summary>What the DynamoDB door needs.</summary>
internal sealed record TableOptions : ConnectionDoorOptions
{
    /// <summary>The threads and the clock.</summary>
    public DoorScheduler Scheduler { get => field ??= DoorScheduler.Of(Node); init; }

    /// <inheritdoc cref="TableKeyspace.AllowedHosts"/>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The consistency of single ports.</summary>
    public ImmutableArray<PortDefault> PortDefaults { get; init; } = [];

    /// <summary>Counts and traces the transactions across shards.</summary>
    public TransactionMeter Transactions { get; init; } = new();
}
