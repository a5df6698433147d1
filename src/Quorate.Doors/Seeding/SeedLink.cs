using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;

namespace Quorate.Doors.Seeding;

/// <summary>
/// The connections over which steps use one keyspace, in its own protocol. A step throws <see cref="IOException"/> if a
/// retry may succeed, and otherwise <see cref="SeedException"/>. Thread-safe.
/// </summary>
internal abstract class SeedLink : IDisposable
{
    // Names are not paths, so "a/../b" must stay as it is.
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly ConcurrentQueue<Stream> _idle = [];
    private readonly HttpMessageInvoker _http;

    protected SeedLink(CancellationToken stop)
    {
        Stop = stop;
        _http = new(new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = (_, _) => new(Connect()),
        });
    }

    /// <summary>Cancels all requests.</summary>
    public CancellationToken Stop { get; }

    /// <summary>Returns the refusal of a keyspace that does not admit the user.</summary>
    public static SeedException Denied() => new(
        "access is denied. A keyspace with its own authentication must trust the cluster ('quorate auth trust'), and "
        + "the user needs the right admin in it");

    /// <summary>Returns an HTTP request for a path that is already encoded.</summary>
    public static HttpRequestMessage Request(HttpMethod method, string path, HttpContent? content = null) =>
        new(method, new Uri($"http://localhost{path}", Verbatim)) { Content = content };

    /// <summary>Lends a connection. It is closed if its use fails.</summary>
    public async Task<T> UseAsync<T>(Func<Stream, Task<T>> use)
    {
        Stream connection = _idle.TryDequeue(out Stream? idle) ? idle : Connect();
        try
        {
            T result = await use(connection).ConfigureAwait(false);
            _idle.Enqueue(connection);
            return result;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Sends an HTTP request, and disposes of it.</summary>
    public async Task<SeedReply> SendAsync(HttpRequestMessage request)
    {
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, Stop).ConfigureAwait(false);
            long? length = response.Content.Headers.ContentLength;
            string body = await response.Content.ReadAsStringAsync(Stop).ConfigureAwait(false);
            return new((int)response.StatusCode, body, response.Headers.ETag?.Tag, length);
        }
        catch (HttpRequestException e)
        {
            throw new IOException(e.GetBaseException().Message, e);
        }
        finally
        {
            request.Dispose();
        }
    }

    /// <summary>Calls an operation of one of Amazon's JSON APIs.</summary>
    public Task<SeedReply> PostAsync(string target, string json)
    {
        HttpRequestMessage request =
            Request(HttpMethod.Post, "/", new StringContent(json, Encoding.UTF8, "application/x-amz-json-1.0"));
        request.Headers.Add("X-Amz-Target", target);
        return SendAsync(request);
    }

    /// <inheritdoc/>
    public virtual void Dispose()
    {
        _http.Dispose();
        while (_idle.TryDequeue(out Stream? connection)) { connection.Dispose(); }
    }

    /// <summary>Opens a connection to the keyspace's door, on which the user is already logged in.</summary>
    protected abstract Stream Connect();
}

/// <summary>An HTTP response of a door.</summary>
internal sealed record SeedReply(int Status, string Body, string? ETag, long? Length)
{
    /// <summary>The body of a success.</summary>
    public JsonNode Json => JsonNode.Parse(Check().Body)!;

    /// <summary>True for an error with this code.</summary>
    public bool Is(string code) =>
        Status >= 400 && (Field("__type") ?? Element("Code"))?.EndsWith(code, StringComparison.Ordinal) == true;

    /// <summary>Returns the text of the first XML element with a name, or null.</summary>
    public string? Element(string name) => Elements(Body, name).Select(WebUtility.HtmlDecode).FirstOrDefault();

    /// <summary>Returns the markup within each element with a name. Doors give these elements no attributes.</summary>
    public static IEnumerable<string> Elements(string xml, string name) =>
        xml.Split($"<{name}>").Skip(1).Select(rest => rest.Split($"</{name}>")[0]);

    /// <summary>Throws unless it is a success.</summary>
    public SeedReply Check()
    {
        if (Status < 300) { return this; }
        string reason = Field("message") ?? Field("Message") ?? Field("reason") ?? Element("Message")
            ?? $"the response has the status {Status}";
        throw Status is 500 or 503 || Is("ThrottlingException") || Is("Throttled") ? new IOException(reason)
            : Status is 401 or 403 || Is("MissingAuthenticationTokenException") ? SeedLink.Denied()
            : new SeedException(reason);
    }

    private string? Field(string name) => Body.StartsWith('{') ? JsonNode.Parse(Body)![name]?.ToString() : null;
}
