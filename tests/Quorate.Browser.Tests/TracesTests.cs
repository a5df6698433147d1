using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Traces of <c>dev --trace</c>.</summary>
[Trait("Category", "Long")]
public sealed class TracesTests(Site site)
{
    private const int SoonEnough = 15_000; // ms; then another attempt.

    // Goal: somebody who has written a key finds where its time went, on all nodes, without reading anything.
    [Fact]
    public Task A_write_is_shown_as_a_waterfall() => site.SeeAsync("", async page =>
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await WriteAndLookAsync(page);
                return;
            }
            catch (PlaywrightException) when (attempt < 5)
            {
                // The load of an earlier test may not have ended yet, and pushes out what was traced before; and what a busy node told too late is not in a trace, and never will be.
            }
        }
    });

    private async Task WriteAndLookAsync(IPage page)
    {
        await page.EvaluateAsync("fetch('api/lab/load', { method: 'POST', headers: { 'X-Quorate': '1', 'Content-Type': 'application/json' }, body: '{\"on\":false}' })");
        await site.PutAsync("traced", "a"u8.ToArray());
        await page.GetByRole(AriaRole.Link, new() { Name = "Traces" }).ClickAsync();
        await page.GetByLabel("Find").FillAsync("traced");
        ILocator waterfall = page.GetByRole(AriaRole.Region, new() { Name = "Trace" });
        await Expect(waterfall.GetByRole(AriaRole.Heading)).ToContainTextAsync("KV/Put traced took", new() { Timeout = SoonEnough });
        await Expect(waterfall.Locator("li", new() { HasText = "sync" })).ToHaveCountAsync(3, new() { Timeout = SoonEnough });
        foreach (string node in (string[])["n1", "n2", "n3"]) { await Expect(waterfall.Locator("li b", new() { HasText = node })).Not.ToHaveCountAsync(0); }
        await Expect(waterfall.Locator("small")).ToHaveTextAsync("leader");
    }
}
