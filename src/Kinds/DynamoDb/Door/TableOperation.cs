using Quorate.Doors.Audit;

namespace Quorate.DynamoDb.Door;

/// <summary>One call of the API.</summary>
/// <param name="Name">What follows the dot in <c>X-Amz-Target</c>.</param>
/// <param name="Audit">Its class in the audit log.</param>
/// <param name="Serve">Checks the caller's rights, and writes the properties of the response.</param>
internal sealed record TableOperation(string Name, AuditClass Audit, Func<TableCall, ValueTask> Serve)
{
    /// <summary>True if it can change something.</summary>
    public bool Writes { get; init; }

    /// <summary>True if it is about one item, so that it may run on the threads of sockets and of the node.</summary>
    public bool IsBrief { get; init; }

    /// <summary>True if it belongs to the API of DynamoDB Streams.</summary>
    public bool IsOfStreams { get; init; }

    /// <summary>The value of <c>X-Amz-Target</c>.</summary>
    public string Target => $"{(IsOfStreams ? "DynamoDBStreams" : "DynamoDB")}_20120810.{Name}";
}
