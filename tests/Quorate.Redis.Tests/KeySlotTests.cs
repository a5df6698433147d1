using System.Text;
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
}
