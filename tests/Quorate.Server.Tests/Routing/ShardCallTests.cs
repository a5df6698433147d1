using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Replication;
using Quorate.Rpc.Routing;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>The bytes of shard requests, which members of earlier releases read too.</summary>
public sealed class ShardCallTests
{
    [Theory]
    [InlineData(25, "/quorate/shards/redis", FeatureLevel.First)]
    [InlineData(26, "/quorate/shards/redis/26", 26)]
    public void The_path_has_a_level_from_the_fifth_release_on(int level, string path, int expected)
    {
        Assert.Equal(path, ShardPath.Of("redis", level));
        Assert.True(ShardPath.TryRead(path, out string door, out int read));
        Assert.Equal(("redis", expected), (door, read));
    }

    [Theory]
    [InlineData("redis/")]
    [InlineData("redis/-1")]
    [InlineData("redis/999")]
    public void A_path_with_an_unknown_level_is_rejected(string rest) =>
        Assert.False(ShardPath.TryRead(ShardPath.Prefix + rest, out _, out _));

    [Fact]
    public async Task A_response_has_the_outcome_and_the_leader_before_the_reply()
    {
        using var bytes = new MemoryStream();
        var writer = PipeWriter.Create(bytes);
        var answer = new ShardAnswer(RequestOutcome.Done, new byte[] { 0xAB });
        await new ShardResponse(answer, Leader: new(7)).WriteAsync(writer);
        await writer.CompleteAsync();
        Assert.Equal([(byte)RequestOutcome.Done, 7, 0, 0, 0, 0, 0, 0, 0, 0xAB], bytes.ToArray());
    }
}
