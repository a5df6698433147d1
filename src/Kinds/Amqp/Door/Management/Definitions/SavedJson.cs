using System.Text.Json;
using Quorate.Node.Files;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>Parses JSON as editors and shells save it: in UTF-8 or UTF-16, with comments and trailing commas.</summary>
internal static class SavedJson
{
    private const int MaxObjects = 100_000;
    private const int MaxTokens = 2_000_000;

    private static readonly JsonDocumentOptions Options = new()
    {
        AllowTrailingCommas = true,
        AllowDuplicateProperties = false,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = 16,
    };

    /// <summary>Returns the document, which the caller disposes of.</summary>
    /// <exception cref="ManagementException">The bytes are not JSON.</exception>
    public static JsonDocument Parse(ReadOnlyMemory<byte> file)
    {
        try
        {
            ReadOnlyMemory<byte> json = TextFileDecoder.ToUtf8(file);
            if (json.Span.Trim(" \t\r\n"u8).IsEmpty) { throw ManagementException.Invalid("The file is empty."); }
            CheckTokens(json.Span);
            return JsonDocument.Parse(json, Options);
        }
        catch (JsonException e)
        {
            string line = e.LineNumber is { } number ? $" in line {number + 1}" : "";
            string reason = e.Message.Split(" LineNumber:")[0];
            throw ManagementException.Invalid($"The file is not valid JSON{line}: {reason}");
        }
        catch (TextDecodingException e)
        {
            throw ManagementException.Invalid(
                $"Line {e.Line} of the file is not valid {e.EncodingName}. Save the file as UTF-8.");
        }
        catch (InvalidOperationException)
        {
            throw ManagementException.Invalid("The file has a string that is not valid Unicode. Save it as UTF-8.");
        }
    }

    // This bounds the document's memory. It also finds an escaped half of a surrogate pair, which the parser accepts.
    private static void CheckTokens(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(
            json, new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip });
        for ((int tokens, int objects) = (0, 0); reader.Read(); tokens++)
        {
            if (reader.ValueIsEscaped) { _ = reader.GetString(); }
            if (reader is { TokenType: JsonTokenType.StartObject, CurrentDepth: 2 }) { objects++; }
            if (tokens > MaxTokens || objects > MaxObjects)
            {
                throw ManagementException.Invalid(
                    $"The file has more than {MaxObjects} definitions or {MaxTokens} JSON tokens. Split it.");
            }
        }
    }
}
