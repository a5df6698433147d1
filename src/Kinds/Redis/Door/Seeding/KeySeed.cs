using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Doors.Seeding;
using static Quorate.Redis.Door.SeedCommands;

namespace Quorate.Redis.Door;

/// <summary>Reads the Redis keys of a seed file, with the consumer groups of its streams.</summary>
internal static class KeySeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed)
    {
        seed.AddData(seed.Keyspace, [.. section.Map("keys").Select(static one => Key(one.Name, one.Value))]);
        foreach ((string key, SeedNode value) in section.Map("keys"))
        {
            seed.Each(value.List("groups"), group => seed.Add(Group(key, DatabaseOf(value), group)));
        }
    }

    private static int DatabaseOf(SeedNode value) => value["database"]?.Number ?? 0;

    private static SeedStep Key(string key, SeedNode value)
    {
        (Shape shape, int database) = (ShapeOf(key, value), DatabaseOf(value));
        string[][] write = value["ttl"] is { } ttl ? [.. shape.Write, ["EXPIRE", key, $"{ttl.Number}"]] : shape.Write;
        return new(value, "key", key)
        {
            Scope = database == 0 ? "" : $"database {database}",
            Inspect = link => InDatabaseAsync(link, database, door => InspectAsync(door, link.Stop)),
            Create = link => InDatabaseAsync(link, database, door => CreateAsync(door, link.Stop)),
        };

        async Task<SeedState> InspectAsync(Stream door, CancellationToken stop)
        {
            string[][] commands = shape.Measure is null ? [["TYPE", key]] : [["TYPE", key], [shape.Measure, key]];
            List<string?> found = await AskAsync(door, commands, stop).ConfigureAwait(false);
            if (found[0] == "none") { return SeedState.Missing; }
            if (found[0] != shape.Type || (found is [_, var size] && size != $"{shape.Size}"))
            {
                return SeedState.OfValue(isSame: false);
            }

            found = await AskAsync(door, [shape.Read], stop).ConfigureAwait(false);
            return SeedState.OfValue(shape.Matches([.. found.OfType<string>()]));
        }

        async Task<List<string?>> CreateAsync(Stream door, CancellationToken stop)
        {
            string[][] commands = write is [["SET", ..]] ? write
                : await AskAsync(door, [["WATCH", key], ["EXISTS", key]], stop).ConfigureAwait(false) is [_, "0"]
                    ? [["MULTI"], .. write, ["EXEC"]]
                : [["UNWATCH"]];
            List<string?> replies = await AskAsync(door, commands, stop).ConfigureAwait(false);
            return replies is [_, "QUEUED", .., null]
                ? throw new IOException("the key has changed meanwhile")
                : replies;
        }
    }

    private static Shape ShapeOf(string key, SeedNode value)
    {
        (string Type, SeedNode Content)[] typed =
            [.. value.Fields.Where(static one => one.Name is not ("ttl" or "database" or "groups"))];
        (string type, SeedNode content) = typed switch
        {
            [] when value.IsScalar => ("string", value),
            [] when value["groups"] is not null => ("stream", value),
            [("stream", _)] => typed[0],
            _ when value["groups"] is not null => throw value.Error($"'{key}' has groups, so it must be a stream"),
            [("json", _) or (_, { IsScalar: true } or { Items: [_, ..] } or { Fields: [_, ..] })] => typed[0],
            _ => throw value.Error(
                $"'{key}' needs exactly one of string, hash, list, set, sortedSet, stream, json and bloom. A hash, a "
                + "list, a set and a Bloom filter cannot be empty"),
        };
        string[] names = [.. content.Fields.Select(static one => one.Name)];
        string[] texts =
        [
            .. content.Items.Concat(content.Fields.Select(static one => one.Value))
                .Select(one => type == "sortedSet" ? Score(one.NumberText) : one.Text),
        ];
        return type switch
        {
            "hash" => new(type, [["HSET", key, .. Pairs(names, texts)]], ["HMGET", key, .. names], Are(texts))
            {
                Measure = "HLEN",
                Size = names.Length,
            },
            "list" => new(type, [["RPUSH", key, .. texts]], ["LRANGE", key, "0", "-1"], Are(texts))
            {
                Measure = "LLEN",
                Size = texts.Length,
            },
            "set" => new(type, [["SADD", key, .. texts]], ["SMISMEMBER", key, .. texts], AreAllThere)
            {
                Measure = "SCARD",
                Size = texts.Distinct().Count(),
            },
            "sortedSet" => new(
                "zset", [["ZADD", key, .. Pairs(texts, names)]], ["ZMSCORE", key, .. names],
                found => found.Select(Score).SequenceEqual(texts))
            {
                Measure = "ZCARD",
                Size = names.Length,
            },
            "stream" => StreamOf(key, content.Items),
            "json" => new(
                "ReJSON-RL", [["JSON.SET", key, "$", content.ToJson()?.ToJsonString() ?? "null"]], ["JSON.GET", key],
                found => found is [var json] && JsonNode.DeepEquals(JsonNode.Parse(json), content.ToJson())),
            "bloom" => new("MBbloom--", [["BF.MADD", key, .. texts]], ["BF.MEXISTS", key, .. texts], AreAllThere),
            _ => new(type, [["SET", key, content.Text, "NX"]], ["GET", key], Are([content.Text]))
            {
                Measure = "STRLEN",
                Size = Encoding.UTF8.GetByteCount(content.Text),
            },
        };

        static Func<string[], bool> Are(string[] expected) => found => found.SequenceEqual(expected);

        static bool AreAllThere(string[] found) => found.All(static one => one == "1");
    }

    private static Shape StreamOf(string key, IReadOnlyList<SeedNode> entries)
    {
        string[][] fields =
        [
            .. entries.Select(static entry => entry.Fields.Count > 0
                ? entry.Fields.SelectMany(static one => new[] { one.Name, one.Value.Text }).ToArray()
                : throw entry.Error("an entry of a stream needs at least one field")),
        ];

        // Only a group can create an empty stream.
        string[][] write = fields.Length > 0
            ? [.. fields.Select(one => (string[])["XADD", key, "*", .. one])]
            : [["XGROUP", "CREATE", key, "seed", "$", "MKSTREAM"], ["XGROUP", "DESTROY", key, "seed"]];
        string?[] expected = [.. fields.SelectMany(static one => one.Prepend(null))];
        return new(
            "stream", write, ["XRANGE", key, "-", "+"],
            found => found.Length == expected.Length && found.Zip(expected).All(static one =>
                one.Second is null || one.First == one.Second))
        {
            Measure = "XLEN",
            Size = fields.Length,
        };
    }

    private static SeedStep Group(string key, int database, SeedNode group)
    {
        string[] create = ["XGROUP", "CREATE", key, group.Name, group["start"]?.Text ?? "0", "MKSTREAM"];
        return new(group, "consumer group", $"{group.Name} of {key}")
        {
            FollowsData = true,
            Inspect = async link => SeedState.Of(
                await AskAsync(link, database, "TYPE", key).ConfigureAwait(false) is ["stream"]
                && await AskAsync(link, database, "XINFO", "GROUPS", key).ConfigureAwait(false) is var all
                && all.Zip(all.Skip(1)).Contains(("name", group.Name))),
            Create = async link =>
            {
                if (await AskAsync(link, database, create).ConfigureAwait(false) is [null])
                {
                    throw new SeedException("the key is not a stream");
                }
            },
        };
    }

    private static string Score(string text) => double.TryParse(text, CultureInfo.InvariantCulture, out double score)
        ? score.ToString(CultureInfo.InvariantCulture)
        : text;

    private static IEnumerable<string> Pairs(string[] first, string[] second) =>
        first.SelectMany((one, index) => new[] { one, second[index] });

    // How a value is written, and how it is compared: by its size first, because the key may have grown large.
    private sealed record Shape(string Type, string[][] Write, string[] Read, Func<string[], bool> Matches)
    {
        public string? Measure { get; init; }

        public int Size { get; init; }
    }
}
