using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class ServerMemoryTests
{
    // Goal: heap, blocks and memtables fit into a container together; nobody else's heap changes. In MiB: all memory, the heap's by itself, what lies beside it, the heap's then.
    [Theory]
    [InlineData(512, 384, 144, 312L)]
    [InlineData(256, 192, 96, 128L)]
    [InlineData(1024, 768, 240, 728L)]
    [InlineData(4096, 3072, 816, null)]
    [InlineData(512, 128, 176, null)] // By the operator's own limit.
    [InlineData(512, 512, 208, null)] // A machine, not a container.
    public void A_container_has_room_for_what_lies_beside_the_heap(long whole, long allowed, long beside, long? expected) =>
        Assert.Equal(expected << 20, ServerMemory.ComputeHeapLimit(whole << 20, allowed << 20, beside << 20));
}
