using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>What a <see cref="StandingPolicy"/> gives one queue.</summary>
/// <param name="Name">The policy's name.</param>
/// <param name="Arguments">Its values, under the names of arguments.</param>
public sealed record AppliedPolicy(string Name, FieldTable Arguments);

/// <summary>A policy of RabbitMQ, which applies to present and later queues and exchanges that it matches.</summary>
/// <param name="VirtualHost">Its virtual host.</param>
/// <param name="Name">Its name.</param>
/// <param name="Pattern">The regular expression for names.</param>
/// <param name="ApplyTo">What it selects, in RabbitMQ's words.</param>
/// <param name="Priority">Only the match with the highest one applies, and of those the first by name.</param>
/// <param name="Definition">Its keys and values.</param>
public sealed record StandingPolicy(
    string VirtualHost, string Name, string Pattern, string ApplyTo, long Priority, FieldTable Definition)
{
    /// <summary>The only key for exchanges.</summary>
    public const string ExchangeKey = "alternate-exchange";

    // A declare matches its name against all policies of its virtual host.
    private const int MaxSizePerHost = 64 * 1024;

    // These are the beginnings of keys.
    private static readonly string[] OfClassic = ["ha-", "queue-mode", "queue-master-locator"];
    private static readonly string[] OfQuorum =
        ["delivery-limit", "dead-letter-strategy", "max-in-memory-", "target-group-size"];
    private static readonly string[] OfStorage =
        [.. OfClassic, "max-in-memory-", "target-group-size", "queue-version", "queue-leader-locator"];

    private readonly string[] _queueTypes = QueueTypesOf(ApplyTo, Definition.Fields().Select(static one => one.Name));
    private readonly NamePattern? _pattern = NamePattern.Parse(Pattern);

    /// <summary>The keys for which the smallest value counts, whether it is an argument's or a policy's.</summary>
    public static ImmutableArray<string> Limits { get; } =
        ["message-ttl", "expires", "max-length", "max-length-bytes", "delivery-limit", "consumer-timeout"];

    /// <summary>The keys that have an effect.</summary>
    public static ImmutableArray<string> Keys { get; } =
        [.. Limits, "dead-letter-exchange", "dead-letter-routing-key", "dead-letter-strategy", "overflow", ExchangeKey];

    internal byte[] Key => Rows.Named(RowKind.Policy, VirtualHost, Name);

    internal long Weight => 1000 + (3 * (Pattern.Length + Definition.Bytes.Length)) + (64 * (_pattern?.Size ?? 0));

    /// <summary>Returns the keys that a queue of a type obeys, or an exchange if the type is null.</summary>
    public static IEnumerable<string> KeysFor(string? queueType) =>
        queueType is null ? [ExchangeKey] : Keys.Remove(ExchangeKey);

    /// <summary>True for a key that tunes RabbitMQ's storage. Here it only selects the type of queues.</summary>
    public static bool IsOfStorage(string key) => IsAmong(OfStorage, key);

    /// <summary>Returns the types that a policy selects. As in RabbitMQ, a type must support all of its keys.</summary>
    public static string[] QueueTypesOf(string applyTo, IEnumerable<string> keys) => Array.FindAll<string>(
        ["classic", "quorum"],
        type => (applyTo is "all" or "queues" || applyTo == $"{type}_queues")
            && !keys.Any(key => IsAmong(type == "quorum" ? OfClassic : OfQuorum, key)));

    /// <summary>Returns the policies of a virtual host, in the order of their precedence.</summary>
    public static StandingPolicy[] Of(IStoreReader view, string virtualHost) =>
        Ordered(Rows.Scan(view, Rows.Named(RowKind.Policy, virtualHost), Read));

    /// <summary>True if the patterns are valid, and one virtual host can have them all.</summary>
    public static bool Fit(IEnumerable<StandingPolicy> policies) =>
        policies.Sum(static one => 16L + (one._pattern?.Size ?? MaxSizePerHost)) <= MaxSizePerHost;

    /// <summary>True if it selects an exchange.</summary>
    public bool Matches(ExchangeDefinition exchange)
    {
        int steps = 0;
        return ApplyTo is "all" or "exchanges" && exchange.Name.Length > 0
            && _pattern?.IsMatch(exchange.Name, ref steps) == true;
    }

    /// <summary>Sorts policies by their precedence.</summary>
    public static StandingPolicy[] Ordered(IEnumerable<StandingPolicy> policies) =>
    [
        .. policies.OrderByDescending(static one => one.Priority)
            .ThenBy(static one => one.Name, StringComparer.Ordinal),
    ];

    internal static StandingPolicy Read(ref ByteReader from) =>
        new(from.Text(), from.Name(), from.Text(), from.Name(), from.VarInt(), from.Table());

    internal bool Matches(string queue, string type, ref int steps) =>
        _queueTypes.Contains(type) && _pattern?.IsMatch(queue, ref steps) == true;

    internal FieldTable ArgumentsFor(string queueType) => FieldTable.Of(
        from key in KeysFor(queueType) where Definition[key] is not null select ($"x-{key}", Definition[key]!.Value));

    /// <summary>Returns why it cannot be set, or null.</summary>
    internal string? FindProblem() =>
        Name.Length == 0 ? "its name is empty"
        : _pattern is null ? $"its pattern is invalid or not supported; {NamePattern.Syntax}"
        : ApplyTo is not ("all" or "exchanges" or "queues" or "classic_queues" or "quorum_queues" or "streams")
            ? "'apply-to' must be all, exchanges, queues, classic_queues or quorum_queues"
        : Definition.Fields().Find(static one => !Keys.Contains(one.Name) && !IsOfStorage(one.Name)).Name is { } unknown
            ? $"'{unknown}' is not supported; the keys are {string.Join(", ", Keys)}"
        : QueueSettings.FindInvalid(ArgumentsFor("quorum")) is var (name, reason) ? $"'{name[2..]}': {reason}"
        : Definition["dead-letter-strategy"] is { Text: not ("at-most-once" or "at-least-once") }
            ? "'dead-letter-strategy' must be at-most-once or at-least-once"
        : Definition[ExchangeKey] is { Text: null } or { Data.Length: > QueueLimits.NameBytes }
            ? $"'{ExchangeKey}' must be the name of an exchange"
        : null;

    internal void Write(ByteWriter to)
    {
        foreach (string text in (string[])[VirtualHost, Name, Pattern, ApplyTo]) { to.Text(text); }
        to.VarInt(Priority);
        to.Table(Definition);
    }

    private static bool IsAmong(string[] starts, string key) =>
        Array.Exists(starts, start => key.StartsWith(start, StringComparison.Ordinal));
}
