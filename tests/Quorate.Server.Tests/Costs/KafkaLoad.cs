using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine.Records;
using Xunit;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// A topic with one partition. A unit has another topic with 5 partitions and 20 records, a deleted topic, a group
/// with a committed offset, a waiting fetch of that other topic, and one more batch in the first topic.
/// </summary>
internal sealed class KafkaLoad(SimKindCluster cluster, KindSample kind) : CostLoad(cluster, kind)
{
    private const string Own = "own";

    public override IEnumerable<CostRequest> Requests =>
    [
        new("Metadata of one topic", () => AskAsync("Metadata", static to =>
        {
            to.Count(1);
            to.String(Own);
        })),
        new("Produce", () => ProduceAsync(Own, records: 1)),
        new("Fetch of one batch", async () =>
        {
            WireReader answer = await AskAsync("Fetch", static to => WriteFetch(to, Own, offset: 0, waitMillis: 0));
            answer.Int32();
            RequireSuccess(answer);
        }),
        new("ListOffsets", async () => RequireSuccess(await AskAsync("ListOffsets", static to =>
        {
            to.Int32(-1);
            WritePartition(to, Own);
            to.Int64(-1); // The end offset.
        }))),
        new("OffsetCommit", () => CommitAsync(Own)),
        new("OffsetFetch", () => AskAsync("OffsetFetch", static to =>
        {
            to.String(Own);
            WritePartition(to, Own);
        })),
        new("CreateTopics, DeleteTopics", async () =>
        {
            await CreateAsync("short", partitions: 1);
            await DeleteAsync("short");
        }),
    ];

    public override Task PrepareAsync() => CreateAsync(Own, partitions: 1);

    public override async Task GrowAsync(int unit)
    {
        string topic = $"other-{unit}";
        await CreateAsync(topic, partitions: 5);
        await ProduceAsync(topic, records: 20);
        await ProduceAsync(Own, records: 1);
        await CommitAsync(topic);
        await CreateAsync($"gone-{unit}", partitions: 1);
        await DeleteAsync($"gone-{unit}");
        await Connect().SendAsync(KafkaSample.Request("Fetch", to => WriteFetch(to, topic, 20, waitMillis: 300_000)));
    }

    private static void WritePartition(WireWriter to, string topic)
    {
        to.Count(1);
        to.String(topic);
        to.Count(1);
        to.Int32(0);
    }

    private static void WriteFetch(WireWriter to, string topic, long offset, int waitMillis)
    {
        to.Int32(-1);
        to.Int32(waitMillis);
        to.Int32(1);
        to.Int32(1); // The first batch comes whole, and no other fits.
        to.Int8(0);
        WritePartition(to, topic);
        to.Int64(offset);
        to.Int32(1);
    }

    // The response has one topic, with one partition or with none, and then an error code.
    private static void RequireSuccess(WireReader answer, bool hasPartition = true)
    {
        Assert.Equal(1, answer.Count());
        answer.String();
        if (hasPartition) { Assert.Equal((1, 0), (answer.Count(), answer.Int32())); }
        Assert.Equal(0, answer.Int16());
    }

    private async Task<WireReader> AskAsync(string name, Action<WireWriter> write)
    {
        await Client.SendAsync(KafkaSample.Request(name, write));
        return await KafkaSample.AnswerAsync(Client);
    }

    private async Task CreateAsync(string topic, int partitions) => RequireSuccess(
        await AskAsync("CreateTopics", to =>
        {
            to.Count(1);
            to.String(topic);
            to.Int32(partitions);
            to.Int16(-1);
            to.Count(0);
            to.Count(0);
            to.Int32(60_000);
        }),
        hasPartition: false);

    private async Task DeleteAsync(string topic) => RequireSuccess(
        await AskAsync("DeleteTopics", to =>
        {
            to.Count(1);
            to.String(topic);
            to.Int32(60_000);
        }),
        hasPartition: false);

    private async Task ProduceAsync(string topic, int records) => RequireSuccess(await AskAsync("Produce", to =>
    {
        var batch = new ByteWriter();
        long now = Eventually.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        RecordBatch.Write(batch, [.. Times(records, _ => new StreamRecord(null, "value"u8.ToArray()) { Time = now })]);
        to.String(null);
        to.Int16(-1);
        to.Int32(60_000);
        WritePartition(to, topic);
        to.Blob(batch.Written);
    }));

    // The group has the name of its topic, and no members.
    private async Task CommitAsync(string topic) => RequireSuccess(await AskAsync("OffsetCommit", to =>
    {
        to.String(topic);
        to.Int32(-1);
        to.String("");
        to.Int64(-1);
        WritePartition(to, topic);
        to.Int64(1);
        to.String("");
    }));
}
