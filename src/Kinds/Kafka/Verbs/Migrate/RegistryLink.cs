using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>A registry has refused a request.</summary>
internal sealed class RegistryRefusedException(string message) : Exception(message);

/// <summary>Calls one schema registry, and tries its addresses in turn while it is unavailable.</summary>
internal sealed class RegistryLink : IDisposable
{
    private const int MaxResponseBytes = 64 << 20;
    private const int PauseMilliseconds = 250;

    // A subject may have the name "." or "..".
    private static readonly UriCreationOptions KeepsDots =
        new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly Uri[] _urls;
    private readonly TimeSpan _timeout;
    private readonly HttpClient _http;
    private int _failures;

    /// <param name="option">The option that names this registry.</param>
    /// <param name="urls">Its URLs, separated by commas.</param>
    /// <param name="tls">The TLS settings, or null.</param>
    /// <param name="user">The user for HTTP Basic authentication, or null.</param>
    /// <param name="timeout">For one request with all its attempts.</param>
    public RegistryLink(
        string option, string? urls, SslClientAuthenticationOptions? tls, UserLogin? user, TimeSpan timeout)
    {
        (Option, _timeout) = (option, timeout);
        _urls = [.. (urls ?? "").Split(',', StringSplitOptions.TrimEntries).Select(url => Parse(url, tls is not null))];
        var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, SslOptions = tls };
        _http = new(handler) { Timeout = timeout / 4, MaxResponseContentBufferSize = MaxResponseBytes };
        _http.DefaultRequestHeaders.Authorization = user is null ? null
            : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user.Name}:{user.Password}")));
    }

    /// <summary>The option that names this registry.</summary>
    public string Option { get; }

    /// <summary>Returns a response, or null for the status 404.</summary>
    public Task<JsonNode?> GetAsync(string path, CancellationToken stop) => SendAsync(HttpMethod.Get, path, null, stop);

    /// <summary>True if the registry has a schema with this id, even if the user may not read it.</summary>
    public async Task<bool> HasSchemaAsync(int id, CancellationToken stop)
    {
        try { return await GetAsync($"schemas/ids/{id}", stop) is not null; }
        catch (CliException e) when (e.InnerException is UnauthorizedAccessException) { return true; }
    }

    /// <summary>Returns the id of the Kafka cluster that stores the schemas, if the registry reports it.</summary>
    public async Task<string?> ClusterIdAsync(CancellationToken stop)
    {
        var scope = (await GetAsync("v1/metadata/id", stop) as JsonObject)?["scope"] as JsonObject;
        return (scope?["clusters"] as JsonObject)?["kafka-cluster"]?.ToString();
    }

    /// <summary>Sends a request that may be repeated. Returns the response, or null for the status 404.</summary>
    /// <exception cref="RegistryRefusedException">The registry has refused a change.</exception>
    public async Task<JsonNode?> SendAsync(HttpMethod method, string path, JsonObject? body, CancellationToken stop)
    {
        for (var waited = Stopwatch.StartNew(); ; _failures++)
        {
            string reason;
            try
            {
                var uri = new Uri(_urls[_failures % _urls.Length].AbsoluteUri + path, in KeepsDots);
                using var request = new HttpRequestMessage(method, uri);
                request.Content = body is null ? null
                    : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/vnd.schemaregistry.v1+json");
                using HttpResponseMessage response = await _http.SendAsync(request, stop);
                string text = await response.Content.ReadAsStringAsync(stop);
                if ((int)response.StatusCode is (< 500 and not 429) or 507)
                {
                    return Read(method, response.StatusCode, text);
                }

                reason = $"status {(int)response.StatusCode}";
            }
            catch (HttpRequestException e) when (e.InnerException is AuthenticationException cause)
            {
                throw Failure(
                    ExitCode.Failed, $"TLS has failed. Check {Option}-cacert. {cause.GetBaseException().Message}");
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
            {
                stop.ThrowIfCancellationRequested();
                reason = e is HttpRequestException ? e.GetBaseException().Message : e.Message;
            }

            if (waited.Elapsed > _timeout) { throw Failure(ExitCode.CannotConnect, $"it is unavailable: {reason}"); }
            await Task.Delay(PauseMilliseconds, stop);
        }
    }

    /// <summary>Returns the error for a response that no schema registry sends.</summary>
    public CliException NoRegistry() => Failure(ExitCode.Failed, "it does not respond like a schema registry.");

    /// <summary>Closes the connections.</summary>
    public void Dispose() => _http.Dispose();

    private Uri Parse(string url, bool prefersTls)
    {
        if (!url.Contains("://", StringComparison.Ordinal)) { url = $"{(prefersTls ? "https" : "http")}://{url}"; }
        return Uri.TryCreate($"{url.TrimEnd('/')}/", UriKind.Absolute, out Uri? uri)
            && uri is { Scheme: "http" or "https", UserInfo: "", Query: "" }
            ? uri
            : throw new CliException(
                ExitCode.Usage,
                $"{Option} needs a URL such as http://127.0.0.1:8081. Give a user with {Option}-user.");
    }

    private JsonNode? Read(HttpMethod method, HttpStatusCode status, string text)
    {
        if (status == HttpStatusCode.NotFound) { return null; }
        if (status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            string denial = $"access is denied. Check {Option}-user and its rights.";
            throw new CliException(
                ExitCode.Failed, $"{Option}: {denial} {TerminalText.Clean(text[..Math.Min(text.Length, 300)])}",
                new UnauthorizedAccessException());
        }

        JsonNode? json;
        try { json = JsonNode.Parse(text); }
        catch (JsonException) { throw NoRegistry(); }
        if ((int)status < 300) { return json; }
        string message = $"{(json as JsonObject)?["message"] ?? (int)status}";
        throw method == HttpMethod.Get ? Failure(ExitCode.Failed, message) : new RegistryRefusedException(message);
    }

    private CliException Failure(ExitCode code, string text) => new(code, $"{Option}: {TerminalText.Clean(text)}");
}
