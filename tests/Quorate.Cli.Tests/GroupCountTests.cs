using Quorate.Keyspaces;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>How many groups a new keyspace gets.</summary>
public sealed class GroupCountTests
{
    [Theory]
    [InlineData(1, 10_000, 16)]
    [InlineData(4, 10_000, 16)]
    [InlineData(5, 10_000, 32)]
    [InlineData(8, 10_000, 32)]
    [InlineData(100, 10_000, 512)]
    [InlineData(300, 10_000, 1024)]
    [InlineData(300, 1000, 512)]
    [InlineData(100, 64, 64)]
    [InlineData(100, 0, 16)] // The cluster refuses them.
    public void Auto_is_four_for_each_member_as_far_as_there_is_room(int members, long room, int groups) => Assert.Equal(groups, GroupCount.For(members, room));

    [Fact]
    public void A_number_or_auto_is_taken_and_nothing_else()
    {
        Assert.Equal(16, GroupCount.Parse("--shards", "16"));
        Assert.Null(GroupCount.Parse("--shards", "auto"));
        foreach (string text in new[] { "0", "-1", "", "many", "1.5", "99999999999" })
        {
            Assert.Throws<CliException>(() => GroupCount.Parse("--shards", text));
        }
    }
}
