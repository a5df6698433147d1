using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Topics and the groups that read them.</summary>
[Trait("Category", "Long")]
public sealed class StreamsTests(Site site)
{
    // Goal: somebody sees which topics there are, who reads them, and who is behind; what is opened tells where. Names of strangers stay text.
    [Fact]
    public Task Topics_and_the_lag_of_groups_are_shown() => site.SeeAsync("streams", async page =>
    {
        const string Group = "<b>billing</b>";
        Stream("1\n2\n3\n4\n5\n", "produce", "orders");
        Assert.Equal("1\n2\n", Stream(null, "consume", "orders", "--group", Group, "--from-beginning", "--count", "2"));
        ILocator topics = page.GetByRole(AriaRole.Table, new() { Name = "Topics" });
        ILocator groups = page.GetByRole(AriaRole.Table, new() { Name = "Groups" });
        await Expect(Cell(topics, "orders", "records")).ToHaveTextAsync("5");
        await Expect(Cell(groups, Group, "lag")).ToHaveTextAsync("3");
        await Expect(Cell(groups, Group, "state")).ToHaveTextAsync("nobody reads");
        await groups.GetByRole(AriaRole.Link, new() { Name = Group }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Table, new() { Name = $"Offsets of {Group}" }).GetByRole(AriaRole.Cell)).ToHaveTextAsync(["orders", "0", "2", "3"]);
        await topics.GetByRole(AriaRole.Link, new() { Name = "orders" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Table, new() { Name = "Partitions of orders" })).ToContainTextAsync("orders-0");
        await page.GetByLabel("Find").FillAsync("no such");
        await Expect(page.Locator("main")).ToContainTextAsync("No topic is called so.");
    });

    private static ILocator Cell(ILocator table, string row, string column) => table.GetByRole(AriaRole.Row).Filter(new() { HasText = row }).Locator($"[data-title='{column}']");

    private string Stream(string? input, params string[] words) => Tool.Run(ServerProcess.Binary, ["stream", .. words, "--endpoints", site.KafkaPort], input).Succeeded();
}
