using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Quorate.Cli.Tests.Kinds;
using Quorate.Cli.Tests.Redis;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Xunit;
using ByteString = Google.Protobuf.ByteString;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>The position of a consumer in a topic: a leader epoch and an offset, validated as KIP-320 says.</summary>
internal abstract class PositionIds(string topic) : IdSample
{
    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value)
    {
        string[] others = await AppendAsync(to, value);
        var end = new ListOffsetsRequest { Topics = [new() { Name = topic, Partitions = [new() { Timestamp = -1 }] }] };
        ListOffsetsResponse.Partition last = (await AskAsync(to, end, version: 5)).Topics[0].Partitions[0];
        Assert.Equal(StreamError.None, last.Error);
        FetchResponse.Partition fetched = await FetchAsync(to, new() { Offset = last.Offset - 1 });
        Assert.Equal((value, last.LeaderEpoch), (ValueOf(fetched), BatchHeader.LeaderEpochOf(fetched.Records.Span)));
        return [$"{last.LeaderEpoch} {last.Offset - 1}", .. others];
    }

    public override async Task<string?> FindAsync(Func<string, KindConnection> to, string id)
    {
        int epoch = int.Parse(id.Split(' ')[0], CultureInfo.InvariantCulture);
        long offset = long.Parse(id.Split(' ')[1], CultureInfo.InvariantCulture);
        int current = (await DescribeAsync(to, topic)).Partitions[0].LeaderEpoch;
        OffsetForLeaderEpochRequest.Partition asked = new() { CurrentLeaderEpoch = current, LeaderEpoch = epoch };
        var question = new OffsetForLeaderEpochRequest { Topics = [new() { Name = topic, Partitions = [asked] }] };
        OffsetForLeaderEpochResponse.Partition end = (await AskAsync(to, question, version: 4)).Topics[0].Partitions[0];
        Assert.Equal(StreamError.None, end.Error);

        // A consumer that goes on without validating is fenced, or learns of the truncation from its fetch.
        FetchResponse.Partition next = await FetchAsync(to, new() { Offset = offset + 1, CurrentLeaderEpoch = epoch });
        Assert.Equal(epoch == current ? StreamError.None : StreamError.FencedLeaderEpoch, next.Error);
        next = await FetchAsync(to, new() { Offset = offset + 1, LastFetchedEpoch = epoch });
        if (end.EndOffset > offset)
        {
            Assert.Equal((StreamError.None, -1L), (next.Error, next.DivergingEndOffset));
            return ValueOf(await FetchAsync(to, new() { Offset = offset, CurrentLeaderEpoch = current }));
        }

        Assert.Equal((end.LeaderEpoch, end.EndOffset), (next.DivergingEpoch, next.DivergingEndOffset));
        return null;
    }

    /// <summary>Adds a record to the topic, and returns further identifiers.</summary>
    protected abstract Task<string[]> AppendAsync(Func<string, KindConnection> to, string value);

    /// <summary>Describes a topic, and creates it if necessary.</summary>
    protected static async Task<MetadataResponse.Topic> DescribeAsync(Func<string, KindConnection> to, string name)
    {
        var request = new MetadataRequest { Topics = [new() { Name = name }] };
        MetadataResponse all = await AskAsync(to, request, version: 12);
        Assert.Equal(StreamError.None, all.Topics[0].Error);
        return all.Topics[0];
    }

    internal static async Task<T> AskAsync<T>(Func<string, KindConnection> to, IRequest<T> message, short version)
        where T : class, IMessage, new()
    {
        var request = new WireWriter();
        request.Begin();
        request.Int16(message.ApiKey);
        request.Int16(version);
        request.Int32(1);
        request.String(Listings.CommandLineClientId); // It stays with one member, whichever holds the partition.
        request.IsFlexible = version >= KafkaApi.Find(message.ApiKey)!.Flexible;
        request.Tags();
        request.Message(message, version);
        request.End();
        await to("kafka").SendAsync(request.Bytes.ToArray());
        byte[] bytes = await to("kafka").ReadAsync(BinaryPrimitives.ReadInt32BigEndian(await to("kafka").ReadAsync(4)));
        var answer = new WireReader(bytes.AsMemory(request.IsFlexible ? 5 : 4)) { IsFlexible = request.IsFlexible };
        return answer.Message<T>(version);
    }

    private static string ValueOf(FetchResponse.Partition fetched)
    {
        Assert.True(BatchHeader.TryRead(fetched.Records.Span, out BatchHeader batch), $"{fetched.Error}");
        StreamRecord first = RecordBatch.Read(batch, fetched.Records.Span[BatchHeader.Bytes..batch.Length])![0];
        return Encoding.Latin1.GetString(first.Value.GetValueOrDefault().Span);
    }

    private async Task<FetchResponse.Partition> FetchAsync(
        Func<string, KindConnection> to, FetchRequest.Partition wanted)
    {
        wanted.MaxBytes = 1000;
        var fetch = new FetchRequest { Topics = [new() { Name = topic, Partitions = [wanted] }] };
        return (await AskAsync(to, fetch, version: 12)).Topics[0].Partitions[0];
    }
}

/// <summary>Offsets, topic ids, and the ids and epochs of producers.</summary>
internal sealed class KafkaIds() : PositionIds("list")
{
    private readonly KafkaSample _producer = new();

    public override string[] Kinds => ["kafka"];

    protected override async Task<string[]> AppendAsync(Func<string, KindConnection> to, string value)
    {
        Assert.True(await _producer.PrepareAsync(to("kafka")));
        List<string> ids = [$"topic {(await DescribeAsync(to, value)).Id}"];
        foreach (string? name in (string?[])[null, "transactional"])
        {
            var request = new InitProducerIdRequest { TransactionalId = name, TransactionTimeoutMs = 60_000 };
            InitProducerIdResponse producer = await AskAsync(to, request, version: 4);
            Assert.Equal(StreamError.None, producer.Error);
            ids.Add($"producer {producer.ProducerId} {producer.ProducerEpoch}");
        }

        Assert.Equal(Answer.Done, await _producer.AppendAsync(to("kafka"), [value]).SingleAsync());
        return [.. ids];
    }
}

/// <summary>The offsets of an etcd keyspace's change topic.</summary>
internal sealed class EtcdChangeIds() : PositionIds("changes.etcd")
{
    public override string[] Kinds => ["etcd", "kafka"];

    protected override async Task<string[]> AppendAsync(Func<string, KindConnection> to, string value)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("c"), Value = ByteString.CopyFromUtf8(value) };
        await to("etcd").Rpc.CallAsync(Rpcs.Put, put, Eventually.Deadline);
        return [];
    }
}

/// <summary>The offsets of a Redis keyspace's change topic.</summary>
internal sealed class RedisChangeIds() : PositionIds("changes.redis")
{
    public override string[] Kinds => ["redis", "kafka"];

    protected override async Task<string[]> AppendAsync(Func<string, KindConnection> to, string value)
    {
        Assert.Equal("+OK", await RedisIds.CallAsync(to("redis"), "SET", "c", value));
        return [];
    }
}
