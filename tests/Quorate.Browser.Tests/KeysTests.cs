using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Keys and values are bytes of strangers: they are shown, and do nothing.</summary>
[Trait("Category", "Long")]
public sealed class KeysTests(Site site)
{
    private static readonly string[] Strange = ["<img src=x onerror=alert(1)>", "\"><script>alert(1)</script>", "x\u202egnp.exe", "a\0b"];

    // Goal: no dialog, no element that is not ours, and everybody can tell the key from what it pretends to be.
    [Fact]
    public Task Text_stays_text() => site.SeeAsync("keys", async page =>
    {
        page.Dialog += (_, dialog) => Assert.Fail($"a dialog: {dialog.Message}");
        foreach (string text in Strange) { await site.PutAsync("strange/" + text, Encoding.UTF8.GetBytes(text)); }
        await page.GetByLabel("Key prefix").FillAsync("strange/");
        string[] shown = ["strange/\"><script>alert(1)</script>", "strange/<img src=x onerror=alert(1)>", "strange/a\\u0000b", "strange/x\\u202egnp.exe"];
        await Expect(page.Locator("tbody a[aria-expanded]")).ToHaveTextAsync(shown);
        foreach (string text in shown)
        {
            await page.Locator("tbody a[aria-expanded]").Filter(new() { HasText = text }).ClickAsync();
            await Expect(page.Locator(".value")).ToHaveTextAsync(text["strange/".Length..]);
        }

        await Expect(page.Locator("main img, main script")).ToHaveCountAsync(0);
    });

    [Fact]
    public Task Many_keys_and_long_values_come_a_part_at_a_time() => site.SeeAsync("keys/default?prefix=many/", async page =>
    {
        for (int i = 0; i < 120; i++) { await site.PutAsync($"many/{i:000}", i == 0 ? new byte[1024 * 1024] : []); }
        await page.ReloadAsync();
        await Expect(page.Locator("tbody a[aria-expanded]")).ToHaveCountAsync(100);
        await page.GetByRole(AriaRole.Button, new() { Name = "Load more" }).ClickAsync();
        await Expect(page.Locator("tbody a[aria-expanded]")).ToHaveCountAsync(120);
        await page.GetByRole(AriaRole.Link, new() { Name = "many/000" }).ClickAsync();
        await Expect(page.Locator(".key")).ToContainTextAsync("4.1 KB of 1 MB");
    });

    // Goal: a person makes a key, follows what others do to it, sees what has changed, and deletes it.
    [Fact]
    public Task A_key_is_made_watched_and_deleted() => site.SeeAsync("keys/default?prefix=made", async page =>
    {
        await page.GetByRole(AriaRole.Button, new() { Name = "New key" }).ClickAsync();
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("made");
        await page.GetByLabel("Value", new() { Exact = true }).FillAsync("port 80");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.Locator(".value")).ToHaveTextAsync("port 80");
        await page.GetByLabel("Auto-refresh").CheckAsync();
        await site.PutAsync("made", "port 81"u8.ToArray());
        await Expect(page.Locator(".difference").First).ToHaveTextAsync(new Regex("port\\s+8081"));
        await Expect(page.Locator("del")).ToHaveTextAsync("80");
        await page.GetByRole(AriaRole.Button, new() { Name = "Delete key" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Delete permanently" }).ClickAsync();
        await Expect(page.Locator("main")).ToContainTextAsync("No key has this prefix.");
    });

    [Fact]
    public Task A_Redis_hash_is_created_edited_and_emptied() => site.SeeAsync("keys/redis?prefix=cart", async page =>
    {
        await Expect(page.GetByLabel("Keyspace", new() { Exact = true }).Locator("option"))
            .ToHaveTextAsync(["default (etcd)", "redis (redis)"]);
        await ClickAsync(page, "New key");
        await Field(page, "Key").FillAsync("cart");
        await Field(page, "Type").SelectOptionAsync("hash");
        await Field(page, "TTL (optional)").FillAsync("3h");
        await Field(page, "Field").FillAsync("0x1");
        await Field(page, "Value as hex").CheckAsync();
        await Field(page, "Value").FillAsync("00 ff");
        await ClickAsync(page, "Save");
        await Expect(page.Locator(".element")).ToHaveTextAsync("00 ff");

        await ClickAsync(page, "Edit");
        await Expect(Field(page, "Value")).ToHaveValueAsync("00 ff");
        await Field(page, "Value").FillAsync("0d0a");
        await ClickAsync(page, "Save");
        await Expect(page.Locator(".element")).ToHaveTextAsync(@"\r\n");
        Assert.Equal("\"\\r\\n\"", Redis("HGET", "cart", "0x1"));
        await Expect(page.Locator(".key .facts")).ToContainTextAsync("3 h");
        await ClickAsync(page, "Remove TTL");
        await Expect(page.Locator(".key .facts")).ToContainTextAsync("No expiry");

        await ClickAsync(page, "Remove");
        await ClickAsync(page, "Remove field");
        await Expect(page.Locator("main")).ToContainTextAsync("No key has this prefix.");
    });

    // Goal: the page shows the start of a long value, but its editor has all of it.
    [Fact]
    public Task A_truncated_value_is_edited_whole() => site.SeeAsync("keys/redis?prefix=long", async page =>
    {
        string value = new('x', 5000);
        await ClickAsync(page, "New key");
        await Field(page, "Key").FillAsync("long");
        await Field(page, "Value").FillAsync(value);
        await ClickAsync(page, "Save");
        await Expect(page.Locator(".key")).ToContainTextAsync("4.1 KB of 5 KB");
        await ClickAsync(page, "Edit value");
        await Expect(Field(page, "Value")).ToHaveValueAsync(value);
        await page.GetByLabel("Key prefix").FillAsync("none");
        await Expect(page.Locator("tbody a[aria-expanded]")).ToHaveCountAsync(0);
        await page.GetByLabel("Key prefix").FillAsync("long*");
        await Expect(page.Locator("tbody a[aria-expanded]")).ToHaveTextAsync("long");
    });

    // Goal: a count says "at least" until the scan is complete, and names stay text.
    [Fact]
    public Task Redis_keys_form_a_tree() => site.SeeAsync("keys/redis?database=9&view=tree", async page =>
    {
        Redis("-n", "9", "EVAL", """
            for i = 1, 250 do redis.call('SET', 'flat' .. i, i) redis.call('SET', '<b>:' .. i % 2 .. ':' .. i, i) end
            redis.call('SET', '\255:a', 'binary')
            """, "0");
        ILocator total = page.Locator("main [role=status]").First;
        ILocator Entry(string name) => page.Locator(".entry").Filter(new() { Has = page.Named(AriaRole.Button, name) });

        // The first member has applied the keys, but the console may read another replica.
        await Eventually.HoldsAsync(async () =>
        {
            await page.ReloadAsync();
            await Expect(total).ToContainTextAsync("Found");
            Assert.StartsWith("Found at least", await total.InnerTextAsync(), StringComparison.Ordinal);
        });
        await Expect(Entry("<b>:")).ToContainTextAsync("at least");
        await Entry("<b>:").GetByRole(AriaRole.Button).ClickAsync();
        await Expect(Entry("<b>:").Locator(".quiet")).ToHaveTextAsync("250 keys");
        await Expect(Entry("0:").Locator(".quiet")).ToHaveTextAsync("125 keys");
        await Expect(total).ToContainTextAsync("at least");

        ILocator more = page.Named(AriaRole.Button, "Scan more");
        ILocator complete = total.Filter(new() { HasText = "Found 501 keys." });
        await Eventually.TrueAsync(async () =>
        {
            if (await more.IsVisibleAsync()) { await more.ClickAsync(); }
            return await complete.IsVisibleAsync();
        });
        await page.PushAsync("ff 3a");
        await page.Named(AriaRole.Link, "a").ClickAsync();
        await Expect(page.Locator(".value")).ToHaveTextAsync("binary");
        await Expect(page.Locator(".tree b")).ToHaveCountAsync(0);
    });

    private static ILocator Field(IPage page, string label) =>
        page.Locator("form").GetByLabel(label, new() { Exact = true });

    private static Task ClickAsync(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    private string Redis(params string[] words) =>
        Tool.Run(Tool.Find("redis-cli"), ["-p", site.RedisPort, "--no-raw", .. words]).Succeeded().Trim();
}
