using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

public sealed class PeerDirectoriesTests
{
    // Goal: a node that has met very many others in its life starts again.
    [Fact]
    [Trait("Category", "Slow")]
    public void Whoever_was_met_is_known_after_a_restart_however_many_there_were()
    {
        var disk = new SimDisk();
        var peers = new PeerDirectories(disk);
        for (ulong node = 1; node <= 1_500; node++)
        {
            Assert.True(peers.VerifyOrRecord(new NodeId(node), directory: node));
        }

        peers = new PeerDirectories(disk);
        Assert.True(peers.DirectoryIds.ContainsKey(new NodeId(1_500)));
        Assert.False(peers.VerifyOrRecord(new NodeId(1), directory: 2));
    }
}
