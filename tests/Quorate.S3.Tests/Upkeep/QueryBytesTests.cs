using Quorate.Fixtures;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Bodies;
using Xunit;

namespace Quorate.S3.Tests.Upkeep;

public sealed class QueryBytesTests
{
    [Fact]
    public async Task Every_query_and_its_answer_keep_their_bytes()
    {
        using var cluster = new UpkeepCluster();
        cluster.Put("key");
        StoredBody missing = cluster.Put("other");
        cluster.Pass(2);
        cluster[0].Disk.Delete(ChunkMember.PathOf(missing));

        await GoldenQueries.CheckAsync(S3Queries.Table, context: null!, (shard, request) =>
            new(cluster.Chunks.Run(cluster.Upkeeps[0].AnswerAsync(shard, request, default))));
    }
}
