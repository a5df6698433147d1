using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Quorate.Doors.Dashboard.Keys;

/// <summary>What a page says of the keys that it asks for. Keys and values come in base64, in members that end in <c>64</c>.</summary>
/// <param name="Keyspace">Its name.</param>
/// <param name="Database">Of Redis: 0 to 15.</param>
/// <param name="Key">The key, or how the keys begin.</param>
/// <param name="Value">To be written.</param>
/// <param name="After">Where the last answer ended, as it said; null: from the start.</param>
/// <param name="Revision">Of etcd's: to read at, or which the key must still have to be changed; null: the current one, or any.</param>
/// <param name="Most">Bytes of the value at most.</param>
/// <param name="WithValues">Of a list of etcd's: each row has its value too.</param>
internal sealed record KeyQuestion(string Keyspace, int Database, byte[] Key, byte[] Value, string? After, long? Revision, int Most, bool WithValues)
{
    /// <summary>Rows of an answer.</summary>
    public const int Rows = 100;

    private const int MostNameBytes = 64; // Of a key in the log.

    /// <summary>Bytes of a value in a list, and of one that is looked at for the first time.</summary>
    public const int FewBytes = 4096;

    /// <summary>Bytes of a value that are shown at all.</summary>
    public const int MostBytes = 1024 * 1024;

    /// <summary>The position in the page of the one element to which <see cref="Most"/> applies.</summary>
    public long? Element { get; init; }

    /// <summary>A list counts the keys that have these bytes after the prefix by folder. Empty: it lists all.</summary>
    public byte[] Delimiter { get; init; } = [];

    /// <summary>Reads it; or says what is wrong, all of it.</summary>
    public static (KeyQuestion? Question, DashboardAnswer? Refusal) Read(JsonElement body)
    {
        var problems = new List<string>();
        var question = new KeyQuestion(
            Text(body, "keyspace", problems) ?? "default", (int)(Number(body, "database", 0, 15, problems) ?? 0), Bytes(body, "key64", problems), Bytes(body, "value64", problems),
            Text(body, "after", problems), Number(body, "revision", 0, long.MaxValue, problems), (int)(Number(body, "most", 1, MostBytes, problems) ?? FewBytes),
            body.TryGetProperty("values", out JsonElement values) && values.ValueKind == JsonValueKind.True)
        {
            Element = Number(body, "element", 0, int.MaxValue, problems),
            Delimiter = Bytes(body, "delimiter64", problems),
        };
        return problems.Count == 0 ? (question, null) : (null, DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, string.Join(' ', problems)));
    }

    private static string? Text(JsonElement body, string name, List<string> problems)
    {
        if (!body.TryGetProperty(name, out JsonElement value)) { return null; }
        if (value.ValueKind != JsonValueKind.String) { problems.Add($"'{name}' must be a string."); }
        return value.ValueKind == JsonValueKind.String ? value.GetString() : null;
    }

    /// <summary>A key as a sentence has it: not long, and without what could be taken for something else.</summary>
    public static string NameOf(ReadOnlySpan<byte> key)
    {
        string text = Encoding.UTF8.GetString(key[..Math.Min(key.Length, MostNameBytes)]);
        return $"'{string.Concat(text.Select(static letter => char.IsLetterOrDigit(letter) || char.IsPunctuation(letter) || letter == ' ' ? letter : '?'))}{(key.Length > MostNameBytes ? "…" : "")}'";
    }

    /// <summary>Reads a base64 member; empty if it is absent.</summary>
    public static byte[] Bytes(JsonElement body, string name, List<string> problems)
    {
        if (!body.TryGetProperty(name, out JsonElement value)) { return []; }
        if (value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out byte[]? bytes)) { return bytes; }
        problems.Add($"'{name}' must be a base64 string.");
        return [];
    }

    /// <summary>Reads an integer member; null if it is absent.</summary>
    public static long? Number(JsonElement body, string name, long least, long most, List<string> problems)
    {
        if (!body.TryGetProperty(name, out JsonElement value)) { return null; }
        if (value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out long number) && number >= least && number <= most) { return number; }
        problems.Add($"'{name}' must be an integer from {least} to {most}.");
        return null;
    }
}
