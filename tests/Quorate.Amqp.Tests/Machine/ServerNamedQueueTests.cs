using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

/// <summary>The rights on server-named queues. Each user has one role, of the same name.</summary>
public sealed class ServerNamedQueueTests
{
    private const string Name = "amq.gen-1";
    private const string Feed = "amq.fanout";
    private const Traits Lasting = Traits.ServerNamed | Traits.Durable;
    private const Traits Exclusive = Traits.ServerNamed | Traits.Exclusive;

    private readonly TestQueues _queues = new();
    private readonly Dictionary<string, KeyspaceGrant[]> _grants = [];

    [Theory]
    [InlineData(Lasting)]
    [InlineData(Exclusive)]
    public void A_revocation_removes_the_binding_and_cancels_the_consumer(Traits traits)
    {
        Grant("ann", Exact(KeyspaceRight.Read, Feed), Exact(KeyspaceRight.Write, "other"));
        TestClient ann = Subscribe("ann", traits);
        ann.Consume(Name);
        Grant("bob", Exact(KeyspaceRight.Write, Feed));
        Assert.Equal(Outcome.Done, As("bob", static to => Publish(to, Feed, "", "before")).Outcome);

        _queues.Reopen();
        Grant("ann", Exact(KeyspaceRight.Write, "other"));
        Assert.Empty(QueueQueries.Consumers(_queues.Store));
        Assert.Equal(Outcome.Unroutable, As("bob", static to => Publish(to, Feed, "", "after")).Outcome);
        Assert.Equal("before", ann.Bodies);
    }

    [Fact]
    public void A_revocation_applies_while_no_client_is_connected()
    {
        Grant("bob", Exact(KeyspaceRight.Write, Feed));
        Grant("ann", Exact(KeyspaceRight.Read, Feed), Exact(KeyspaceRight.Manage, "other"));
        Subscribe("ann", Lasting).Run(static to => to.CloseConnection());
        Grant("ann", Exact(KeyspaceRight.Manage, "other"));
        Assert.Equal(Outcome.Unroutable, As("bob", static to => Publish(to, Feed, "", "after")).Outcome);
    }

    [Fact]
    public void A_reader_can_subscribe_but_cannot_store_messages()
    {
        Grant("ann", Exact(KeyspaceRight.Read, Feed), Exact(KeyspaceRight.Write, "elsewhere/jobs"));
        TestClient ann = Subscribe("ann", Exclusive);
        ann.Consume(Name);
        AssertRefused(ann.Run(static to => Publish(to, "", Name, "own")));
        AssertRefused(ann.Run(static to => to.DeclareQueue("amq.gen-2", Lasting)));
        AssertRefused(ann.Run(static to => to.DeclareQueue("amq.gen-2", Traits.ServerNamed | Traits.AutoDelete)));
    }

    [Fact]
    public void Another_user_can_only_reply_unless_a_grant_covers_the_name()
    {
        Grant("ann", Exact(KeyspaceRight.Write, "requests"));
        Grant("bob", Exact(KeyspaceRight.ReadWrite, "requests"), Exact(KeyspaceRight.Read, Feed));
        Assert.Equal("", As("ann", static to => to.DeclareQueue(Name, Lasting)).Text);
        _queues.Reopen();
        TestClient bob = Connect("bob");
        Assert.Equal(Outcome.Done, bob.Run(static to => to.CheckQueue(Name)).Outcome);
        Assert.Equal(Outcome.Done, bob.Run(static to => Publish(to, "", Name, "reply")).Outcome);
        AssertRefused(bob.Run(static to => to.Consume(1, "tag", Name)));
        AssertRefused(bob.Run(static to => to.Get(Name)));
        AssertRefused(bob.Run(static to => to.Bind(Feed, Name, "")));
        AssertRefused(bob.Run(static to => to.Purge(Name)));
        AssertRefused(bob.Run(static to => to.DeleteQueue(Name)));
        AssertRefused(As("bob", static to => to.Receive(Name, 1, 1000)));

        TestClient ann = Connect("ann");
        ann.Consume(Name);
        Assert.Equal("reply", ann.Bodies);

        // Only the declarer's rights decide which exchanges may feed the queue.
        Grant("bob", Exact(KeyspaceRight.ReadWrite, Name), Exact(KeyspaceRight.Read, Feed));
        AssertRefused(bob.Run(static to => to.Bind(Feed, Name, "")));
        Assert.Equal(Outcome.Done, bob.Run(static to => to.DeleteQueue(Name)).Outcome);
        Assert.Equal(Outcome.Done, ann.Run(static to => to.DeleteQueue(Name)).Outcome);
    }

    [Fact]
    public void The_rules_wait_for_their_feature_level()
    {
        _queues.Level = FeatureLevel.StandbyMembers;
        Grant("ann", Exact(KeyspaceRight.Read, Feed));
        Grant("bob", Exact(KeyspaceRight.Read, "other"));
        Subscribe("ann", Lasting);
        Connect("bob").Consume(Name);

        _queues.Reopen();
        _queues.Level = FeatureLevel.Newest;
        AssertRefused(As("ann", static to => to.Purge(Name)));
        Assert.Empty(QueueQueries.Consumers(_queues.Store));
    }

    [Fact]
    public void A_user_of_the_keyspace_needs_a_write_permission_to_reply()
    {
        _queues.Run(static to => to.DeclareQueue(Name, Lasting));
        Apply(
            new KvCommand.UserAdd("root", "p"u8.ToArray(), true), new KvCommand.UserGrantRole("root", "root"),
            new KvCommand.UserAdd("ann", "p"u8.ToArray(), true), new KvCommand.RoleAdd("ann"),
            new KvCommand.UserGrantRole("ann", "ann"), Permit(KvPermissionType.Read, "//in"),
            new KvCommand.AuthEnable());
        AssertRefused(As("ann", static to => Publish(to, "", Name, "reply")));
        Apply(Permit(KvPermissionType.Write, "//out"));
        Assert.Equal(Outcome.Done, As("ann", static to => Publish(to, "", Name, "reply")).Outcome);

        static KvCommand.RoleGrant Permit(KvPermissionType type, string key) =>
            new("ann", new(type, Encoding.UTF8.GetBytes(key), default));
    }

    private static KeyspaceGrant Exact(KeyspaceRight right, string name) => new("amqp", right, name) { IsExact = true };

    private static void AssertRefused(OpResult result) => Assert.Equal(ReplyCode.AccessRefused, result.Code);

    // Replaces the grants of a user of the cluster.
    private void Grant(string user, params KeyspaceGrant[] grants)
    {
        _grants[user] = grants;
        AccessMark last = _queues.Machine.Access;
        Apply(new KvCommand.UsersCopy(
            new(last.Sequence + 1, last.Sequence + 1, IsLocked: true), last.Digest, ulong.MaxValue,
            [.. _grants.Keys.Select(static name => new CopiedUser(name, "p"u8.ToArray(), default, [name]))],
            [.. _grants.Select(static one => new CopiedRole(one.Key, [.. one.Value]))]));
    }

    private void Apply(params KvCommand[] commands)
    {
        foreach (KvCommand command in commands)
        {
            (var bytes, var sent) = (new ByteWriter(), new ByteWriter());
            command.Encode(bytes);
            KvCommand.EncodeFrom(sent, KvCaller.Member, bytes.Written);
            _queues.Apply(sent.Written);
        }
    }

    private OpResult As(string user, Action<BatchWriter> add)
    {
        var batch = new BatchWriter("/", new KvCaller(KvCredential.Certificate, user, 0));
        add(batch);
        return _queues.Results(batch.Finish())[^1];
    }

    private TestClient Connect(string user)
    {
        OpResult opened = As(user, static to => to.OpenConnection(1, 1, "test"));
        return new(_queues, opened.Numbers[0], opened.Numbers[1]);
    }

    private TestClient Subscribe(string user, Traits traits)
    {
        TestClient client = Connect(user);
        Assert.Equal("", client.Run(to => to.DeclareQueue(Name, traits)).Text);
        Assert.Equal("", client.Run(static to => to.Bind(Feed, Name, "")).Text);
        return client;
    }
}
