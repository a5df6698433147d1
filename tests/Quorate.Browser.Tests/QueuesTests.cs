using System.Text.RegularExpressions;
using Microsoft.Playwright;
using RabbitMQ.Client;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace Quorate.Browser.Tests;

/// <summary>Message queues, their consumers and their dead letters.</summary>
[Trait("Category", "Long")]
public sealed class QueuesTests(Site site)
{
    // Goal: an operator finds a dead letter, sends it back and purges the queue. Users' text stays text.
    [Fact]
    public Task Dead_letters_are_peeked_redriven_and_purged() => site.SeeAsync("queues?find=mail", async page =>
    {
        const string Queue = "<b>mail</b> & more?";
        ILocator Named(AriaRole role, string name) => page.GetByRole(role, new() { Name = name, Exact = true });
        Task ClickAsync(string name) => Named(AriaRole.Button, name).ClickAsync();
        ILocator Column(string table, string title) => Named(AriaRole.Table, table).Locator($"[data-title='{title}']");

        var factory = new ConnectionFactory { Uri = new(site.AmqpUrl) };
        await using IConnection connection = await factory.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.QueueDeclareAsync("mail.dead", true, false, false);
        await channel.QueueDeclareAsync(Queue, true, false, false, new Dictionary<string, object?>
        {
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "mail.dead",
        });
        var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["<u>"] = "<s>web</s>" } };
        for (int i = 0; i < 4; i++)
        {
            await channel.BasicPublishAsync("", Queue, false, properties, """{"to":"<i>ann</i>"}"""u8.ToArray());
        }

        await channel.BasicRejectAsync((await channel.BasicGetAsync(Queue, false))!.DeliveryTag, requeue: false);
        await channel.BasicQosAsync(0, 1, false);
        await channel.BasicConsumeAsync(Queue, false, "<em>sender</em>", new AsyncDefaultBasicConsumer(channel));
        await channel.QueueBindAsync(Queue, "amq.topic", "<i>mail</i>.#");
        var time = new Regex(@"\d (ms|s|min)$");
        await Expect(Column("Queues", "Ready")).ToHaveTextAsync(["2", "1"]);
        await Expect(Column("Queues", "Unacknowledged")).ToHaveTextAsync(["1", "0"]);
        await Expect(Column("Queues", "Consumers")).ToHaveTextAsync(["1", "0"]);
        await Expect(Column("Queues", "Dead letters")).ToHaveTextAsync(["0", "1"]);
        await Expect(Column("Queues", "Oldest")).ToHaveTextAsync([time, time]);

        await Named(AriaRole.Link, "Exchanges and bindings").ClickAsync();
        await Expect(Column("Bindings", "Routing key")).ToContainTextAsync(["<i>mail</i>.#"]);
        await Named(AriaRole.Link, Queue).ClickAsync();
        await Expect(Column("Consumers", "Consumer tag")).ToHaveTextAsync(["<em>sender</em>"]);
        await Expect(Column("Consumers", "Held for")).ToHaveTextAsync([time]);
        await ClickAsync("Peek at unacknowledged");
        await Expect(Column("Messages", "Held for")).ToHaveTextAsync([time]);
        await Named(AriaRole.Link, "mail.dead").ClickAsync();
        await Expect(Named(AriaRole.Heading, "mail.dead")).ToBeVisibleAsync();
        await ClickAsync("Peek");
        await Expect(Column("Messages", "Dead letter of")).ToHaveTextAsync([$"{Queue} (rejected)"]);
        await ClickAsync("Message 1");
        await Expect(Named(AriaRole.Group, "Body of the message")).ToContainTextAsync("\"to\": \"<i>ann</i>\"");
        await Expect(Named(AriaRole.Table, "Headers")).ToContainTextAsync("<s>web</s>");
        await ClickAsync("Redrive dead letters");
        await ClickAsync("Move them back");
        await Expect(page.Locator("main")).ToContainTextAsync("Moved 1 message back.");
        Assert.Equal("0", await page.Locator("dt:text-is('Ready') + dd").TextContentAsync());

        await Named(AriaRole.Link, "All queues").ClickAsync();
        await Named(AriaRole.Link, Queue).ClickAsync();
        await ClickAsync("Purge");
        await Named(AriaRole.Textbox, "Type the queue's name to confirm").FillAsync(Queue);
        await ClickAsync("Delete the messages");
        await Expect(page.Locator("main")).ToContainTextAsync("Purged 3 messages.");
        Assert.Equal(0u, await channel.MessageCountAsync(Queue));

        await SnsForms.SendAsync(factory.Port, SnsForms.FanOut("mail-news", "mail.dead", """{"to":["<b>"]}"""));
        await Named(AriaRole.Link, "All queues").ClickAsync();
        await Named(AriaRole.Link, "SNS topics").ClickAsync();
        await Expect(Column("SNS topics", "Topic")).ToHaveTextAsync(["mail-news"]);
        await Expect(Column("Subscriptions", "Filter")).ToHaveTextAsync(["""MessageAttributes: {"to":["<b>"]}"""]);
    });
}
