using System.Text.RegularExpressions;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Removes from a line what may differ. The manual lists each of these differences.</summary>
internal static partial class AcceptedDifferences
{
    /// <summary>The tag of a consumer to which RabbitMQ may mark any message as redelivered, after a restart.</summary>
    public const string Recovered = "recovered";

    public static string InReply(string line) => ReasonOrRandomName().Replace(line, "...");

    public static string InMessage(string line) =>
        line.Contains("x-death", StringComparison.Ordinal) || line.Contains(Recovered, StringComparison.Ordinal)
            ? History().Replace(line, "")
            : line;

    public static string InCounts(string line, bool isQuorum) => isQuorum ? Consumers().Replace(line, "") : line;

    [GeneratedRegex(@"(?<=invalid arg '[^']*' for |Invalid x-match field |not supported by ).*|(?<=amq\.gen-)[\w-]+")]
    private static partial Regex ReasonOrRandomName();

    [GeneratedRegex(@"redelivered \w+ |x-delivery-count: \w+, |\bCC: \[[^\]]*\], ")]
    private static partial Regex History();

    [GeneratedRegex(@", \d+ consumers")]
    private static partial Regex Consumers();
}
