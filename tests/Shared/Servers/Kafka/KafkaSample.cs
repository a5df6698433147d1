using System.Buffers.Binary;
using System.Text;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Registry;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Simulation;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Drives a Kafka keyspace through one partition, as a producer without a producer id.</summary>
internal sealed class KafkaSample : KindSample
{
    private const string Topic = "list";

    public override string Name => "kafka";

    public override string TransactionWrite => """["produce","list","k","t:"]""";

    public override bool KeepsOrder => true;

    public override IEnumerable<KindVerb> Verbs => KafkaApi.All.Select(static api => new KindVerb(
        api.Name,
        $"| {api.Name} |",
        IsBeforeLogin: api.Name is "ApiVersions" or "SaslHandshake" or "SaslAuthenticate"))
        .Concat(RegistryApi.All.Select(static api => api.Name).Distinct()
            .Select(static name => new KindVerb(name, $"| {name} |") { Page = "schema-registry.md" }));

    public override string SideScheme => RegistryConnection.Scheme.Clear;

    public override IEnumerable<byte> CommandsWithoutFields => [NewProducer.Number];

    public override ReadOnlySpan<byte> AddressRows => StreamRows.Brokers;

    // The counters, the position in the topic log, that log, and its timers. See ResyncShards.
    public override string[] ResyncedRows => ["01 ", "036D ", "036F", Convert.ToHexString(StreamRows.Agenda)];

    public override IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard) =>
        cluster.KafkaOf(shard).Servers;

    public override Task<bool> PrepareAsync(KindConnection connection) => CreateAsync(connection, Topic);

    public override async IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values)
    {
        await connection.SendAsync([.. values.SelectMany(static value => Produce(Topic, value))]);
        for (int i = 0; i < values.Length; i++)
        {
            yield return ErrorOfPartition(await AnswerAsync(connection)) switch
            {
                StreamError.None => Answer.Done,
                StreamError.RequestTimedOut => Answer.Unknown,
                _ => Answer.Refused,
            };
        }
    }

    public override async Task<bool> WriteElsewhereAsync(KindConnection connection, int place, string value)
    {
        string topic = $"topic{place}";
        if (!await CreateAsync(connection, topic)) { return false; }
        await connection.SendAsync(Produce(topic, value));
        return ErrorOfPartition(await AnswerAsync(connection), topic) == StreamError.None;
    }

    public static async Task<bool> CreateAsync(KindConnection connection, string topic)
    {
        await connection.SendAsync(Request("CreateTopics", to =>
        {
            to.Count(1);
            to.String(topic);
            to.Int32(1); // Partitions.
            to.Int16(-1);
            to.Count(0);
            to.Count(0);
            to.Int32(60_000);
        }));
        WireReader answer = await AnswerAsync(connection);
        Assert.Equal((1, topic), (answer.Count(), answer.String()));
        return (StreamError)answer.Int16() is StreamError.None or StreamError.TopicAlreadyExists;
    }

    /// <summary>Appends one record to the list, and returns the error.</summary>
    public static async Task<StreamError> ProduceAsync(KindConnection connection, StreamRecord record)
    {
        await connection.SendAsync(Produce(Topic, record));
        return ErrorOfPartition(await AnswerAsync(connection));
    }

    private static byte[] Produce(string topic, string value) =>
        Produce(topic, new StreamRecord(null, Encoding.Latin1.GetBytes(value)));

    private static byte[] Produce(string topic, StreamRecord record) => Request("Produce", to =>
    {
        var batch = new ByteWriter();
        long now = Eventually.Clock.GetUtcNow().ToUnixTimeMilliseconds(); // Retention would delete an old record.
        RecordBatch.Write(batch, [record with { Time = now }]);
        to.String(null);
        to.Int16(-1); // All replicas acknowledge.
        to.Int32(60_000);
        WritePartition(to, topic);
        to.Blob(batch.Written);
    });

    // A response is smaller than the request allows when the broker is short of memory.
    public override async Task<string[]?> ReadAsync(KindConnection connection)
    {
        var values = new List<string>();
        for (long next = 0; ;)
        {
            await connection.SendAsync(Fetches(1, next));
            WireReader answer = await AnswerAsync(connection);
            answer.Int32();
            if (ErrorOfPartition(answer) != StreamError.None) { return null; }
            (long end, _, _) = (answer.Int64(), answer.Int64(), answer.Int32()); // No aborted transactions follow.
            long? last = AddValues(answer, values);

            // After a reset, a topic may continue the offsets of its predecessor.
            next = last + 1 ?? (next < end ? Math.Max(next, await StartOfAsync(connection, Topic)) : next);
            if (next >= end) { return [.. values]; }
        }
    }

    /// <summary>Returns a topic's start offset, or -1 if the server refuses.</summary>
    public static async Task<long> StartOfAsync(KindConnection connection, string topic)
    {
        await connection.SendAsync(Request("ListOffsets", to =>
        {
            to.Int32(-1);
            WritePartition(to, topic);
            to.Int64(-2);
        }));
        WireReader answer = await AnswerAsync(connection);
        (StreamError error, _, long offset) = (ErrorOfPartition(answer, topic), answer.Int64(), answer.Int64());
        return error == StreamError.None ? offset : -1;
    }

    /// <summary>Fetches from a topic, and returns the whole response as text.</summary>
    public static async Task<string> FetchTextAsync(KindConnection connection, string topic, long offset)
    {
        await connection.SendAsync(Fetches(1, offset, topic));
        int length = BinaryPrimitives.ReadInt32BigEndian(await connection.ReadAsync(4));
        return Encoding.Latin1.GetString(await connection.ReadAsync(length));
    }

    public override byte[] Reads(int count) => Fetches(count, offset: 0);

    // Returns the offset of the last record, or null if there is none.
    private static long? AddValues(WireReader answer, List<string> values)
    {
        long? last = null;
        for (ReadOnlyMemory<byte> rest = answer.Bytes()!.Value; !rest.IsEmpty;)
        {
            int length = 12 + BinaryPrimitives.ReadInt32BigEndian(rest.Span[8..]);
            Assert.True(BatchHeader.TryRead(rest.Span, out BatchHeader header));
            values.AddRange(RecordBatch.Read(header, rest.Span[BatchHeader.Bytes..length])!
                .Select(static record => Encoding.Latin1.GetString(record.Value!.Value.Span)));
            last = header.FirstOffset + header.LastDelta;
            rest = rest[length..];
        }

        return last;
    }

    public override IEnumerable<Removal> Removals() => KafkaRemovals.All();

    public override async Task DeleteAsync(KindConnection connection)
    {
        await connection.SendAsync(Request("DeleteTopics", static to =>
        {
            to.Count(1);
            to.String(Topic);
            to.Int32(60_000);
        }));
        WireReader answer = await AnswerAsync(connection);
        Assert.Equal((1, Topic, StreamError.None), (answer.Count(), answer.String(), (StreamError)answer.Int16()));
    }

    private static byte[] Fetches(int count, long offset, string topic = Topic) =>
    [
        .. Enumerable.Range(0, count).SelectMany(_ => Request("Fetch", to =>
        {
            to.Int32(-1);
            to.Int32(0); // It does not wait.
            to.Int32(0);
            to.Int32(int.MaxValue);
            to.Int8(0);
            WritePartition(to, topic);
            to.Int64(offset);
            to.Int32(int.MaxValue);
        })),
    ];

    public override byte[] Frame(byte[] noise, Prng random) =>
        Request(KafkaApi.All[random.Below(KafkaApi.All.Length)].Name, to => to.Bytes.Raw(noise));

    // Zeros are empty names and lists, but Produce needs acks=1 to be answered. The door denies by disconnecting.
    public override Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb) => connection.TryAsync(
        async open =>
        {
            if (RegistryApi.All.FirstOrDefault(api => api.Name == verb.Name) is { } call)
            {
                string line = string.Join('/', call.Route.Split('/').Select(part => part is ['{', ..] ? "1" : part));
                return (await open.CallRegistryAsync(line)).Status == 401;
            }

            byte[] body = new byte[64];
            if (verb.Name == "Produce") { body[3] = 1; }

            // These need a string in the flexible form, where 0 is null and 1 is empty.
            if (verb.Name is "ConsumerGroupHeartbeat" or "DescribeTopicPartitions") { body.AsSpan().Fill(1); }
            await open.SendAsync(Request(verb.Name, to => to.Bytes.Raw(body)));
            await AnswerAsync(open);
            return false;
        },
        ifClosed: true);

    // After the oldest handshake, a token has no header.
    public override async Task<bool> LoginAsync(KindConnection connection, UserLogin user)
    {
        await connection.SendAsync(Request("SaslHandshake", static to => to.String("PLAIN")));
        Assert.Equal(0, (await AnswerAsync(connection)).Int16());
        byte[] token = Encoding.UTF8.GetBytes($"\0{user.Name}\0{user.Password}");
        await connection.SendAsync([0, 0, 0, (byte)token.Length, .. token]);
        return await connection.TryAsync(static async open => await open.ReadAsync(4) is [0, 0, 0, 0], ifClosed: false);
    }

    // Uses the oldest version that the door serves.
    public static byte[] Request(string name, Action<WireWriter> write)
    {
        KafkaApi api = KafkaApi.All.Single(one => one.Name == name);
        var request = new WireWriter();
        request.Begin();
        request.Int16(api.Key);
        request.Int16(api.Least);
        request.Int32(1);
        request.String(Listings.CommandLineClientId); // It stays with one member, whichever holds the partition.
        request.IsFlexible = api.Least >= api.Flexible;
        request.Tags();
        write(request);
        request.End();
        return request.Bytes.ToArray();
    }

    public static async Task<WireReader> AnswerAsync(KindConnection connection)
    {
        int length = BinaryPrimitives.ReadInt32BigEndian(await connection.ReadAsync(4));
        var answer = new WireReader(await connection.ReadAsync(length));
        Assert.Equal(1, answer.Int32());
        return answer;
    }

    private static void WritePartition(WireWriter to, string topic = Topic)
    {
        to.Count(1);
        to.String(topic);
        to.Count(1);
        to.Int32(0);
    }

    private static StreamError ErrorOfPartition(WireReader answer, string topic = Topic)
    {
        Assert.Equal((1, topic, 1, 0), (answer.Count(), answer.String(), answer.Count(), answer.Int32()));
        return (StreamError)answer.Int16();
    }
}
