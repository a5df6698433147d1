using Quorate.Fixtures;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Requests about topics that no client at hand sends, byte by byte, and what they answer when nothing can be done.</summary>
public sealed class TopicApiTests : IDisposable
{
    private readonly KafkaDoor _door = new();
    private readonly KafkaWire _client;

    public TopicApiTests() => _client = _door.Connect();

    [Fact]
    public async Task Single_settings_are_changed()
    {
        await CreateAsync("t");
        Assert.Equal((StreamError.None, "delete,compact"), await AlterAsync("t", "cleanup.policy", operation: 2, "compact", expected: "cleanup.policy"));
        Assert.Equal((StreamError.None, "compact"), await AlterAsync("t", "cleanup.policy", operation: 3, "delete", expected: "cleanup.policy"));
        Assert.Equal((StreamError.None, "7"), await AlterAsync("t", "retention.ms", operation: 0, "7", expected: "retention.ms"));
        Assert.Equal((StreamError.None, "604800000"), await AlterAsync("t", "retention.ms", operation: 1, null, expected: "retention.ms"));
        Assert.Equal((StreamError.InvalidConfig, "604800000"), await AlterAsync("t", "retention.ms", operation: 2, "7", expected: "retention.ms"));
        Assert.Equal((StreamError.InvalidConfig, "604800000"), await AlterAsync("t", "retention", operation: 0, "7", expected: "retention.ms"));
        Assert.Equal((StreamError.InvalidRequest, "604800000"), await AlterAsync("t", "retention.ms", operation: 4, "7", expected: "retention.ms"));
        Assert.Equal((StreamError.UnknownTopicOrPartition, null), await AlterAsync("u", "retention.ms", operation: 0, "7", expected: "retention.ms"));
    }

    [Fact]
    public async Task Nothing_is_changed_where_it_is_only_tried()
    {
        WireReader answer = await CallAsync(19, 4, static to => Topic(to, "t", validateOnly: true));
        answer.Int32();
        Assert.Equal(("t", StreamError.None), answer.List(static from => (from.String(), Error(from, hasReason: true)))[0]);
        Assert.Equal(0, _door.Node.Proposals);
        await CreateAsync("t");
        answer = await CallAsync(19, 4, static to => Topic(to, "t", validateOnly: true));
        answer.Int32();
        Assert.Equal(("t", StreamError.TopicAlreadyExists), answer.List(static from => (from.String(), Error(from, hasReason: true)))[0]);
    }

    // Goal: clients try again after this error, and after no other one that would fit.
    [Theory]
    [InlineData(RequestOutcome.NoLeader, StreamError.NotController)]
    [InlineData(RequestOutcome.TooBusy, StreamError.NotController)]
    [InlineData(RequestOutcome.Unknown, StreamError.RequestTimedOut)]
    [InlineData(RequestOutcome.NoSpace, StreamError.StorageError)]
    public async Task Clients_are_told_whether_to_try_again(RequestOutcome outcome, StreamError expected)
    {
        _door.Node.Outcome = outcome;
        WireReader answer = await CallAsync(20, 1, static to =>
        {
            to.Count(1);
            to.String("t");
            to.Int32(1000);
        });
        answer.Int32();
        Assert.Equal(("t", expected), answer.List(static from => (from.String(), Error(from)))[0]);
    }

    [Fact]
    public async Task Sizes_epochs_and_nodes_are_told()
    {
        await CreateAsync("t");
        WireReader sizes = await CallAsync(35, 1, static to => to.Count(-1));
        sizes.Int32();
        (StreamError error, List<(string Name, List<(int, long, long, bool)> Partitions)> topics) = sizes.List(static from =>
        {
            StreamError each = Error(from);
            from.String();
            return (each, from.List(static topic => (topic.String(), topic.List(static part => (part.Int32(), part.Int64(), part.Int64(), part.Bool())))));
        })[0];
        Assert.Equal((StreamError.None, "t", (0, 0L, 0L, false)), (error, topics[0].Name, topics[0].Partitions[0]));

        foreach ((int known, int epoch, StreamError expected, long end) in new[] { (0, 0, StreamError.None, 0L), (-1, 0, StreamError.None, 0), (1, 0, StreamError.UnknownLeaderEpoch, -1), (0, 1, StreamError.None, -1) })
        {
            WireReader epochs = await CallAsync(23, 3, to =>
            {
                to.Int32(-1);
                to.Count(1);
                to.String("t");
                to.Count(1);
                to.Int32(0);
                to.Int32(known);
                to.Int32(epoch);
            });
            epochs.Int32();
            Assert.Equal((expected, 0, end < 0 ? -1 : 0, end), epochs.List(static from => (from.String(), from.List(static part => (Error(part), part.Int32(), part.Int32(), part.Int64()))))[0].Item2[0]);
        }

        var cluster = (await _client.CallAsync(60, 0, static to =>
        {
            to.Bool(false);
            to.Tags();
        }, isFlexible: true))!;
        cluster.Int32();
        Assert.Equal((StreamError.None, null), (Error(cluster), cluster.NullableString()));
        Assert.NotEmpty(cluster.String());
    }

    public void Dispose() => _door.Dispose();

    private static StreamError Error(WireReader from, bool hasReason = false)
    {
        var error = (StreamError)from.Int16();
        if (hasReason) { Assert.Equal(error == StreamError.None, from.NullableString() is null); }
        return error;
    }

    private static void Topic(WireWriter to, string name, bool validateOnly)
    {
        to.Count(1);
        to.String(name);
        to.Int32(1);
        to.Int16(-1);
        to.Count(0);
        to.Count(0);
        to.Int32(1000);
        to.Bool(validateOnly);
    }

    private async Task<WireReader> CallAsync(short key, short version, Action<WireWriter> write)
    {
        WireReader? answer = await _client.CallAsync(key, version, write);
        Assert.NotNull(answer);
        return answer;
    }

    private async Task CreateAsync(string name)
    {
        WireReader answer = await CallAsync(19, 4, to => Topic(to, name, validateOnly: false));
        answer.Int32();
        Assert.Equal((name, StreamError.None), answer.List(static from => (from.String(), Error(from, hasReason: true)))[0]);
    }

    // What became of a change, and what a setting is then.
    private async Task<(StreamError Error, string? Value)> AlterAsync(string topic, string name, sbyte operation, string? value, string expected)
    {
        WireReader answer = await CallAsync(44, 0, to =>
        {
            to.Count(1);
            to.Int8(2);
            to.String(topic);
            to.Count(1);
            to.String(name);
            to.Int8(operation);
            to.String(value);
            to.Bool(false);
        });
        answer.Int32();
        StreamError error = answer.List(static from =>
        {
            StreamError each = Error(from, hasReason: true);
            from.Int8();
            from.String();
            return each;
        })[0];
        answer = await CallAsync(32, 0, to =>
        {
            to.Count(1);
            to.Int8(2);
            to.String(topic);
            to.Count(1);
            to.String(expected);
        });
        answer.Int32();
        return (error, answer.List(static from =>
        {
            Error(from, hasReason: true);
            from.Int8();
            from.String();
            return from.List(static setting =>
            {
                setting.String();
                string? now = setting.NullableString();
                setting.Bool();
                setting.Bool();
                setting.Bool();
                return now;
            }).FirstOrDefault();
        })[0]);
    }
}
