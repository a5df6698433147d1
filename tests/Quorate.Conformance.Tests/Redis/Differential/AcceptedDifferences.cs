using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorate.Conformance.Tests.Redis.Differential;

/// <summary>
/// Recognizes the differences that docs/protocols/redis-differences.md lists. DESIGN.md has the reasons, and every mask
/// here names its row in the manual.
/// </summary>
internal static partial class AcceptedDifferences
{
    private const long ClockTolerance = 60_000;

    private static readonly string[] IdleFields = ["idle", "inactive", "seen-time", "active-time"];
    private static readonly string[] InternalFields =
    [
        "radix-tree-keys", "radix-tree-nodes", "idmp-duration", "idmp-maxsize", "pids-tracked", "iids-tracked",
        "iids-added", "iids-duplicates", "nacked-count",
    ];

    /// <summary>
    /// Each mask removes one difference from the replies of Redis and Quorate to some commands. The masks of scores
    /// come before the one that sorts a page of ZSCAN.
    /// </summary>
    public static (string Row, string Commands, Func<Reply, Reply, (Reply, Reply)> Apply)[] Masks { get; } =
    [
        ("Unspecified order", "KEYS SMEMBERS SINTER SUNION SDIFF SPOP HKEYS HVALS", Both(static r => Sorted(r, 1))),
        ("Unspecified order", "HGETALL", Both(static reply => Sorted(reply, 2))),
        ("Negative zero", "B?Z[A-Z]+ .*zscore.* EXEC", Both(static reply => Replace(reply, NegativeZero(), "0"))),
        ("Scores in ZSCAN", "ZSCAN", Both(ByValue)),
        ("Unspecified order", "SCAN SSCAN HSCAN ZSCAN", Both(static r => Map(r, static page => Sorted(page, 1)))),
        ("Random choices", "RANDOMKEY SRANDMEMBER HRANDFIELD ZRANDMEMBER", Both(Shape)),
        ("Clock", "TTL EXPIRETIME HTTL HEXPIRETIME", static (a, b) => (a, Near(a, b, ClockTolerance / 1000))),
        ("Clock", "PTTL PEXPIRETIME HPTTL HPEXPIRETIME", static (a, b) => (a, Near(a, b, ClockTolerance))),
        ("Clock", "XPENDING XINFO", Both(WithoutDeliveryTimes)),
        ("Clock", "XINFO", Both(WithoutIdleTimes)),
        ("Stream internals", "XINFO", Both(static reply => Without(reply, InternalFields))),
        ("Server version", "HELLO", Both(static reply => Without(reply, ["version", "id", "modules"]))),
        ("Encodings", "GET", Both(static reply => Replace(reply, CachedCardinality(), ""))),
        ("Addresses", "EVAL EVAL_RO FCALL FCALL_RO", Both(static reply => Replace(reply, Address(), "0x"))),
        ("Sign of NaN", "EVAL EVAL_RO FCALL FCALL_RO", Both(static reply => Replace(reply, SignedNan(), "$1"))),
    ];

    public static bool AreEquivalent(string[] command, Reply redis, Reply quorate)
    {
        if (redis.ToString() == quorate.ToString()) { return true; }
        foreach ((_, string commands, var apply) in Masks)
        {
            // A script may get the name of the command that it calls as an argument.
            string pattern = $"^({commands.Replace(' ', '|')})$";
            if (command.Any(word => Regex.IsMatch(word, pattern, RegexOptions.Singleline)))
            {
                (redis, quorate) = apply(redis, quorate);
            }
        }

        return redis.ToString() == quorate.ToString();
    }

    private static Func<Reply, Reply, (Reply, Reply)> Both(Func<Reply, Reply> mask) => (a, b) => (mask(a), mask(b));

    private static Reply Map(Reply reply, Func<Reply, Reply> mask) =>
        reply with { Items = reply.Items?.Select(mask).ToArray() };

    private static Reply Sorted(Reply reply, int width) => reply with
    {
        Items = reply.Items?.Chunk(width).OrderBy(static group => group[0].Text, StringComparer.Ordinal)
            .SelectMany(static group => group).ToArray(),
    };

    private static Reply Shape(Reply reply) =>
        reply is { Kind: '$' or ',', Text: not null } ? reply with { Text = "" } : Map(reply, Shape);

    private static Reply ByValue(Reply reply) =>
        double.TryParse(reply.Text, CultureInfo.InvariantCulture, out double value)
            ? reply with { Text = value.ToString(CultureInfo.InvariantCulture) }
            : Map(reply, ByValue);

    private static Reply Replace(Reply reply, Regex pattern, string by) => reply.Text is { } text
        ? reply with { Text = pattern.Replace(text, by) }
        : Map(reply, item => Replace(item, pattern, by));

    // Returns the reply of Quorate, with the times of Redis in the place of those that are close to them.
    private static Reply Near(Reply redis, Reply quorate, long tolerance)
    {
        if (redis.Items is { } expected && quorate.Items?.Length == expected.Length)
        {
            return quorate with { Items = [.. expected.Zip(quorate.Items, (a, b) => Near(a, b, tolerance))] };
        }

        return Time(redis) is > 0 and var x && Time(quorate) is > 0 and var y && Math.Abs(x - y) <= tolerance
            ? redis
            : quorate;

        static long Time(Reply reply) => reply.Kind == ':' ? long.Parse(reply.Text!, CultureInfo.InvariantCulture) : 0;
    }

    // A pending entry ends with its idle time or delivery time, and the number of its deliveries.
    private static Reply WithoutDeliveryTimes(Reply reply) =>
        reply.Items is [{ Kind: '$' }, .., { Kind: ':' }, { Kind: ':' } deliveries] items
            ? reply with { Items = [.. items[..^2], deliveries] }
            : Map(reply, WithoutDeliveryTimes);

    private static Reply WithoutIdleTimes(Reply reply) => reply with
    {
        Items = reply.Items?.Select((item, i) => i > 0 && IdleFields.Contains(reply.Items[i - 1].Text)
            ? item with { Text = "0" }
            : WithoutIdleTimes(item)).ToArray(),
    };

    private static Reply Without(Reply reply, string[] fields) => reply with
    {
        Items = reply.Items?.Chunk(2).Where(pair => !fields.Contains(pair[0].Text)).SelectMany(static pair => pair)
            .Select(item => Without(item, fields)).ToArray(),
    };

    [GeneratedRegex("(?<=(table|function|thread): )0x[0-9a-f]+")]
    private static partial Regex Address();

    [GeneratedRegex("(?<=^|['=])-0(?=$|[',}])")]
    private static partial Regex NegativeZero();

    [GeneratedRegex("(?<=^HYLL.{4}).{8}", RegexOptions.Singleline)]
    private static partial Regex CachedCardinality();

    [GeneratedRegex("-(nan|NAN)")]
    private static partial Regex SignedNan();
}
