using System.Globalization;
using System.Text;
using Quorate.Doors.Seeding;

namespace Quorate.Redis.Door;

/// <summary>Reads the Redis keys of a seed file.</summary>
internal static class KeySeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed) =>
        seed.AddData(seed.Keyspace, [.. section.Map("keys").Select(static one => Key(one.Name, one.Value))]);

    private static SeedStep Key(string key, SeedNode value)
    {
        (string type, SeedNode content) = value.IsScalar ? ("", value)
            : value.Fields is [var only] && only.Value.Items.Count + only.Value.Fields.Count > 0 ? only
            : throw value.Error($"'{key}' needs exactly one of hash, list, set and sortedSet, which cannot be empty");
        string[] names = [.. content.Fields.Select(static one => one.Name)];
        string[] texts =
        [
            .. content.Items.Concat(content.Fields.Select(static one => one.Value)).Select(one => Normal(one.Text)),
        ];
        Shape shape = type switch
        {
            "hash" => new(["HSET", key, .. Pairs(names, texts)], "HLEN", names.Length, ["HMGET", key, .. names], texts),
            "list" => new(["RPUSH", key, .. texts], "LLEN", texts.Length, ["LRANGE", key, "0", "-1"], texts),
            "set" => new(
                ["SADD", key, .. texts], "SCARD", texts.Distinct().Count(), ["SMISMEMBER", key, .. texts],
                [.. texts.Select(static _ => "1")]),
            "sortedSet" =>
                new(["ZADD", key, .. Pairs(texts, names)], "ZCARD", names.Length, ["ZMSCORE", key, .. names], texts),
            _ => new(
                ["SET", key, value.Text, "NX"], "STRLEN", Encoding.UTF8.GetByteCount(value.Text), ["GET", key],
                [value.Text]),
        };
        return new(value, "key", key)
        {
            Inspect = link => link.UseAsync(door => InspectAsync(door, link.Stop)),
            Create = link => link.UseAsync(door => CreateAsync(door, link.Stop)),
        };

        string Normal(string text) =>
            type == "sortedSet" && double.TryParse(text, CultureInfo.InvariantCulture, out double score)
                ? score.ToString(CultureInfo.InvariantCulture)
                : text;

        async Task<SeedState> InspectAsync(Stream door, CancellationToken stop)
        {
            List<string?> found = await AskAsync(door, [["EXISTS", key], [shape.Measure, key]], stop)
                .ConfigureAwait(false);
            if (found[0] == "0") { return SeedState.Missing; }
            if (found[1] != $"{shape.Size}") { return SeedState.OfValue(isSame: false); }
            found = await AskAsync(door, [shape.Read], stop).ConfigureAwait(false);
            return SeedState.OfValue(found.OfType<string>().Select(Normal).SequenceEqual(shape.Expected));
        }

        async Task<List<string?>> CreateAsync(Stream door, CancellationToken stop)
        {
            string[][] commands = value.IsScalar ? [shape.Write]
                : await AskAsync(door, [["WATCH", key], ["EXISTS", key]], stop).ConfigureAwait(false) is [_, "0"]
                    ? [["MULTI"], shape.Write, ["EXEC"]]
                : [["UNWATCH"]];
            List<string?> replies = await AskAsync(door, commands, stop).ConfigureAwait(false);
            return replies is [_, _, null] ? throw new IOException("the key has changed meanwhile") : replies;
        }
    }

    private static IEnumerable<string> Pairs(string[] first, string[] second) =>
        first.SelectMany((one, index) => new[] { one, second[index] });

    // Returns the values of all replies in one list. A nil and the error about a wrong type are null.
    private static async Task<List<string?>> AskAsync(Stream door, string[][] commands, CancellationToken stop)
    {
        string request = string.Concat(commands.SelectMany(static words => words
            .Select(static word => $"${Encoding.UTF8.GetByteCount(word)}\r\n{word}\r\n")
            .Prepend($"*{words.Length}\r\n")));
        await door.WriteAsync(Encoding.UTF8.GetBytes(request), stop).ConfigureAwait(false);
        using var reader = new StreamReader(door, Encoding.Latin1, false, leaveOpen: true);
        List<string?> values = [];
        for (int left = commands.Length; left > 0; left--)
        {
            switch (await reader.ReadLineAsync(stop).ConfigureAwait(false))
            {
                case ['-', .. var error] when !error.StartsWith("WRONGTYPE", StringComparison.Ordinal):
                    throw FailureOf(error);
                case ['-', ..] or "$-1" or "*-1":
                    values.Add(null);
                    break;
                case ['*', .. var count]:
                    left += int.Parse(count, CultureInfo.InvariantCulture);
                    break;
                case ['$', .. var length]:
                    char[] bulk = new char[int.Parse(length, CultureInfo.InvariantCulture) + 2];
                    await reader.ReadBlockAsync(bulk, stop).ConfigureAwait(false);
                    values.Add(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(bulk, 0, bulk.Length - 2)));
                    break;
                case [_, .. var text]:
                    values.Add(text);
                    break;
                default:
                    throw new IOException("the connection has ended");
            }
        }

        return values;
    }

    private static Exception FailureOf(string error) => error.Split(' ')[0] switch
    {
        "NOREPLICAS" or "LOADING" or "TRYAGAIN" or "BUSY" or "CLUSTERDOWN" or "MASTERDOWN" => new IOException(error),
        "NOAUTH" or "NOPERM" => SeedLink.Denied(),
        _ => new SeedException(error),
    };

    // How a value is written, and how it is compared: by its size first, because the key may have grown large.
    private sealed record Shape(string[] Write, string Measure, int Size, string[] Read, string[] Expected);
}
