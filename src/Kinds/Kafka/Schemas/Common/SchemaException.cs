namespace Quorate.Kafka.Schemas;

/// <summary>A schema or a record is invalid, or exceeds a limit. The message is meant for the user.</summary>
public sealed class SchemaException(string message) : Exception(Shorten(message))
{
    // Messages quote names from the input, which can be very long.
    internal static string Shorten(string message) => message.Length <= 600
        ? message
        : string.Concat(message.EnumerateRunes().Take(600)) + "...";
}
