using Quorate.Amqp.Door.Management;
using Xunit;

namespace Quorate.Amqp.Tests.Management;

/// <summary>The filter of the management API's lists, by which KEDA selects the queues that it measures.</summary>
public sealed class NameFilterTests
{
    private static readonly string[] Names = ["orders", "Orders.dead", "mail"];

    [Theory]
    [InlineData("", false, "orders Orders.dead mail")]
    [InlineData("RDER", false, "orders Orders.dead")]
    [InlineData(".", false, "Orders.dead")]
    [InlineData("^ORDERS$", true, "orders")]
    [InlineData("^(?!.*dead)", true, "orders mail")]
    public void Only_matching_names_remain(string text, bool isRegex, string expected) =>
        Assert.Equal(expected, string.Join(' ', Apply(new(text, isRegex))));

    [Fact]
    public void An_invalid_expression_is_refused() =>
        Assert.Equal(400, Assert.Throws<ManagementException>(() => Apply(new("(", IsRegex: true))).Status);

    private static List<string> Apply(NameFilter filter)
    {
        using var clock = new TestDoor();
        return filter.Apply(Names, static name => name, clock);
    }
}
