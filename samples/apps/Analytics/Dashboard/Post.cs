using Confluent.Kafka;

/// <summary>A post. Its time is when it was written, in Unix milliseconds, and is now by default.</summary>
internal sealed record Post(string Author, string Text, long? Time = null)
{
    public const string Rules =
        "A post needs an author of 1 to 50 characters, a text of 1 to 280, and a time within the last 30 minutes.";

    public static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public bool IsValid =>
        this is { Author.Length: >= 1 and <= 50, Text.Length: >= 1 and <= 280 }
        && (Time is null || (Time >= Now - (Contract.HistoryMs / 2) && Time <= Now + (Contract.MaxAheadMs / 2)));

    public Message<string, string> ToMessage() =>
        new() { Key = Author, Value = Text, Timestamp = new Timestamp(Time ?? Now, TimestampType.CreateTime) };
}
