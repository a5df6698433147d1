using Confluent.Kafka.Admin;

/// <summary>The topics and windows that the processor and the dashboard agree on. Times are in milliseconds.</summary>
internal static class Contract
{
    public const string Group = "analytics";
    public const int Partitions = 4;

    /// <summary>The input. The key is the author, the value is the text, and the timestamp is the event time.</summary>
    public const string Posts = "posts";

    /// <summary>The posts that arrived after their window had closed.</summary>
    public const string LatePosts = "late-posts";

    /// <summary>One record for each term of a post, keyed by the term, so that one task counts each term.</summary>
    public const string Terms = "terms";

    /// <summary>The output. The key is WINDOW_START/TERM, and the value is the count so far.</summary>
    public const string Counts = "window-counts";

    /// <summary>The term that counts the posts that came in time. A hashtag's term starts with #.</summary>
    public const string OnTime = "on-time";

    /// <summary>The term that counts the late posts.</summary>
    public const string Late = "late";

    public const long WindowMs = 5_000;

    /// <summary>How long a window stays open after its end.</summary>
    public const long GraceMs = 10_000;

    /// <summary>How long the counts of a window are kept.</summary>
    public const long HistoryMs = 3_600_000;

    /// <summary>How far a post may be ahead of the clock. A later time would close windows too early.</summary>
    public const long MaxAheadMs = 5_000;

    public static TopicSpecification[] Topics =>
    [
        Topic(Posts, new() { ["message.timestamp.after.max.ms"] = $"{MaxAheadMs}" }),
        Topic(LatePosts, []),
        Topic(Terms, []),
        Topic(Counts, new() { ["cleanup.policy"] = "compact,delete" }),
    ];

    public static long WindowStart(long time) => time - (time % WindowMs);

    private static TopicSpecification Topic(string name, Dictionary<string, string> settings) => new()
    {
        Name = name,
        NumPartitions = Partitions,
        Configs = new(settings) { ["retention.ms"] = $"{HistoryMs}" },
    };
}
