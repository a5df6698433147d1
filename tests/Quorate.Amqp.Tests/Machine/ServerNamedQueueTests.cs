using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;
using static Quorate.Amqp.Tests.TestUsers;

namespace Quorate.Amqp.Tests;

/// <summary>The rights on server-named queues. Each user has one role, of the same name.</summary>
public sealed class ServerNamedQueueTests
{
    private const string Name = "amq.gen-1";
    private const string Feed = "amq.fanout";
    private const Traits Lasting = Traits.ServerNamed | Traits.Durable;
    private const Traits Exclusive = Traits.ServerNamed | Traits.Exclusive;

    private readonly TestQueues _queues = new();
    private readonly TestUsers _users;

    public ServerNamedQueueTests() => _users = new(_queues);

    [Theory]
    [InlineData(Lasting)]
    [InlineData(Exclusive)]
    public void A_revocation_removes_the_binding_and_cancels_the_consumer(Traits traits)
    {
        _users.Grant("ann", Exact(KeyspaceRight.Read, Feed), Exact(KeyspaceRight.Write, "other"));
        TestClient ann = Subscribe("ann", traits);
        ann.Consume(Name);
        _users.Grant("bob", Exact(KeyspaceRight.Write, Feed));
        Assert.Equal(Outcome.Done, _users.As("bob", static to => Publish(to, Feed, "", "before")).Outcome);

        _queues.Reopen();
        _users.Grant("ann", Exact(KeyspaceRight.Write, "other"));
        Assert.Empty(QueueQueries.Consumers(_queues.Store));
        Assert.Equal(Outcome.Unroutable, _users.As("bob", static to => Publish(to, Feed, "", "after")).Outcome);
        Assert.Equal("before", ann.Bodies);
    }

    [Fact]
    public void A_revocation_applies_while_no_client_is_connected()
    {
        _users.Grant("bob", Exact(KeyspaceRight.Write, Feed));
        _users.Grant("ann", Exact(KeyspaceRight.Read, Feed), Exact(KeyspaceRight.Manage, "other"));
        Subscribe("ann", Lasting).Run(static to => to.CloseConnection());
        _users.Grant("ann", Exact(KeyspaceRight.Manage, "other"));
        Assert.Equal(Outcome.Unroutable, _users.As("bob", static to => Publish(to, Feed, "", "after")).Outcome);
    }

    [Fact]
    public void A_reader_can_subscribe_but_cannot_store_messages()
    {
        _users.Grant("ann", Exact(KeyspaceRight.Read, Feed), Exact(KeyspaceRight.Write, "elsewhere/jobs"));
        TestClient ann = Subscribe("ann", Exclusive);
        ann.Consume(Name);
        AssertRefused(ann.Run(static to => Publish(to, "", Name, "own")));
        AssertRefused(ann.Run(static to => to.DeclareQueue("amq.gen-2", Lasting)));
        AssertRefused(ann.Run(static to => to.DeclareQueue("amq.gen-2", Traits.ServerNamed | Traits.AutoDelete)));
    }

    [Fact]
    public void Another_user_can_only_reply_unless_a_grant_covers_the_name()
    {
        _users.Grant("ann", Exact(KeyspaceRight.Write, "requests"));
        _users.Grant("bob", Exact(KeyspaceRight.ReadWrite, "requests"), Exact(KeyspaceRight.Read, Feed));
        Assert.Equal("", _users.As("ann", static to => to.DeclareQueue(Name, Lasting)).Text);
        _queues.Reopen();
        TestClient bob = _users.Connect("bob");
        Assert.Equal(Outcome.Done, bob.Run(static to => to.CheckQueue(Name)).Outcome);
        Assert.Equal(Outcome.Done, bob.Run(static to => Publish(to, "", Name, "reply")).Outcome);
        AssertRefused(bob.Run(static to => to.Consume(1, "tag", Name)));
        AssertRefused(bob.Run(static to => to.Get(Name)));
        AssertRefused(bob.Run(static to => to.Bind(Feed, Name, "")));
        AssertRefused(bob.Run(static to => to.Purge(Name)));
        AssertRefused(bob.Run(static to => to.DeleteQueue(Name)));
        AssertRefused(_users.As("bob", static to => to.Receive(Name, 1, 1000)));

        TestClient ann = _users.Connect("ann");
        ann.Consume(Name);
        Assert.Equal("reply", ann.Bodies);

        // Only the declarer's rights decide which exchanges may feed the queue.
        _users.Grant("bob", Exact(KeyspaceRight.ReadWrite, Name), Exact(KeyspaceRight.Read, Feed));
        AssertRefused(bob.Run(static to => to.Bind(Feed, Name, "")));
        Assert.Equal(Outcome.Done, bob.Run(static to => to.DeleteQueue(Name)).Outcome);
        Assert.Equal(Outcome.Done, ann.Run(static to => to.DeleteQueue(Name)).Outcome);
    }

    [Fact]
    public void The_rules_wait_for_their_feature_level()
    {
        _queues.Level = FeatureLevel.StandbyMembers;
        _users.Grant("ann", Exact(KeyspaceRight.Read, Feed));
        _users.Grant("bob", Exact(KeyspaceRight.Read, "other"));
        Subscribe("ann", Lasting);
        _users.Connect("bob").Consume(Name);

        _queues.Reopen();
        _queues.Level = FeatureLevel.Newest;
        AssertRefused(_users.As("ann", static to => to.Purge(Name)));
        Assert.Empty(QueueQueries.Consumers(_queues.Store));
    }

    [Fact]
    public void A_user_of_the_keyspace_needs_a_write_permission_to_reply()
    {
        _queues.Run(static to => to.DeclareQueue(Name, Lasting));
        _users.Apply(
            new KvCommand.UserAdd("root", "p"u8.ToArray(), true), new KvCommand.UserGrantRole("root", "root"),
            new KvCommand.UserAdd("ann", "p"u8.ToArray(), true), new KvCommand.RoleAdd("ann"),
            new KvCommand.UserGrantRole("ann", "ann"), Permit(KvPermissionType.Read, "//in"),
            new KvCommand.AuthEnable());
        AssertRefused(_users.As("ann", static to => Publish(to, "", Name, "reply")));
        _users.Apply(Permit(KvPermissionType.Write, "//out"));
        Assert.Equal(Outcome.Done, _users.As("ann", static to => Publish(to, "", Name, "reply")).Outcome);

        static KvCommand.RoleGrant Permit(KvPermissionType type, string key) =>
            new("ann", new(type, Encoding.UTF8.GetBytes(key), default));
    }

    private TestClient Subscribe(string user, Traits traits)
    {
        TestClient client = _users.Connect(user);
        Assert.Equal("", client.Run(to => to.DeclareQueue(Name, traits)).Text);
        Assert.Equal("", client.Run(static to => to.Bind(Feed, Name, "")).Text);
        return client;
    }
}
