using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Amqp;

/// <summary>Restores of queues and topics.</summary>
[Trait("Category", "Long")]
public sealed class QueueRestoreTests
{
    private const string Warning = "Warning: keyspace copy: Messages keep their expiry times.";

    [Fact]
    public async Task A_restored_topic_keeps_its_subscriptions_and_filters()
    {
        var kind = new AmqpSample();
        await using var cluster = new KindCluster([kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(kind, "a");
        await new Ledger(kind).BeginAsync(client);
        await AmqpRemovals.SendFormsAsync(
            client,
            [
                "Action=CreateQueue&QueueName=jobs", .. SnsForms.FanOut("news", "list"),
                SnsForms.Subscribe("news", "jobs", """{"a":[1]}"""),
            ]);
        (string file, _) = await cluster.DumpAsync(kind);
        await cluster.RunAsync("keyspace delete amqp --yes");
        await cluster.RunAsync($"restore {file} --as amqp");
        await AmqpRemovals.SendFormsAsync(client, SnsForms.Publish("news", "restored"));
        Assert.Equal("restored", (await kind.ReadAsync(client))![^1]);
        Assert.Null((await AmqpRemovals.SqsAsync(client, "ReceiveMessage"))["Messages"]);
    }

    [Fact]
    public async Task Both_forms_of_restore_warn_that_messages_expire()
    {
        var kind = new AmqpSample();
        await using var cluster = new KindCluster([kind], "a");
        await cluster.CreateAsync();
        using (KindConnection client = cluster.Connect(kind, "a")) { await new Ledger(kind).BeginAsync(client); }
        (string file, _) = await cluster.DumpAsync(kind);
        Assert.Contains(Warning, await cluster.RunAsync($"restore {file} --as copy"), StringComparison.Ordinal);

        using var output = new StringWriter();
        string[] offline = ["restore", "--keyspace-from", $"copy={file}", "--data-dir", cluster.PathOf("new")];
        Assert.Equal(0, await CommandLine.RunAsync(offline, output, output));
        Assert.Contains(Warning, output.ToString(), StringComparison.Ordinal);
    }
}
