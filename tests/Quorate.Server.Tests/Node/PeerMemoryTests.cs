using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Peers;
using Xunit;

namespace Quorate.Server.Tests.Node;

[Collection(nameof(AloneCollection))]
public sealed class PeerMemoryTests
{
    // Goal: a length that is only announced costs nothing; believing it would cost 60 MiB.
    [Fact]
    public void A_large_announced_frame_takes_memory_only_as_its_bytes_come()
    {
        using var node = new PeerEnd(2);
        node.Knows(1);
        byte[] header = RawPeer.Frame(LinkFrameKind.Node, default);
        BinaryPrimitives.WriteUInt32LittleEndian(header, 60 * 1024 * 1024);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(4), Crc32C.Compute(header.AsSpan(0, 4)));
        using var raw = new RawPeer(node.Port);
        raw.Shake(PeerIdentity.New(PeerEnd.Cluster, new NodeId(1)), 2);
        long before = GC.GetTotalAllocatedBytes(precise: true);
        raw.TrySend(header);
        raw.TrySend(new byte[1000]);
        Eventually.True(() => node.Network.Links[new NodeId(1)].Counts.IsConnected, "the connection");
        RealTime.Pass(50);
        Assert.InRange(GC.GetTotalAllocatedBytes(precise: true) - before, 0, 30 * 1024 * 1024);
        raw.EndSending();
        Assert.True(raw.IsClosedByOther());
    }
}
