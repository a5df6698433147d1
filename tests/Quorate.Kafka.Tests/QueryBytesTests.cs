using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Node;
using Xunit;

namespace Quorate.Kafka.Tests;

public sealed class QueryBytesTests
{
    [Fact]
    public async Task Every_query_and_its_answer_keep_their_bytes()
    {
        var map = new Keyspace("k", new(5), KafkaKind.Machine.Id, [], QuotaBytes: 0)
        {
            Groups = [new(new(5), default), new(FakeNode.Shard, default)],
        };
        var node = new FakeNode(KafkaKind.Machine) { OtherKeyspaces = KeyspaceList.Empty.With(map) };
        var epoch = new ByteWriter();
        epoch.VarUInt(1_700_000_000_000);
        epoch.VarUInt(0);
        node.Fill(store =>
        {
            ((CheckedStore)store).AdmitsHostKeys = true;
            store.Put(HistoryEpoch.Key, epoch.Written);
        });

        await GoldenQueries.CheckAsync(KafkaQueries.Table, context: true, async (shard, request) =>
        {
            ProposeResult answer = await KafkaQueries.AnswerAsync(node, shard, request, default);
            if (request is [PartitionQuery.Code, _, var flags, ..])
            {
                List<RemotePartition> partitions = RemotePartition.ReadAll(answer.Reply.Span, hasHolds: flags >= 2);
                Assert.Equal([2L, 0L], partitions.Select(static one => one.Extent.Next));
            }

            return new(answer.Outcome, answer.Reply);
        });
    }
}
