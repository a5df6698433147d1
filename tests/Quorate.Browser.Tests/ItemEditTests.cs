using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The forms of the Tables page.</summary>
[Trait("Category", "Long")]
public sealed class ItemEditTests(Site site, OneMember member) : IClassFixture<OneMember>
{
    private const string Digits = "12345678901234567890123456789012345678";
    private const string Key = $$""" "Key":{"id":{"B":"AP8="},"n":{"N":"{{Digits}}"} } """;

    [Fact]
    public Task Edits_lose_no_digit_and_no_concurrent_change() => site.SeeAsync(member.Link, "tables", async page =>
    {
        ILocator alert = page.GetByRole(AriaRole.Alert);
        await CreateTableAsync(page);
        await CreateItemAsync(page);
        await Expect(page.GetByText("Created the item.")).ToBeVisibleAsync();
        await CreateItemAsync(page);
        await Expect(alert).ToContainTextAsync("already exists");
        await page.PushAsync("Cancel");

        await SetAsync("""
            "note":{"Value":{"S":"a\r\nb"}},"blobs":{"Value":{"BS":["AA==","/w=="]}},"__proto__":{"Value":{"NULL":true}}
            """);
        await page.PushAsync("Edit");
        await page.Field("Value of note").FillAsync("\"a\\r\\nc\"");
        await page.Field("Value of sizes").FillAsync($"[{Digits}]");
        await page.PushAsync("Save item");
        await Expect(alert).ToContainTextAsync("numbers in quotes");
        await page.Field("Value of sizes").FillAsync($"[\"0.{Digits}\"]");
        await page.PushAsync("Remove __proto__");
        await SetAsync(""" "other":{"Value":{"S":"kept"}} """);
        await page.PushAsync("Save item");
        await Expect(page.GetByText("Saved the item.")).ToBeVisibleAsync();
        JsonNode expected = JsonNode.Parse($$"""
            {"id":{"B":"AP8="},"n":{"N":"{{Digits}}"},"note":{"S":"a\r\nc"},"blobs":{"BS":["AA==","/w=="]},
             "sizes":{"NS":["0.{{Digits}}"]},"other":{"S":"kept"} }
            """)!;
        await ExpectItemAsync(expected);

        await page.PushAsync("Edit");
        await page.Field("Value of other").FillAsync("mine");
        await SetAsync(""" "other":{"Value":{"S":"theirs"}} """);
        await page.PushAsync("Save item");
        await Expect(alert).ToContainTextAsync("Another client has changed");

        await page.PushAsync("Delete");
        await Expect(page.Locator(".value")).ToContainTextAsync("theirs");
        await SetAsync(""" "added":{"Value":{"BOOL":true}} """);
        await page.PushAsync("Delete item");
        await Expect(alert).ToContainTextAsync("Another client has changed");
        expected["other"]!["S"] = "theirs";
        expected["added"] = new JsonObject { ["BOOL"] = true };
        await ExpectItemAsync(expected);
        await page.PushAsync("Cancel");
        await page.PushAsync("Delete");
        await page.PushAsync("Delete item");
        await Expect(page.GetByText("Deleted the item.")).ToBeVisibleAsync();
        await ExpectItemAsync(null);

        // No condition stops this deletion, because the attribute is added after the page's last read.
        await CreateItemAsync(page);
        await page.PushAsync("Delete");
        await page.RouteAsync("**/api/**/write", async route =>
        {
            await SetAsync(""" "late":{"Value":{"S":"just added"}} """);
            await route.ContinueAsync();
        }, new() { Times = 1 });
        await page.PushAsync("Delete item");
        await Expect(alert).ToContainTextAsync("just added");
        await ExpectItemAsync(null);

        await page.Named(AriaRole.Link, "All tables").ClickAsync();
        await Expect(page.Locator("tbody td"))
            .ToHaveTextAsync(["things", "id (B)", "n (N)", "2", "0", "0 B", "ACTIVE"]);
        await page.Named(AriaRole.Link, "things").ClickAsync();
        await page.PushAsync("Delete table");
        await page.Field("Type the table's name to confirm").FillAsync("things");
        await page.PushAsync("Delete table");
        await Expect(page.GetByText("There are no tables")).ToBeVisibleAsync();
    });

    private static async Task CreateTableAsync(IPage page)
    {
        await page.PushAsync("New table");
        await page.Field("Table name").FillAsync("things");
        await page.Field("Partition key").FillAsync("id");
        await page.Field("Partition key type").SelectOptionAsync("B");
        await page.Field("Sort key").FillAsync("n");
        await page.Field("Sort key type").SelectOptionAsync("N");
        await page.PushAsync("Add index");
        await page.Field("Index name").FillAsync("by-owner");
        await page.Field("Partition key").Last.FillAsync("owner");
        await page.Field("Projection").SelectOptionAsync("KEYS_ONLY");
        await page.PushAsync("Add index");
        await page.Field("Index name").Nth(1).FillAsync("by-day");
        await page.Field("Scope").Last.SelectOptionAsync("Local");
        await page.Field("Sort key").Last.FillAsync("day");
        await page.PushAsync("Create table");
        await Expect(page.Locator(".facts")).ToContainTextAsync("by-owner (global), by-day (local)");
    }

    private static async Task CreateItemAsync(IPage page)
    {
        await page.PushAsync("New item");
        await page.Field("Value of id").FillAsync("AP8=");
        await page.Field("Value of n").FillAsync(Digits);
        await page.PushAsync("Add attribute");
        await page.Field("Name").FillAsync("sizes");
        await page.Field("Type").SelectOptionAsync("NS");
        await page.Field("Value of sizes").FillAsync("[\"1\"]");
        await page.PushAsync("Create item");
    }

    private Task<JsonNode> SetAsync(string updates) =>
        member.CallAsync("UpdateItem", "things", Key + $$""","AttributeUpdates":{ {{updates}} }""");

    private async Task ExpectItemAsync(JsonNode? expected)
    {
        JsonNode? item = (await member.CallAsync("GetItem", "things", Key + ",\"ConsistentRead\":true"))["Item"];
        Assert.True(JsonNode.DeepEquals(expected, item), item?.ToJsonString());
    }
}
