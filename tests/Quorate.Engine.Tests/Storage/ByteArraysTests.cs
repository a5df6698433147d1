using Quorate.Core;
using Xunit;

namespace Quorate.Engine.Tests.Storage;

public sealed class ByteArraysTests
{
    [Fact]
    public void An_array_below_one_MiB_is_requested_again_after_a_refusal()
    {
        int attempts = 0;
        byte[] bytes = ByteArrays.Allocate(
            1_000_000, length => ++attempts == 1 ? throw new InsufficientMemoryException() : new byte[length]);
        Assert.Equal((1_000_000, 2), (bytes.Length, attempts));
    }

    [Fact]
    public void An_array_that_never_fits_is_refused() =>
        Assert.Throws<OutOfMemoryException>(static () => ByteArrays.Allocate(int.MaxValue));
}
