using System.Text.Json;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Http1;

namespace Quorate.S3.Door.Dashboard;

/// <summary>Translates the JSON of the Objects page into an S3 request. Dashboard.md lists its fields.</summary>
internal static class PageRequest
{
    // Keys are not paths, so "a/../b" must stay as it is.
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>Returns the request. A read is a GET, or a HEAD if it says so.</summary>
    /// <exception cref="FormatException">A field is invalid.</exception>
    public static HttpRequestMessage Translate(DashboardRequest request, bool isWrite)
    {
        JsonElement fields = request.Body;
        string? method = Text(fields, "method");
        if (!isWrite && method != "HEAD") { method = "GET"; }
        if (isWrite && method is not ("PUT" or "POST" or "DELETE"))
        {
            throw new FormatException("'method' must be PUT, POST or DELETE.");
        }

        var message = new HttpRequestMessage(new(method!), new Uri($"http://localhost{Target(fields)}", Verbatim));
        if (Text(fields, "range") is { } range) { message.Headers.Add("Range", range); }
        if (Text(fields, "etag") is { } etag) { message.Headers.Add("If-Match", etag); }
        if (isWrite)
        {
            message.Content = new StreamContent(request.Content ?? Stream.Null);
            message.Content.Headers.ContentLength = Length(fields);
            if (Text(fields, "type") is { Length: > 0 } type) { message.Content.Headers.Add("Content-Type", type); }
        }

        return message;
    }

    /// <summary>Returns a field that is a string, or null if it is absent.</summary>
    /// <exception cref="FormatException">The field is something else.</exception>
    public static string? Text(JsonElement fields, string name) =>
        Read(fields, name, "a string", static value => value.GetString());

    private static string Target(JsonElement fields)
    {
        string bucket = Text(fields, "bucket") ?? "";
        if (bucket.Contains('/')) { throw new FormatException("A bucket name cannot contain a slash."); }
        string key = Text(fields, "key") is { Length: > 0 } given ? $"/{given}" : "";
        string? query = Read(fields, "query", "an object of strings", static value => "?" + string.Join(
            '&',
            value.EnumerateObject().Select(static pair =>
                $"{PercentEncoding.Encode(pair.Name)}={PercentEncoding.Encode(pair.Value.GetString() ?? "")}")));
        return PercentEncoding.Encode($"/{bucket}{key}", keepsSlash: true) + query;
    }

    private static long Length(JsonElement fields) =>
        Read(fields, "length", "a number of bytes", static value => value.GetUInt32());

    private static T? Read<T>(JsonElement fields, string name, string expected, Func<JsonElement, T> read)
    {
        try
        {
            return fields.TryGetProperty(name, out JsonElement value) ? read(value) : default;
        }
        catch (Exception e) when (e is InvalidOperationException or FormatException)
        {
            throw new FormatException($"'{name}' must be {expected}.", e);
        }
    }
}
