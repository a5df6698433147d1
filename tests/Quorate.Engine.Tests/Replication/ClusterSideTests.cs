using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Which of two sides continues. Each letter is a member.</summary>
public class ClusterSideTests
{
    [Theory]
    [InlineData("a", "bcdef", "def", "abc", true)]
    [InlineData("axyz", "bcdef", "def", "abc", true)]
    [InlineData("a", "bcd", "d", "abc", false)]
    [InlineData("a", "b", "d", "abc", true)]
    public void Exactly_one_side_stops(
        string earlier, string earlierGaveUp, string later, string laterGaveUp, bool stopsEarlier)
    {
        (ClusterSide first, ClusterSide second) = (Side(earlier, earlierGaveUp, 1), Side(later, laterGaveUp, 2));
        Assert.Equal((stopsEarlier, !stopsEarlier), (first.YieldsTo(second), second.YieldsTo(first)));
    }

    private static ClusterSide Side(string members, string givenUp, long time) => new(
        new(1), new(members[0]), [.. members.Select(static id => new NodeId(id))],
        [.. givenUp.Select(id => new KnownMember(new(id), time, ""))]);
}
