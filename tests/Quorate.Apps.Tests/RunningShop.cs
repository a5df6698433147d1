using System.Net;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>The shop that all its tests share, with a trace collector. Each test has its own customers.</summary>
public sealed class RunningShop : IAsyncLifetime
{
    internal HostedApp App { get; private set; } = null!;

    internal TraceSink Traces { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Traces = await TraceSink.StartAsync();
        App = await HostedApp.StartAsync("Shop", $"--Otlp={Traces.Url.OriginalString}");
    }

    public async ValueTask DisposeAsync()
    {
        if (App is not null) { await App.DisposeAsync(); }
        await Traces.DisposeAsync();
    }

    internal async Task WaitForInstancesAsync()
    {
        foreach (JsonNode? process in (await App.ReadAsync("/api/processes")).AsArray())
        {
            (await App.AskAsync(HttpMethod.Get, $"{process!["url"]}/health")).EnsureSuccessStatusCode();
        }
    }

    internal async Task<JsonNode> InstanceAsync(string name) =>
        (await App.ReadAsync("/demo/instances")).AsArray().Single(one => (string?)one!["name"] == name)!;

    internal Task SlowAsync(string instance, int milliseconds) =>
        PutAsync($"/demo/instances/{instance}/delay", new { milliseconds });

    internal Task AddUserAsync(string name, string country = "Portugal") =>
        PutAsync($"/api/users/{name}", new { name, country });

    internal async Task PutAsync(string path, object body) =>
        (await App.AskAsync(HttpMethod.Put, path, body)).EnsureSuccessStatusCode();

    /// <summary>Repeats a request with one idempotency key until its outcome is known.</summary>
    internal async Task<HttpStatusCode> PostAsync(string url, string key, object body)
    {
        HttpStatusCode status = default;
        await App.EventuallyAsync(async () =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = JsonContent.Create(body) };
            request.Headers.Add("Idempotency-Key", key);
            using HttpResponseMessage response = await App.Http.SendAsync(request);
            status = response.StatusCode;
            return status < HttpStatusCode.InternalServerError;
        });
        return status;
    }

    internal async Task OrderAsync(string id, string user, params OrderLine[] lines) =>
        Assert.Equal(HttpStatusCode.Accepted, await PostAsync("/api/orders", id, new { user, lines }));

    internal async Task<JsonNode> OutcomeAsync(string id)
    {
        // Polling through the gateway would create more load than the orders do.
        await App.EventuallyAsync(async () =>
            await App.Client.Kv.GetAsync($"workflows/ended/checkout/{id}") is not null);
        return await App.ReadAsync($"/api/orders/{id}");
    }

    internal Task DispatchedAsync(string id) =>
        App.EventuallyAsync(async () => (await App.ReadAsync($"/api/orders/{id}"))["tracking"] is not null);

    internal async Task<int> DeadLettersAsync() =>
        (int)(await App.ReadAsync("/api/orders/queues/dead-letters"))["count"]!;

    internal async Task<long> BalanceAsync(string user) =>
        (long)(await App.ReadAsync($"/api/payments/{user}"))["balance"]!;

    internal Task<Dictionary<string, long>> StockAsync() => ByProductAsync("/api/inventory", "available");

    internal Task<Dictionary<string, long>> PackedAsync() => ByProductAsync("/api/inventory", "packed");

    internal Task<Dictionary<string, long>> PricesAsync() => ByProductAsync("/api/catalog", "price");

    private async Task<Dictionary<string, long>> ByProductAsync(string path, string field) =>
        (await App.ReadAsync(path)).AsArray().ToDictionary(static one => $"{one!["id"]}", one => (long)one![field]!);
}

internal sealed record OrderLine(string Product, int Quantity);
