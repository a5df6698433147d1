using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Cli.Tests.Seeding;

/// <summary>The cluster's record of applied steps.</summary>
public sealed class SeedBookTests
{
    [Fact]
    public void Its_command_does_not_have_the_code_of_a_transaction() =>
        Assert.False(TransactionCommand.Is(SeedBook.Command(new(1), []).Span));

    [Fact]
    public void Only_the_holder_of_the_lease_records_steps_until_it_expires_or_is_released()
    {
        var machine = new ClusterMachine();
        var store = new CheckedStore(machine);
        byte steps = 0;
        Assert.False(Records(member: 1, clock: 0, level: FeatureLevel.FifthRelease - 1));
        Assert.True(Records(member: 1, clock: 0));
        Assert.True(Records(member: 1, clock: 5000));
        Assert.False(Records(member: 2, clock: 14_999, releases: true));
        Assert.True(Records(member: 2, clock: 15_000));
        Assert.False(Records(member: 1, clock: 15_000));
        Assert.True(Records(member: 2, clock: 15_000, releases: true));
        Assert.True(Records(member: 1, clock: 15_000));

        bool Records(ulong member, long clock, bool releases = false, int level = FeatureLevel.FifthRelease)
        {
            byte[] id = [.. Enumerable.Repeat(++steps, SeedBook.IdBytes)];
            ReadOnlyMemory<byte> command = SeedBook.Command(new(member), [id], releases);
            machine.Apply(new(new(steps), default, command.Span, clock) { Level = level }, store, new());
            return SeedBook.Contains(store, id);
        }
    }
}
