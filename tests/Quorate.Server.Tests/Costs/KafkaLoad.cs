using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Simulation;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// A topic with one partition. A unit has another topic with 5 partitions and 20 records, a deleted topic, a group
/// with a committed offset, a waiting fetch of that other topic, and one more batch in the first topic. It also has
/// another subject in the schema registry.
/// </summary>
internal sealed class KafkaLoad(SimKindCluster cluster, KindSample kind) : CostLoad(cluster, kind)
{
    private const string Own = "own", Mixed = "mixed";
    private const long EndOffset = -1;

    private int _schemaId;
    private int _versions;

    public override IEnumerable<CostRequest> Requests =>
    [
        new("Metadata of one topic", () => AskAsync("Metadata", static to =>
        {
            to.Count(1);
            to.String(Own);
        })),
        new("Produce", () => ProduceAsync(Own, records: 1)),
        new("Fetch of one batch", () => FetchAsync(Own, offset: 0)),
        new("ListOffsets", () => ListOffsetsAsync(Own, EndOffset)),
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
        BesideLarge("Produce", () => ProduceAsync(Mixed, records: 1)),
        BesideLarge("Fetch of the batch before", () => FetchAsync(Mixed, offset: 0)),
        BesideLarge("Fetch of the batch after", () => FetchAsync(Mixed, offset: 2)),
        BesideLarge("ListOffsets by time", () => ListOffsetsAsync(Mixed, time: 0)),
        new("registry: get of a schema", () => Registry.SucceedAsync($"GET /schemas/ids/{_schemaId}")),
        new("registry: get of the latest version", () => Registry.SucceedAsync($"GET /subjects/{Own}/versions/latest")),
        new("registry: lookup of a schema", () => Registry.SucceedAsync($"POST /subjects/{Own}", Schema(Own))),
        new("registry: registration of a known schema", () => RegisterAsync(Own, Own)),
        new("registry: registration of a new version", () => RegisterAsync(Own, $"version{++_versions}")),
    ];

    private KindConnection Registry { get; } = ConnectToRegistry(cluster.Simulator, cluster.ShardOf(kind));

    public override async Task PrepareAsync()
    {
        await CreateAsync(Own, partitions: 1);
        await CreateAsync(Mixed, partitions: 1);
        _schemaId = (int)JsonNode.Parse((await RegisterAsync(Own, Own)).Body)!["id"]!;
    }

    public override async Task GrowAsync(int unit)
    {
        string topic = $"other-{unit}";
        await CreateAsync(topic, partitions: 5);
        await ProduceAsync(topic, records: 20);
        await ProduceAsync(Own, records: 1);
        await CommitAsync(topic);
        await RegisterAsync(topic, topic);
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

    private static KindConnection ConnectToRegistry(SimCluster cluster, ShardId shard) => new(
        new SimKindPort(cluster, cluster.Nodes[0], shard, [new SimRegistryServer(cluster, cluster.Nodes[0], shard)]));

    private static byte[] Schema(string comment)
    {
        string schema = $$"""{"type":"record","name":"Order","doc":"{{comment}}","fields":[]}""";
        return Encoding.UTF8.GetBytes(new JsonObject { ["schema"] = schema }.ToJsonString());
    }

    private Task<RawS3Response> RegisterAsync(string subject, string comment) =>
        Registry.SucceedAsync($"POST /subjects/{subject}/versions", Schema(comment));

    // A large batch lies between two small ones.
    private CostRequest BesideLarge(string name, Func<Task> send) => new($"{name}, beside a large batch", send)
    {
        PrepareAsync = async () =>
        {
            await DeleteAsync(Mixed);
            await CreateAsync(Mixed, partitions: 1);
            foreach (int bytes in (int[])[5, LargeBytes, 5]) { await ProduceAsync(Mixed, records: 1, bytes); }
        },
    };

    private async Task FetchAsync(string topic, long offset)
    {
        WireReader answer = await AskAsync("Fetch", to => WriteFetch(to, topic, offset, waitMillis: 0));
        answer.Int32();
        RequireSuccess(answer);
    }

    private async Task ListOffsetsAsync(string topic, long time) => RequireSuccess(await AskAsync("ListOffsets", to =>
    {
        to.Int32(-1);
        WritePartition(to, topic);
        to.Int64(time);
    }));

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

    private async Task ProduceAsync(string topic, int records, int bytes = 5)
    {
        var batch = new ByteWriter();
        long now = Eventually.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        RecordBatch.Write(batch, [.. Times(records, _ => new StreamRecord(null, new byte[bytes]) { Time = now })]);
        RequireSuccess(await AskAsync("Produce", to =>
        {
            to.String(null);
            to.Int16(-1);
            to.Int32(60_000);
            WritePartition(to, topic);
            to.Blob(batch.Written);
        }));
    }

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
