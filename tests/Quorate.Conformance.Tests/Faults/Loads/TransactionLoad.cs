using System.Collections.Concurrent;
using Amazon.DynamoDBv2.Model;
using Confluent.Kafka;
using Quorate.Aws;
using Quorate.Client;
using StackExchange.Redis;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Transactions across keyspaces through Quorate.Client, beside ordinary commands on the same keys.</summary>
/// <remarks>
/// The lists are in etcd, Redis and DynamoDB. A transaction that writes also produces a Kafka record and publishes a
/// message. In the history, each of these is a list of its own, which must have one element if the transaction has
/// committed, and none otherwise.
/// </remarks>
internal sealed class TransactionLoad : Load<TransactionLoad.Client>
{
    private const string Ledger = "ledger"; // The name of the etcd keyspace, of the topic and of the queue.
    private const string Table = DynamoDbLoad.Table;
    private const string RecordPrefix = "record-";
    private const string MessagePrefix = "message-";
    private const int Exists = 3; // The exit code of a command that was repeated after an unknown outcome.

    private readonly Recorder _lists;
    private readonly RotatingKeys _keys;
    private readonly ConcurrentQueue<string> _ids = [];

    public TransactionLoad(LoadScene scene)
        : base(scene, "transactions") =>
        (_lists, _keys) = (NewHistory("transactions", "append"), new(scene, "shared", 6));

    protected override IEnumerable<Step> Preparations =>
    [
        (_, _, _) => WithKafkaAsync(static kafka => KafkaLoad.CreateTopicsAsync(kafka, [Ledger])),
        (_, _, stop) => WithAmqpAsync(amqp => amqp.DeclareQueueAsync(Ledger, stop), stop),
    ];

    protected override Step[] Probes =>
    [
        (client, random, stop) => TransactAsync(client, ListStep.Draw(Scene, _keys, random, 4, writes: true), stop),
        (client, random, stop) => TransactAsync(client, ListStep.Draw(Scene, _keys, random, 4, writes: false), stop),
    ];

    protected override Step[] FurtherSteps => [UseOrdinaryCommandAsync];

    // The lists are read twice, so that whichever part of a transaction is found, the others are read after it.
    protected override IEnumerable<Step> FinalReads
    {
        get
        {
            Step[] lists =
            [
                .. _keys.Used.Chunk(6).Select<string[], Step>(keys =>
                    (client, _, stop) => TransactAsync(client, [.. keys.Select(static at => new ListStep(at))], stop)),
            ];
            return [.. lists, ReadRecordsAsync, ReadMessagesAsync, .. lists];
        }
    }

    // The etcd load has another keyspace, because its model must see every write.
    public override async Task PrepareAsync()
    {
        string[] replicas = Scene.Cluster.Shape.Replicas is { } count ? ["--replicas", $"{count}"] : [];
        await Scene.Cluster.Commands.DemandAsync(["keyspace", "create", Ledger, .. replicas], codes: Exists);
        await base.PrepareAsync();
    }

    protected override Task<Client> ConnectAsync(int index, int[] members, bool isPatient, CancellationToken stop)
    {
        FaultCluster cluster = Scene.Cluster;
        var options = new QuorateClientOptions
        {
            Keyspace = Ledger,
            User = cluster.Login?.User,
            Password = cluster.Login?.Password,
            Tls = { CaFile = cluster.CaFile },
        };
        Uri[] addresses = cluster.AddressesOf(ServedProtocol.Transactions);
        foreach (int member in members) { options.Endpoints.Add(addresses[member]); }
        return Task.FromResult(new Client(new(options), members));
    }

    protected override async Task CloseAsync(Client client, bool hasCrashed)
    {
        client.Quorate.Dispose();
        if (client.Redis is { } redis) { await redis.DisposeAsync(); }
    }

    protected override bool IsRefusal(Exception failure) => failure
        is QuorateException { Outcome: Outcome.NothingHappened }
        or CallCanceledException { Outcome: Outcome.NothingHappened }
        or RedisServerException;

    private static ServedProtocol StoreOf(ListStep step) => ((step.Key[^1] - '0') % 3) switch
    {
        0 => ServedProtocol.Etcd,
        1 => ServedProtocol.Redis,
        _ => ServedProtocol.DynamoDb,
    };

    private static string[] ElementsOf(KeyValue? list) => list?.Value.ToString().Split(',') ?? [];

    private async Task TransactAsync(Client client, ListStep[] steps, CancellationToken stop)
    {
        string? id = steps[0].Value is null ? null : steps[0].Text;
        ListStep[] all = id is null
            ? steps
            : [.. steps, steps[0] with { Key = RecordPrefix + id }, steps[0] with { Key = MessagePrefix + id }];
        if (id is not null) { _ids.Enqueue(id); }
        Call call = Begin(_lists, new("txn", null, ListStep.ToJson(all)));
        await SendAsync(() => client.Quorate.TransactAsync(RunAsync, stop), call);
        call.Succeed(ListStep.ToJson(all));

        async Task<bool> RunAsync(QuorateTransaction transaction)
        {
            foreach (ListStep step in steps) { await AddAsync(transaction, step); }
            if (id is null) { return true; }
            transaction.Kafka(KeyspaceOf(ServedProtocol.Kafka)).Produce(Ledger, id, id);
            transaction.Queues(KeyspaceOf(ServedProtocol.Amqp)).Publish("", Ledger, id);
            return true;
        }
    }

    private async Task AddAsync(QuorateTransaction transaction, ListStep step)
    {
        string key = step.Value is null ? step.Key : Scene.Routed(step.Key);
        ServedProtocol store = StoreOf(step);
        if (store == ServedProtocol.Etcd)
        {
            string[] elements = ElementsOf(await transaction.Etcd(Ledger).GetAsync(key));
            if (step.Value is null) { step.Found = elements; }
            else { transaction.Etcd(Ledger).Put(key, string.Join(',', [.. elements, step.Text])); }
        }
        else if (store == ServedProtocol.Redis)
        {
            RedisPart redis = transaction.Redis(KeyspaceOf(store));
            if (step.Value is not null) { redis.ListRightPush(key, step.Text); }
            else { step.Found = (await redis.ListRangeAsync(key)).Select(static element => element.ToString()); }
        }
        else
        {
            DynamoDbPart tables = transaction.DynamoDb(KeyspaceOf(store));
            Dictionary<string, AttributeValue> item = DynamoDbLoad.KeyOf(key);
            if (step.Value is null) { step.Found = DynamoDbLoad.ElementsOf(await tables.GetItemAsync(Table, item)); }
            else { tables.UpdateItem(Table, item, DynamoDbLoad.Append, DynamoDbLoad.ValuesOf(step)); }
        }
    }

    private async Task UseOrdinaryCommandAsync(Client client, Random random, CancellationToken stop)
    {
        var step = new ListStep(_keys.Pick(random));
        if (StoreOf(step) == ServedProtocol.DynamoDb) { return; }
        if (StoreOf(step) == ServedProtocol.Redis)
        {
            client.Redis ??= await RedisLoad.ConnectAsync(Scene.Cluster, client.Members);
            if (random.Next(2) == 0) { step = step with { Value = Scene.NewValue() }; }
        }

        Call call = Begin(_lists, new("txn", null, ListStep.ToJson([step])));
        call.Succeed(ListStep.ToJson([await SendAsync(RunAsync, call)]));

        async Task<ListStep> RunAsync()
        {
            if (StoreOf(step) == ServedProtocol.Etcd)
            {
                step.Found = ElementsOf(await client.Quorate.Kv.GetAsync(step.Key, cancellationToken: stop));
            }
            else
            {
                await RedisLoad.RunAsync(client.Redis!.GetDatabase(), Scene, step).WaitAsync(stop);
            }

            return step;
        }
    }

    private Task ReadRecordsAsync(Client client, Random random, CancellationToken stop) => WithKafkaAsync(async kafka =>
    {
        const string End = "end";
        long since = Scene.Journal.Clock.Micros;
        TopicPartitionOffset[] ends = await KafkaLoad.MarkEndsAsync(
            partition => kafka.Plain.ProduceAsync(new TopicPartition(Ledger, partition), new() { Value = End }, stop));
        List<string> values = [];
        await KafkaClient.PollUntilAsync(kafka.Reader(Ledger), ends, record => values.Add(record.Message.Value), stop);
        RecordReads(RecordPrefix, values.Where(static value => value != End), since);
    });

    private Task ReadMessagesAsync(Client client, Random random, CancellationToken stop)
    {
        long since = Scene.Journal.Clock.Micros;
        return WithAmqpAsync(
            async amqp => RecordReads(MessagePrefix, await amqp.ReadAllAsync(Ledger, stop), since), stop);
    }

    // A topic or a queue is not read at one moment, so each list gets a read of its own.
    private void RecordReads(string prefix, IEnumerable<string> values, long since)
    {
        ILookup<string, string> found = values.ToLookup(static value => value);
        foreach (string id in _ids.Union(found.Select(static copies => copies.Key)))
        {
            Begin(_lists, new("txn", null, ListStep.ToJson([new(prefix + id)])) { Since = since })
                .Succeed(ListStep.ToJson([new(prefix + id) { Found = found[id] }]));
        }
    }

    private string KeyspaceOf(ServedProtocol protocol) => Scene.Cluster.KeyspaceOf(protocol);

    private async Task WithKafkaAsync(Func<KafkaClient, Task> work)
    {
        var kafka = new KafkaClient(Scene.Cluster, Scene.Members, index: 0);
        try
        {
            await work(kafka);
        }
        finally
        {
            await kafka.CloseAsync(saysGoodbye: true);
        }
    }

    private async Task WithAmqpAsync(Func<AmqpClient, Task> work, CancellationToken stop)
    {
        await using AmqpClient amqp = await AmqpClient.ConnectAsync(Scene.Cluster, Scene.Members, false, stop);
        await work(amqp);
    }

    internal sealed record Client(QuorateClient Quorate, int[] Members)
    {
        public ConnectionMultiplexer? Redis { get; set; }
    }
}
