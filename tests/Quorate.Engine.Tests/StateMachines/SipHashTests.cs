using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

public sealed class SipHashTests
{
    // What `openssl mac -macopt hexkey:000102030405060708090a0b0c0d0e0f -macopt size:16 SIPHASH` says of the bytes 0, 1, 2 and so on.
    [Theory]
    [InlineData(0, "A3817F04BA25A8E66DF67214C7550293")]
    [InlineData(1, "DA87C1D86B99AF44347659119B22FC45")]
    [InlineData(8, "3B62A9BA6258F5610F83E264F31497B4")]
    [InlineData(15, "5493E99933B0A8117E08EC0F97CFC3D9")]
    [InlineData(63, "5150D1772F50834A503E069A973FBD7C")]
    public void It_is_SipHash_2_4(int length, string expected)
    {
        byte[] bytes = [.. Enumerable.Range(0, length).Select(static i => (byte)i)];
        UInt128 key = BitConverter.ToUInt128([.. Enumerable.Range(0, 16).Select(static i => (byte)i)]);

        Assert.Equal(expected, Convert.ToHexString(BitConverter.GetBytes(SipHash.Compute(bytes, key))));
    }
}
