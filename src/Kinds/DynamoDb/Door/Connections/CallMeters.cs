using System.Collections.Frozen;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine;
using Quorate.FrontDoors.Aws;
using Quorate.FrontDoors.Http1;
using Quorate.FrontDoors.Metrics;

namespace Quorate.DynamoDb.Door.Connections;

/// <summary>The operations of one keyspace, each with its meter.</summary>
internal sealed class CallMeters
{
    private readonly FrozenDictionary<string, OperationMeter> _byTarget = TableOperations.All.ToFrozenDictionary(
        static one => one.Target, static one => new OperationMeter(one), StringComparer.Ordinal);

    /// <summary>The meter of requests that name no operation.</summary>
    public OperationMeter Other { get; } = new(null);

    /// <summary>All meters.</summary>
    public IEnumerable<CallMeter> All => [Other, .. _byTarget.Values];

    /// <summary>Returns the meter of the operation that a request names, or <see cref="Other"/>.</summary>
    public OperationMeter Find(HttpRequest head) =>
        head.Method == "POST" && head.Header("x-amz-target") is { } target
            ? _byTarget.GetValueOrDefault(target, Other)
            : Other;
}

/// <summary>Counts the requests of one operation.</summary>
internal sealed class OperationMeter(TableOperation? operation)
    : AwsCallMeter(DynamoDbKind.Machine.Name, "DynamoDB", operation?.Name ?? "Other")
{
    /// <summary>The operation, or null.</summary>
    public TableOperation? Operation => operation;

    /// <inheritdoc/>
    public override bool Writes => operation is { Writes: true };
}
