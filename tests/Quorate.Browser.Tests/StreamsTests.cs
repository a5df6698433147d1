using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Topics and the groups that read them.</summary>
[Trait("Category", "Long")]
public sealed class StreamsTests(Site site)
{
    // Goal: an operator's whole round, from a new topic to its deletion. Users' text stays text.
    [Fact]
    public Task Topics_messages_and_offsets_are_managed() => site.SeeAsync("streams", async page =>
    {
        const string Group = "<b>billing</b>";
        ILocator Named(AriaRole role, string name) => page.GetByRole(role, new() { Name = name, Exact = true });
        Task ClickAsync(string name) => Named(AriaRole.Button, name).ClickAsync();
        Task FillAsync(string name, string text) => Named(AriaRole.Textbox, name).FillAsync(text);

        await ClickAsync("New topic");
        await FillAsync("Name", "orders");
        await page.GetByLabel("Settings").FillAsync("retention.ms=86400000");
        await ClickAsync("Create topic");
        ILocator topics = Named(AriaRole.Table, "Topics");
        await Expect(Cell(topics, "orders", "Messages")).ToHaveTextAsync("0");
        Stream("1\n2\n3\n4\n5\n", "produce", "orders");
        Assert.Equal("1\n2\n", Stream(null, "consume", "orders", "--group", Group, "--from-beginning", "--count", "2"));
        ILocator groups = Named(AriaRole.Table, "Consumer groups");
        await Expect(Cell(topics, "orders", "Messages")).ToHaveTextAsync("5");
        await Expect(Cell(groups, Group, "Lag")).ToHaveTextAsync("3");
        await Expect(Cell(groups, Group, "State")).ToHaveTextAsync("Empty");

        await groups.GetByRole(AriaRole.Link, new() { Name = Group }).ClickAsync();
        ILocator offsets = Named(AriaRole.Table, $"Offsets of {Group}").GetByRole(AriaRole.Cell);
        await Expect(offsets).ToHaveTextAsync(["orders", "0", "2", "5", "3"]);
        await ClickAsync("Reset offsets");
        await Named(AriaRole.Combobox, "Reset to").SelectOptionAsync("offset");
        await FillAsync("Offset", "4");
        await ClickAsync("Preview");
        await Expect(Named(AriaRole.Form, "Reset offsets").GetByRole(AriaRole.Alert))
            .ToContainTextAsync("Choose a topic.");
        await Named(AriaRole.Combobox, "Topic").SelectOptionAsync("orders");
        await ClickAsync("Preview");
        await Expect(Named(AriaRole.Table, "New offsets").GetByRole(AriaRole.Cell))
            .ToHaveTextAsync(["orders", "0", "2", "4"]);
        await ClickAsync("Commit new offsets");
        await Expect(offsets).ToHaveTextAsync(["orders", "0", "4", "5", "1"]);

        await topics.GetByRole(AriaRole.Link, new() { Name = "orders" }).ClickAsync();
        ILocator values = Named(AriaRole.Table, "Messages of orders").Locator("[data-title='Value']");
        await Expect(values).ToHaveTextAsync(["5", "4", "3", "2", "1"]);
        await ClickAsync("Produce a message");
        await FillAsync("Value", """{"id":12345678901234567890,"note":"<i>a, b</i>"}""");
        await page.GetByLabel("Headers").FillAsync("source=web");
        await ClickAsync("Produce");
        await Expect(values).ToHaveCountAsync(6);
        await FillAsync("Filter", "WEB");
        await ClickAsync("Read messages");
        await Expect(values).ToHaveCountAsync(1);
        await Named(AriaRole.Table, "Messages of orders").GetByRole(AriaRole.Link).ClickAsync();
        Assert.Equal(
            "{\n  \"id\": 12345678901234567890,\n  \"note\": \"<i>a, b</i>\"\n}",
            await Named(AriaRole.Group, "Value of the message").TextContentAsync());
        await Expect(Named(AriaRole.Table, "Headers").GetByRole(AriaRole.Cell)).ToHaveTextAsync(["source", "web"]);

        await ClickAsync("Partitions");
        await Expect(Cell(Named(AriaRole.Table, "Partitions of orders"), "0", "End offset")).ToHaveTextAsync("6");
        await ClickAsync("Settings");
        await Expect(Cell(Named(AriaRole.Table, "Settings of orders"), "Topic", "Value")).ToHaveTextAsync("86400000");
        await ClickAsync("Delete topic");
        await FillAsync("Type the topic's name to confirm", "orders");
        await ClickAsync("Delete permanently");
        await page.GetByLabel("Find").FillAsync("orders");
        await Expect(page.Locator("main")).ToContainTextAsync("No topic matches.");
    });

    // Goal: no message is lost or repeated across a pause and failed requests.
    [Fact]
    public Task A_topic_has_a_live_tail_and_its_groups() => site.SeeAsync("streams", async page =>
    {
        Stream(null, "create", "clicks", "--partitions", "2");
        Stream("<b>1</b>\n", "produce", "clicks", "--partition", "0");
        await page.Named(AriaRole.Link, "clicks").ClickAsync();
        await page.PushAsync("Live tail");
        ILocator values = page.Named(AriaRole.Table, "Live tail of clicks").Locator("[data-title='Value']");
        await Expect(values).ToHaveTextAsync(["<b>1</b>"]);
        Stream("2\n", "produce", "clicks", "--partition", "1");
        await Expect(values).ToHaveTextAsync(["2", "<b>1</b>"]);

        await page.PushAsync("Pause");
        await Expect(page.Named(AriaRole.Button, "Resume")).ToBeVisibleAsync();
        Stream("3\n", "produce", "clicks", "--partition", "0");
        await Expect(page.Locator("main h2")).ToContainTextAsync("3 messages");
        await Expect(values).ToHaveCountAsync(2);
        await page.RouteAsync("**/api/streams/messages", static route => route.AbortAsync());
        await page.PushAsync("Resume");
        await Expect(page.Locator("main b[role=status]")).ToHaveTextAsync("Retrying");
        await page.UnrouteAllAsync(new() { Behavior = UnrouteBehavior.Wait });
        await Expect(values).ToHaveTextAsync(["3", "2", "<b>1</b>"]);

        Stream(null, "reset-offsets", "<i>web</i>", "--topic", "clicks", "--partition", "0", "--to-earliest", "--yes");
        await page.PushAsync("Consumer groups");
        await Expect(page.Named(AriaRole.Table, "Consumer groups of clicks").GetByRole(AriaRole.Cell))
            .ToHaveTextAsync(["<i>web</i>", "Empty", "0", "1 of 2", "at least 2"]);
    });

    [Fact]
    public Task A_form_stays_open_while_no_member_responds() => site.SeeAsync("streams", async page =>
    {
        await page.PushAsync("New topic");
        await page.Named(AriaRole.Textbox, "Name").FillAsync("draft");
        await page.EvaluateAsync("""
            async () => {
              const { act } = await import("./live.js");
              for (const node of ["n1", "n2", "n3"]) await act("lab/do", { do: "kill", node });
            }
            """);
        await Expect(page.Locator(".summary")).ToContainTextAsync("0 of 3 members up");
        await Expect(page.Named(AriaRole.Textbox, "Name")).ToHaveValueAsync("draft");
    });

    private static ILocator Cell(ILocator table, string row, string column) => table.GetByRole(AriaRole.Row).Filter(new() { HasText = row }).Locator($"[data-title='{column}']");

    [Fact]
    public Task A_record_with_a_schema_is_shown_as_text() => site.SeeAsync("streams", async page =>
    {
        using var http = new HttpClient { BaseAddress = new(site.RegistryUrl) };
        using StringContent mode = new("""{"mode":"IMPORT"}"""), schema = new("""{"id":1,"schema":"\"string\""}""");
        await http.PutAsync("mode/notes-value", mode);
        (await http.PostAsync("subjects/notes-value/versions", schema)).EnsureSuccessStatusCode();
        Stream("\0\0\0\0\u0001\u0010<i>a</i>\n", "produce", "notes");
        await page.GetByRole(AriaRole.Link, new() { Name = "notes" }).ClickAsync();
        ILocator messages = page.GetByRole(AriaRole.Table, new() { Name = "Messages of notes" });
        await Expect(messages.Locator("[data-title='Value']")).ToHaveTextAsync("\"<i>a</i>\"");
        await messages.GetByRole(AriaRole.Link).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Group, new() { Name = "Decoded value" })).ToHaveTextAsync("\"<i>a</i>\"");
        await Expect(messages).ToContainTextAsync("Avro schema 1");
    });

    private string Stream(string? input, params string[] words) => Tool.Run(
        ServerProcess.Binary, ["stream", .. words, "--endpoints", site.KafkaPort, "--timeout", "60"], input)
        .Succeeded();
}
