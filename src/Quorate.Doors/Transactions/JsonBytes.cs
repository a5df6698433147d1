using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;

namespace Quorate.Doors.Transactions;

/// <summary>Keys and values in JSON: a string for UTF-8 text, and <c>{"base64":"..."}</c> for any bytes.</summary>
internal static class JsonBytes
{
    /// <summary>Reads a value. A number, a Boolean, an array or another object stands for its compact text.</summary>
    /// <exception cref="PartRefusedException">The element is null or malformed.</exception>
    public static byte[] Read(JsonElement value)
    {
        try
        {
            return value.ValueKind switch
            {
                JsonValueKind.String => Encoding.UTF8.GetBytes(value.GetString()!),
                JsonValueKind.Null => throw new PartRefusedException(
                    "A key or a value cannot be null. To store the text null, send it as a string."),
                _ when IsBase64(value, out JsonElement text) =>
                    text.ValueKind == JsonValueKind.String && text.TryGetBytesFromBase64(out byte[]? bytes)
                        ? bytes
                        : throw new PartRefusedException("""The text in {"base64":"..."} must be valid base64."""),
                _ => Compact(JsonMarshal.GetRawUtf8Value(value)),
            };
        }
        catch (InvalidOperationException)
        {
            // The string has half of a surrogate pair, or is not UTF-8.
            throw new PartRefusedException("A string of a key or a value is not valid Unicode.");
        }
    }

    /// <summary>Reads a key or a name. An array there is a mistake, such as a list of keys in place of one.</summary>
    /// <exception cref="PartRefusedException">The element is no string, number or base64.</exception>
    public static byte[] ReadName(JsonElement name)
    {
        RequireName(name);
        return Read(name);
    }

    /// <summary>Throws unless an element has a type that <see cref="ReadName"/> accepts.</summary>
    public static void RequireName(JsonElement name)
    {
        if (name.ValueKind is JsonValueKind.String or JsonValueKind.Number || IsBase64(name, out _)) { return; }
        throw new PartRefusedException("""A key or a name must be a Unicode string, a number, or {"base64":"..."}.""");
    }

    /// <summary>Writes a value.</summary>
    public static JsonNode Write(ReadOnlySpan<byte> value) => Utf8.IsValid(value)
        ? JsonValue.Create(Encoding.UTF8.GetString(value))
        : new JsonObject { ["base64"] = Convert.ToBase64String(value) };

    private static bool IsBase64(JsonElement value, out JsonElement text)
    {
        text = default;
        return value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() == 1
            && value.TryGetProperty("base64", out text);
    }

    // Removes only white space, so numbers, escapes and the order of fields stay as the client wrote them.
    private static byte[] Compact(ReadOnlySpan<byte> json)
    {
        byte[] compact = new byte[json.Length];
        (int length, bool isInString, bool isEscaped) = (0, false, false);
        foreach (byte next in json)
        {
            if (isInString || next > ' ') { compact[length++] = next; }
            if (next == '"' && !isEscaped) { isInString = !isInString; }
            isEscaped = next == '\\' && !isEscaped;
        }

        Array.Resize(ref compact, length);
        return compact;
    }
}
