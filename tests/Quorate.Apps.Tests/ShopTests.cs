using System.Net;
using System.Text.Json.Nodes;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>Uses the shop from outside, while its processes are killed or slowed.</summary>
[Trait("Category", "Long")]
public sealed class ShopTests(RunningShop shop) : IClassFixture<RunningShop>
{
    private const long OpeningBalance = 100_000_00;

    private static readonly OrderLine Mug = new("mug", 1);

    private HostedApp App => shop.App;

    [Fact]
    public async Task No_order_is_lost_or_charged_twice_while_the_leader_and_services_are_killed()
    {
        string[] users = ["ann", "bob", "cy", "dee", "undeliverable"];
        foreach (string user in users) { await shop.AddUserAsync(user, user == users[^1] ? "Atlantis" : "Peru"); }
        Dictionary<string, long> prices = await shop.PricesAsync();
        Dictionary<string, long> stock = await shop.StockAsync();
        Dictionary<string, long> packed = await shop.PackedAsync();
        Dictionary<string, long> balances = users.ToDictionary(static user => user, static _ => OpeningBalance);

        // The first failure hits the leader of the tables, and the second that of the sagas and payments.
        string[] victims = ["orders-1", "payments-1", "inventory-2", "users-1", "catalog-2", "gateway"];
        App.Keyspace = "dynamodb";
        int count = await App.LoadAsync(
            16,
            async i =>
            {
                // An impatient client sends each order twice. It waits for the outcome, which bounds the backlog.
                await Task.WhenAll(PlaceAsync(i), PlaceAsync(i));
                await shop.OutcomeAsync($"load-{i}");
            },
            () =>
            {
                App.Keyspace = "default";
                return Task.WhenAll(victims.Select(process => App.KillAsync(process)));
            });
        await shop.WaitForInstancesAsync();

        var outcomes = new List<string>();
        var reasons = new HashSet<string?>();
        for (int i = 0; i < count; i++)
        {
            JsonNode order = await shop.OutcomeAsync($"load-{i}");
            string status = $"{order["status"]}";
            Assert.NotEqual("Pending", status);
            outcomes.Add($"load-{i} {status}");
            reasons.Add((string?)order["reason"]);
            string product = LinesOf(i)[1].Product;
            if (UserOf(i) == users[^1] || product == "piano") { Assert.Equal("Cancelled", status); }
            else if (product != "kite") { Assert.Equal("Confirmed", status); }

            if (status != "Confirmed") { continue; }
            await shop.DispatchedAsync($"load-{i}");
            foreach (OrderLine line in LinesOf(i))
            {
                packed[line.Product] += line.Quantity;
                stock[line.Product] -= line.Quantity;
                balances[UserOf(i)] -= line.Quantity * prices[line.Product];
            }
        }

        Assert.Equal(stock, await shop.StockAsync());
        Assert.Equal(packed, await shop.PackedAsync());
        Assert.InRange(stock["kite"], 0, 5);
        foreach (string user in users) { Assert.Equal(balances[user], await shop.BalanceAsync(user)); }
        Assert.Contains("The payment was declined.", reasons);
        Assert.Contains("No carrier delivers to Atlantis.", reasons);
        Assert.Contains("There is not enough stock of 'kite'.", reasons);

        IDatabase redis = await App.RedisAsync();
        await App.EventuallyAsync(async () =>
            (await Task.WhenAll(users.Select(user => redis.SortedSetRangeByRankAsync($"users:notifications:{user}"))))
            .SelectMany(static values => values, static (_, value) => JsonNode.Parse(value.ToString())!)
            .Select(static one => $"{one["order"]} {one["status"]}")
            .Order().SequenceEqual(outcomes.Order()));

        Task PlaceAsync(int i) => shop.OrderAsync($"load-{i}", UserOf(i), LinesOf(i));

        string UserOf(int i) => users[i % users.Length];

        static OrderLine[] LinesOf(int i) =>
            [new("mug", 1 + (i % 3)), i % 7 == 0 ? new("kite", 2) : new(i % 7 == 1 ? "piano" : "lamp", 1)];
    }

    [Fact]
    public async Task A_poison_message_ends_as_a_dead_letter_and_holds_up_no_other_order()
    {
        long packed = (await shop.PackedAsync())["mug"];
        await shop.OrderAsync("poison", "zoe", Mug);
        await shop.OrderAsync("healthy", "grace", Mug);

        await shop.DispatchedAsync("healthy");
        await App.EventuallyAsync(async () => await shop.DeadLettersAsync() == 1);

        JsonNode order = await shop.OutcomeAsync("poison");
        Assert.Equal(("Confirmed", null), ((string?)order["status"], (string?)order["tracking"]));
        Assert.Equal(packed + 2, (await shop.PackedAsync())["mug"]);
    }

    [Fact]
    public async Task A_slow_instance_opens_its_breaker_until_it_recovers()
    {
        string url = $"{(await shop.InstanceAsync("catalog-1"))["url"]}";
        await BreakerAsync("Closed");
        await shop.SlowAsync("catalog-1", 3000);
        await BreakerAsync("Open");
        await shop.SlowAsync("catalog-1", 0);
        await BreakerAsync("Closed");

        Task BreakerAsync(string state) => App.EventuallyAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => shop.PricesAsync()));
            return (string?)(await shop.InstanceAsync("gateway"))["status"]?["breakers"]![url] == state;
        });
    }

    [Fact]
    public async Task Charges_that_time_out_and_still_run_take_the_money_once()
    {
        await shop.AddUserAsync("patient");
        await Task.WhenAll(shop.SlowAsync("payments-1", 3000), shop.SlowAsync("payments-2", 3000));
        await shop.OrderAsync("slow", "patient", Mug);

        // Payments has taken the money, but the saga has seen only timeouts.
        await App.EventuallyAsync(async () =>
            await App.Client.Kv.GetAsync("payments/accounts/patient") is not null
            && (string?)(await App.ReadAsync("/api/orders/slow"))["reason"] == "Retrying the step 'charge'.");
        await Task.WhenAll(shop.SlowAsync("payments-1", 0), shop.SlowAsync("payments-2", 0));

        Assert.Equal("Confirmed", $"{(await shop.OutcomeAsync("slow"))["status"]}");
        Assert.Equal(OpeningBalance - 9_50, await shop.BalanceAsync("patient"));
        await shop.DispatchedAsync("slow");
    }

    [Theory]
    [InlineData("payments-1", "charges", """{"user":"late","amount":100}""")]
    [InlineData("inventory-1", "reservations", """[{"product":"mug","quantity":1}]""")]
    public async Task A_compensation_undoes_or_prevents_its_action_once(string instance, string path, string json)
    {
        string url = $"{(await shop.InstanceAsync(instance))["url"]}/{path}";
        JsonNode body = JsonNode.Parse(json)!;
        (long, long) before = await StateAsync();

        HttpStatusCode[] statuses = await Task.WhenAll(Enumerable.Repeat("done", 4).Select(ActAsync));
        Assert.All(statuses, static status => Assert.Equal(HttpStatusCode.NoContent, status));
        Assert.NotEqual(before, await StateAsync());

        await Task.WhenAll(Enumerable.Repeat("done", 4).Append("overtaken").Select(UndoAsync));
        Assert.Equal(HttpStatusCode.UnprocessableEntity, await ActAsync("done"));
        Assert.Equal(HttpStatusCode.UnprocessableEntity, await ActAsync("overtaken"));
        Assert.Equal(before, await StateAsync());

        Task<HttpStatusCode> ActAsync(string key) => shop.PostAsync(url, key, body);

        Task UndoAsync(string key) => App.AskAsync(HttpMethod.Delete, $"{url}/{key}");

        async Task<(long, long)> StateAsync() => (await shop.BalanceAsync("late"), (await shop.StockAsync())["mug"]);
    }

    [Fact]
    public async Task One_trace_crosses_all_services_and_Quorate()
    {
        await shop.OrderAsync("traced", "ada", Mug);
        string trace = $"{(await shop.OutcomeAsync("traced"))["traceId"]}";
        await shop.DispatchedAsync("traced");

        await Eventually.HoldsAsync(() =>
        {
            OtlpSpan[] spans = [.. shop.Traces.Spans.Where(span => span.Trace == trace)];
            Assert.Equal(
                ["catalog", "gateway", "inventory", "orders", "payments", "quorate", "users"],
                spans.Select(ServiceOf).Distinct().Order());
            Assert.Contains(spans, static span => span.Name == "process order-events" && ServiceOf(span) == "users");
            Assert.Contains(spans, static span => span.Name == "process orders.dispatch");
            Assert.Contains(spans, static span => span.Name == "replicate");
            Assert.Contains(spans, static span => span.Name == "DynamoDB.TransactWriteItems");
            OtlpSpan root = Assert.Single(spans, span => !spans.Any(parent => parent.Id == span.Parent));
            Assert.Equal("gateway", ServiceOf(root));
        });

        static string ServiceOf(OtlpSpan span) => ((string)span.Resource["service.name"]).Split('-')[0];
    }

    [Fact]
    public async Task The_gateway_serves_the_page_images_and_carts_but_no_internal_route()
    {
        await App.OpenAsync("Five services run behind a gateway.");
        using HttpResponseMessage image = await App.AskAsync(HttpMethod.Get, "/api/catalog/mug/image");
        Assert.Equal("image/svg+xml", image.Content.Headers.ContentType?.MediaType);
        Assert.StartsWith("<svg", await image.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        await shop.PutAsync("/api/users/grace/cart/kite", new { quantity = 1 });
        await shop.PutAsync("/api/users/grace/cart/mug", new { quantity = 2 });
        await shop.PutAsync("/api/users/grace/cart/kite", new { quantity = 0 });
        JsonNode cart = await App.ReadAsync("/api/users/grace/cart");
        Assert.Equal("""[{"product":"mug","quantity":2}]""", cart.ToJsonString());

        Assert.Equal(HttpStatusCode.NotFound, await shop.PostAsync("/charges", "k", new { user = "ada", amount = 1 }));
    }

    [Fact]
    public async Task An_idempotency_key_cannot_be_reused_for_another_order()
    {
        await shop.OrderAsync("reused", "nobody", Mug);
        Assert.Equal("The user is unknown.", (string?)(await shop.OutcomeAsync("reused"))["reason"]);
        Assert.Equal(
            HttpStatusCode.UnprocessableEntity,
            await shop.PostAsync("/api/orders", "reused", new { user = "ada", lines = new[] { Mug } }));
    }

    [Theory]
    [InlineData("a/b", """[{"product":"mug","quantity":1}]""")]
    [InlineData("bad", """[{"product":"mug","quantity":-1}]""")]
    [InlineData("bad", """[{"product":"mug","quantity":1},{"product":"mug","quantity":1}]""")]
    [InlineData("bad", "[]")]
    [InlineData("bad", "[null]")]
    [InlineData("bad", "null")]
    public async Task An_invalid_order_is_refused(string key, string lines) => Assert.Equal(
        HttpStatusCode.BadRequest,
        await shop.PostAsync("/api/orders", key, new { user = "ada", lines = JsonNode.Parse(lines) }));
}
