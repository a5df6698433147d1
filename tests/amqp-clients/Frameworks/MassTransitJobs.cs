using System.Diagnostics;
using MassTransit;

namespace Frameworks;

/// <summary>Publish and subscribe, request and response, retries, delayed redelivery, and faults.</summary>
public sealed class MassTransitJobs : IFramework
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(1);

    public void Configure(HostApplicationBuilder builder, Uri url)
    {
        builder.Services.Configure<MassTransitHostOptions>(options => options.WaitUntilStarted = true);
        builder.Services.AddMassTransit(bus =>
        {
            bus.AddConsumer<JobConsumer>();
            bus.AddConsumer<CheckConsumer>();
            bus.UsingRabbitMq((context, rabbit) =>
            {
                rabbit.Host(url);
                rabbit.UseDelayedRedelivery(redelivery => redelivery.Intervals(Delay));
                rabbit.UseMessageRetry(retry => retry.Immediate(1));
                rabbit.ConfigureEndpoints(context);
            });
        });
    }

    public Task PublishAsync(IHost host, Job job) => host.Services.GetRequiredService<IBus>().Publish(job);

    public async Task CheckAsync(IHost host)
    {
        IBus bus = host.Services.GetRequiredService<IBus>();
        Response<Answer> response = await bus.CreateRequestClient<Question>().GetResponse<Answer>(new Question(21));
        Jobs.Demand(42, response.Message.Number);

        long began = Stopwatch.GetTimestamp();
        await bus.Publish(new Poison(Guid.NewGuid()));
        await Jobs.ExpectAsync("attempt 0.0", "attempt 0.1", "attempt 1.0", "attempt 1.1", "fault");
        Jobs.Demand(true, Stopwatch.GetElapsedTime(began) >= Delay);
    }

    public sealed class JobConsumer : IConsumer<Job>
    {
        public Task Consume(ConsumeContext<Job> context) => Jobs.HandleAsync(context.Message);
    }

    public sealed class CheckConsumer : IConsumer<Question>, IConsumer<Poison>, IConsumer<Fault<Poison>>
    {
        public Task Consume(ConsumeContext<Question> context) =>
            context.RespondAsync(new Answer(2 * context.Message.Number));

        public Task Consume(ConsumeContext<Poison> context)
        {
            Jobs.Note($"attempt {context.GetRedeliveryCount()}.{context.GetRetryAttempt()}");
            throw new InvalidDataException("poison");
        }

        public Task Consume(ConsumeContext<Fault<Poison>> context)
        {
            Jobs.Note("fault");
            return Task.CompletedTask;
        }
    }
}
