using System.Globalization;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class AnyCommandTests
{
    private static readonly string[] Odd =
    [
        "0", "1", "-1", "2", "3", "9", "100", "-9223372036854775808", "9223372036854775807", "18446744073709551615", "4294967296", "2147483647", "1e308", "-inf", "+inf", "nan", "0.1", "x", "", "*", "-", "+", "$", ">", "(1", "[a",
        "(a", "0-0", "5-1", "18446744073709551615-18446744073709551615", "5-*", "i64", "u63", "i8", "#1", "m", "km", "181", "85.05112878", "180", "\0\r\n", "a,b", "{a}", "return 1", "return redis.call('get', KEYS[1])",
    ];

    private static readonly string[] Options =
    [
        "COUNT", "MATCH", "LIMIT", "WITHSCORES", "WITHVALUES", "NX", "XX", "GT", "LT", "CH", "INCR", "EX", "PX", "EXAT", "PXAT", "KEEPTTL", "GET", "PERSIST", "BYSCORE", "BYLEX", "REV", "WEIGHTS", "AGGREGATE", "MAX", "MIN", "STORE", "BY",
        "ASC", "DESC", "ALPHA", "RANK", "MAXLEN", "MINID", "~", "=", "NOMKSTREAM", "MKSTREAM", "GROUP", "STREAMS", "BLOCK", "IDLE", "TIME", "RETRYCOUNT", "FORCE", "JUSTID", "LASTID", "ENTRIESREAD", "LEFT", "RIGHT", "BEFORE", "AFTER", "BIT", "BYTE",
        "SET", "INCRBY", "OVERFLOW", "SAT", "WRAP", "FAIL", "AND", "XOR", "NOT", "REPLACE", "ABSTTL", "DB", "FIELDS", "FROMMEMBER", "FROMLONLAT", "BYRADIUS", "BYBOX", "ANY", "WITHDIST", "WITHHASH", "WITHCOORD", "STOREDIST", "LEN", "IDX",
        "MINMATCHLEN", "WITHMATCHLEN", "SAMPLES", "CREATECONSUMER", "FULL", "FIELDS", "FXX", "FNX",
        "IFEQ", "IFNE", "IDS", "ACKED", "DELREF",
    ];

    // Goal: whatever a client sends has an answer, and none can end the members that apply it. What is there after it can be read.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Slow")]
    public void Words_of_any_kind_are_answered(ulong seed)
    {
        var random = new Prng(seed);
        var redis = new StructuresHarness { Protocol = 2 + (int)(seed % 2) };
        CommandSpec[] specs = [.. CommandTable.WithSubcommands.Where(static spec => spec.IsOfMachine && spec.Name != "flushall" && spec.Name != "flushdb")];
        for (int i = 0; i < 30_000; i++)
        {
            string[] words = RandomWords(specs[random.Below(specs.Length)], random);
            redis.Clock += random.Below(5);
            string reply = redis.Do(words);
            Assert.False(reply.Length == 0, $"no reply to {string.Join(' ', words)}");
        }

        Assert.StartsWith("*", redis.Do("KEYS *"), StringComparison.Ordinal);
    }

    /// <summary>Makes up arguments for a command. Its keys are k0 to k11.</summary>
    internal static string[] RandomWords(CommandSpec spec, Prng random)
    {
        var words = new List<string>(spec.Name.Split('|'));
        int count = Math.Abs(spec.Arity) + (spec.Arity < 0 && random.Chance(2, 3) ? random.Below(7) : 0);
        while (words.Count < count)
        {
            bool isKey = words.Count == Math.Max(1, spec.FirstKey) || random.Chance(1, 5);
            words.Add(
                isKey ? $"k{random.Below(12)}"
                : random.Chance(1, 3) ? Options[random.Below(Options.Length)]
                : random.Chance(1, 2) ? Odd[random.Below(Odd.Length)]
                : random.Below(40).ToString(CultureInfo.InvariantCulture));
        }

        return [.. words];
    }
}
