using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Node.Logging;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>A line of a node's log.</summary>
/// <param name="At">When, by <see cref="Environment.TickCount64"/>: the wall clock may have been turned since.</param>
/// <param name="Severity">How much it matters.</param>
/// <param name="Name">What happened.</param>
/// <param name="Text">The details, for people.</param>
public sealed record LoggedEvent(long At, LogSeverity Severity, string Name, string Text)
{
    /// <summary>The shard that it is about; 0 if it is about none.</summary>
    public ShardId Shard { get; init; }
}

/// <summary>Passes the lines of a node's log on, and keeps the last ones for the dashboard.</summary>
/// <param name="next">Writes them.</param>
public sealed class EventLog(INodeLog next) : INodeLog
{
    private const int Most = 1000;
    private const int MostText = 500; // A stack trace is for the log.

    // Where the next fact of a detail begins.
    private static readonly Regex Facts = new("(?:^| )([a-z]+)=");

    // Facts without a value, and the id of the member's own replica.
    private static readonly Regex Noise = new("(?:^| )(?:replica=[0-9a-f]+|(?:to|from)=0|[a-z]+=)(?= |$)");

    /// <summary>The last lines.</summary>
    public Recent<LoggedEvent> Recent { get; } = new(Most);

    /// <inheritdoc/>
    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
        ulong shard = 0;
        foreach (LogField field in fields)
        {
            if (field.Key == "shard" && ulong.TryParse(field.Value, CultureInfo.InvariantCulture, out ulong number))
            {
                shard = number;
            }
        }

        Recent.Add(new LoggedEvent(Environment.TickCount64, severity, name, Words(fields)) { Shard = new(shard) });
        next.Write(severity, name, fields);
    }

    // Sentences stand for themselves; what a group reports is one field of several facts: detail="term=5 leader=a1".
    private static string Words(ReadOnlySpan<LogField> fields)
    {
        var text = new StringBuilder();
        foreach (LogField field in fields)
        {
            string words = field.Key switch
            {
                "shard" => "",
                "detail" => Facts.Replace(Noise.Replace(field.Value, ""), ", $1 ").TrimStart(',', ' ')
                    .Replace("\"", "", StringComparison.Ordinal),
                "message" or "reason" => field.Value,
                _ when field.Value.StartsWith(field.Key + " ", StringComparison.Ordinal) => field.Value,
                _ => $"{field.Key} {field.Value}",
            };
            if (words.Length == 0 || field.Value is "" or "-") { continue; }
            text.Append(text.Length > 0 ? ", " : "").Append(words);
            if (text.Length > MostText) { return text.ToString(0, MostText) + "..."; }
        }

        return text.ToString();
    }
}
