using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Door;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.DynamoDb.Tests;

public sealed class QueryBytesTests
{
    [Fact]
    public async Task Every_query_and_its_answer_keep_their_bytes()
    {
        using var volumes = new FakeVolumes(DynamoDbKind.Machine, new(0xA1));
        var map = new Keyspace("k", new(5), DynamoDbKind.Machine.Id, [], QuotaBytes: 0)
        {
            Sites = [new(FakeNode.Shard, "", []), new(new(6), "", [])],
        };
        var node = new FakeNode(DynamoDbKind.Machine)
        {
            Storage = volumes,
            OtherKeyspaces = KeyspaceList.Empty.With(map),
        };
        var service = new TableService(new() { Node = node, Ports = [], Scheduler = new FixedScheduler() });
        using var memory = new ForwardedRead(service.KeyspaceOf("k"), default);

        List<byte[]> requests = await GoldenQueries.CheckAsync(
            DynamoDbQueries.Table, new DynamoDbQueries.Context(service.KeyspaceOf("k"), IsSite: true, memory),
            (shard, request) => service.AnswerAsync(shard, request, default));

        Assert.Empty(Enum.GetValues<ReadCode>().Except(
            requests.Where(static one => one[0] == ReadQuery.Code).Select(static one => (ReadCode)one[2])));
    }

    private sealed class FixedScheduler : DoorScheduler
    {
        public override ulong NextRandom() => 4;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);
    }
}
