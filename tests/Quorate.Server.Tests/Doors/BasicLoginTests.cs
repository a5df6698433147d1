using Quorate.Doors.Dashboard;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Server.Tests.Doors;

public sealed class BasicLoginTests
{
    // Both texts are "ann:secret". Only the first has zeros in the unused bits of its last digit.
    [Theory]
    [InlineData("YW5uOnNlY3JldA==")]
    [InlineData("YW5uOnNlY3JldB==")]
    public void A_login_may_have_unused_bits_as_in_earlier_releases(string encoded)
    {
        Assert.Equal(("ann", "secret"), ProtocolLogin.Read($"Basic {encoded}"));
        Assert.Equal("secret", RequestBody.Login(encoded)?.Password);
    }
}
