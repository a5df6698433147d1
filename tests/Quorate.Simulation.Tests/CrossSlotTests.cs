using Quorate.Redis.Machine;
using Quorate.Redis.Simulation;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Redis commands across slots, in the simulator.</summary>
public sealed class CrossSlotTests
{
    // Goal: without faults no command gets TRYAGAIN or hangs, although many clients on all members use the same keys.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Trait("Category", "Long")]
    public void Every_command_on_busy_keys_ends(int replicas)
    {
        RedisWorkload[] workloads =
        [
            new RedisMixedWorkload { Clients = 16, Keys = 1 },
            new RedisTwinWorkload { Clients = 4, Keys = 1 },
            new RedisRenameWorkload { Clients = 3 },
            new RedisQueueWorkload { Clients = 4, Keys = 2, PopsFromTwo = true },
        ];
        SimPlan plan = new()
        {
            Seed = 1,
            Options = new()
            {
                ClusterGroup = true,
                PlacesCopies = replicas > 0,
                DoorsAsk = true,
                Transactions = true,
                Layout = [new SimKeyspace("redis", RedisKind.Machine) { Shards = 4, Replicas = replicas }],
            },
            Workloads = [.. workloads.Select(static one => one with { ThinkMillis = 10, HasNoFaults = true })],
            Faults = [],
            Span = TimeSpan.FromSeconds(8),
        };
        Assert.Null(SimRun.Execute(plan).Failure);
        Assert.All(plan.Workloads, static one => Assert.True(one.Acknowledged > 30, $"{one.Name}: {one.Acknowledged}"));
    }
}
