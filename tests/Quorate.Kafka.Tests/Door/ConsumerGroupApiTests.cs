using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>The requests about groups, in their newest versions.</summary>
public sealed class ConsumerGroupApiTests : IDisposable
{
    private readonly KafkaDoor _door = new();

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData("a", "a")]
    [InlineData("(^a.b)|(^b.*)", "a.b a_b b1")]
    [InlineData(@"\Qa.b\E", "a.b")]
    [InlineData(@"(?i)(?P<x>B)[[:digit:]]|a\_b", "a_b b1")]
    [InlineData("a)(b", null)]
    [InlineData("(?!a).*", null)]
    [InlineData("((a{999}){999}){999}", null)]
    public void A_pattern_matches_whole_names_as_in_RE2(string pattern, string? expected) => Assert.Equal(
        expected?.Split(' '), TopicPattern.Matches(pattern, ["a", "a.b", "a_b", "b1"], TimeProvider.System)?.ToArray());

    [Fact]
    public async Task A_member_gets_only_topics_that_its_user_may_describe()
    {
        await _door.Node.AddUsersAsync();
        (KafkaWire root, KafkaWire alice, KafkaWire bob) = (_door.Connect(), _door.Connect(), _door.Connect());
        await root.LoginAsync("root", "root");
        await alice.LoginAsync("alice", "alice");
        await bob.LoginAsync("bob", "bob");
        await root.CreateTopicAsync("t1");
        await root.CreateTopicAsync("t2");
        Assert.Equal(StreamError.GroupAuthorizationFailed, (await AskAsync(alice, Join("t.*"))).Error);
        await AllowAsync("alice", AclResource.Group, "g");
        await AllowAsync("alice", AclResource.Topic, "t1");
        Assert.Equal(StreamError.TopicAuthorizationFailed, (await AskAsync(alice, Join(null, "t2"))).Error);
        Assert.Equal(StreamError.InvalidRegularExpression, (await AskAsync(alice, Join("("))).Error);
        int epoch = (await AskAsync(alice, Join("t.*"))).MemberEpoch;
        var beat = new ConsumerGroupHeartbeatRequest { GroupId = "g", MemberId = "m", MemberEpoch = epoch };
        Assert.Single((await AskAsync(alice, beat)).Assigned!.Topics);
        await AllowAsync("alice", AclResource.Topic, "t2");
        await AskAsync(alice, beat);
        Assert.Equal(2, (await AskAsync(alice, beat)).Assigned!.Topics.Count);

        var describe = new ConsumerGroupDescribeRequest { Groups = ["g"] };
        Assert.Equal(StreamError.GroupAuthorizationFailed, (await AskAsync(bob, describe)).Groups[0].Error);
        await AllowAsync("bob", AclResource.Group, "g");
        Assert.Equal(StreamError.TopicAuthorizationFailed, (await AskAsync(bob, describe)).Groups[0].Error);
        Assert.Equal("Stable", (await AskAsync(alice, describe)).Groups[0].State);
        var alter = new AlterConfigsRequest { Resources = [new() { Type = (sbyte)SettingOwner.Group, Name = "g" }] };
        Assert.Equal(StreamError.GroupAuthorizationFailed, (await AskAsync(alice, alter)).Results[0].Error);
    }

    [Fact]
    public async Task Offsets_are_committed_in_parts_and_fetched_for_several_groups()
    {
        const int Last = GroupRequests.MaxOffsetsPerCommand;
        KafkaWire wire = _door.Connect();
        await wire.CreateTopicAsync("t");
        await AskAsync(wire, Join(null, "t"));
        IReadOnlyList<OffsetCommitRequest.Partition> offsets =
            LazyList.Of(Last + 1, static i => new OffsetCommitRequest.Partition { Index = Last - i, Offset = 7 });
        OffsetCommitResponse committed = await AskAsync(wire, new OffsetCommitRequest
        {
            GroupId = "g",
            MemberId = "m",
            Generation = 1,
            Topics = [new() { Name = "t", Partitions = offsets }],
        });
        Assert.Equal(0, committed.Topics[0].Partitions.Single(static each => each.Error == StreamError.None).Index);
        OffsetFetchResponse fetched = await AskAsync(wire, new OffsetFetchRequest
        {
            Groups =
            [
                new() { GroupId = "g", MemberId = "m", MemberEpoch = 1 },
                new() { GroupId = "g", MemberId = "m", MemberEpoch = 2 },
                new() { GroupId = "g", MemberId = "x", MemberEpoch = 1 },
                new() { GroupId = "other" },
            ],
        });
        Assert.Equal(
            [StreamError.None, StreamError.StaleMemberEpoch, StreamError.UnknownMemberId, StreamError.None],
            fetched.Groups.Select(static group => group.Error));
        Assert.Equal(7, fetched.Groups.SelectMany(static group => group.Topics).Single().Partitions.Single().Offset);

        var delete = new OffsetDeleteRequest { GroupId = "g", Topics = [new() { Name = "t", Partitions = [0] }] };
        Assert.Equal(StreamError.GroupSubscribedToTopic, (await AskAsync(wire, delete)).Topics[0].Partitions[0].Error);
        DescribeGroupsResponse described = await AskAsync(wire, new DescribeGroupsRequest { Groups = ["g", "other"] });
        Assert.Equal(
            [(StreamError.None, "Stable"), (StreamError.GroupIdNotFound, "Dead")],
            described.Groups.Select(static group => (group.Error, group.State)));
    }

    private static ConsumerGroupHeartbeatRequest Join(string? pattern, params string[] topics) =>
        new() { GroupId = "g", MemberId = "m", RebalanceTimeoutMs = 60_000, TopicRegex = pattern, TopicNames = topics };

    private static async Task<T> AskAsync<T>(KafkaWire wire, IRequest<T> request)
        where T : class, IMessage, new()
    {
        KafkaApi api = KafkaApi.Find(request.ApiKey)!;
        WireReader? answer =
            await wire.CallAsync(api.Key, api.Most, to => to.Message(request, api.Most), api.Most >= api.Flexible);
        return answer!.Message<T>(api.Most);
    }

    private Task AllowAsync(string user, AclResource resource, string name) => _door.Node.AllowAsync(
        new Acl(
            resource, AclPattern.Literal, name, $"User:{user}", Acl.Anything, AclOperation.Read, AclPermission.Allow));
}
