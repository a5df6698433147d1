using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Commands are judged by who sends them, where they are applied.</summary>
public sealed class AccessTests
{
    private readonly StreamsHarness _streams = new();

    public AccessTests()
    {
        _streams.Create("orders");
        foreach (string name in new[] { "root", "alice" }) { Do(new KvCommand.UserAdd(name, "p"u8.ToArray(), HasPassword: true)); }
        Do(new KvCommand.UserGrantRole("root", "root"));
        Do(new KvCommand.AuthEnable());
    }

    [Fact]
    public void A_restore_keeps_only_the_ACLs_that_deny()
    {
        var allow = new Acl(
            AclResource.Topic, AclPattern.Literal, "orders", "User:alice", "*", AclOperation.Read, AclPermission.Allow);
        Acl deny = allow with { Permission = AclPermission.Deny };
        foreach (Acl acl in (Acl[])[allow, deny])
        {
            KafkaKind.Machine.AccessRows.Put(StreamRows.AclRow(acl), [], RestoredLogin.Closed, _streams.Store);
        }

        Assert.Equal([deny], AccessQueries.Acls(_streams.Store));
    }

    // Goal: a door that has not heard of users yet lets nothing through, and can tell by the reply.
    [Fact]
    public void A_command_without_a_sender_is_not_done()
    {
        Assert.Empty(_streams.Do(static to => DeleteTopic.Write(to, "orders")));
        Assert.NotNull(StreamQueries.FindTopic(_streams.Store, "orders"));
    }

    [Theory]
    [InlineData("alice", StreamError.TopicAuthorizationFailed)]
    [InlineData("root", StreamError.None)]
    [InlineData("nobody", StreamError.IllegalSaslState)]
    public void A_command_does_what_its_sender_may(string user, StreamError expected)
    {
        Assert.Equal(expected, Send(user, static to => DeleteTopic.Write(to, "orders")).Error);
        Assert.Equal(expected != StreamError.None, StreamQueries.FindTopic(_streams.Store, "orders") is not null);
    }

    // Goal: rights, urgency and the reply are those of the inner command, and a sender does not hide the order.
    [Fact]
    public void An_ordered_command_is_judged_as_its_inner_command()
    {
        Assert.Equal(StreamError.TopicAuthorizationFailed, Send("alice", Delete).Error);
        Assert.Equal(2, Send("root", Delete).Reply.Length);
        Assert.Null(StreamQueries.FindTopic(_streams.Store, "orders"));

        var ordered = new ByteWriter();
        Delete(ordered);
        var sent = new ByteWriter();
        SentCommand.Write(sent, StreamCaller.Node, ordered.Written);
        Assert.Equal(CommandUrgency.FreesSpace, _streams.Machine.UrgencyOf(sent.Written));
        Assert.False(_streams.Machine.AreDependenciesMet(sent.Written, new LaggingShards()));

        static void Delete(ByteWriter to)
        {
            OrderedCommand.Begin(to, [(new ShardId(3), new LogIndex(7))]);
            DeleteTopic.Write(to, "orders");
        }
    }

    // Goal: what an ACL allows is allowed, with what that implies; what one forbids is forbidden whatever others say; others are not meant.
    [Theory]
    [InlineData(AclPattern.Literal, "orders", AclOperation.Write, "10.0.0.1", null, true)]
    [InlineData(AclPattern.Literal, "*", AclOperation.All, "*", null, true)]
    [InlineData(AclPattern.Prefixed, "ord", AclOperation.Write, "*", null, true)]
    [InlineData(AclPattern.Literal, "ord", AclOperation.Write, "*", null, false)]
    [InlineData(AclPattern.Literal, "orders", AclOperation.Read, "*", null, false)]
    [InlineData(AclPattern.Literal, "orders", AclOperation.Write, "10.0.0.2", null, false)]
    [InlineData(AclPattern.Literal, "orders", AclOperation.Write, "*", AclOperation.Read, true)]
    [InlineData(AclPattern.Literal, "orders", AclOperation.Write, "*", AclOperation.All, false)]
    [InlineData(AclPattern.Literal, "orders", AclOperation.Write, "*", AclOperation.Write, false)]
    public void ACLs_allow_and_forbid(AclPattern pattern, string name, AclOperation allowed, string host, AclOperation? denied, bool mayWrite)
    {
        var acl = new Acl(AclResource.Topic, pattern, name, "User:alice", host, allowed, AclPermission.Allow);
        Acl[] acls = denied is { } operation ? [acl, acl with { Principal = Acl.Everybody, Operation = operation, Permission = AclPermission.Deny }] : [acl];
        Assert.Equal(StreamError.None, Send("root", to => CreateAcls.Write(to, acls)).Error);
        Assert.Equal(mayWrite ? StreamError.None : StreamError.TopicAuthorizationFailed, Append("alice"));
        _streams.Restart();
        Assert.Equal(mayWrite ? StreamError.None : StreamError.TopicAuthorizationFailed, Append("alice"));
    }

    [Fact]
    public void Permissions_of_roles_are_for_names_of_resources()
    {
        Do(new KvCommand.RoleAdd("writer"));
        Do(new KvCommand.RoleGrant("writer", new KvPermission(KvPermissionType.Write, "topic/"u8.ToArray(), "topic0"u8.ToArray())));
        Assert.Equal(StreamError.TopicAuthorizationFailed, Append("alice"));
        Do(new KvCommand.UserGrantRole("alice", "writer"));
        Assert.Equal(StreamError.None, Append("alice"));
        Assert.Equal(StreamError.GroupAuthorizationFailed, Send("alice", static to => DeleteGroup.Write(to, "g")).Error);
        Do(new KvCommand.UserRevokeRole("alice", "writer"));
        Assert.Equal(StreamError.TopicAuthorizationFailed, Append("alice"));
    }

    [Fact]
    public void Another_password_needs_another_login()
    {
        var caller = new StreamCaller("root", AuthQueries.User(_streams.Store, "root")!.PasswordRevision, "");
        Assert.Equal(StreamError.None, Send(caller, NewProducer.Write).Error);
        Do(new KvCommand.UserSetPassword("root", "other"u8.ToArray()));
        Assert.Equal(StreamError.IllegalSaslState, Send(caller, NewProducer.Write).Error);
        Assert.Equal(StreamError.None, Send(caller with { Password = StreamCaller.Certificate }, NewProducer.Write).Error);
    }

    [Fact]
    public void A_mechanism_has_a_password_of_its_own()
    {
        var secret = new ScramSecret(ScramMechanism.Sha256, 4096, "salt"u8.ToArray(), "stored"u8.ToArray(), "server"u8.ToArray());
        Assert.Equal(StreamError.None, SetScram("bob", ScramMechanism.Sha256, secret));
        Assert.Equal(StreamError.None, SetScram("bob", ScramMechanism.Sha512, secret with { Mechanism = ScramMechanism.Sha512 }));
        Assert.Equal(StreamError.None, SetScram("bob", ScramMechanism.Sha256, null));
        Assert.Equal(StreamError.ResourceNotFound, SetScram("bob", ScramMechanism.Sha256, null));
        Assert.Equal([ScramMechanism.Sha512], ScramSecret.ReadAll(AuthQueries.User(_streams.Store, "bob")!.Password.Span).Select(static one => one.Mechanism));
    }

    private StreamError SetScram(string user, ScramMechanism mechanism, ScramSecret? secret) =>
        CreateTopic.ReadReply(Send("root", to => ChangeScram.Write(to, user, mechanism, secret)).Reply.Span);

    private StreamError Append(string user)
    {
        (StreamError error, ReadOnlyMemory<byte> reply) = Send(user, static to =>
        {
            Produce.Begin(to);
            Produce.Add(to, Encoding.ASCII.GetBytes("orders"), 0, StreamsHarness.Batch("x"));
        });
        Assert.Equal(StreamError.None, error);
        var reader = new ByteReader(reply.Span);
        return Produce.ReadReply(ref reader).Error;
    }

    private (StreamError Error, ReadOnlyMemory<byte> Reply) Send(string user, Action<ByteWriter> write) =>
        Send(new StreamCaller(user, AuthQueries.User(_streams.Store, user)?.PasswordRevision ?? 0, "10.0.0.1"), write);

    private (StreamError Error, ReadOnlyMemory<byte> Reply) Send(StreamCaller caller, Action<ByteWriter> write) => SentCommand.ReadReply(_streams.Do(to =>
    {
        var command = new ByteWriter();
        write(command);
        SentCommand.Write(to, caller, command.Written);
    }));

    private void Do(KvCommand command) => _streams.Do(to =>
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        KvCommand.EncodeFrom(to, KvCaller.Member, bytes.Written);
    });

    private sealed class LaggingShards : IStandbyShards
    {
        public bool IsSatisfied(ShardId shard, ShardDependency dependency) => false;
    }
}
