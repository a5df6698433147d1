using Quorate.DynamoDb.Door.Api;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>Reads the members of requests on streams, with the lengths that the protocol allows.</summary>
internal static class StreamParameters
{
    public static string? StreamArn(this Parameters request, string name) => request.String(name, 37, 1024);

    public static string? ShardId(this Parameters request, string name) => request.String(name, 28, 65);

    public static string? SequenceNumber(this Parameters request) => request.String("SequenceNumber", 21, 40);

    public static string? Iterator(this Parameters request) => request.String("ShardIterator", 1, 2048);

    public static int Limit(this Parameters request, int max) => (int)(request.Integer("Limit", 1, max) ?? max);
}
