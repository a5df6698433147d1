using Microsoft.Playwright;
using Quorate.Client;
using Quorate.Workflows;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Runs of workflows, as a program of their library has written them.</summary>
[Trait("Category", "Long")]
public sealed class WorkflowTests(Site site)
{
    // Goal: somebody sees which run does not go on, at which step and why, and how it has ended, without reading JSON. What programs say stays text.
    [Fact]
    public Task A_run_tells_where_it_is_and_why() => site.SeeAsync("keys", async page =>
    {
        const string Reason = "<b>the bank is closed</b>";
        Workflow<Order> orders = new Workflow<Order>("orders")
            .Step("reserve", static (order, _) => Task.FromResult(order with { IsReserved = true }))
            .Step("pay", static (_, _) => throw new InvalidOperationException(Reason), options: new StepOptions { Attempts = 1000 })
            .Step("ship", static (order, _) => Task.FromResult(order));
        using var client = new QuorateClient(site.ClientUrl);
        var engine = new WorkflowEngine(client, orders);
        using var stop = new CancellationTokenSource();
        Task running = engine.RunAsync(stop.Token);
        try
        {
            await engine.StartAsync(orders, "order-17", new Order("socks", 2));
            await page.GotoAsync(site.Origin + "#/keys?prefix=workflows/");
            await Expect(page.GetByRole(AriaRole.Table, new() { Name = "Keys" })).ToContainTextAsync("order-17");
            await page.GetByRole(AriaRole.Link, new() { Name = "Workflows", Exact = true }).ClickAsync();
            ILocator active = page.GetByRole(AriaRole.Table, new() { Name = "Active runs" });
            await Expect(active.Locator("[data-title=Step]")).ToHaveTextAsync("pay");
            await Expect(active.Locator("[data-title=Reason]")).ToContainTextAsync(Reason);
            await active.GetByRole(AriaRole.Link, new() { Name = "orders/order-17" }).ClickAsync();
            await Expect(active.Locator(".run li")).ToContainTextAsync(["reserve done", "pay current", "ship"]);
            await Expect(active.Locator(".facts").Last).ToContainTextAsync("socks");

            Assert.True(await engine.CancelAsync(orders, "order-17", "nobody waits for it"));
            ILocator ended = page.GetByRole(AriaRole.Table, new() { Name = "Finished runs" });
            await Expect(ended.Locator("[data-title=Status]")).ToContainTextAsync("compensated");
            await Expect(ended.Locator("[data-title=Reason]")).ToHaveTextAsync("nobody waits for it");
            await Expect(page.Locator("main b")).ToHaveCountAsync(0);
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }
    });

    private sealed record Order(string Item, int Count, bool IsReserved = false);
}
