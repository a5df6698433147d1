using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Quorate.Client;
using Quorate.ServiceDiscovery;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>Applications that find each other by name.</summary>
public sealed class DiscoveryTests(Members members)
{
    // Goal: an HttpClient that knows only a name reaches instances as they come, and none that has stopped.
    [Fact]
    public async Task Instances_are_found_while_they_serve()
    {
        await using Instance caller = await Instance.StartAsync(members.ConnectionString, "caller", static (builder, _) =>
        {
            builder.Services.AddServiceDiscovery().AddQuorateServiceEndpointProvider();
            builder.Services.AddHttpClient("").AddServiceDiscovery();
        });
        await using Instance a = await OfferAsync("a");
        await Eventually.TrueAsync(async () => await AnswerAsync() == "a");
        Instance b = await OfferAsync("b");
        await Eventually.TrueAsync(async () => await AnswerAsync() == "b");
        await Eventually.TrueAsync(async () => await AnswerAsync() == "a");
        await b.DisposeAsync();
        Assert.Single((await members.Client.Kv.RangeAsync(KeyRange.Prefix("services/shop/"))).Items);
        for (int i = 0; i < 5;) { i = await AnswerAsync() == "a" ? i + 1 : 0; }

        async Task<string> AnswerAsync()
        {
            using HttpClient http = caller.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
            try
            {
                return await http.GetStringAsync("https+http://shop/");
            }
            catch (HttpRequestException)
            {
                return ""; // Nobody is known by that name yet.
            }
        }
    }

    [Fact]
    public async Task An_address_that_others_cannot_use_stops_the_start()
    {
        InvalidOperationException e = await Assert.ThrowsAsync<InvalidOperationException>(() => Instance.StartAsync(
            members.ConnectionString, "wildcard", static (builder, quorate) =>
            {
                builder.WebHost.UseUrls("http://*:0");
                quorate.Register("shop-everywhere");
            }));
        Assert.Contains("Quorate:AdvertisedAddress", e.Message, StringComparison.Ordinal);
        await using Instance told = await Instance.StartAsync(members.ConnectionString, "wildcard", static (builder, quorate) =>
        {
            builder.WebHost.UseUrls("http://*:0");
            quorate.Register("shop-told", "http://10.0.0.7:8080");
        });
        var registry = new ServiceRegistry(members.Client);
        await Eventually.TrueAsync(async () => (await registry.GetAsync("shop-told")).Instances is [{ Address: "http://10.0.0.7:8080" }]);
    }

    private Task<Instance> OfferAsync(string name) => Instance.StartAsync(
        members.ConnectionString, "shop", static (_, quorate) => quorate.Register("shop"), app => app.MapGet("/", () => name));
}
