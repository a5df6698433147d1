using System.Collections.Frozen;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.FrontDoors.Dashboard.Keys;

namespace Quorate.Redis.Door;

/// <summary>What is in a key of each of Redis' types, a page at a time. To add a type: a line in <see cref="Types"/> and a method below.</summary>
internal static class RedisElements
{
    private const int Rows = KeyQuestion.Rows;

    /// <summary>By what TYPE says: the command that tells how much there is, and what reads a page.</summary>
    private static readonly FrozenDictionary<string, (string Count, Func<RedisView, KeyQuestion, JsonObject, RespReply?> Add)> Types =
        new Dictionary<string, (string, Func<RedisView, KeyQuestion, JsonObject, RespReply?>)>
        {
            ["string"] = ("STRLEN", AddText),
            ["list"] = ("LLEN", AddList),
            ["hash"] = ("HLEN", AddHash),
            ["set"] = ("SCARD", AddSet),
            ["zset"] = ("ZCARD", AddSortedSet),
            ["stream"] = ("XLEN", AddStream),
        }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Adds how much is in a key, if the type is known: characters of a text, or elements.</summary>
    public static void AddCount(RedisView view, string type, byte[] key, JsonObject to)
    {
        if (!Types.TryGetValue(type, out var known) || view.Ask(known.Count, key) is not { IsError: false } count) { return; }
        to[type == "string" ? "bytes" : "count"] = count.Number;
    }

    /// <summary>Adds a page of what is in a key: <c>value64</c> of a text, else <c>elements</c> and where to go on.</summary>
    /// <returns>The refusal, if the user may not read it.</returns>
    public static RespReply? Add(RedisView view, string type, KeyQuestion question, JsonObject to) => Types[type].Add(view, question, to);

    private static RespReply? AddText(RedisView view, KeyQuestion question, JsonObject to)
    {
        RespReply text = view.Ask("GETRANGE", question.Key, 0, question.Most - 1);
        if (text.IsError) { return text; }
        to["value64"] = Convert.ToBase64String(text.Text!);
        return null;
    }

    private static RespReply? AddList(RedisView view, KeyQuestion question, JsonObject to)
    {
        long first = FirstOf(question);
        return AddPage(
            to, view.Ask("LRANGE", question.Key, first, first + Rows - 1), 1, (items, i) => Cut(new JsonObject { ["at"] = (first + i).ToString(CultureInfo.InvariantCulture) }, items[0]),
            page => page.Items.Length == Rows ? (first + Rows).ToString(CultureInfo.InvariantCulture) : null);
    }

    private static RespReply? AddSortedSet(RedisView view, KeyQuestion question, JsonObject to)
    {
        long first = FirstOf(question);
        return AddPage(
            to, view.Ask("ZRANGE", question.Key, first, first + Rows - 1, "WITHSCORES"), 2, static (items, _) => Cut(new JsonObject { ["at"] = items[1].ToString() }, items[0]),
            page => page.Items.Length == 2 * Rows ? (first + Rows).ToString(CultureInfo.InvariantCulture) : null);
    }

    private static RespReply? AddHash(RedisView view, KeyQuestion question, JsonObject to) => AddScanned(
        view.Ask("HSCAN", question.Key, question.After ?? "0", "COUNT", Rows), to, 2, static (items, _) => Cut(new JsonObject { ["field64"] = Convert.ToBase64String(items[0].Text!) }, items[1]));

    private static RespReply? AddSet(RedisView view, KeyQuestion question, JsonObject to) =>
        AddScanned(view.Ask("SSCAN", question.Key, question.After ?? "0", "COUNT", Rows), to, 1, static (items, _) => Cut([], items[0]));

    private static RespReply? AddStream(RedisView view, KeyQuestion question, JsonObject to) => AddPage(
        to, view.Ask("XRANGE", question.Key, question.After is { } last ? "(" + last : "-", "+", "COUNT", Rows), 1,
        static (items, _) => new JsonObject
        {
            ["at"] = items[0].Items[0].ToString(),
            ["fields"] = new JsonArray([.. items[0].Items[1].Items.Chunk(2).Select(static pair => Cut(new JsonObject { ["field64"] = Convert.ToBase64String(pair[0].Text!) }, pair[1]))]),
        },
        static page => page.Items.Length == Rows ? page.Items[^1].Items[0].ToString() : null);

    private static RespReply? AddScanned(RespReply page, JsonObject to, int width, Func<RespReply[], int, JsonNode> describe) =>
        page.IsError ? page : AddPage(to, page.Items[1], width, describe, _ => page.Items[0].ToString() is var next && next != "0" ? next : null);

    private static RespReply? AddPage(JsonObject to, RespReply page, int width, Func<RespReply[], int, JsonNode> describe, Func<RespReply, string?> next)
    {
        if (page.IsError) { return page; }
        to["elements"] = new JsonArray([.. page.Items.Chunk(width).Select(describe)]);
        if (next(page) is { } after) { to["next"] = after; }
        return null;
    }

    private static JsonObject Cut(JsonObject to, RespReply value)
    {
        to["value64"] = Convert.ToBase64String(value.Text!.AsSpan(0, Math.Min(value.Text!.Length, KeyQuestion.FewBytes)));
        to["bytes"] = value.Text!.Length;
        return to;
    }

    private static long FirstOf(KeyQuestion question) => long.TryParse(question.After, NumberStyles.None, CultureInfo.InvariantCulture, out long first) ? first : 0;
}
