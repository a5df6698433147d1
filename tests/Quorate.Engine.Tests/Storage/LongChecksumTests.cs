using System.Numerics;
using Quorate.Core;
using Xunit;

namespace Quorate.Engine.Tests.Storage;

/// <summary>Long inputs are checksummed in several lanes at once.</summary>
public sealed class LongChecksumTests
{
    [Theory]
    [InlineData(65_535)]
    [InlineData(65_536)]
    [InlineData(65_539)]
    [InlineData(200_001)]
    public void The_lanes_give_the_same_checksum_as_single_bytes(int length)
    {
        byte[] bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        uint expected = ~bytes.Aggregate(~0u, BitOperations.Crc32C);

        Assert.Equal(expected, Crc32C.Compute(bytes));
        Assert.Equal(expected, Crc32C.Append(Crc32C.Compute(bytes.AsSpan(..3)), bytes.AsSpan(3..)));
    }
}
