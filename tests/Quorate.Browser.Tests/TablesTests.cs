using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>The Tables page, and the lab's CAP comparison.</summary>
[Trait("Category", "Long")]
public sealed partial class TablesTests(Site site)
{
    private const string Markup = "<img src=x>&?#%";
    private const string Digits = "12345678901234567890123456789012345678";

    [Fact]
    public Task A_table_is_scanned_queried_and_shown_as_text() => site.SeeAsync("tables", async page =>
    {
        await CreateOrdersAsync();
        ILocator numbers = page.Locator("[data-title='n']");
        await Named(page, AriaRole.Link, "orders").ClickAsync();
        await Expect(numbers).ToHaveCountAsync(50);
        await Named(page, AriaRole.Link, "Next page").ClickAsync();
        await Expect(numbers).ToHaveTextAsync(["51", "52"]);

        await page.GetByLabel("Partition key").FillAsync(Markup);
        await page.GetByLabel("Sort key condition").SelectOptionAsync("between");
        await page.GetByLabel("Sort key value").FillAsync("8");
        await page.GetByLabel("Sort key upper bound").FillAsync("12");
        await page.GetByLabel("Filter attribute").FillAsync("status");
        await page.GetByLabel("Filter value").FillAsync("s0");
        await page.GetByLabel("Descending").CheckAsync();
        await Named(page, AriaRole.Button, "Query").ClickAsync();
        await Expect(numbers).ToHaveTextAsync(["12", "10", "8"]);
        await page.ReloadAsync();
        await Expect(numbers).ToHaveTextAsync(["12", "10", "8"]);

        await Expect(page.Locator($"[data-title='{Markup}']").First).ToHaveTextAsync($"[{Digits}, \"\\u202e\"]");
        await Named(page, AriaRole.Button, "JSON").First.ClickAsync();
        await Expect(page.Locator(".value")).ToContainTextAsync($"\"S\": \"{Markup}\"");
        await Expect(page.Locator("main img")).ToHaveCountAsync(0);

        await Named(page, AriaRole.Combobox, "Index").SelectOptionAsync("by-status");
        await page.GetByLabel("Partition key").FillAsync("s1");
        await Named(page, AriaRole.Button, "Query").ClickAsync();
        await Expect(numbers).ToHaveCountAsync(26);

        await Named(page, AriaRole.Combobox, "Index").SelectOptionAsync("by-both");
        await page.GetByLabel("Partition key").First.FillAsync("s1");
        await page.GetByLabel("Partition key 2").FillAsync(Markup);
        await page.GetByLabel("Sort key value").FillAsync("7");
        await Named(page, AriaRole.Button, "Query").ClickAsync();
        await Expect(numbers).ToHaveTextAsync(["7"]);
    });

    // It demands only what holds at any speed of the machine, provided that a member answers within a second at times.
    [Fact]
    public Task The_lab_shows_what_W_and_R_trade_during_a_partition() => site.SeeAsync("lab/cap", async page =>
    {
        ILocator consistent = Named(page, AriaRole.Region, "Consistent keyspace");
        ILocator available = Named(page, AriaRole.Region, "Available keyspace");
        static ILocator Column(ILocator side, string title) => side.Locator($"[data-title='{title}']");
        static ILocator Fact(ILocator side, string name) => side.Locator($"dt:text-is('{name}') + dd");
        Task ChooseAsync(string name, string value) =>
            Named(page, AriaRole.Radiogroup, name).GetByText(value).ClickAsync();
        async Task RunAsync(string quorum)
        {
            await ChooseAsync("W", quorum);
            await ChooseAsync("R", quorum);
            await ChooseAsync("Seconds", "5");
            await Named(page, AriaRole.Button, "Run comparison").ClickAsync();
            await Expect(page.GetByText($"Run {quorum} is complete.")).ToBeVisibleAsync(new() { Timeout = 180_000 });
            await Expect(Column(consistent, "Writes").Last).ToHaveTextAsync("0 of 40");
            await Expect(Column(consistent, "Stale reads")).ToHaveTextAsync(["0", "0", "0"]);
            await Expect(Fact(available, "Acknowledged items missing")).ToHaveTextAsync("0");
            await Expect(Fact(available, "Time to converge")).ToHaveTextAsync(Positive());
        }

        await RunAsync("1");
        await Expect(Column(available, "Writes").Last).ToHaveTextAsync(Positive());
        await Expect(Column(available, "Stale reads").Last).ToHaveTextAsync(Positive());
        await Expect(Fact(available, "Writes lost in conflicts")).ToHaveTextAsync(Positive());

        await RunAsync("2");
        await Expect(Column(available, "Writes").Last).ToHaveTextAsync("0 of 40");
        await Expect(Column(available, "Reads").Last).ToHaveTextAsync("0 of 40");
        await Expect(Column(available, "Stale reads")).ToHaveTextAsync(["0", "0", "0"]);

        await Named(page, AriaRole.Link, "Keyspaces").ClickAsync();
        await Expect(page.Locator("main h1")).ToHaveTextAsync("Keyspaces");
        await Expect(page.Locator("main")).ToContainTextAsync("dynamodb");
        await Expect(page.Locator("main")).Not.ToContainTextAsync("lab-cap");
    });

    private static ILocator Named(IPage page, AriaRole role, string name) =>
        page.GetByRole(role, new() { Name = name, Exact = true });

    [GeneratedRegex("^[1-9]")]
    private static partial Regex Positive();

    private async Task CreateOrdersAsync()
    {
        using var http = new HttpClient();
        Task SendAsync(string operation, string fields) => Eventually.TrueAsync(async () =>
        {
            using var content = new StringContent($$"""{"TableName":"orders",{{fields}}}""");
            content.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
            using HttpResponseMessage response = await http.PostAsync(new Uri(site.DynamoDbUrl), content);
            return response.IsSuccessStatusCode
                || (await response.Content.ReadAsStringAsync()).Contains("ResourceInUse", StringComparison.Ordinal);
        });

        await SendAsync("CreateTable", """
            "BillingMode":"PAY_PER_REQUEST",
            "KeySchema":[{"AttributeName":"user","KeyType":"HASH"},{"AttributeName":"n","KeyType":"RANGE"}],
            "AttributeDefinitions":[{"AttributeName":"user","AttributeType":"S"},
              {"AttributeName":"n","AttributeType":"N"},{"AttributeName":"status","AttributeType":"S"}],
            "GlobalSecondaryIndexes":[{"IndexName":"by-status","Projection":{"ProjectionType":"ALL"},
              "KeySchema":[{"AttributeName":"status","KeyType":"HASH"}]},
              {"IndexName":"by-both","Projection":{"ProjectionType":"ALL"},
              "KeySchema":[{"AttributeName":"status","KeyType":"HASH"},{"AttributeName":"user","KeyType":"HASH"},
                {"AttributeName":"n","KeyType":"RANGE"}]}]
            """);
        await Task.WhenAll(Enumerable.Range(1, 52).Select(n => SendAsync("PutItem", $$"""
            "Item":{"user":{"S":"{{Markup}}"},"n":{"N":"{{n}}"},"status":{"S":"s{{n % 2}}"},
              "{{Markup}}":{"L":[{"N":"{{Digits}}"},{"S":"\u202e"}]} }
            """)));
    }
}
