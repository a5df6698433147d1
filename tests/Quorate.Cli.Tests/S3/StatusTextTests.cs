using System.Text.Json.Nodes;
using Quorate.S3.Verbs;
using Xunit;

namespace Quorate.Cli.Tests.S3;

/// <summary>How <c>quorate s3 status</c> describes the members of a volume.</summary>
public sealed class StatusTextTests
{
    [Theory]
    [InlineData("""{"name":"a","voter":false,"standby":true,"reachable":true}""", "a (standby)")]
    [InlineData("""{"name":"a","voter":false,"standby":true,"reachable":false}""", "a (unreachable)")]
    [InlineData("""{"name":"a","voter":false,"reachable":true}""", "a (moving)")]
    public void A_standby_member_is_not_moving(string replica, string expected) =>
        Assert.Equal(expected, StorageCommands.Member(JsonNode.Parse(replica)!, chunks: 0));
}
