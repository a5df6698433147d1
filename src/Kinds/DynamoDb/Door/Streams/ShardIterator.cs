using Quorate.Core;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>A position in a stream. It refers to no state of a member, and grants no right.</summary>
/// <param name="Arn">The stream.</param>
/// <param name="Shard">One of its shards.</param>
/// <param name="After">The number of the last record read, or null to begin with the oldest one.</param>
internal sealed record ShardIterator(string Arn, StreamShardId Shard, long? After)
{
    /// <summary>Returns the iterator that has this text, or throws.</summary>
    public static ShardIterator Parse(string text) => text.Split('|', 5) switch
    {
        [var arn, "1", var shard, var after] => Of(arn, shard, after),
        [var shard, var after, var arn] => Of(arn, shard, after),
        _ => null,
    } ?? throw DynamoDbException.Validation("Invalid ShardIterator");

    /// <summary>Returns a text that all members of a cluster with this feature level understand.</summary>
    public string TextAt(int level) =>
        level >= FeatureLevel.AmazonIterators ? $"{Arn}|1|{Shard}|{After}" : $"{Shard}|{After}|{Arn}";

    private static ShardIterator? Of(string arn, string shard, string after) =>
        StreamShardId.Parse(shard) is { } id
        && StreamShardId.ParseNumber(after) is var number && (number is not null || after.Length == 0)
            ? new(arn, id, number)
            : null;
}
