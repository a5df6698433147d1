namespace Quorate.Kafka.Machine.Topics;

/// <summary>What topics may be called: src: org.apache.kafka.common.internals.Topic.</summary>
public static class TopicNames
{
    /// <summary>Longest name.</summary>
    public const int MostCharacters = 249;

    /// <summary>Begins the names of topics that are the changes of another keyspace.</summary>
    public const string Changes = "changes.";

    /// <summary>True if a client may make a topic of that name: legal, and none of those that other servers keep for themselves.</summary>
    public static bool IsFree(string name) =>
        IsLegal(name) && !name.StartsWith(Changes, StringComparison.Ordinal) && name is not ("__consumer_offsets" or "__transaction_state");

    /// <summary>True if a topic may be called so.</summary>
    public static bool IsLegal(string name) =>
        name.Length is > 0 and <= MostCharacters && name is not ("." or "..") && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');
}
