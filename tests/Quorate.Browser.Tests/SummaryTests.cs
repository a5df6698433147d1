using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>What the pages conclude from their data.</summary>
[Trait("Category", "Long")]
public sealed class SummaryTests(Site site)
{
    [Fact]
    public Task Causes_leaders_and_warnings_are_summed_up() => site.SeeAsync("security", async page =>
    {
        // The ports of "dev" need the cluster's lock, or certificates between members.
        await Expect(page.Locator(".finding")).ToHaveCountAsync(2);
        await Expect(page.Locator(".finding").Last).ToContainTextAsync("Open: 3 peer ports");

        string[] causes = await page.EvaluateAsync<string[]>(
            """
            async () => {
              const { html, render } = await import("./view.js");
              const { Reason } = await import("./pages/slow.js");
              const root = document.createElement("p");
              return [{ sync: 4 }, { sync: 4, receive: 3990 }, { sync: 1500, chunks: 1500 }, {}].map((stages) => {
                render(html`<${Reason} of=${{ took: 4000, status: "ok", ...stages }} />`, root);
                return root.textContent;
              });
            }
            """);
        Assert.Equal(["Unknown", "Receiving the body", "Several stages", "Unknown"], causes);

        string led = await page.EvaluateAsync<string>(
            """
            async () => {
              const { groupsOf } = await import("./parts/scene.js");
              const { namesOf } = await import("./pages/overview.js");
              const [index, volume] = [{ keyspace: "s3" }, { keyspace: "s3", volume: true }];
              return namesOf(groupsOf({ groups: { 1: { keyspace: "default" }, 2: index, 3: volume, 4: volume } }));
            }
            """);
        Assert.Equal("default, s3, 2 volumes", led);
    });
}
