namespace Quorate.Doors.Http1;

/// <summary>The head of a request.</summary>
internal sealed class HttpRequest
{
    /// <summary>The method, as it was sent.</summary>
    public string Method { get; set; } = "";

    /// <summary>The path, as it was sent.</summary>
    public string RawPath { get; set; } = "/";

    /// <summary>The path, decoded once and not normalized.</summary>
    public string Path { get; set; } = "/";

    /// <summary>True for HTTP/1.0.</summary>
    public bool IsOldVersion { get; set; }

    /// <summary>The length of the body. It is null if the body is chunked.</summary>
    public long? ContentLength { get; set; } = 0;

    /// <summary>The headers, with names in lower case. The values of a repeated name are joined by commas.</summary>
    public List<(string Name, string Value)> Headers { get; } = new(16);

    /// <summary>The decoded parameters of the query.</summary>
    public List<(string Name, string Value)> Parameters { get; } = [];

    /// <summary>Returns the header with this lower-case name, or null.</summary>
    public string? Header(string name) => IndexOf(Headers, name) is >= 0 and var at ? Headers[at].Value : null;

    /// <summary>Returns a parameter, or null. One without a value is empty.</summary>
    public string? Query(string name) => IndexOf(Parameters, name) is >= 0 and var at ? Parameters[at].Value : null;

    /// <summary>Adds a header, or a further value of it.</summary>
    public void AddHeader(string name, string value)
    {
        if (IndexOf(Headers, name) is >= 0 and var at) { Headers[at] = (name, $"{Headers[at].Value},{value}"); }
        else { Headers.Add((name, value)); }
    }

    private static int IndexOf(List<(string Name, string Value)> fields, string name)
    {
        for (int i = 0; i < fields.Count; i++)
        {
            if (fields[i].Name == name) { return i; }
        }

        return -1;
    }
}
