using System.Collections.Immutable;

namespace Quorate.DynamoDb.Door.Api;

/// <summary>The calls that the door serves.</summary>
internal static class TableOperations
{
    /// <summary>All of them.</summary>
    public static ImmutableArray<TableOperation> All { get; } = [];
}
