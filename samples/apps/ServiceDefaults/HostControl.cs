namespace ServiceDefaults;

/// <summary>One instance of a service, as the AppHost reports it.</summary>
public sealed record ServiceProcess(string Name, string Service, string Url, bool Running);

/// <summary>The client of the AppHost's control API. Only the demonstration of failures needs it.</summary>
public sealed class HostControl(IConfiguration configuration) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { ActivityHeadersPropagator = null });
    private readonly string? _url = configuration["ControlUrl"];

    /// <summary>Lists the application's processes. The list is empty without an AppHost.</summary>
    public async Task<ServiceProcess[]> ProcessesAsync(CancellationToken stop = default) =>
        _url is null ? [] : (await _http.GetFromJsonAsync<ServiceProcess[]>($"{_url}/api/processes", stop))!;

    public void Dispose() => _http.Dispose();

    internal async Task ForwardAsync(HttpContext http)
    {
        if (_url is null)
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        using var request = new HttpRequestMessage(
            HttpMethod.Parse(http.Request.Method), $"{_url}{http.Request.Path}{http.Request.QueryString}");
        using HttpResponseMessage response = await _http.SendAsync(request, http.RequestAborted);
        http.Response.StatusCode = (int)response.StatusCode;
        http.Response.ContentType = response.Content.Headers.ContentType?.ToString();
        await response.Content.CopyToAsync(http.Response.Body, http.RequestAborted);
    }
}
