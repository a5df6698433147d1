namespace Quorate.DynamoDb.Door.Streams;

/// <summary>A position in a stream. It refers to no state of a member, and grants no right.</summary>
/// <param name="Arn">The stream.</param>
/// <param name="Shard">One of its shards.</param>
/// <param name="After">The number of the last record read, or null to begin with the oldest one.</param>
internal sealed record ShardIterator(string Arn, StreamShardId Shard, long? After)
{
    /// <summary>Returns the iterator that has this text, or throws.</summary>
    public static ShardIterator Parse(string text) =>
        text.Split('|', 3) is [var shard, var after, var arn] && StreamShardId.Parse(shard) is { } id
        && StreamShardId.ParseNumber(after) is var number && (number is not null || after.Length == 0)
            ? new(arn, id, number)
            : throw DynamoDbException.Validation("Invalid ShardIterator");

    /// <inheritdoc/>
    public override string ToString() => $"{Shard}|{After}|{Arn}";
}
