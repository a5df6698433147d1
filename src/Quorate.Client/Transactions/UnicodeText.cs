using System.Text.Json.Nodes;

namespace Quorate.Client;

/// <summary>Refuses strings that UTF-8 cannot represent. Encoders would silently change them.</summary>
internal static class UnicodeText
{
    /// <exception cref="ArgumentException">The text has an unpaired surrogate.</exception>
    public static void Check(string text)
    {
        ReadOnlySpan<char> rest = text;
        while (rest.IndexOfAnyInRange('\ud800', '\udfff') is >= 0 and var at)
        {
            if (at + 1 == rest.Length || !char.IsSurrogatePair(rest[at], rest[at + 1]))
            {
                throw new ArgumentException(
                    "A string has an unpaired surrogate, so it cannot be encoded as UTF-8. It may have been cut in "
                    + "the middle of a character.");
            }

            rest = rest[(at + 2)..];
        }
    }

    /// <summary>Checks all names and strings in a tree.</summary>
    public static void Check(JsonNode? json)
    {
        switch (json)
        {
            case JsonObject fields:
                foreach ((string name, JsonNode? value) in fields)
                {
                    Check(name);
                    Check(value);
                }

                break;
            case JsonArray items:
                foreach (JsonNode? item in items) { Check(item); }
                break;
            case JsonValue value when value.TryGetValue(out string? text):
                Check(text);
                break;
        }
    }
}
