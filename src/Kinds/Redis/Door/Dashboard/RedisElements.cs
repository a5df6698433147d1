using System.Collections.Frozen;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Quorate.FrontDoors.Dashboard.Keys;

namespace Quorate.Redis.Door;

/// <summary>Reads the contents of a key of each Redis type, one page at a time.</summary>
internal static class RedisElements
{
    private const int Rows = KeyQuestion.Rows;

    // For each reply of TYPE, the command that returns the size.
    private static readonly FrozenDictionary<string, string> Counts = new Dictionary<string, string>
    {
        ["string"] = "STRLEN",
        ["list"] = "LLEN",
        ["hash"] = "HLEN",
        ["set"] = "SCARD",
        ["zset"] = "ZCARD",
        ["stream"] = "XLEN",
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>True for the name of a type.</summary>
    public static bool IsType(string type) => Counts.ContainsKey(type);

    /// <summary>Identifies a value, so that an edit can name the value that it replaces.</summary>
    public static string DigestOf(byte[] value) => Convert.ToHexStringLower(SHA256.HashData(value).AsSpan(0, 16));

    /// <summary>Adds the size of a key: the bytes of a string, or the number of elements.</summary>
    public static async ValueTask AddCountAsync(RedisRead read, string type, byte[] key, JsonObject to)
    {
        if (!Counts.TryGetValue(type, out string? command)) { return; }
        RespReply count = await read(command, key).ConfigureAwait(false);
        if (!count.IsError) { to[type == "string" ? "bytes" : "count"] = count.Number; }
    }

    /// <summary>Adds <c>value64</c> of a string, or a page of <c>elements</c> and the cursor <c>next</c>.</summary>
    /// <returns>The error, if the command fails.</returns>
    public static async ValueTask<RespReply?> AddAsync(RedisRead read, string type, KeyQuestion question, JsonObject to)
    {
        (byte[] key, string? after) = (question.Key, question.After);
        long first = long.TryParse(after, NumberStyles.None, CultureInfo.InvariantCulture, out long index) ? index : 0;
        RespReply page = await read(type switch
        {
            "string" => ["GETRANGE", key, 0, question.Most], // One more byte shows whether the value is whole.
            "list" => ["LRANGE", key, first, first + Rows - 1],
            "zset" => ["ZRANGE", key, first, first + Rows - 1, "WITHSCORES"],
            "stream" => ["XRANGE", key, after is null ? "-" : "(" + after, "+", "COUNT", Rows],
            _ => [type == "hash" ? "HSCAN" : "SSCAN", key, after ?? "0", "COUNT", Rows],
        }).ConfigureAwait(false);
        if (page.IsError) { return page; }
        if (type == "string")
        {
            to["value64"] = Base64(page.Text!, question.Most);
            if (page.Text!.Length <= question.Most) { to["digest"] = DigestOf(page.Text); }
            return null;
        }

        bool isScan = type is "hash" or "set";
        RespReply[][] elements = [.. (isScan ? page.Items[1] : page).Items.Chunk(type is "hash" or "zset" ? 2 : 1)];
        to["elements"] = new JsonArray(
        [
            .. elements.Select((items, i) =>
                Describe(type, items, first + i, i == question.Element ? question.Most : KeyQuestion.FewBytes)),
        ]);
        if (isScan ? page.Items[0].ToString() != "0" : elements.Length == Rows)
        {
            to["next"] = isScan ? page.Items[0].ToString()
                : type == "stream" ? elements[^1][0].Items[0].ToString()
                : (first + Rows).ToString(CultureInfo.InvariantCulture);
        }

        return null;
    }

    private static JsonObject Describe(string type, RespReply[] items, long index, int maxBytes) => type switch
    {
        "list" => WithValue(new() { ["at"] = index.ToString(CultureInfo.InvariantCulture) }, items[0], maxBytes),
        "zset" => WithValue(new() { ["at"] = items[1].ToString() }, items[0], maxBytes),
        "set" => WithValue([], items[0], maxBytes),
        "hash" => Field(items, maxBytes),
        _ => new()
        {
            ["at"] = items[0].Items[0].ToString(),
            ["fields"] = new JsonArray([.. items[0].Items[1].Items.Chunk(2).Select(pair => Field(pair, maxBytes))]),
        },
    };

    private static JsonObject Field(RespReply[] pair, int maxBytes) =>
        WithValue(new() { ["field64"] = Convert.ToBase64String(pair[0].Text!) }, pair[1], maxBytes);

    private static JsonObject WithValue(JsonObject to, RespReply value, int maxBytes)
    {
        to["value64"] = Base64(value.Text!, maxBytes);
        to["bytes"] = value.Text!.Length;
        to["digest"] = DigestOf(value.Text);
        return to;
    }

    private static string Base64(byte[] value, int maxBytes) =>
        Convert.ToBase64String(value.AsSpan(0, Math.Min(value.Length, maxBytes)));
}
