using System.Globalization;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Two topics, through Confluent.Kafka.</summary>
/// <remarks>
/// Default producers have no idempotence, so their topic and its consumer group promise at-least-once delivery.
/// Idempotent and transactional producers write to the other topic, which must be an exact log.
/// </remarks>
internal sealed class KafkaLoad : Load<KafkaClient>
{
    private const string Events = "events";
    private const string Log = "log";

    private static readonly string[] Topics = [Events, Log];

    private readonly Recorder _events;
    private readonly Recorder _log;
    private int _assignments;

    public KafkaLoad(LoadScene scene)
        : base(scene, "Kafka") =>
        (_events, _log) = (NewHistory("kafka-group", "delivery"), NewHistory("kafka-log", "log"));

    /// <summary>How often a member of the consumer group has been given partitions.</summary>
    public int Assignments => Volatile.Read(ref _assignments);

    protected override int ClientCount => 2;

    protected override IEnumerable<Step> Preparations =>
        [static (client, _, _) => CreateTopicsAsync(client, [.. Topics.SelectMany(LoadScene.WithTwin)])];

    protected override Step[] Probes =>
    [
        (client, random, stop) => SendEventAsync(client, AnyPartition(random), stop),
        (client, random, stop) =>
            Task.WhenAll(Enumerable.Range(0, 3).Select(_ => AppendAsync(client, AnyPartition(random), stop))),
        (client, random, stop) => TransactAsync(client, random, commits: true, stop),
    ];

    protected override Step[] FurtherSteps =>
    [
        (client, random, stop) => TransactAsync(client, random, commits: random.Next(2) == 0, stop),
        PollAsync,
        PollAsync,
    ];

    protected override IEnumerable<Step> FinalReads => [DrainLogAsync, DrainEventsAsync];

    public static async Task CreateTopicsAsync(KafkaClient client, string[] topics)
    {
        using IAdminClient admin = new DependentAdminClientBuilder(client.Plain.Handle).Build();
        try
        {
            await admin.CreateTopicsAsync(topics.Select(
                static topic => new TopicSpecification { Name = topic, NumPartitions = KafkaClient.Partitions }));
        }
        catch (CreateTopicsException e) when (e.Results.TrueForAll(
            static result => result.Error.Code is ErrorCode.NoError or ErrorCode.TopicAlreadyExists))
        {
            // An earlier attempt has created them.
        }
    }

    /// <summary>Sends a last record to each partition. A consumer that has these has seen all others.</summary>
    public static async Task<TopicPartitionOffset[]> MarkEndsAsync(Func<int, Task<DeliveryResult<string, string>>> send)
    {
        DeliveryResult<string, string>[] ends =
            await Task.WhenAll(Enumerable.Range(0, KafkaClient.Partitions).Select(send));
        return Array.Exists(ends, static end => end.Offset.IsSpecial)
            ? throw new IOException("The offset of a record is unknown.")
            : [.. ends.Select(static end => end.TopicPartitionOffset)];
    }

    protected override Task<KafkaClient> ConnectAsync(
        int index, int[] members, bool isPatient, CancellationToken stop) =>
        Task.FromResult(new KafkaClient(Scene.Cluster, members, index));

    protected override Task CloseAsync(KafkaClient client, bool hasCrashed) => client.CloseAsync(!hasCrashed);

    private static int AnyPartition(Random random) => random.Next(KafkaClient.Partitions);

    private static string KeyOf(int partition) => partition.ToString(CultureInfo.InvariantCulture);

    private static (string, JsonNode?) Records(IEnumerable<ConsumeResult<string, string>> records) =>
        ("records", new JsonArray([.. records.Select(
            static one => new JsonArray(one.Offset.Value, one.Message.Value))]));

    // The retry of a batch that is no longer among the last five is acknowledged without an offset.
    private static void Acknowledge(Call call, Offset offset)
    {
        if (offset.IsSpecial) { call.Fail(HistoryEventType.Info, "The offset is unknown."); }
        else { call.Succeed(null, ("offset", offset.Value)); }
    }

    private Task<DeliveryResult<string, string>> ProduceAsync(
        IProducer<string, string> producer, string topic, int partition, string value, CancellationToken stop) =>
        producer.ProduceAsync(new TopicPartition(Scene.Routed(topic), partition), new() { Value = value }, stop);

    private async Task<DeliveryResult<string, string>> SendEventAsync(
        KafkaClient client, int partition, CancellationToken stop)
    {
        string value = $"{Scene.NewValue()}";
        Call call = Begin(_events, new("send", Events, value));
        DeliveryResult<string, string> result =
            await SendAsync(() => ProduceAsync(client.Plain, Events, partition, value, stop), call);
        call.Succeed(null, ("retried", true)); // The library does not say whether it was.
        return result;
    }

    private async Task<DeliveryResult<string, string>> AppendAsync(
        KafkaClient client, int partition, CancellationToken stop)
    {
        long number = Scene.NewValue();
        Call call = Begin(
            _log, new("send", KeyOf(partition), $"{number}") { Fields = [("by", client.Name), ("number", number)] });
        DeliveryResult<string, string> result =
            await SendAsync(() => ProduceAsync(client.Idempotent, Log, partition, $"{number}", stop), call);
        Acknowledge(call, result.Offset);
        return result;
    }

    private async Task TransactAsync(KafkaClient client, Random random, bool commits, CancellationToken stop)
    {
        long id = Scene.NewValue();
        (int Partition, string Value)[] records =
            [.. Enumerable.Range(0, 3).Select(at => (AnyPartition(random), $"{id}.{at}"))];
        Call[] calls = [.. records.Select(
            one => Begin(_log, new("send", KeyOf(one.Partition), one.Value) { Fields = [("txn", id)] }))];
        HistoryEventType outcome = HistoryEventType.Fail;
        DeliveryResult<string, string>[] results;
        try
        {
            IProducer<string, string> producer = await client.TransactionalAsync();
            producer.BeginTransaction();
            results = await SendAsync(
                () => Task.WhenAll(records.Select(one => ProduceAsync(producer, Log, one.Partition, one.Value, stop))));
            if (commits) { outcome = HistoryEventType.Info; }
            Action<TimeSpan> end = commits ? producer.CommitTransaction : producer.AbortTransaction;
            await KafkaClient.BlockAsync(() => end(KafkaClient.Timeout));
        }
        catch (Exception e)
        {
            foreach (Call call in calls) { call.Fail(outcome, e); }
            await client.DropTransactionalAsync();
            throw;
        }

        foreach ((Call call, DeliveryResult<string, string> result) in calls.Zip(results))
        {
            if (commits) { Acknowledge(call, result.Offset); }
            else { call.Fail(HistoryEventType.Fail, "The producer has aborted its transaction."); }
        }
    }

    private Task PollAsync(KafkaClient client, Random random, CancellationToken stop)
    {
        KafkaClient.Poll(MemberOf(client), ReceiveEvent);
        if (client.ReaderProcess is null)
        {
            client.ReaderProcess = Scene.Journal.NewProcess();
            for (int partition = 0; partition < KafkaClient.Partitions; partition++)
            {
                var line = new CallLine("assign", KeyOf(partition)) { Fields = [("offset", 0)] };
                Begin(_log, line with { Process = client.ReaderProcess }).Succeed();
            }
        }

        List<ConsumeResult<string, string>> records = [];
        try
        {
            KafkaClient.Poll(client.Reader(Log), records.Add);
        }
        finally
        {
            foreach (IGrouping<int, ConsumeResult<string, string>> partition in
                records.GroupBy(static record => record.Partition.Value))
            {
                Begin(_log, new("poll", KeyOf(partition.Key)) { Process = client.ReaderProcess })
                    .Succeed(null, Records(partition));
            }
        }

        return Task.CompletedTask;
    }

    private IConsumer<string, string> MemberOf(KafkaClient client) =>
        client.Member(Events, () => Interlocked.Increment(ref _assignments));

    private void ReceiveEvent(ConsumeResult<string, string> record) =>
        Begin(_events, new("receive", Events)).Succeed(record.Message.Value, ("autoAck", true));

    private async Task DrainLogAsync(KafkaClient client, Random random, CancellationToken stop)
    {
        TopicPartitionOffset[] ends = await MarkEndsAsync(partition => AppendAsync(client, partition, stop));
        Call[] drains = [.. ends.Select(end => Begin(_log, new("drain", KeyOf(end.Partition))))];
        List<ConsumeResult<string, string>> records = [];
        await KafkaClient.PollUntilAsync(client.Reader(Log), ends, records.Add, stop);
        foreach ((int partition, Call drain) in drains.Index())
        {
            drain.Succeed(null, Records(records.Where(record => record.Partition == partition)));
        }
    }

    // The group continues at its committed offsets. Whatever it has not received by the end is lost.
    private async Task DrainEventsAsync(KafkaClient client, Random random, CancellationToken stop)
    {
        Call rest = Begin(_events, new("rest", Events));
        TopicPartitionOffset[] ends = await MarkEndsAsync(partition => SendEventAsync(client, partition, stop));
        await KafkaClient.PollUntilAsync(MemberOf(client), ends, ReceiveEvent, stop);
        rest.Succeed(new JsonArray());
    }
}
