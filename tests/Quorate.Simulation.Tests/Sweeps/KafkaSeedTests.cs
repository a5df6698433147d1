using Xunit;

namespace Quorate.Simulation.Tests.Sweeps;

/// <summary>Seeds of the scenarios of Kafka.</summary>
public sealed class KafkaSeedTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Transactions_across_keyspaces_guard_offsets_and_follow_hashes() => Sweep.Run("kafka-shards", [31]);

    [Fact]
    [Trait("Category", "Long")]
    public void A_keyspace_becomes_sharded_under_faults() => Sweep.Run("kafka-shards", [100_000_000, 100_000_001]);

    [Theory]
    [InlineData("kafka", 4)]
    [InlineData("kafka-shards", 4)]
    [InlineData("groups", 4)]
    [InlineData("group-protocols", 3)]
    [InlineData("order", 8)]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold(string scenario, int seeds) => Sweep.First(scenario, seeds);

    [Fact]
    [Trait("Category", "Long")]
    public void The_seeds_that_found_bugs_hold()
    {
        Sweep.Run("groups", Seeds.Groups);
        Sweep.Run("kafka", Seeds.Kafka);
    }
}
