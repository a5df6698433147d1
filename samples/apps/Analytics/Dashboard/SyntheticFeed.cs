using Confluent.Kafka;

/// <summary>Invents posts. Trends come and go, and some posts are delayed, as if a phone had been offline.</summary>
internal sealed class SyntheticFeed(KafkaCluster kafka, IConfiguration configuration, ILogger<SyntheticFeed> log)
    : BackgroundService
{
    private static readonly string[] Topics =
        ["coffee", "dotnet", "football", "music", "cats", "travel", "eclipse", "recipes", "chess", "cycling", "books"];

    /// <summary>Posts per second.</summary>
    public int Rate { get; set; } = configuration.GetValue("Rate", 20);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            try
            {
                IEnumerable<Task> sends =
                    Enumerable.Range(0, Rate).Select(_ => kafka.SendAsync(Contract.Posts, Invent().ToMessage()));
                await Task.WhenAll(sends).WaitAsync(stoppingToken);
            }
            catch (KafkaException e) when (!e.Error.IsFatal)
            {
                log.LogWarning("Some synthetic posts were not acknowledged: {Reason}", e.Message);
            }
        }
    }

    private static Post Invent()
    {
        Random random = Random.Shared;
        long time = Post.Now - random.Next(random.Next(8) == 0 ? 30_000 : 1000);
        string trend = Topics[(time + random.Next(30_000)) / 40_000 % Topics.Length];
        string usual = Topics[random.Next(1 + random.Next(Topics.Length))];
        string text = random.Next(2) == 0 ? $"Thinking about #{usual}" : $"First #{usual}, and now #{trend}!";
        return new Post($"user-{random.Next(500)}", text, time);
    }
}
