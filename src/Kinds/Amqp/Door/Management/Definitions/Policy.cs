using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>A policy or an operator policy of RabbitMQ.</summary>
/// <param name="Subject">What reports call it.</param>
/// <param name="Pattern">Selects names.</param>
/// <param name="ApplyTo">Selects types.</param>
/// <param name="Priority">Of the policies that match, only the highest applies.</param>
/// <param name="Definition">Its keys and their values.</param>
internal sealed record Policy(
    string Subject, Regex Pattern, string ApplyTo, long Priority, Dictionary<string, JsonElement> Definition)
{
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    /// <summary>True for an operator policy, which applies in addition to an ordinary one.</summary>
    public bool IsOperator { get; init; }

    /// <summary>Its name; empty for an operator policy.</summary>
    public string Name { get; init; } = "";

    /// <summary>Reads one. Returns null after an error.</summary>
    public static Policy? Read(FileObject entry)
    {
        string pattern = entry.Required("pattern");
        string applyTo = entry.Text("apply-to") ?? "all";
        if (applyTo is not ("all" or "exchanges" or "queues" or "classic_queues" or "quorum_queues" or "streams"))
        {
            entry.Error("'apply-to' must be all, exchanges, queues, classic_queues, quorum_queues or streams");
        }

        string number = entry.Field("priority")?.ToString() ?? "0";
        if (!long.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out long priority))
        {
            entry.Error("'priority' must be a whole number");
        }

        Dictionary<string, JsonElement> definition = entry.Table("definition");
        if (definition.Keys.Any(static key => key is "max-age" or "stream-max-segment-size-bytes"))
        {
            applyTo = "streams"; // RabbitMQ applies none of its keys to another type.
        }

        if (Compile(pattern) is { } regex) { return new(entry.Subject, regex, applyTo, priority, definition); }
        entry.Error("its pattern is not a valid .NET regular expression");
        return null;
    }

    /// <summary>True if it selects an exchange, or a queue of the type <c>classic</c> or <c>quorum</c>.</summary>
    /// <exception cref="ManagementException">The pattern takes too long.</exception>
    public bool Matches(string name, string? queueType)
    {
        bool selects = queueType is null
            ? ApplyTo is "all" or "exchanges"
            : StandingPolicy.QueueTypesOf(ApplyTo, Definition.Keys).Contains(queueType);
        try
        {
            return selects && Pattern.IsMatch(name);
        }
        catch (RegexMatchTimeoutException)
        {
            throw ManagementException.Invalid($"Nothing was imported. The pattern of {Subject} is too slow.");
        }
    }

    private static Regex? Compile(string pattern)
    {
        try
        {
            // .NET would misread a POSIX class such as [[:digit:]]. With ECMAScript, \w and \d are ASCII, as in PCRE.
            return pattern.Contains("[:", StringComparison.Ordinal) && pattern.Contains(":]", StringComparison.Ordinal)
                ? null
                : new(pattern, RegexOptions.ECMAScript | RegexOptions.CultureInvariant, MatchTimeout);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
