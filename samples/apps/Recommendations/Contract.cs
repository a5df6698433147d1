using Confluent.Kafka.Admin;

/// <summary>The topic and the Redis keys that the trainer and the API agree on.</summary>
internal static class Contract
{
    public const string Group = "trainers";
    public const int Partitions = 4;

    /// <summary>The key is the user, so a user's likes keep their order. The value is the item.</summary>
    public const string Interactions = "interactions";

    /// <summary>A sorted set of all items, by their number of likes. The hash tag keeps all keys in one slot.</summary>
    public const string Popularity = "{model}:popularity";

    /// <summary>Followed by a user: a sorted set of the user's items, in the order of the likes.</summary>
    public const string Likes = "{model}:likes:";

    /// <summary>Followed by an item: a sorted set of other items, by the number of users who like both.</summary>
    public const string Pairs = "{model}:pairs:";

    /// <summary>The events never expire, so that the model can be rebuilt from them.</summary>
    public static TopicSpecification Topic =>
        new() { Name = Interactions, NumPartitions = Partitions, Configs = new() { ["retention.ms"] = "-1" } };
}
