using Quorate.Core;
using Xunit;

namespace Quorate.Engine.Tests.Storage;

public sealed class Base64TextTests
{
    [Theory]
    [InlineData("YR==", "YQ==")]
    [InlineData("Y/==", "Yw==")]
    [InlineData("YWJ=", "YWI=")]
    [InlineData("YR = =\n", "YQ = =\n")]
    [InlineData("YWJj", "YWJj")]
    [InlineData("YR===", "YR===")]
    [InlineData("Y!==", "Y!==")]
    [InlineData("==", "==")]
    [InlineData("", "")]
    public void Only_the_unused_bits_change(string text, string expected) =>
        Assert.Equal(expected, Base64Text.ClearUnusedBits(text));
}
