using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Compares Quorate with RabbitMQ 4.2 on random operations. See DESIGN.md.</summary>
public sealed class RabbitMqDifferentialTests
{
    public const string SeedsVariable = "RABBITMQ_DIFFERENTIAL_SEEDS";

    private const int GateSeeds = 6;
    private const int SeedsPerRound = 12;

    [Fact]
    [Trait("Category", "Long")]
    public async Task Clients_see_what_they_see_in_RabbitMQ_through_crashes_restarts_and_bursts()
    {
        foreach (int[] seeds in Seeds().Chunk(SeedsPerRound))
        {
            using var round = new Round();
            await round.StartAsync();
            await round.RunWalksAsync(seeds);
            foreach (int seed in seeds) { round.RunEpisodes(seed); }
        }
    }

    // The variable holds a range of seeds, or the number of fresh seeds to try.
    private static IEnumerable<int> Seeds()
    {
        int[] numbers = [.. (Environment.GetEnvironmentVariable(SeedsVariable) ?? "")
            .Split("..", StringSplitOptions.RemoveEmptyEntries)
            .Select(static number => int.Parse(number, CultureInfo.InvariantCulture))];
        return numbers switch
        {
            [] => Enumerable.Range(1, GateSeeds),
            [int count] => Enumerable.Range(Random.Shared.Next(1_000_000_000), count),
            _ => Enumerable.Range(numbers[0], numbers[1] - numbers[0] + 1),
        };
    }
}
