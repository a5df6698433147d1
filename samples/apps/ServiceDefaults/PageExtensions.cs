using System.Reflection;

namespace ServiceDefaults;

/// <summary>Serves an application's page.</summary>
public static class PageExtensions
{
    private const string Policy =
        "default-src 'none'; script-src 'self' 'unsafe-inline'; style-src 'unsafe-inline'; img-src 'self' data:; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    /// <summary>Maps the program's page.html, and the routes with which the page lists and kills processes.</summary>
    public static WebApplication MapPage(this WebApplication app)
    {
        string page =
            Read(typeof(PageExtensions).Assembly, "frame.html") + Read(Assembly.GetEntryAssembly()!, "page.html");
        app.MapGet("/", (HttpResponse response) =>
        {
            response.Headers.ContentSecurityPolicy = Policy;
            return Results.Text(page, "text/html; charset=utf-8");
        });
        RequestDelegate forward = app.Services.GetRequiredService<HostControl>().ForwardAsync;
        app.MapGet("/api/cluster", forward);
        app.MapDelete("/api/cluster/leader", forward);
        app.MapGet("/api/processes", forward);
        app.MapDelete("/api/processes/{name}", forward);
        return app;
    }

    private static string Read(Assembly assembly, string name)
    {
        using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
