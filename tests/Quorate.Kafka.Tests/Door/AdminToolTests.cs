using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>The requests of current admin tools, in their newest versions.</summary>
public sealed class AdminToolTests : IAsyncLifetime
{
    private readonly KafkaDoor _door = new();
    private KafkaWire _client = null!;

    public async ValueTask InitializeAsync()
    {
        _client = _door.Connect();
        await _door.Node.AddBrokerAsync(_door.Node.Node, 9092);
        await _client.CreateTopicAsync("t", ("retention.ms", "5000"));
    }

    public ValueTask DisposeAsync()
    {
        _door.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task A_created_topic_is_described_and_its_id_deletes_no_successor()
    {
        await SetDefaultAsync("num.partitions", "3");
        var create = new CreateTopicsRequest { Topics = [new() { Name = "new" }] };
        CreateTopicsResponse.Topic topic = (await _client.ExchangeAsync(create)).Topics[0];
        Assert.Equal((3, TopicSettings.All.Count), (topic.Partitions, topic.Configs!.Count));
        var delete = new DeleteTopicsRequest { Topics = [new() { Id = topic.Id }] };
        DeleteTopicsResponse.Topic deleted = (await _client.ExchangeAsync(delete)).Topics[0];
        Assert.Equal(("new", StreamError.None), (deleted.Name, deleted.Error));
        await _client.ExchangeAsync(create);
        Assert.Equal(StreamError.UnknownTopicId, (await _client.ExchangeAsync(delete)).Topics[0].Error);

        var streams = new StreamsHarness();
        streams.Create("t");
        streams.Do(static to => DeleteTopic.Write(to, "t", id: 2));
        Assert.NotNull(StreamQueries.FindTopic(streams.Store, "t"));
    }

    [Fact]
    public async Task A_broker_default_waits_for_the_feature_level_and_is_a_synonym()
    {
        _door.Node.Level = FeatureLevel.Kafka4 - 1;
        Assert.Equal(StreamError.InvalidConfig, await SetDefaultAsync("log.retention.ms", "7000"));
        _door.Node.Level = FeatureLevel.Kafka4;
        Assert.Equal(StreamError.InvalidConfig, await SetDefaultAsync("message.max.bytes", "50000000"));
        Assert.Equal(StreamError.None, await SetDefaultAsync("log.retention.ms", "7000"));
        DescribeConfigsResponse response = await _client.ExchangeAsync(new DescribeConfigsRequest
        {
            Resources = [new() { Type = 2, Name = "t", Keys = ["retention.ms"] }],
            IncludesSynonyms = true,
        });
        Assert.Equal(
            ["retention.ms=5000 1", "log.retention.ms=7000 3", "log.retention.ms=604800000 5"],
            response.Results[0].Configs[0].Synonyms.Select(static one => $"{one.Name}={one.Value} {one.Source}"));
    }

    [Theory]
    [InlineData(0, new[] { 1 }, StreamError.None)]
    [InlineData(0, new[] { 2 }, StreamError.InvalidReplicaAssignment)]
    [InlineData(0, null, StreamError.NoReassignmentInProgress)]
    [InlineData(1, new[] { 1 }, StreamError.UnknownTopicOrPartition)]
    public async Task Only_the_present_assignment_is_accepted(int index, int[]? replicas, StreamError expected)
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "t", Partitions = [new() { Index = index, Replicas = replicas }] }],
        };
        Assert.Equal(expected, (await _client.ExchangeAsync(request)).Topics[0].Partitions[0].Error);
    }

    [Fact]
    public async Task The_partitions_of_a_moving_shard_are_listed()
    {
        Assert.Empty((await _client.ExchangeAsync(new ListPartitionReassignmentsRequest())).Topics);
        var old = new Placement(new(1), _door.Node.Node, ReplicaRole.Voter);
        var added = new Placement(new(2), new(0xB2), ReplicaRole.Voter);
        await _door.Node.AddBrokerAsync(added.Node, 9093);
        var shard = new ShardPlacements(
            FakeNode.Shard, [old with { Role = ReplicaRole.None }, added], LogIndex.Zero, [old], LogIndex.Zero);
        _door.Node.Placements = () => new(PlacementTable.Empty.With(shard), []);
        ListPartitionReassignmentsResponse.Partition move =
            (await _client.ExchangeAsync(new ListPartitionReassignmentsRequest())).Topics[0].Partitions[0];
        Assert.Equal([[1, 2], [2], [1]], new[] { move.Replicas, move.Adding, move.Removing });
    }

    [Fact]
    public async Task A_partition_with_a_leader_needs_no_election()
    {
        var request = new ElectLeadersRequest { Topics = [new() { Name = "t", Partitions = [0, 1] }] };
        Assert.Equal(
            [StreamError.ElectionNotNeeded, StreamError.UnknownTopicOrPartition],
            (await _client.ExchangeAsync(request)).Topics[0].Partitions.Select(static one => one.Error));
        Assert.Empty((await _client.ExchangeAsync(new ElectLeadersRequest())).Topics[0].Partitions);
    }

    [Fact]
    public async Task The_metadata_quorum_is_the_raft_group()
    {
        var request =
            new DescribeQuorumRequest { Topics = [new() { Name = "__cluster_metadata", Partitions = [new()] }] };
        DescribeQuorumResponse response = await _client.ExchangeAsync(request);
        DescribeQuorumResponse.Partition quorum = response.Topics[0].Partitions[0];
        Assert.Equal((1, 1, 9092), (quorum.LeaderId, quorum.Voters.Single().Id, response.Nodes[0].Listeners[0].Port));
        Assert.Matches("^[A-Z][^a-z]*$", response.Nodes[0].Listeners[0].Name);
        Assert.Equal((long)_door.Node.StatusOf(FakeNode.Shard)!.LastIndex.Value, quorum.Voters[0].LogEndOffset);
    }

    [Theory]
    [InlineData(false, StreamError.InvalidRequest)]
    [InlineData(true, StreamError.None)]
    public async Task No_client_quota_can_be_set(bool removes, StreamError expected)
    {
        var request = new AlterClientQuotasRequest
        {
            Entries = [new() { Operations = [new() { Key = "producer_byte_rate", Removes = removes }] }],
        };
        Assert.Equal(expected, (await _client.ExchangeAsync(request)).Entries[0].Error);
        Assert.Empty((await _client.ExchangeAsync(new DescribeClientQuotasRequest())).Entries!);
    }

    [Fact]
    public async Task Requests_about_the_cluster_need_a_right_to_it()
    {
        KafkaWire alice = await LoginAsync();
        StreamError[] errors =
        [
            (await alice.ExchangeAsync(new ElectLeadersRequest())).Error,
            (await alice.ExchangeAsync(new AlterPartitionReassignmentsRequest())).Error,
            (await alice.ExchangeAsync(new ListPartitionReassignmentsRequest())).Error,
            (await alice.ExchangeAsync(new DescribeQuorumRequest())).Error,
            (await alice.ExchangeAsync(new DescribeLogDirsRequest())).Error,
            (await alice.ExchangeAsync(new DescribeClientQuotasRequest())).Error,
            (await alice.ExchangeAsync(new AlterClientQuotasRequest { Entries = [new()] })).Entries[0].Error,
        ];
        Assert.Equal([StreamError.ClusterAuthorizationFailed], errors.Distinct());
    }

    [Fact]
    public async Task An_import_needs_more_than_the_right_to_write_and_may_take_only_its_first_batches()
    {
        KafkaWire alice = await LoginAsync();
        byte[] batch = StreamsHarness.Batch(codec: 4, new StreamRecord(null, new byte[33 << 20]));
        byte[] all = [.. batch, .. batch, .. batch];
        for (int i = 0; i < 3; i++) { BatchHeader.Place(all.AsSpan(i * batch.Length), i); }
        var request = new ImportRecordsRequest { Topic = "t", End = 3, Records = all };
        foreach (AclOperation right in new[] { AclOperation.Write, AclOperation.Delete, AclOperation.AlterConfigs })
        {
            Assert.Equal(StreamError.TopicAuthorizationFailed, (await alice.ExchangeAsync(request)).Error);
            await _door.Node.AllowAsync(
                new Acl(AclResource.Topic, AclPattern.Literal, "t", "User:alice", "*", right, AclPermission.Allow));
        }

        ImportRecordsResponse response = await alice.ExchangeAsync(request);
        Assert.Equal((StreamError.None, 2), (response.Error, response.End));
    }

    // librdkafka aborts its process at an error of the whole response.
    [Theory]
    [InlineData("confluent-kafka-python", false)]
    [InlineData("apache-kafka-java", true)]
    public async Task Only_librdkafka_gets_the_refusal_to_describe_credentials_per_user(string software, bool isWhole)
    {
        KafkaWire alice = await LoginAsync();
        var versions = new ApiVersionsRequest { SoftwareName = software, SoftwareVersion = "1" };
        await alice.CallAsync(versions.ApiKey, 3, to => to.Message(versions, 3), true);
        DescribeUserScramCredentialsResponse response =
            await alice.ExchangeAsync(new DescribeUserScramCredentialsRequest { Users = [new() { Name = "root" }] });
        Assert.Equal(isWhole, response.Error != StreamError.None);
        Assert.Equal(StreamError.ClusterAuthorizationFailed, isWhole ? response.Error : response.Results[0].Error);
    }

    private async Task<KafkaWire> LoginAsync()
    {
        await _door.Node.AddUsersAsync();
        KafkaWire alice = _door.Connect();
        await alice.LoginAsync("alice", "alice");
        return alice;
    }

    private async Task<StreamError> SetDefaultAsync(string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources = [new() { Type = 4, Configs = [new() { Name = name, Value = value }] }],
        };
        return (await _client.ExchangeAsync(request)).Results[0].Error;
    }
}
