using Quorate.Fixtures;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What users may do, and how Kafka's tools manage that.</summary>
public sealed class KafkaRightsTests : IAsyncLifetime
{
    private static readonly Acl ReadOrders = new(AclResource.Topic, AclPattern.Literal, "orders", "User:alice", Acl.Anything, AclOperation.Read, AclPermission.Allow);

    private readonly KafkaDoor _door = new();
    private KafkaWire _alice = null!;
    private KafkaWire _root = null!;

    public async ValueTask InitializeAsync()
    {
        await _door.Node.AddUsersAsync();
        (_alice, _root) = (_door.Connect(), _door.Connect());
        await _alice.LoginAsync("alice", "alice");
        await _root.LoginAsync("root", "root");
        await _root.TopicErrorAsync("orders");
    }

    public ValueTask DisposeAsync()
    {
        _door.Dispose();
        return ValueTask.CompletedTask;
    }

    // Goal: a topic that somebody may not know of is refused whether it is there or not, and left out of the list of all.
    [Fact]
    public async Task Who_has_no_right_learns_nothing()
    {
        Assert.Equal([StreamError.TopicAuthorizationFailed, StreamError.TopicAuthorizationFailed], [await _alice.TopicErrorAsync("orders"), await _alice.TopicErrorAsync("other")]);
        Assert.Equal((0, 1), (await CountTopicsAsync(_alice), await CountTopicsAsync(_root)));
        await _door.Node.AllowAsync(ReadOrders);
        Assert.Equal((StreamError.None, 1), (await _alice.TopicErrorAsync("orders"), await CountTopicsAsync(_alice)));
    }

    // Goal: a right that is taken away is gone for connections that are open, for what reads and for what writes.
    [Fact]
    public async Task A_right_that_is_taken_away_is_gone_at_once()
    {
        await _door.Node.AllowAsync(ReadOrders, ReadOrders with { Operation = AclOperation.Write });
        Assert.Equal((StreamError.None, StreamError.None), (await FetchAsync(_alice), await ProduceAsync(_alice)));
        WireReader answer = (await _root.CallAsync(31, 1, static to =>
        {
            to.Count(1);
            WriteFilter(to, AclResource.Any, name: null, "User:alice");
        }))!;
        answer.Int32();
        Assert.Equal((1, 0, null, 2), (answer.Count(), answer.Int16(), answer.NullableString(), answer.Count()));
        Assert.Equal((StreamError.TopicAuthorizationFailed, StreamError.TopicAuthorizationFailed), (await FetchAsync(_alice), await ProduceAsync(_alice)));
    }

    [Fact]
    public async Task What_is_wrong_with_an_ACL_is_said_and_the_others_are_added()
    {
        WireReader answer = (await _root.CallAsync(30, 1, static to => to.List(["User:alice", "User:CN=alice,O=x", "Group:x"], static (each, principal) =>
        {
            each.Int8((sbyte)AclResource.Topic);
            each.String("orders");
            each.Int8((sbyte)AclPattern.Prefixed);
            each.String(principal);
            each.String("*");
            each.Int8((sbyte)AclOperation.Read);
            each.Int8((sbyte)AclPermission.Allow);
        })))!;
        answer.Int32();
        Assert.Equal([0, 42, 42], answer.List(static from => (from.Int16(), from.NullableString()).Item1));
        answer = (await _root.CallAsync(29, 1, static to => WriteFilter(to, AclResource.Topic, "orders-eu", principal: null, AclPattern.Match)))!;
        answer.Int32();
        Assert.Equal((0, null, 1, (sbyte)AclResource.Topic, "orders"), (answer.Int16(), answer.NullableString(), answer.Count(), answer.Int8(), answer.String()));
        Assert.Equal(StreamError.None, await FetchAsync(_alice));
    }

    [Fact]
    public async Task Only_who_may_change_the_cluster_changes_ACLs_and_only_root_changes_users()
    {
        WireReader answer = (await _alice.CallAsync(29, 1, static to => WriteFilter(to, AclResource.Any, name: null, principal: null)))!;
        answer.Int32();
        Assert.Equal((short)StreamError.ClusterAuthorizationFailed, answer.Int16());
        await _door.Node.AllowAsync(new Acl(AclResource.Cluster, AclPattern.Literal, Acl.Cluster, "User:alice", Acl.Anything, AclOperation.All, AclPermission.Allow));
        answer = (await _alice.CallAsync(29, 1, static to => WriteFilter(to, AclResource.Any, name: null, principal: null)))!;
        answer.Int32();
        Assert.Equal(0, answer.Int16());
        Assert.Equal([("bob", StreamError.ClusterAuthorizationFailed)], await SetPasswordAsync(_alice, "bob", "x"));
    }

    // Goal: Kafka's tools set passwords for a mechanism, by its salted form; such a user is one of the keyspace like all others.
    [Fact]
    public async Task Passwords_that_tools_set_let_in()
    {
        Assert.Equal([("carol", StreamError.None)], await SetPasswordAsync(_root, "carol", "secret"));
        Assert.Equal([("carol", StreamError.UnacceptableCredential)], await SetPasswordAsync(_root, "carol", "secret", iterations: 100));
        Assert.Equal(StreamError.None, await _door.Connect().LoginAsync("carol", "secret"));
        WireReader answer = (await _root.CallAsync(50, 0, static to =>
        {
            to.List(["carol", "nobody"], static (each, name) =>
            {
                each.String(name);
                each.Tags();
            });
            to.Tags();
        }, isFlexible: true))!;
        answer.Int32();
        Assert.Equal((0, null), (answer.Int16(), answer.NullableString()));
        Assert.Equal(
            ["carol 0 2:4096", "nobody 91 "],
            answer.List(static user =>
            {
                string line = $"{user.String()} {user.Int16()} {(user.NullableString() is null ? "" : "")}" + string.Join(',', user.List(static secret =>
                {
                    string text = $"{secret.Int8()}:{secret.Int32()}";
                    secret.Tags();
                    return text;
                }));
                user.Tags();
                return line;
            }));
    }

    private static async Task<List<(string User, StreamError Error)>> SetPasswordAsync(KafkaWire wire, string user, string password, int iterations = 4096)
    {
        byte[] salt = [1, 2, 3, 4];
        WireReader answer = (await wire.CallAsync(51, 0, to =>
        {
            to.Count(0);
            to.Count(1);
            to.String(user);
            to.Int8((sbyte)ScramMechanism.Sha512);
            to.Int32(iterations);
            to.Blob(salt);
            to.Blob(Scram.Salt(ScramMechanism.Sha512, password, salt, iterations));
            to.Tags();
            to.Tags();
        }, isFlexible: true))!;
        answer.Int32();
        return answer.List(static from =>
        {
            (string name, var error) = (from.String(), (StreamError)from.Int16());
            from.NullableString();
            from.Tags();
            return (name, error);
        });
    }

    private static async Task<int> CountTopicsAsync(KafkaWire wire)
    {
        WireReader answer = (await wire.CallAsync(3, 1, static to => to.Count(-1)))!;
        answer.List(static broker => (broker.Int32(), broker.String(), broker.Int32(), broker.NullableString()));
        answer.Int32();
        return answer.Count();
    }

    private static async Task<StreamError> FetchAsync(KafkaWire wire)
    {
        WireReader answer = (await wire.CallAsync(1, 4, static to =>
        {
            to.Int32(-1);
            to.Int32(0);
            to.Int32(0);
            to.Int32(1000);
            to.Int8(0);
            to.Count(1);
            to.String("orders");
            to.Count(1);
            to.Int32(0);
            to.Int64(0);
            to.Int32(1000);
        }))!;
        answer.Int32();
        Assert.Equal((1, "orders", 1, 0), (answer.Count(), answer.String(), answer.Count(), answer.Int32()));
        return (StreamError)answer.Int16();
    }

    private static async Task<StreamError> ProduceAsync(KafkaWire wire)
    {
        WireReader answer = (await wire.CallAsync(0, 3, static to =>
        {
            to.String(null);
            to.Int16(-1);
            to.Int32(1000);
            to.Count(1);
            to.String("orders");
            to.Count(1);
            to.Int32(0);
            to.Blob(StreamsHarness.Batch("x"));
        }))!;
        Assert.Equal((1, "orders", 1, 0), (answer.Count(), answer.String(), answer.Count(), answer.Int32()));
        return (StreamError)answer.Int16();
    }

    private static void WriteFilter(WireWriter to, AclResource resource, string? name, string? principal, AclPattern pattern = AclPattern.Any)
    {
        to.Int8((sbyte)resource);
        to.String(name);
        to.Int8((sbyte)pattern);
        to.String(principal);
        to.String(null);
        to.Int8((sbyte)AclOperation.Any);
        to.Int8((sbyte)AclPermission.Any);
    }
}
