using System.Globalization;
using System.Text;
using System.Text.Json;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Produces canonical JSON, which is the text that Redis returns: it has no white space, no repeated member names, only
/// the necessary escapes, and the shortest form of each number.
/// </summary>
internal static class JsonText
{
    /// <summary>The maximum size of a stored document.</summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>The maximum number of nested arrays and objects, as in Redis.</summary>
    public const int MaxDepth = 127;

    private const int NameOverhead = 64;

    /// <summary>Opens a reader that can get beyond <see cref="MaxDepth"/>, so that the caller can report it.</summary>
    public static Utf8JsonReader Open(ReadOnlySpan<byte> text) =>
        new(text, new JsonReaderOptions { MaxDepth = int.MaxValue });

    /// <summary>Converts a client's text.</summary>
    public static JsonItem Parse(ReadOnlySpan<byte> text, WorkBudget budget)
    {
        ByteWriter to = budget.NewBuffer(text.Length);
        budget.Spend(text.Length);
        Utf8JsonReader reader = Open(text);
        try
        {
            reader.Read();
            Copy(ref reader, to, budget);
            reader.Read(); // Throws if anything follows.
        }
        catch (JsonException)
        {
            // The library's message may change with its version, and a script can store a reply.
            throw new JsonRefusalException($"ERR invalid JSON: expected value after byte {reader.BytesConsumed}");
        }

        return new JsonItem(to.WrittenMemory, budget);
    }

    /// <summary>Throws if canonical text is too large or too deep to be stored.</summary>
    public static void CheckLimits(ReadOnlySpan<byte> text)
    {
        CheckSize(text.Length);
        if (JsonScan.DepthOf(text) > MaxDepth) { throw new JsonRefusalException(JsonRefusalException.TooDeep); }
    }

    /// <summary>Throws if a document of this size cannot be stored.</summary>
    public static void CheckSize(int bytes)
    {
        if (bytes <= MaxBytes) { return; }
        throw new CommandLimitException("ERR a JSON document can have at most 8 MiB: split it into several keys");
    }

    /// <summary>Writes UTF-8 as a JSON string.</summary>
    public static void Quote(ReadOnlySpan<byte> text, ByteWriter to)
    {
        to.U8((byte)'"');
        foreach (byte next in text)
        {
            if (next is >= 0x20 and not ((byte)'"' or (byte)'\\')) { to.U8(next); }
            else if ("\"\\\b\f\n\r\t"u8.IndexOf(next) is >= 0 and int at) { to.Raw([(byte)'\\', "\"\\bfnrt"u8[at]]); }
            else { to.Raw(Encoding.ASCII.GetBytes($"\\u{next:x4}")); }
        }

        to.U8((byte)'"');
    }

    /// <summary>Returns UTF-8 as a JSON string.</summary>
    public static ReadOnlyMemory<byte> Quote(ReadOnlySpan<byte> text)
    {
        var to = new ByteWriter(text.Length + 2);
        Quote(text, to);
        return to.WrittenMemory;
    }

    /// <summary>Returns the UTF-8 that a canonical string stands for.</summary>
    public static ReadOnlySpan<byte> Unquote(ReadOnlySpan<byte> text)
    {
        if (!text.Contains((byte)'\\')) { return text[1..^1]; }
        Utf8JsonReader reader = Open(text);
        reader.Read();
        return Unescape(ref reader);
    }

    /// <summary>Formats a finite number so that it cannot be taken for an integer.</summary>
    public static byte[] Format(double number)
    {
        const int MaxWholeDigits = 16;
        const int MaxLeadingZeros = 4;
        string[] parts = Math.Abs(number).ToString("R", CultureInfo.InvariantCulture).Split('E');
        string all = parts[0].Replace(".", "", StringComparison.Ordinal);
        int point = parts[0].Split('.')[0].Length - (all.Length - all.TrimStart('0').Length)
            + (parts.Length > 1 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0);
        string digits = all.Trim('0');
        string text = point switch
        {
            _ when number == 0 => "0.0",
            > MaxWholeDigits or < -MaxLeadingZeros =>
                FormattableString.Invariant($"{digits.Insert(1, ".").TrimEnd('.')}e{point - 1}"),
            <= 0 => "0." + new string('0', -point) + digits,
            _ => digits.PadRight(point + 1, '0').Insert(point, "."),
        };
        return Encoding.ASCII.GetBytes(double.IsNegative(number) ? "-" + text : text);
    }

    private static void CheckDepth(ref Utf8JsonReader reader)
    {
        if (reader is { CurrentDepth: >= MaxDepth, TokenType: JsonTokenType.StartArray or JsonTokenType.StartObject })
        {
            throw new JsonRefusalException(JsonRefusalException.TooDeep);
        }
    }

    private static void Copy(ref Utf8JsonReader reader, ByteWriter to, WorkBudget budget)
    {
        const int StepsPerFraction = 4;
        budget.Step();
        CheckDepth(ref reader);
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                CopyObject(ref reader, to, budget);
                break;
            case JsonTokenType.StartArray:
                to.U8((byte)'[');
                for (int i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
                {
                    if (i > 0) { to.U8((byte)','); }
                    Copy(ref reader, to, budget);
                }

                to.U8((byte)']');
                break;
            case JsonTokenType.String:
                Quote(Unescape(ref reader), to);
                break;
            case JsonTokenType.Number when !IsInteger(ref reader):
                budget.Step(StepsPerFraction);
                double number = double.Parse(reader.ValueSpan, CultureInfo.InvariantCulture);
                if (!double.IsFinite(number)) { throw new JsonRefusalException("ERR number out of range"); }
                to.Raw(Format(number));
                break;
            default:
                to.Raw(reader.ValueSpan);
                break;
        }
    }

    private static bool IsInteger(ref Utf8JsonReader reader) =>
        (reader.TryGetInt64(out _) || reader.TryGetUInt64(out _)) && !reader.ValueSpan.SequenceEqual("-0"u8);

    // A repeated name keeps its first position and gets its last value.
    private static void CopyObject(ref Utf8JsonReader reader, ByteWriter to, WorkBudget budget)
    {
        var members = new OrderedDictionary<string, Range>(StringComparer.Ordinal);
        to.U8((byte)'{');
        (int begin, int count, long held) = (to.Length, 0, 0);
        for (; reader.Read() && reader.TokenType != JsonTokenType.EndObject; count++)
        {
            int start = to.Length;
            int size = NameOverhead + (2 * reader.ValueSpan.Length);
            budget.Take(size);
            held += size;
            Quote(Unescape(ref reader), to);
            string name = Encoding.Latin1.GetString(to.Written[start..]);
            to.U8((byte)':');
            reader.Read();
            Copy(ref reader, to, budget);
            to.U8((byte)',');
            members[name] = (start - begin)..(to.Length - begin);
        }

        if (members.Count < count)
        {
            budget.Spend(to.Length - begin);
            byte[] all = to.Written[begin..].ToArray();
            to.Truncate(begin);
            foreach (Range member in members.Values) { to.Raw(all.AsSpan(member)); }
        }

        if (count > 0) { to.Truncate(to.Length - 1); }
        to.U8((byte)'}');
        budget.Release(held);
    }

    private static ReadOnlySpan<byte> Unescape(scoped ref Utf8JsonReader reader)
    {
        if (!reader.ValueIsEscaped && System.Text.Unicode.Utf8.IsValid(reader.ValueSpan)) { return reader.ValueSpan; }
        byte[] bytes = new byte[reader.ValueSpan.Length];
        try
        {
            return bytes.AsSpan(0, reader.CopyString(bytes));
        }
        catch (InvalidOperationException)
        {
            throw new JsonRefusalException("ERR invalid JSON: a string is not valid Unicode");
        }
    }
}
