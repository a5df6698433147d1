using System.Security.Claims;
using System.Xml.Linq;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>One key ring for all instances.</summary>
public sealed class DataProtectionTests(Members members)
{
    // It keeps no cookies of its own.
    private static readonly HttpClient Http = new(new HttpClientHandler { UseCookies = false });

    // Goal: who logs in at one instance is known at the other, though both have begun on an empty ring at once; also when both have started anew.
    [Fact]
    public async Task A_cookie_counts_everywhere_and_after_restarts()
    {
        Instance[] apps = await Task.WhenAll(StartAsync(), StartAsync());
        string[] cookies = await Task.WhenAll(apps.Select(LogInAsync));
        Assert.Equal("ann", await WhoAsync(apps[0], cookies[1]));
        Assert.Equal("ann", await WhoAsync(apps[1], cookies[0]));
        Assert.Equal("", await WhoAsync(apps[1], "nobody"));
        Assert.Contains(apps, static app => app.Log.Of(LogLevel.Warning, "No XML encryptor configured").Length > 0); // docs/dotnet/aspnetcore.md says so.
        foreach (Instance app in apps) { await app.DisposeAsync(); }

        await using Instance again = await StartAsync();
        Assert.Equal("ann", await WhoAsync(again, cookies[0]));
        Assert.Equal("ann", await WhoAsync(again, cookies[1]));
    }

    [Fact]
    public async Task Elements_are_kept_and_deleted()
    {
        await using Instance app = await StartAsync("ring");
        var ring = (IDeletableXmlRepository)app.Services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;
        foreach (string name in new[] { "a", "b", "b" }) { ring.StoreElement(new XElement(name, "text & <signs>"), "same name"); }
        Assert.Equal("a b b", Names()); // The start has made a key, too.
        Assert.All(ring.GetAllElements().Where(static element => element.Name != "key"), static element => Assert.Equal("text & <signs>", element.Value));
        Assert.True(ring.DeleteElements(static all =>
        {
            foreach (IDeletableElement element in all.Where(static element => element.Element.Name == "b")) { element.DeletionOrder = 1; }
        }));
        Assert.Equal("a", Names());

        string Names() => string.Join(' ', ring.GetAllElements().Select(static element => element.Name.LocalName).Where(static name => name != "key").Order());
    }

    private static async Task<string> LogInAsync(Instance app)
    {
        using HttpResponseMessage answer = await Http.GetAsync(new Uri(app.Http.BaseAddress!, "/login"));
        return answer.Headers.GetValues("Set-Cookie").Single().Split(';')[0];
    }

    private static async Task<string> WhoAsync(Instance app, string cookie)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(app.Http.BaseAddress!, "/who"));
        request.Headers.Add("Cookie", cookie);
        return await (await Http.SendAsync(request)).Content.ReadAsStringAsync();
    }

    private Task<Instance> StartAsync(string application = "cookies") => Instance.StartAsync(
        members.ConnectionString, application, static (builder, _) =>
        {
            builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToQuorate();
            builder.Services.AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme).AddCookie();
        },
        static app =>
        {
            app.UseAuthentication();
            app.MapGet("/login", static () => Results.SignIn(new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.Name, "ann")], "password"))));
            app.MapGet("/who", static (HttpContext http) => http.User.Identity?.Name ?? "");
        });
}
