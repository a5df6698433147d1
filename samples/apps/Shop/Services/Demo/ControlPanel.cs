using Shop.Common;

namespace Shop.Demo;

/// <summary>Serves the page, and the routes with which it watches and slows the instances.</summary>
internal static class ControlPanel
{
    // These calls bypass discovery and the breakers, because they must reach one particular instance.
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(3),
    };

    public static void MapControlPanel(this WebApplication app)
    {
        app.MapPage();
        app.MapGet("/demo/instances", async (HostControl host) => await Task.WhenAll(
            (await host.ProcessesAsync()).Select(static async process => new
            {
                process.Name,
                process.Service,
                process.Url,
                process.Running,
                Status = await StatusAsync(process.Url),
            })));
        app.MapPut("/demo/instances/{name}/delay", SetDelayAsync);
    }

    private static async Task<IResult> SetDelayAsync(string name, Delay delay, HostControl host)
    {
        if ((await host.ProcessesAsync()).FirstOrDefault(process => process.Name == name) is not { } instance)
        {
            return Problems.NotFound("No instance has this name.");
        }

        using HttpResponseMessage response = await Http.PutAsJsonAsync($"{instance.Url}/demo/delay", delay);
        return Results.StatusCode((int)response.StatusCode);
    }

    private static async Task<InstanceStatus?> StatusAsync(string url)
    {
        try
        {
            return await Http.GetFromJsonAsync<InstanceStatus>($"{url}/demo", Json.Options);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or TaskCanceledException)
        {
            return null;
        }
    }
}
