using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The usage and the limits on the Keyspaces page.</summary>
[Trait("Category", "Long")]
public sealed class LimitsTests(Site site, OneMember member) : IClassFixture<OneMember>
{
    [Fact]
    public Task A_keyspace_is_limited_and_shown_as_throttled() => site.SeeAsync(member.Link, "keyspaces", async page =>
    {
        ILocator row = page.Named(AriaRole.Table, "Usage and limits").Locator("tr", new() { HasText = "dynamodb" });
        await page.PushAsync("Change limits: dynamodb");
        await page.Field("Requests per second").FillAsync("1");
        await page.Field("MB per second").FillAsync("2.5");

        // The form sends only what was edited, so it keeps this change.
        member.Run("keyspace update dynamodb --weight 7");
        await page.PushAsync("Save");
        await Expect(row.Locator("[data-title='Limits per member']")).ToHaveTextAsync("1 request/s, 2.5 MB/s");
        await Expect(row.Locator("[data-title='Weight']")).ToHaveTextAsync("7");

        await Eventually.HoldsAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => member.CallAsync("ListTables", "", "\"Limit\":1")));
            IReadOnlyList<string> throttled = await row.Locator("[data-title='Throttled']").AllInnerTextsAsync();
            Assert.Matches("^requests on ", string.Concat(throttled));
            Assert.NotEqual("0", await row.Locator("[data-title='Requests/s']").InnerTextAsync());
        });

        await page.PushAsync("Change limits: dynamodb");
        await page.Field("Requests per second").FillAsync("");
        await page.PushAsync("Save");
        await Expect(row.Locator("[data-title='Limits per member']")).ToHaveTextAsync("2.5 MB/s");
    });
}
