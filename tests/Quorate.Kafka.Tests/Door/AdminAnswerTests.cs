using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Requests get the answer that Kafka gives, and what is not supported gets an error.</summary>
public sealed class AdminAnswerTests : IDisposable
{
    private const int Read = 1 << 3, Describe = 1 << 8;

    // The clock must not skip AwaitedOffsets.MaxSilence, after which the door closes a producer's connection.
    private readonly KafkaDoor _door = new(clock: FakeMemberClock.WithoutPauses(maxMilliseconds: 500));

    private readonly KafkaWire _client;

    public AdminAnswerTests() => _client = _door.Connect();

    public void Dispose() => _door.Dispose();

    [Fact]
    public async Task Without_authentication_every_operation_is_authorized()
    {
        await _client.CreateTopicAsync("t");
        Assert.Equal((0b1101_1111_1000, 0b1_0100_1000, 0b1_1111_1010_0000), await OperationsAsync(asks: true));
        Assert.Equal((int.MinValue, int.MinValue, int.MinValue), await OperationsAsync(asks: false));
    }

    [Fact]
    public async Task Authorized_operations_follow_the_acls()
    {
        await _client.CreateTopicAsync("t");
        await LoginAsync((AclResource.Topic, "t", AclOperation.Read), (AclResource.Group, "g", AclOperation.Describe));
        Assert.Equal((Read | Describe, Describe, 0), await OperationsAsync(asks: true));
    }

    [Fact]
    public async Task A_user_who_may_not_create_a_missing_topic_is_refused()
    {
        await LoginAsync((AclResource.Topic, "t", AclOperation.Write));
        Assert.Equal(StreamError.TopicAuthorizationFailed, await _client.TopicErrorAsync("t"));
    }

    [Fact]
    public async Task Deleting_an_offset_needs_the_right_to_read_its_topic()
    {
        await _client.CreateTopicAsync("t");
        await _client.CommitAsync("g", "t");
        await LoginAsync((AclResource.Group, "g", AclOperation.Delete));
        WireReader answer = (await _client.CallAsync(47, 0, static to =>
        {
            to.String("g");
            OnePartition(to);
        }))!;
        _ = (answer.Int16(), answer.Int32(), answer.Count(), answer.String(), answer.Count(), answer.Int32());
        Assert.Equal(StreamError.TopicAuthorizationFailed, (StreamError)answer.Int16());
    }

    [Fact]
    public async Task A_transaction_shows_only_the_topics_that_the_user_may_describe()
    {
        await _client.CreateTopicAsync("t");
        Action<WireWriter> producer = await InitProducerAsync();
        await _client.AskAsync(24, 0, producer + OnePartition);
        Assert.Equal(1, await CountTopicsAsync());
        await LoginAsync((AclResource.TransactionalId, "x", AclOperation.Describe));
        Assert.Equal(0, await CountTopicsAsync());

        async Task<int> CountTopicsAsync()
        {
            WireReader answer = await _client.AskAsync(65, 0, static to =>
            {
                to.List(["x"], static (each, id) => each.String(id));
                to.Tags();
            }, isFlexible: true);
            Assert.Equal((1, 0, "x", "Ongoing"), (answer.Count(), answer.Int16(), answer.String(), answer.String()));
            _ = (answer.Int32(), answer.Int64(), answer.Int64(), answer.Int16());
            return answer.Count();
        }
    }

    [Fact]
    public async Task An_offset_that_no_transaction_has_committed_is_not_listed()
    {
        await _client.CreateTopicAsync("t");
        await _client.AskAsync(25, 0, await InitProducerAsync() + (static to => to.String("g")));
        WireReader staged = await _client.AskAsync(28, 0, static to =>
        {
            to.String("x");
            to.String("g");
            to.Int64(1);
            to.Int16(0);
            OnePartition(to);
            to.Int64(7);
            to.String("");
        });
        Assert.Equal((1, "t", 1, 0, 0),
            (staged.Count(), staged.String(), staged.Count(), staged.Int32(), staged.Int16()));
        WireReader answer = await _client.AskAsync(9, 3, static to =>
        {
            to.String("g");
            to.Count(-1);
        });
        Assert.Equal(0, answer.Count());
    }

    [Fact]
    public async Task ListOffsets_refuses_what_it_cannot_answer()
    {
        await _client.CreateTopicAsync("t");
        Assert.Equal([(StreamError.None, 0)], await _client.ListOffsetsAsync("t", [-1], leaderEpoch: 0));
        Assert.Equal([(StreamError.UnsupportedVersion, -1)], await _client.ListOffsetsAsync("t", [-3]));
        Assert.Equal([(StreamError.UnknownLeaderEpoch, -1)], await _client.ListOffsetsAsync("t", [-1], leaderEpoch: 1));
        Assert.All(await _client.ListOffsetsAsync("t", [-1, -2]),
            static answer => Assert.Equal(StreamError.InvalidRequest, answer.Error));
    }

    // The request would wait for ten minutes, were its minimum of 0 bytes not honored.
    [Theory]
    [InlineData(-1, -1, StreamError.None)]
    [InlineData(0, 0, StreamError.None)]
    [InlineData(1, -1, StreamError.FetchSessionIdNotFound)]
    [InlineData(-1, 1, StreamError.UnknownLeaderEpoch)]
    public async Task Fetch_honors_sessions_epochs_and_min_bytes(int session, int leader, StreamError expected)
    {
        await _client.CreateTopicAsync("t");
        WireReader answer = await _client.AskAsync(1, 9, to =>
        {
            to.Int32(-1);
            to.Int32(600_000);
            to.Int32(0);
            to.Int32(1000);
            to.Int8(0);
            to.Int32(0);
            to.Int32(session);
            OnePartition(to);
            to.Int32(leader);
            to.Int64(0);
            to.Int64(-1);
            to.Int32(1000);
            to.Count(0);
        }).WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        (short error, _, int topics) = (answer.Int16(), answer.Int32(), answer.Count());
        if (topics > 0) { (_, _, _, error) = (answer.String(), answer.Count(), answer.Int32(), answer.Int16()); }
        Assert.Equal(expected, (StreamError)error);
    }

    [Fact]
    public async Task A_topic_that_is_named_twice_is_left_alone()
    {
        await _client.CreateTopicAsync("t");
        int proposals = _door.Node.Proposals;
        WireReader created = await TwiceAsync(19, 2, "u", static to =>
        {
            to.Int32(1);
            to.Int16(1);
            to.Count(0);
            to.Count(0);
        });
        WireReader grown = await TwiceAsync(37, 1, "t", static to =>
        {
            to.Int32(2);
            to.Count(-1);
        });
        WireReader deleted = await TwiceAsync(20, 1, "t", static _ => { });
        Assert.Equal([("u", StreamError.InvalidRequest)], created.NamedErrors());
        Assert.Equal([("t", StreamError.InvalidRequest)], grown.NamedErrors());
        Assert.Equal((1, "t", (short)StreamError.InvalidRequest), (deleted.Count(), deleted.String(), deleted.Int16()));
        Assert.Equal(proposals, _door.Node.Proposals);

        Task<WireReader> TwiceAsync(
            short key, short version, string topic, Action<WireWriter> rest) => _client.AskAsync(key, version, to =>
        {
            to.List([topic, topic], (each, name) =>
            {
                each.String(name);
                rest(each);
            });
            to.Int32(1000);
            to.Bool(false);
        });
    }

    [Theory]
    [InlineData(4, "", StreamError.None)]
    [InlineData(4, "7", StreamError.InvalidRequest)]
    [InlineData(4, "seven", StreamError.InvalidRequest)]
    [InlineData(8, "1", StreamError.InvalidRequest)]
    public async Task Settings_belong_to_brokers_that_exist(sbyte type, string name, StreamError expected)
    {
        WireReader altered = await _client.AskAsync(33, 1, to =>
        {
            Resource(to);
            to.Count(1);
            to.String("num.partitions");
            to.String("2");
            to.Bool(false);
        });
        Assert.Equal((1, expected), (altered.Count(), (StreamError)altered.Int16()));
        WireReader described = await _client.AskAsync(32, 0, to =>
        {
            Resource(to);
            to.Count(-1);
        });
        Assert.Equal((1, expected), (described.Count(), (StreamError)described.Int16()));
        _ = (described.NullableString(), described.Int8(), described.String());
        Assert.Equal(expected == StreamError.None ? 1 : 0, described.Count()); // Only what was set for all brokers.

        void Resource(WireWriter to)
        {
            to.Count(1);
            to.Int8(type);
            to.String(name);
        }
    }

    [Fact]
    public void Every_advertised_version_is_answered() => Assert.All(KafkaApi.All, static api =>
        Assert.All(Enumerable.Range(api.Advertised, api.Least - api.Advertised), version =>
            Assert.True(api.AnswersUnknownVersions((short)version), $"{api.Name} {version}")));

    private static void OnePartition(WireWriter to)
    {
        to.Count(1);
        to.String("t");
        to.Count(1);
        to.Int32(0);
    }

    // Returns what writes the transactional id, the producer id and the epoch into a request.
    private async Task<Action<WireWriter>> InitProducerAsync()
    {
        WireReader answer = await _client.AskAsync(22, 0, static to =>
        {
            to.String("x");
            to.Int32(60_000);
        });
        Assert.Equal((0, 1L, 0), (answer.Int16(), answer.Int64(), answer.Int16()));
        return static to =>
        {
            to.String("x");
            to.Int64(1);
            to.Int16(0);
        };
    }

    private async Task LoginAsync(params (AclResource Resource, string Name, AclOperation Operation)[] rights)
    {
        await _door.Node.AddUsersAsync();
        await _door.Node.AllowAsync([.. rights.Select(static right => new Acl(
            right.Resource, AclPattern.Literal, right.Name, "User:alice", "*", right.Operation, AclPermission.Allow))]);
        Assert.Equal(StreamError.None, await _client.LoginAsync("alice", "alice"));
    }

    private async Task<(int Topic, int Group, int Cluster)> OperationsAsync(bool asks)
    {
        WireReader metadata = await _client.AskAsync(3, 8, to =>
        {
            to.List(["t"], static (each, name) => each.String(name));
            to.Bool(false);
            to.Bool(asks);
            to.Bool(asks);
        });
        WireReader groups = await _client.AskAsync(15, 3, to =>
        {
            to.List(["g"], static (each, name) => each.String(name));
            to.Bool(asks);
        });
        WireReader cluster = await _client.AskAsync(60, 0, to =>
        {
            to.Bool(asks);
            to.Tags();
        }, isFlexible: true);
        var last = new WireReader(metadata.Rest()[^8..]);
        (int, int, int Cluster) all = (last.Int32(), new WireReader(groups.Rest()[^4..]).Int32(), last.Int32());
        Assert.Equal(all.Cluster, new WireReader(cluster.Rest()[^5..]).Int32());
        return all;
    }
}
