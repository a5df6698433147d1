using System.Text.RegularExpressions;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The pages for people who see little, hear them, or take no mouse.</summary>
[Trait("Category", "Long")]
public sealed class AccessibilityTests(Site site)
{
    // Goal: contrast, names and structure hold on every page, by axe's rules for WCAG 2.2 AA.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Every_page_can_be_read_and_heard(bool isDark) => site.SeeAsync("", async page =>
    {
        // In the dark only colours differ.
        var options = new AxeRunOptions { RunOnly = isDark ? RunOnlyOptions.Rules("color-contrast") : RunOnlyOptions.Tags("wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa") };
        await Expect(page.Locator("main h1")).ToHaveTextAsync("Overview");
        foreach (ILocator link in await page.Locator("nav a").AllAsync())
        {
            await link.ClickAsync();
            await Expect(link).ToHaveAttributeAsync("aria-current", "page");
            AxeResult result = await page.RunAxe(options);
            Assert.True(result.Violations.Length == 0, string.Join('\n', result.Violations.SelectMany(static rule => rule.Nodes.Select(node => $"{rule.Help}: {node.Html}"))));
        }
    }, Screen.Laptop with { IsDark = isDark, IsWithoutPolicy = true });

    // Goal: letters lead to pages and to the field that finds; in that field, and when they are turned off, they are only letters.
    [Fact]
    public Task Letters_lead_everywhere_and_can_be_turned_off() => site.SeeAsync("", async page =>
    {
        ILocator heading = page.Locator("main h1");
        await Expect(heading).ToHaveTextAsync("Overview");
        await page.PressInRowAsync("g", "n");
        await Expect(heading).ToHaveTextAsync("Members");

        await page.Keyboard.PressAsync("?");
        ILocator help = page.GetByRole(AriaRole.Dialog);
        await Expect(help).ToContainTextAsync("Keyspaces");
        await page.Keyboard.PressAsync("g");
        await page.Keyboard.PressAsync("o");
        await Expect(heading).ToHaveTextAsync("Members");
        await help.GetByRole(AriaRole.Checkbox).UncheckAsync();
        await page.Keyboard.PressAsync("Escape");
        await Expect(help).ToBeHiddenAsync();
        await page.Keyboard.PressAsync("g");
        await page.Keyboard.PressAsync("o");
        await Expect(heading).ToHaveTextAsync("Members");
    });

    // Goal: what changes is said too: who leads now.
    [Fact]
    public Task A_new_leader_is_announced() => site.SeeAsync("overview", async page =>
    {
        ILocator said = page.Locator("[aria-live=polite]");
        for (int i = 0; i < 10 && await said.TextContentAsync() is { Length: > 0 }; i++) { await page.ReloadAsync(); } // An election of the nodes' own was said just now.
        await Expect(said).ToBeEmptyAsync();
        await page.Locator(".tile.leads").GetByRole(AriaRole.Button, new() { Name = "kill" }).ClickAsync();

        // The page sums up the changes if the member led more than three shards.
        await Expect(said).ToContainTextAsync(new Regex(@"is the leader|\d shards have new leaders"));
        await page.GetByRole(AriaRole.Button, new() { Name = "restart" }).ClickAsync();
        await Expect(page.Locator(".tile.down")).ToHaveCountAsync(0);
    });
}
