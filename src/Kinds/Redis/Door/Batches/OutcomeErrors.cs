using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>The table from the outcomes of requests to Redis errors. An error says that nothing has happened.</summary>
internal static class OutcomeErrors
{
    /// <summary>The error if a shard has no leader.</summary>
    public const string NoLeader = "NOREPLICAS Not enough good replicas to write.";

    /// <summary>The error if no replica of a shard can serve.</summary>
    public const string NoShard = "LOADING Redis is loading the dataset in memory";

    /// <summary>The error for an outcome; null if the outcome is unknown.</summary>
    public static string? Of(RequestOutcome outcome) => outcome switch
    {
        RequestOutcome.NoLeader => NoLeader,
        RequestOutcome.TooBusy => "TRYAGAIN too many requests are pending on this member",
        RequestOutcome.NoSpace => "OOM command not allowed when used memory > 'maxmemory'. The disk of this member is "
            + "nearly full: delete keys, or add space.",
        RequestOutcome.OverQuota => "OOM command not allowed when used memory > 'maxmemory'. The keyspace has reached "
            + "its quota: delete keys, or raise it with quorate keyspace update NAME --quota-bytes BYTES.",
        RequestOutcome.NoShard => NoShard,
        _ => null,
    };

    /// <summary>The error for a failed read. A read has no effect, so even an unknown outcome has an error.</summary>
    public static string OfRead(RequestOutcome outcome) => Of(outcome) ?? NoLeader;
}
