using Xunit;

namespace Quorate.Simulation.Tests.Sweeps;

/// <summary>Seeds of the scenarios of S3.</summary>
public sealed class S3SeedTests
{
    [Theory]
    [InlineData("objects", 6)]
    [InlineData("volumes", 3)]
    [InlineData("erasure", 2)]
    [InlineData("salvage", 3)]
    [InlineData("notifications", 3)]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold(string scenario, int seeds) => Sweep.First(scenario, seeds);
}
