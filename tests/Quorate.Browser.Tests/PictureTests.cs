using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>
/// Makes the picture of the README: <c>LAB_PICTURE=$PWD/docs/lab.png dotnet test tests/Quorate.Browser.Tests --filter Picture</c>.
/// </summary>
[Trait("Category", "Long")]
public sealed class PictureTests(Site site)
{
    // Goal: what the README promises can be done within its minute, and looks as it shows.
    [Fact]
    public Task The_leader_is_killed_and_clients_were_told_the_truth() => site.SeeAsync("lab", async page =>
    {
        await page.GetByRole(AriaRole.Button, new() { Name = "Heal all" }).ClickAsync();
        await Expect(page.Locator(".member.follower")).ToHaveCountAsync(2);
        ILocator start = page.Locator(".load").GetByRole(AriaRole.Button, new() { Name = "Start load" });
        if (await start.IsVisibleAsync()) { await start.ClickAsync(); }
        await Expect(page.Locator(".truth")).ToContainTextAsync("linearizable so far");
        string? picture = Environment.GetEnvironmentVariable("LAB_PICTURE");
        if (picture is { Length: > 0 }) { await page.WaitForTimeoutAsync(10_000); } // The chart shows the time before.

        await page.KillLeaderAsync();
        await Expect(page.Locator(".member.leader")).ToHaveCountAsync(1);
        await Expect(page.Locator(".truth")).ToContainTextAsync("linearizable so far");

        // Other keyspaces hold elections too. If the timeline listed them, a term would seem to have two leaders.
        ILocator elections = page.Locator(".story li span", new() { HasText = "elected leader, term" });
        await Expect(elections).Not.ToHaveCountAsync(0);
        Assert.Distinct((await elections.AllInnerTextsAsync()).Select(static line => line.Split("term ")[1]));
        if (picture is not { Length: > 0 }) { return; }
        await page.WaitForTimeoutAsync(8000); // Some answers to draw.
        await page.ScreenshotAsync(new() { Path = picture });
    });
}
