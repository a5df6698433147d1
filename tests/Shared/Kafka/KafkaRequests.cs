using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>What a broker answered for one produced batch.</summary>
internal sealed record ProduceAnswer(StreamError Error, long Offset, List<int> BadRecords, string? Message);

/// <summary>Requests that many tests of the Kafka door send.</summary>
internal static class KafkaRequests
{
    /// <summary>Sends a request that must be answered, and skips the throttle time of the answer.</summary>
    public static async Task<WireReader> AskAsync(
        this KafkaWire wire, short key, short version, Action<WireWriter>? write = null, bool isFlexible = false)
    {
        WireReader? answer = await wire.CallAsync(key, version, write, isFlexible);
        Assert.NotNull(answer);
        Assert.Equal(0, answer.Int32());
        return answer;
    }

    /// <summary>Registers a member as a broker, or gives it another port.</summary>
    public static async Task AddBrokerAsync(this FakeNode node, NodeId member, int port)
    {
        var command = new ByteWriter();
        var place = new BrokerPlace("host", port);
        TellPlace.Write(command, member, ImmutableSortedDictionary<string, BrokerPlace>.Empty.Add("kafka", place));
        await node.ProposeAsync(FakeNode.Shard, command.WrittenMemory);
    }

    public static async Task<StreamError> CreateTopicAsync(
        this KafkaWire wire, string topic, params (string Name, string Value)[] settings)
    {
        WireReader answer = await wire.AskAsync(19, 4, to =>
        {
            to.Count(1);
            to.String(topic);
            to.Int32(1);
            to.Int16(-1);
            to.Count(0);
            to.List(settings, static (each, setting) =>
            {
                each.String(setting.Name);
                each.String(setting.Value);
            });
            to.Int32(1000);
            to.Bool(false);
        });
        return answer.NamedErrors().Single().Error;
    }

    /// <summary>Reads a list of names, each with an error code and a message.</summary>
    public static List<(string Name, StreamError Error)> NamedErrors(this WireReader answer) =>
        answer.List(static from =>
        {
            (string, StreamError) result = (from.String(), (StreamError)from.Int16());
            from.NullableString();
            return result;
        });

    /// <summary>Produces batches to partition 0 of a topic, all in one request.</summary>
    public static async Task<List<ProduceAnswer>> ProduceAllAsync(
        this KafkaWire wire, string topic, byte[][] batches, short version = 8)
    {
        WireReader answer = (await wire.CallAsync(0, version, to =>
        {
            to.String(null);
            to.Int16(-1);
            to.Int32(1000);
            to.Count(1);
            to.String(topic);
            to.List(batches, static (each, batch) =>
            {
                each.Int32(0);
                each.Blob(batch);
            });
        }))!;
        Assert.Equal((1, topic), (answer.Count(), answer.String()));
        List<ProduceAnswer> all = answer.List(from =>
        {
            Assert.Equal(0, from.Int32());
            (StreamError error, long offset, _, _) =
                ((StreamError)from.Int16(), from.Int64(), from.Int64(), from.Int64());
            if (version < 8) { return new ProduceAnswer(error, offset, [], null); }
            List<int> records = from.List(static record => (Index: record.Int32(), record.String()).Index);
            return new ProduceAnswer(error, offset, records, from.NullableString());
        });
        Assert.Equal((0, 0), (answer.Int32(), answer.Remaining));
        return all;
    }

    public static async Task<ProduceAnswer> ProduceAsync(
        this KafkaWire wire, string topic, byte[] batch, short version = 8) =>
        (await wire.ProduceAllAsync(topic, [batch], version)).Single();

    /// <summary>Asks for offsets of partition 0 of a topic, once for each timestamp.</summary>
    public static async Task<List<(StreamError Error, long Offset)>> ListOffsetsAsync(
        this KafkaWire wire, string topic, long[] times, int leaderEpoch = -1)
    {
        WireReader answer = await wire.AskAsync(2, 5, to =>
        {
            to.Int32(-1);
            to.Int8(0);
            to.Count(1);
            to.String(topic);
            to.List(times, (each, time) =>
            {
                each.Int32(0);
                each.Int32(leaderEpoch);
                each.Int64(time);
            });
        });
        Assert.Equal((1, topic), (answer.Count(), answer.String()));
        return answer.List(static from =>
        {
            (_, short error, _, long offset, _) =
                (from.Int32(), from.Int16(), from.Int64(), from.Int64(), from.Int32());
            return ((StreamError)error, offset);
        });
    }

    /// <summary>Commits an offset for partition 0 of a topic, which creates the group.</summary>
    public static async Task CommitAsync(this KafkaWire wire, string group, string topic)
    {
        WireReader answer = await wire.AskAsync(8, 5, to =>
        {
            to.String(group);
            to.Int32(-1);
            to.String("");
            to.Count(1);
            to.String(topic);
            to.Count(1);
            to.Int32(0);
            to.Int64(0);
            to.String("");
        });
        Assert.Equal((1, topic, 1, 0, 0),
            (answer.Count(), answer.String(), answer.Count(), answer.Int32(), answer.Int16()));
    }
}
