using RabbitMQ.Client;
using Wolverine;
using Wolverine.ErrorHandling;
using Wolverine.RabbitMQ;

namespace Frameworks;

/// <summary>Queues, an exchange, request and response, a requeue, and the dead-letter queue.</summary>
public sealed class WolverineJobs : IFramework
{
    public void Configure(HostApplicationBuilder builder, Uri url) => builder.UseWolverine(options =>
    {
        options.UseRuntimeCompilation();
        options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(WolverineHandler));
        var rabbit = options.UseRabbitMq(url).AutoProvision();
        if (Jobs.Variable("CONFIRM") == "True")
        {
            // Without this, a failed send is retried in the background and then dropped.
            options.Durability.UseSyncRetryBlock = true;
            rabbit.ConfigureChannelCreation(channel =>
                channel.PublisherConfirmationsEnabled = channel.PublisherConfirmationTrackingEnabled = true);
        }

        options.PublishMessage<Job>().ToRabbitExchange("jobs", exchange => exchange.BindQueue("jobs"));
        options.PublishMessage<Question>().ToRabbitQueue("checks");
        options.PublishMessage<Poison>().ToRabbitQueue("checks");
        options.ListenToRabbitQueue("jobs");
        options.ListenToRabbitQueue("checks");
        options.OnException<InvalidDataException>().Requeue(2);
    });

    public async Task PublishAsync(IHost host, Job job) => await host.MessageBus().PublishAsync(job);

    public async Task CheckAsync(IHost host)
    {
        Answer answer = await host.MessageBus().InvokeAsync<Answer>(new Question(21), timeout: TimeSpan.FromMinutes(1));
        Jobs.Demand(42, answer.Number);

        await host.MessageBus().PublishAsync(new Poison(Guid.NewGuid()));
        await Jobs.ExpectAsync("attempt 1", "attempt 2");
        await using IConnection connection =
            await new ConnectionFactory { Uri = new Uri(Jobs.Variable("URL")) }.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        while (await channel.BasicGetAsync("wolverine-dead-letter-queue", autoAck: true) is null)
        {
            await Task.Delay(50);
        }
    }
}

public static class WolverineHandler
{
    public static Task Handle(Job job) => Jobs.HandleAsync(job);

    public static Answer Handle(Question question) => new(2 * question.Number);

    public static void Handle(Poison poison, Envelope envelope)
    {
        Jobs.Note($"attempt {envelope.Attempts}");
        throw new InvalidDataException($"poison {poison.Id}");
    }
}
