using Xunit;

namespace Quorate.Simulation.Tests.Sweeps;

/// <summary>Seeds of the scenarios of Redis.</summary>
public sealed class RedisSeedTests
{
    [Theory]
    [InlineData("redis", 4)]
    [InlineData("scale", 2)]
    [InlineData("slots", 4)]
    [InlineData("splits", 6)]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold(string scenario, int seeds) => Sweep.First(scenario, seeds);

    [Fact]
    [Trait("Category", "Long")]
    public void A_keyspace_with_one_shard_grows_under_faults() => Sweep.Run("splits", [100_000_013, 100_000_023]);
}
