using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The page follows what happens, and comes back by itself.</summary>
[Trait("Category", "Long")]
public sealed class LiveTests(Site site)
{
    // Goal: what a client writes moves the numbers on the page, without anybody touching it.
    [Fact]
    public Task A_write_is_seen() => site.SeeAsync("keyspaces/1", async page =>
    {
        ILocator applied = page.Locator("td[data-title='Applied index']").First;
        string before = await applied.InnerTextAsync();
        await site.PutAsync("a", "a"u8.ToArray());
        await Expect(applied).Not.ToHaveTextAsync(before);
    });

    // An idle cluster sends nothing after its first state, so a page that misses that one stays empty.
    [Fact]
    public Task A_state_that_arrives_before_the_first_frame_is_shown() => site.SeeAsync("overview", async page =>
    {
        await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
        string state = await page.EvaluateAsync<string>(
            "async () => JSON.stringify((await import('./live.js')).live.state)");
        await page.AddInitScriptAsync($$"""
            window.EventSource = class extends EventTarget {
              constructor() {
                super();
                const data = JSON.stringify({{state}});
                queueMicrotask(() => this.dispatchEvent(new MessageEvent("state", { data })));
              }
              close() {}
            };
            """);
        await page.ReloadAsync();
        await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
    });

    // Goal: browsers open six connections to a server and each stream takes one, so pages that nobody sees must have none: the eighth opens.
    [Fact]
    public Task Many_tabs_can_be_open() => site.SeeAsync("overview", async page =>
    {
        for (int tab = 2; tab <= 8; tab++)
        {
            await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
            await ShowAsync(page, "hidden");
            page = await page.Context.NewPageAsync();
            await page.GotoAsync(site.Origin);
        }

        await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
    });

    // Goal: the page says that no answer comes, and goes on by itself when one does.
    [Fact]
    public Task The_page_comes_back_with_its_server() => site.SeeAsync("overview", async page =>
    {
        await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
        await page.Context.SetOfflineAsync(true);
        await ShowAsync(page, "hidden"); // What is open stays open without a network: this ends the stream.
        await ShowAsync(page, "visible");
        await Expect(page.GetByRole(AriaRole.Alert)).ToBeVisibleAsync();
        await page.Context.SetOfflineAsync(false);
        await Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
    });

    // Goal: the next user of a tab does not inherit the keyspace passwords of the last one.
    [Fact]
    public Task Keyspace_logins_end_with_the_session() => site.SeeAsync("overview", async page =>
    {
        Task LogInAsync() => page.EvaluateAsync(
            "async () => { (await import('./parts/keys/ask.js')).login('redis', 'default', 'secret'); }");
        Task<bool> SendsLoginAsync() => page.EvaluateAsync<bool>(
            """
            async () => {
              const { ask } = await import("./parts/keys/ask.js");
              const real = window.fetch;
              window.fetch = async (_, { headers }) => new Response(String("X-Quorate-Login" in headers));
              const answer = ask("list", { keyspace: "redis" });
              window.fetch = real;
              return await answer;
            }
            """);

        await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
        await LogInAsync();
        Assert.True(await SendsLoginAsync());
        await page.EvaluateAsync("async () => { (await import('./live.js')).again(); }"); // As Log out and Log in do.
        Assert.False(await SendsLoginAsync());

        await Expect(page.Locator(".tile").First).ToBeVisibleAsync();
        await LogInAsync();
        await page.Context.ClearCookiesAsync();
        await ShowAsync(page, "hidden");
        await ShowAsync(page, "visible");
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Open the login link");
        Assert.False(await SendsLoginAsync());
    });

    // Goal: bytes of strangers cannot pass for something else, whatever they are.
    [Theory]
    [InlineData("PGI+eDwvYj4=", "<b>x</b>")]
    [InlineData("YeKArmI=", "a\\u202eb")] // Turns the direction of what follows.
    [InlineData("YQBiCg==", "a\\u0000b\\n")]
    [InlineData("/wAS", "ff 00 12")]
    [InlineData("w6TwnZSY", "ä𝔘")]
    [InlineData("", "empty")]
    public Task Bytes_are_shown_as_what_they_are(string base64, string text) => site.SeeAsync("overview", async page =>
    {
        await page.EvaluateAsync(
            """
            async (base64) => {
              const [{ html, render }, { Bytes }] = await Promise.all([import("./view.js"), import("./parts/bytes.js")]);
              render(html`<${Bytes} of=${base64} />`, document.body.appendChild(Object.assign(document.createElement("p"), { id: "shown" })));
            }
            """,
            base64);
        await Expect(page.Locator("#shown")).ToHaveTextAsync(text);
        await Expect(page.Locator("#shown b")).ToHaveCountAsync(0);
    });

    // Headless tabs all count as visible.
    private static Task ShowAsync(IPage page, string state) => page.EvaluateAsync(
        "(state) => { Object.defineProperty(document, 'visibilityState', { value: state, configurable: true }); document.dispatchEvent(new Event('visibilitychange')); }", state);
}
