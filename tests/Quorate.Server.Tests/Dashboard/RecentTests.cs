using Quorate.Admin.Dashboard.Reports;
using Quorate.Doors.Traces;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

public sealed class RecentTests
{
    [Fact]
    public void The_last_are_kept_with_their_numbers()
    {
        var recent = new Recent<string>(3);
        foreach (string item in (string[])["a", "b", "c", "d"]) { recent.Add(item); }
        Assert.Equal([(2, "b"), (3, "c"), (4, "d")], recent.After(0));
        Assert.Equal([(4, "d")], recent.After(3));
        Assert.Empty(recent.After(4));
        Assert.Empty(recent.After(long.MaxValue));
        Assert.Equal(3, recent.After(long.MinValue).Count);
    }

    [Fact]
    public void What_has_happened_lately_is_the_difference_of_two_looks()
    {
        var recent = new RecentCounts();
        Assert.Null(recent.Since("put"));
        for (int second = 0; second <= 30; second++) { recent.Look(second * 1000, new Dictionary<string, long[]> { ["put"] = [second * 5, second > 25 ? 1 : 0] }); }
        (long[] grown, double seconds) = recent.Since("put")!.Value;
        Assert.Equal([50, 1], grown);
        Assert.Equal(10, seconds);
        (grown, seconds) = recent.Since("put", RecentCounts.Shortest)!.Value;
        Assert.Equal([5, 0], grown);
        Assert.Equal(1, seconds);
        Assert.Null(recent.Since("get"));

        recent.Look(100_000, new Dictionary<string, long[]> { ["put"] = [1000, 1] }); // Nobody has asked for a minute.
        Assert.Null(recent.Since("put"));
    }

    [Theory]
    [InlineData(0.25, 1.5)]
    [InlineData(0.5, 2)]
    [InlineData(0.99, 3.98)]
    public void A_percentile_lies_within_its_bucket(double share, double expected) =>
        Assert.Equal(expected, RecentCounts.Percentile([0, 100, 0, 100], static bucket => bucket + 1, share)!.Value, tolerance: 0.001);
}
