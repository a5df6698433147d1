using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The addresses to which a keyspace redirects Redis Cluster clients.</summary>
public sealed class ServingNodesTests
{
    [Fact]
    public void A_restored_keyspace_does_not_redirect_to_its_source()
    {
        var redis = new StructuresHarness();
        var command = new ByteWriter();
        ServingNodes.Write(command, new(7), "10.0.0.1", 6379);
        redis.Apply(command.ToArray());
        Assert.Equal(("10.0.0.1", 6379), ServingNodes.Find(redis.Store, new(7)));

        redis.Machine.Restore.Complete(default, new(2), redis.Store);
        Assert.Null(ServingNodes.Find(redis.Store, new(7)));
    }
}
