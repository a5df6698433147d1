using System.Collections.Frozen;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard.Keys;

namespace Quorate.Redis.Door;

/// <summary>Reads the contents of a key of each Redis type, one page at a time.</summary>
internal static class RedisElements
{
    /// <summary>The limit of the reply from which a page is made. It therefore bounds the response too.</summary>
    public const int MaxReplyBytes = 2 * KeyQuestion.MostBytes;

    /// <summary>The reply of TYPE for a JSON document, which is shown and updated as one text.</summary>
    public const string JsonType = "ReJSON-RL";

    private const string BloomType = "MBbloom--";
    private const int FewFields = 100; // Of a stream entry.
    private const int MaxFields = 10_000; // Of the one stream entry that the request selects.
    private const string TooLarge =
        "is larger than 2 MiB, so the console cannot show it. Use a Redis client to read it.";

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
        if ((type == BloomType ? "BF.CARD" : Counts.GetValueOrDefault(type)) is not { } command) { return; }
        RespReply count = await read(command, key).ConfigureAwait(false);
        if (!count.IsError) { to[type == "string" ? "bytes" : "count"] = count.Number; }
    }

    /// <summary>Adds <c>value64</c> of a string, or a page of <c>elements</c> and the cursor <c>next</c>.</summary>
    /// <returns>The error, if the command fails.</returns>
    public static async ValueTask<RespReply?> AddAsync(RedisRead read, string type, KeyQuestion question, JsonObject to)
    {
        (byte[] key, string? after) = (question.Key, question.After);
        long first = long.TryParse(after, NumberStyles.None, CultureInfo.InvariantCulture, out long index) ? index : 0;
        ValueTask<RespReply> ReadPageAsync(int count) => read(type switch
        {
            "string" => ["GETRANGE", key, 0, question.Most], // One more byte shows whether the value is whole.
            JsonType => ["JSON.GET", key],
            BloomType => ["BF.INFO", key],
            "list" => ["LRANGE", key, first, first + count - 1],
            "zset" => ["ZRANGE", key, first, first + count - 1, "WITHSCORES"],
            "stream" => ["XRANGE", key, after is null ? "-" : "(" + after, "+", "COUNT", count],
            _ => [type == "hash" ? "HSCAN" : "SSCAN", key, after ?? "0", "COUNT", count],
        });

        int rows = IsType(type) ? RowsThatFit(to) : 1;
        RespReply page = await ReadPageAsync(rows).ConfigureAwait(false);
        while (rows > 1 && RedisErrors.IsTooLarge(page))
        {
            rows /= 2;
            page = await ReadPageAsync(rows).ConfigureAwait(false);
        }

        if (RedisErrors.IsTooLarge(page))
        {
            if (IsType(type)) { to["elements"] = new JsonArray(); }
            to["notice"] = $"{(IsType(type) ? "The next element" : "The document")} {TooLarge}";
            if (type is "list" or "zset" && first + 1 < (long?)to["count"])
            {
                to["next"] = (first + 1).ToString(CultureInfo.InvariantCulture);
            }

            return null;
        }

        if (page.IsError) { return page; }
        if (type == BloomType)
        {
            to["facts"] = new JsonObject(page.Items.Chunk(2).Where(static pair => pair[1].Text is not null)
                .Select(static pair => KeyValuePair.Create<string, JsonNode?>(pair[0].ToString(), pair[1].Number)));
            return null;
        }

        if (type is "string" or JsonType)
        {
            byte[] text = page.Text ?? []; // The key may have been deleted since TYPE.
            to["value64"] = Base64(text, question.Most);
            if (text.Length <= question.Most) { to["digest"] = DigestOf(text); }
            return null;
        }

        bool isScan = type is "hash" or "set";
        RespReply[][] elements = [.. (isScan ? page.Items[1] : page).Items.Chunk(type is "hash" or "zset" ? 2 : 1)];
        to["elements"] = new JsonArray(
        [
            .. elements.Select((items, i) =>
                i == question.Element
                    ? Describe(type, items, first + i, question.Most, MaxFields)
                    : Describe(type, items, first + i, KeyQuestion.FewBytes, FewFields)),
        ]);
        if (isScan ? page.Items[0].ToString() != "0" : elements.Length == rows)
        {
            to["next"] = isScan ? page.Items[0].ToString()
                : type == "stream" ? elements[^1][0].Items[0].ToString()
                : (first + rows).ToString(CultureInfo.InvariantCulture);
        }

        return null;
    }

    // An estimate from the average element. It spares most large keys the attempts that would fail.
    private static int RowsThatFit(JsonObject key) =>
        (long?)key["count"] is > 0 and long count && (long?)key["bytes"] is > 0 and long bytes
            ? (int)Math.Clamp(MaxReplyBytes * count / bytes, 1, KeyQuestion.Rows)
            : KeyQuestion.Rows;

    private static JsonObject Describe(string type, RespReply[] items, long index, int maxBytes, int maxFields) =>
        type switch
        {
            "list" => WithValue(new() { ["at"] = index.ToString(CultureInfo.InvariantCulture) }, items[0], maxBytes),
            "zset" => WithValue(new() { ["at"] = items[1].ToString() }, items[0], maxBytes),
            "set" => WithValue([], items[0], maxBytes),
            "hash" => Field(items, maxBytes),
            _ => Entry(items[0], maxBytes, maxFields),
        };

    private static JsonObject Entry(RespReply entry, int maxBytes, int maxFields)
    {
        IEnumerable<RespReply[]> pairs = entry.Items[1].Items.Chunk(2).Take(maxFields);
        return new()
        {
            ["at"] = entry.Items[0].ToString(),
            ["fields"] = new JsonArray([.. pairs.Select(pair => Field(pair, maxBytes))]),
            ["fieldCount"] = entry.Items[1].Items.Length / 2,
        };
    }

    private static JsonObject Field(RespReply[] pair, int maxBytes)
    {
        byte[] name = pair[0].Text!;
        int maxNameBytes = Math.Max(maxBytes, KeyQuestion.FewBytes);
        if (name.Length <= maxNameBytes)
        {
            return WithValue(new() { ["field64"] = Convert.ToBase64String(name) }, pair[1], maxBytes);
        }

        // The start of a name may be the name of another field, so the element gets nothing that an edit could use.
        JsonObject cut = WithValue(new() { ["fieldStart64"] = Base64(name, maxNameBytes) }, pair[1], maxBytes);
        cut["fieldBytes"] = name.Length;
        cut.Remove("digest");
        return cut;
    }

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
