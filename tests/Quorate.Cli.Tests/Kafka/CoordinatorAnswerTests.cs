using Quorate.Fixtures;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Verbs;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>The group and transaction coordinators return the errors that Kafka's clients act on.</summary>
public sealed class CoordinatorAnswerTests : IDisposable
{
    private readonly KafkaDoor _door = new();

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData(12)] // Heartbeat.
    [InlineData(13)] // LeaveGroup.
    [InlineData(14)] // SyncGroup.
    [InlineData(47)] // OffsetDelete.
    public async Task An_empty_group_id_is_invalid(short key)
    {
        WireReader answer = (await _door.Connect().CallAsync(key, 0, to =>
        {
            to.String("");
            if (key is 12 or 14) { to.Int32(1); }
            if (key != 47) { to.String("member"); }
            if (key is 14 or 47) { to.Count(0); }
        }))!;
        Assert.Equal(StreamError.InvalidGroupId, (StreamError)answer.Int16());
    }

    [Fact]
    public async Task Empty_ids_are_invalid_in_a_transaction()
    {
        (KafkaWire wire, long producer) = await BeginAsync();
        Assert.Equal(StreamError.InvalidRequest, await AddPartitionAsync(wire, "", producer, "t"));
        Assert.Equal(StreamError.InvalidRequest, await AddGroupAsync(wire, "", producer));
        Assert.Equal(StreamError.InvalidRequest, await CommitAsync(wire, "", producer));
        Assert.Equal(StreamError.InvalidGroupId, await StageAsync(wire, 2, producer, group: ""));
    }

    [Fact]
    public async Task An_offset_fetch_of_version_1_must_name_its_topics()
    {
        Assert.Null(await _door.Connect().CallAsync(9, 1, static to =>
        {
            to.String("g");
            to.Count(-1);
        }));
    }

    [Theory]
    [InlineData(null, StreamError.CoordinatorLoadInProgress)]
    [InlineData("id", StreamError.CoordinatorNotAvailable)]
    public async Task Only_a_transactional_producer_is_sent_to_look_for_a_coordinator(string? id, StreamError expected)
    {
        _door.Node.Outcome = RequestOutcome.NoLeader;
        Assert.Equal((expected, -1), await InitAsync(_door.Connect(), id));
        Assert.Throws<IOException>(() => StreamClient.Demand(expected, "producer")); // The stream commands retry it.
    }

    [Fact]
    public async Task Only_the_stream_commands_and_the_dashboard_get_a_final_error_for_a_full_disk()
    {
        _door.Node.Outcome = RequestOutcome.NoSpace;
        Assert.Equal((StreamError.CoordinatorLoadInProgress, -1), await InitAsync(_door.Connect(), null));
        using DoorClient client = _door.ConnectDashboard();
        var records = new Dictionary<int, List<StreamRecord>> { [0] = [new(null, null)] };
        StreamException refusal = await Assert.ThrowsAsync<StreamException>(
            () => new StreamProducer(client, "t").WriteAsync(records, TestContext.Current.CancellationToken));
        Assert.StartsWith("producer: the disk is full", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("changes.default", StreamError.TopicAuthorizationFailed)]
    [InlineData("absent", StreamError.UnknownTopicOrPartition)]
    public async Task A_topic_that_no_producer_can_write_gets_a_final_error(string topic, StreamError expected)
    {
        (KafkaWire wire, long producer) = await BeginAsync();
        Assert.Equal(expected, await AddPartitionAsync(wire, "id", producer, topic));
    }

    [Theory]
    [InlineData(1, StreamError.CoordinatorNotAvailable)]
    [InlineData(2, StreamError.CoordinatorLoadInProgress)]
    public async Task Offsets_from_a_new_connection_get_a_retriable_error(short version, StreamError error)
    {
        (KafkaWire wire, long producer) = await BeginAsync();
        Assert.Equal(StreamError.None, await AddGroupAsync(wire, "id", producer));
        Assert.Equal(StreamError.None, await StageAsync(wire, version, producer, offset: 9));
        KafkaWire other = _door.Connect();
        Assert.Equal(error, await StageAsync(other, version, producer, offset: 5));
        Assert.Equal(StreamError.None, await StageAsync(other, version, producer, offset: 5));
    }

    [Theory]
    [InlineData("t", StreamError.None, StreamError.ProducerFenced)]
    [InlineData("other", StreamError.InvalidTransactionState, StreamError.None)]
    public async Task A_marker_aborts_only_a_transaction_in_its_partition(
        string topic, StreamError abort, StreamError commit)
    {
        (KafkaWire wire, long producer) = await BeginAsync();
        Assert.Equal(abort, await AbortAsync(_door.Connect(), producer, topic));
        Assert.Equal(commit, await CommitAsync(wire, "id", producer));
    }

    [Fact]
    public async Task A_marker_that_finds_no_leader_gets_the_error_of_a_partition()
    {
        (KafkaWire wire, long producer) = await BeginAsync();
        var gate = new TaskCompletionSource();
        _door.Node.Gate = gate.Task;
        Task<StreamError> abort = AbortAsync(wire, producer, "t");
        while (_door.Node.Waiting == 0 && !abort.IsCompleted) { await Task.Yield(); }
        _door.Node.Outcome = RequestOutcome.NoLeader;
        gate.SetResult();
        Assert.Equal(StreamError.NotLeaderOrFollower, await abort);
    }

    [Theory]
    [InlineData(AclOperation.Alter)]
    [InlineData(AclOperation.ClusterAction)]
    public async Task A_marker_needs_a_right_to_the_cluster_before_anything_else(AclOperation operation)
    {
        (_, long producer) = await BeginAsync();
        KafkaWire alice = await LoginAsync();
        Assert.Equal(StreamError.ClusterAuthorizationFailed, await AbortAsync(alice, producer + 1, "t"));
        Assert.Equal(StreamError.ClusterAuthorizationFailed, await AbortAsync(alice, producer, "t"));
        await _door.Node.AllowAsync(Right(operation, AclResource.Cluster, Acl.Cluster));
        Assert.Equal(StreamError.None, await AbortAsync(alice, producer, "t"));
    }

    [Fact]
    public async Task The_empty_group_needs_the_rights_of_a_group()
    {
        KafkaWire alice = await LoginAsync();
        await _door.Node.AllowAsync(Right(AclOperation.All, AclResource.Cluster, Acl.Cluster));
        Assert.Equal(StreamError.GroupAuthorizationFailed, await DeleteAsync());
        await _door.Node.AllowAsync(Right(AclOperation.Delete, AclResource.Group, Acl.Anything));
        Assert.Equal(StreamError.GroupIdNotFound, await DeleteAsync());

        async Task<StreamError> DeleteAsync()
        {
            WireReader answer =
                await alice.AskAsync(42, 0, static to => to.List([""], static (each, name) => each.String(name)));
            Assert.Equal((1, ""), (answer.Count(), answer.String()));
            return (StreamError)answer.Int16();
        }
    }

    private static Acl Right(AclOperation operation, AclResource resource, string name) =>
        new(resource, AclPattern.Literal, name, "User:alice", Acl.Anything, operation, AclPermission.Allow);

    private async Task<KafkaWire> LoginAsync()
    {
        await _door.Node.AddUsersAsync();
        KafkaWire alice = _door.Connect();
        Assert.Equal(StreamError.None, await alice.LoginAsync("alice", "alice"));
        return alice;
    }

    // Opens a transaction of "id" in partition 0 of "t".
    private async Task<(KafkaWire Wire, long Producer)> BeginAsync()
    {
        KafkaWire wire = _door.Connect();
        await wire.TopicErrorAsync("t");
        (_, long producer) = await InitAsync(wire, "id");
        Assert.Equal(StreamError.None, await AddPartitionAsync(wire, "id", producer, "t"));
        return (wire, producer);
    }

    private static async Task<(StreamError Error, long Producer)> InitAsync(KafkaWire wire, string? id)
    {
        WireReader answer = await wire.AskAsync(22, 1, to =>
        {
            to.String(id);
            to.Int32(60_000);
        });
        return ((StreamError)answer.Int16(), answer.Int64());
    }

    private static Task<WireReader> AskAsync(
        KafkaWire wire, short key, string id, long producer, Action<WireWriter> rest) =>
        wire.AskAsync(key, 2, to =>
        {
            to.String(id);
            to.Int64(producer);
            to.Int16(0);
            rest(to);
        });

    private static async Task<StreamError> AddPartitionAsync(KafkaWire wire, string id, long producer, string topic) =>
        ReadPartition(await AskAsync(wire, 24, id, producer, to => WritePartition(to, topic)));

    private static async Task<StreamError> AddGroupAsync(KafkaWire wire, string id, long producer) =>
        (StreamError)(await AskAsync(wire, 25, id, producer, static to => to.String("g"))).Int16();

    private static async Task<StreamError> CommitAsync(KafkaWire wire, string id, long producer) =>
        (StreamError)(await AskAsync(wire, 26, id, producer, static to => to.Bool(true))).Int16();

    private static async Task<StreamError> StageAsync(
        KafkaWire wire, short version, long producer, string group = "g", long offset = 1) =>
        ReadPartition(await wire.AskAsync(28, version, to =>
        {
            to.String("id");
            to.String(group);
            to.Int64(producer);
            to.Int16(0);
            WritePartition(to, "t");
            to.Int64(offset);
            if (version >= 2) { to.Int32(-1); }
            to.String("");
        }));

    private static async Task<StreamError> AbortAsync(KafkaWire wire, long producer, string topic)
    {
        WireReader answer = (await wire.CallAsync(27, 0, to =>
        {
            to.Count(1);
            to.Int64(producer);
            to.Int16(0);
            to.Bool(false);
            WritePartition(to, topic);
            to.Int32(0);
        }))!;
        Assert.Equal((1, producer), (answer.Count(), answer.Int64()));
        return ReadPartition(answer);
    }

    private static void WritePartition(WireWriter to, string topic)
    {
        to.Count(1);
        to.String(topic);
        to.Count(1);
        to.Int32(0);
    }

    private static StreamError ReadPartition(WireReader answer)
    {
        Assert.Equal(1, answer.Count());
        answer.String();
        Assert.Equal((1, 0), (answer.Count(), answer.Int32()));
        return (StreamError)answer.Int16();
    }
}
