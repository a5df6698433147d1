using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The first thing that a newcomer does.</summary>
[Trait("Category", "Long")]
public sealed class OverviewTests(Site site)
{
    // Goal: the leader is killed by a click; the page shows the dead node and who leads now, and brings the node back.
    [Fact]
    public Task The_leader_is_killed_by_a_click_and_another_one_leads() => site.SeeAsync("overview", async page =>
    {
        ILocator leader = page.Locator(".tile.leads");
        await Expect(leader).ToHaveCountAsync(1);
        string name = await leader.Locator("h2").InnerTextAsync();
        ILocator killed = page.Locator(".tile", new() { Has = page.GetByRole(AriaRole.Heading, new() { Name = name, Exact = true }) });

        await killed.GetByRole(AriaRole.Button, new() { Name = "kill" }).ClickAsync();
        await Expect(killed).ToContainTextAsync("Unreachable");
        await Expect(leader).ToHaveCountAsync(1);
        await Expect(leader).Not.ToContainTextAsync(name);

        await killed.GetByRole(AriaRole.Button, new() { Name = "restart" }).ClickAsync();
        await Expect(killed).ToContainTextAsync("follower");
    });

    [Fact]
    public Task Charts_survive_a_reload() => site.SeeAsync("overview", async page =>
    {
        ILocator chart = page.Locator(".chart").First;
        await Expect(chart).ToHaveAttributeAsync("aria-label", new Regex(@"\d"));

        // Before the next load, adds five minutes to the samples that the page has saved.
        await page.AddInitScriptAsync(
            """
            const kept = JSON.parse(localStorage["quorate.history"]);
            if (!sessionStorage.isExtended) kept.series.requests.unshift(...Array(300).fill(7));
            sessionStorage.isExtended = true;
            localStorage["quorate.history"] = JSON.stringify(kept);
            """);
        await page.ReloadAsync();
        await Expect(chart).ToContainTextAsync("10 min ago");
        await page.ReloadAsync();
        await Expect(chart).ToContainTextAsync("10 min ago");
    });

    [Fact]
    public Task Each_shard_lists_its_members() => site.SeeAsync("keyspaces", async page =>
    {
        ILocator shards = page.GetByRole(AriaRole.Table, new() { Name = "Shards" });
        await Expect(shards.Locator("[data-title=Keyspace]").First).ToHaveTextAsync("default");
        await Expect(shards.Locator("[data-title=Leader]").First).ToHaveTextAsync(new Regex(@"^n\d$"));
        await Expect(shards.Locator("[data-title=Followers]").First).ToHaveTextAsync(new Regex(@"^n\d.*, n\d"));
    });
}
