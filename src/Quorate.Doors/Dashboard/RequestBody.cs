using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quorate.Core;

namespace Quorate.Doors.Dashboard;

/// <summary>Reads what a page has sent, whatever it is.</summary>
internal static class RequestBody
{
    /// <summary>The header that holds the percent-encoded JSON of a request whose body is an upload.</summary>
    public const string Header = "X-Quorate-Request";

    private const int MostBytes = 1536 * 1024; // A value of 1 MiB in base64, and some room.

    /// <summary>Reads a JSON object.</summary>
    /// <returns>The object, or what is wrong with it.</returns>
    public static async ValueTask<(JsonElement Body, string? Problem)> ReadAsync(HttpRequest request)
    {
        if (ContentOf(request) is not null)
        {
            return Parse(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(request.Headers[Header].ToString())));
        }

        var bytes = new MemoryStream();
        byte[] part = new byte[16 * 1024];
        while (await request.Body.ReadAsync(part, request.HttpContext.RequestAborted) is > 0 and var count)
        {
            if (bytes.Length + count > MostBytes) { return (default, $"The request exceeds {MostBytes} bytes."); }
            bytes.Write(part, 0, count);
        }

        return Parse(bytes.GetBuffer().AsMemory(0, (int)bytes.Length));
    }

    /// <summary>The upload of a request, or null if its body is the JSON.</summary>
    public static Stream? ContentOf(HttpRequest request) => request.Headers.ContainsKey(Header) ? request.Body : null;

    private static (JsonElement Body, string? Problem) Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(json);
            return document.RootElement.ValueKind == JsonValueKind.Object ? (document.RootElement.Clone(), null) : (default, "The request is not a JSON object.");
        }
        catch (JsonException e)
        {
            return (default, $"The request is not valid JSON: {e.Message}");
        }
    }

    /// <summary>A member that is a text; null if it is another thing, or not there.</summary>
    public static string? Text(JsonElement body, string name) =>
        body.ValueKind == JsonValueKind.Object && body.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>Reads <c>name:password</c> in base64; null if it is another thing.</summary>
    public static DashboardLogin? Login(string? header)
    {
        byte[] bytes = new byte[header?.Length ?? 0];
        string encoded = Base64Text.ClearUnusedBits(header ?? "");
        if (!Convert.TryFromBase64String(encoded, bytes, out int length)) { return null; }
        string text = Encoding.UTF8.GetString(bytes, 0, length);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        return colon < 0 ? null : new DashboardLogin(text[..colon], text[(colon + 1)..]);
    }
}
