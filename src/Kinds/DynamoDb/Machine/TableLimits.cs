namespace Quorate.DynamoDb.Machine;

/// <summary>The limits of DynamoDB that both the door and the state machine enforce.</summary>
public static class TableLimits
{
    /// <summary>The size of an item, counted as DynamoDB counts it.</summary>
    public const int MaxItemBytes = 409_600;

    /// <summary>The size of a partition key.</summary>
    public const int MaxPartitionKeyBytes = 2048;

    /// <summary>The size of a sort key.</summary>
    public const int MaxSortKeyBytes = 1024;

    /// <summary>How deep lists and maps may be nested.</summary>
    public const int MaxDepth = 32;

    /// <summary>A page of a Query or a Scan ends after this many bytes, counted before the filter.</summary>
    public const int MaxPageBytes = 1024 * 1024;
}
