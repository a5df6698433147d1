using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>How much is written to a replica, as plans go by it.</summary>
public sealed class WriteRatesTests
{
    private static readonly ShardId Shard = new(2);

    // Goal: a load that goes on is told, one that goes to and fro by a half is told once, and one that has ended is forgotten; a replica that begins anew does no harm.
    [Fact]
    public void A_steady_load_is_told_and_its_breaths_are_not()
    {
        var paces = new WriteRates();
        long written = 0;
        long milliseconds = 0;
        Assert.Equal(0, Pass(minutes: 1, bytesPerSecond: 0));
        long told = Pass(minutes: 60, bytesPerSecond: 1_000_000);
        Assert.InRange(told, 500_000, 1_000_000);
        for (int i = 0; i < 20; i++) { Assert.Equal(told, Pass(minutes: 10, bytesPerSecond: i % 2 == 0 ? 1_400_000 : 700_000)); }
        written = 0;
        Assert.Equal(told, Pass(minutes: 1, bytesPerSecond: 1_000_000));
        Assert.Equal(0, Pass(minutes: 120, bytesPerSecond: 0));
        paces.RetainOnly(new HashSet<ShardId>());
        Assert.Equal(0, paces.Update(Shard, written + 1_000_000_000, milliseconds + 1));

        long Pass(int minutes, long bytesPerSecond)
        {
            long pace = 0;
            for (int i = 0; i < minutes * 12; i++)
            {
                written += 5 * bytesPerSecond;
                milliseconds += 5_000;
                pace = paces.Update(Shard, written, milliseconds);
            }

            return pace;
        }
    }
}
