using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>What holds for every page: it opens, fits, can be heard and read, and says when the server is gone.</summary>
[Trait("Category", "Long")]
public sealed class ShellTests(Site site)
{
    // Goal: every page of the menu opens with its heading, and nothing has to be scrolled sideways.
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public Task Every_page_opens_and_fits(bool isPhone, bool isDark) => site.SeeAsync("", async page =>
    {
        await Expect(page.Locator("main h1")).ToHaveTextAsync("Overview");
        foreach (string href in await HrefsAsync(page))
        {
            if (isPhone) { await page.PushAsync("More"); }
            await page.Locator($"nav a[href='{href}']").ClickAsync();
            await Expect(page.Locator($"nav a[href='{href}']")).ToHaveAttributeAsync("aria-current", "page");
            await Expect(page.Locator("main h1")).ToHaveCountAsync(1);
            Assert.False(await page.EvaluateAsync<bool>("document.documentElement.scrollWidth > innerWidth"), $"{href} is wider than the screen");
        }

        if (!isPhone) { return; }
        await Expect(page.Locator("nav a:visible")).ToHaveCountAsync(3);
        await page.PushAsync("More");
        await Expect(page.Locator("nav a:visible")).ToHaveCountAsync((await HrefsAsync(page)).Length);

        // All labels are on the screen, and neighbours do not touch.
        Assert.True(await page.EvaluateAsync<bool>(
            """
            [...document.querySelectorAll("nav a span")].map((label) => label.getBoundingClientRect())
              .every((box, i, all) => box.left >= 0 && box.right <= innerWidth && box.bottom <= innerHeight
                && (i === 0 || box.top !== all[i - 1].top || box.left - all[i - 1].right >= 8))
            """));
    }, (isPhone ? Screen.Phone : Screen.Laptop) with { IsDark = isDark });

    // Goal: somebody without the cookie learns where the link is.
    [Fact]
    public Task Without_a_login_the_page_says_where_the_link_is() => site.SeeAsync("", async page =>
    {
        await page.Context.ClearCookiesAsync();
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("'quorate dev' prints the link");
    });

    // Goal: when dev has ended, the page says so and how to start it again.
    [Fact]
    public async Task The_page_says_that_dev_has_ended()
    {
        using ServerProcess dev = Site.StartDev(nodes: 1);
        await site.SeeAsync(Site.LinkOf(dev.Log), "", async page =>
        {
            await Expect(page.Locator(".summary")).ToContainTextAsync("1 of 1 member up");
            dev.Stop();
            await Expect(page.GetByRole(AriaRole.Alert))
                .ToContainTextAsync("quorate dev has stopped. Start it again with quorate dev");
        });
    }

    private static async Task<string[]> HrefsAsync(IPage page) => [.. (await page.Locator("nav a").AllAsync()).Select(static link => link.GetAttributeAsync("href").GetAwaiter().GetResult()!)];
}
