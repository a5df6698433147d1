using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>A consumer as a hosted service.</summary>
public sealed class HostedConsumerTests(Members members)
{
    private static readonly MessageSource Source = MessageSource.Topic("kafka", "sales", "billing");

    [Fact]
    public async Task Each_message_gets_its_own_scope_and_a_dead_letter_is_logged()
    {
        string broker = $"127.0.0.1:{ServerProcess.FreePorts(1)[0]}";
        using var cluster = new ClusterProcesses(
            1, "start", Directory.CreateTempSubdirectory("quorate-consumer-").FullName, "--kafka-listen", broker);
        cluster.StartAll();
        await cluster.SettledAsync();
        Tool.Quorate("stream", "create", "sales", "--endpoints", broker).Succeeded();
        string endpoint = cluster.Servers[0].Endpoint.ToString();
        await using Instance app = await Instance.StartAsync(endpoint, "sales", (host, quorate) =>
        {
            host.Services.AddScoped<Scope>();
            quorate.AddConsumer<Handler>(Source, new() { MaxAttempts = 1 });
        });
        QuorateClient client = app.Services.GetRequiredService<QuorateClient>();

        await client.TransactAsync(async transaction =>
        {
            KafkaPart kafka = transaction.Kafka("kafka");
            foreach (string? value in new[] { "a", null, "b" }) { kafka.Produce("sales", "k", value); }
        });

        await Eventually.TrueAsync(async () => await client.Kv.GetAsync("b") is not null);
        Assert.NotEqual((await client.Kv.GetAsync("a"))!.Value, (await client.Kv.GetAsync("b"))!.Value);
        Assert.Contains("Offset = 1", Assert.Single(app.Log.Of(LogLevel.Error, "was moved")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_handler_with_a_missing_service_stops_the_host_before_it_gets_a_message()
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:quorate"] = members.ConnectionString;
        builder.AddQuorate().AddConsumer<Handler>(Source);
        using IHost host = builder.Build();
        var consumer = (BackgroundService)host.Services.GetServices<IHostedService>().Single();

        await consumer.StartAsync(CancellationToken.None);

        InvalidOperationException failure =
            await Assert.ThrowsAsync<InvalidOperationException>(() => consumer.ExecuteTask!);
        Assert.Contains(nameof(Scope), failure.Message, StringComparison.Ordinal);
    }

    private sealed class Scope
    {
        public Guid Id { get; } = Guid.NewGuid();
    }

    private sealed class Handler(Scope scope) : IMessageHandler
    {
        public async Task HandleAsync(
            ConsumedMessage message, QuorateTransaction transaction, CancellationToken cancellationToken) =>
            transaction.Etcd("default").Put(message.Text, $"{scope.Id}");
    }
}
