using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class KeySlotTests
{
    [Theory]
    [InlineData("123456789", 12739)]
    [InlineData("foo", 12182)]
    [InlineData("bar", 5061)]
    [InlineData("{user1000}.x", 3443)]
    [InlineData("{}x", 10595)]
    [InlineData("foo{{bar}}z", 4015)]
    public void Slots_are_those_of_redis(string key, int slot) => Assert.Equal(slot, KeySlot.Of(Encoding.ASCII.GetBytes(key)));

    [Fact]
    public void Keys_of_any_length_have_the_slots_of_the_bitwise_checksum()
    {
        var random = new Prng(1);
        for (int round = 0; round < 1000; round++)
        {
            byte[] key = new byte[round % 40];
            random.Fill(key);
            key.AsSpan().Replace((byte)'{', (byte)'(');
            int crc = 0;
            foreach (byte next in key)
            {
                crc ^= next << 8;
                for (int bit = 0; bit < 8; bit++) { crc = ((crc << 1) ^ (crc >= 0x8000 ? 0x1021 : 0)) & 0xFFFF; }
            }

            Assert.Equal(crc % KeySlot.Count, KeySlot.Of(key));
        }
    }
}
