using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;
using static Quorate.Amqp.Tests.TestUsers;

namespace Quorate.Amqp.Tests;

/// <summary>No name, header or standing route gives a tenant more than its grants.</summary>
public sealed class IndirectRightsTests
{
    private const string DeadLetters = "x-dead-letter-exchange";

    private static readonly KeyspaceGrant Own = Prefix("//own"), Foreign = Prefix("//foreign");
    private static readonly KeyspaceGrant Admin = new("amqp", KeyspaceRight.Admin, "");

    private readonly TestQueues _queues = new();
    private readonly TestUsers _users;

    public IndirectRightsTests() => _users = new(_queues);

    [Theory]
    [InlineData("shop/", "shop", "prod/q", true)]
    [InlineData("shop/", "shop/prod", "q", false)]
    [InlineData("shop/p", "shop/prod", "q", false)]
    [InlineData("shop/prod/", "shop/prod", "q", true)]
    [InlineData("shop/prod/", "shop", "prod/q", false)]
    [InlineData("shop/test/", "shop", "test/q", true)]
    [InlineData("//", "//x", "q", false)]
    [InlineData("/app/", "/app", "q", true)]
    [InlineData("gone/", "gone/prod", "q", false)]
    [InlineData("", "shop/prod", "q", true)]
    public void A_grant_belongs_to_one_virtual_host(string prefix, string host, string queue, bool isAllowed)
    {
        _queues.Level = FeatureLevel.FifthRelease - 1;
        foreach (string name in (string[])["shop", "shop/prod", host]) { _queues.Run(to => to.AddVirtualHost(name)); }
        _users.Grant("ann", Prefix(prefix));
        _users.As("ann", static to => to.OpenConnection(1, 1, "test"), host);

        _queues.Level = FeatureLevel.FifthRelease;
        var ann = new KvCaller(KvCredential.Certificate, "ann", 0);
        var batch = new BatchWriter(host, ann);
        batch.DeclareQueue(queue, Traits.Durable);
        _queues.Apply(batch.Finish().Span);
        Assert.Equal(isAllowed, QueueQueries.Queue(_queues.Store, host, queue) is not null);
        Assert.Equal(isAllowed, QueueQueries.Connections(_queues.Store).Any());
        Assert.Equal(isAllowed, QueueRights.Of(_queues.Store, ann, new()).MayRead(host, queue));
    }

    [Theory]
    [InlineData("shop/", "prod/q", Outcome.Done)]
    [InlineData("shop/prod/", "q", Outcome.Done)]
    [InlineData("shop/prod/", "prod/q", Outcome.Failed)]
    [InlineData("shop/prod/q", "prod/q", Outcome.Failed)]
    public void Virtual_hosts_can_nest_unless_a_grant_on_existing_names_would_move(
        string prefix, string queue, Outcome outcome)
    {
        _users.Grant("boss", Admin);
        Do("boss", static to => to.AddVirtualHost("shop/prod"));
        Do("boss", static to => to.AddVirtualHost("shop"));
        _users.As("boss", to => to.DeclareQueue(queue, Traits.Durable), "shop");
        Change(static to => to.DeleteVirtualHost("shop/prod"));
        Change(static to => to.AddVirtualHost("shop/prod"));

        void Change(Action<BatchWriter> change)
        {
            _users.Grant("ann", Prefix(prefix));
            Assert.Equal(outcome, _users.As("boss", change).Outcome);
            _users.Grant("ann");
            Do("boss", change);
        }
    }

    [Fact]
    public void Only_a_grant_on_all_names_covers_the_default_exchange()
    {
        _users.Grant("ann", Own, Exact(KeyspaceRight.ReadWrite, "//"));
        AssertRefused(_users.As("ann", static to => to.DeclareQueue("own", default, Table((DeadLetters, "")))));
        _users.Grant("ann", Prefix("//"));
        Do("ann", static to => to.DeclareQueue("own", default, Table((DeadLetters, ""))));
    }

    [Fact]
    public void A_published_history_of_deaths_steers_nothing()
    {
        _queues.Declare("own");
        _queues.Declare("foreign");
        string[] keys = ["forged"];
        FieldValue[] deaths = [FieldValue.Of(Table(("queue", "foreign"), ("exchange", "e"), ("routing-keys", keys)))];
        FieldTable headers = Table(("x-death", FieldValue.Of(deaths)), ("x-last-death-queue", "foreign"));
        _queues.Run(to => Publish(to, "", "own", "m", headers));
        _queues.Run(static to => to.Redrive("own"));
        _queues.Run(static to => to.StartMove("own"));
        Entry entry = Assert.Single(_queues.Entries("own"));
        Assert.Null(SqsMessage.Of(entry, _queues.MessageOf(entry)).Source);

        _queues.Run(static to => to.Redrive("own", "foreign"));
        Assert.Equal("own"u8, _queues.MessageOf(_queues.Entries("foreign")[0]).RoutingKey);
    }

    [Theory]
    [InlineData("own.alternate")]
    [InlineData("own.work")]
    public void Routing_keys_reach_no_foreign_queue_through_the_default_exchange(string exchange)
    {
        _queues.Declare("foreign");
        _queues.Declare("work", (DeadLetters, "amq.fanout"));
        _queues.Declare("retry", (DeadLetters, ""));
        _queues.Run(static to =>
        {
            to.DeclareExchange("own.alternate", "fanout", default, Table(("alternate-exchange", "")));
            to.DeclareExchange("own.work", "fanout", default);
            to.Bind("own.work", "work", "");
            to.Bind("amq.fanout", "retry", "");
        });
        _users.Grant("ann", Own);
        string[] keys = ["foreign"];
        AssertRefused(_users.As("ann", to => Publish(to, exchange, "foreign", "m")));
        AssertRefused(_users.As("ann", to => Publish(to, exchange, "", "m", Table(("CC", keys)))));
        AssertRefused(_users.As("ann", to => Publish(to, exchange, "", "m", Table(("BCC", keys)))));
        Do("ann", static to => Publish(to, "own.work", "work", "a"));
        Do("ann", static to => Publish(to, "own.work", "retry", "b"));
        Assert.Equal(("a b", ""), (_queues.Ready("work"), _queues.Ready("retry")));
    }

    [Theory]
    [InlineData("queue binding", "foreign", "own")]
    [InlineData("queue binding", "own", "foreign")]
    [InlineData("exchange binding", "foreign", "own")]
    [InlineData("exchange binding", "own", "foreign")]
    [InlineData("alternate", "foreign", "own")]
    [InlineData("alternate", "own", "foreign")]
    [InlineData("dead letters", "foreign", "own")]
    [InlineData("dead letters", "own", "foreign")]
    public void A_route_needs_its_rights_for_as_long_as_it_carries_messages(string kind, string source, string target)
    {
        _queues.Declare(target);
        _queues.Run(to => to.DeclareExchange(target, "fanout", default));
        _queues.Run(to => to.Bind(target, target, ""));
        _users.Grant("boss", Admin);
        _users.Grant("ann", Own, Foreign);
        Do("ann", SetUp);
        Send("granted");
        _users.Grant("ann", Own);
        _users.As("ann", SetUp);
        Send("revoked", isPaused: true);
        Assert.Equal(1, RouteRights.CountPaused(_queues.Store));

        _users.Grant("ann");
        _users.Grant("bob", Own, Foreign);
        Send("replaced");
        _users.Grant("eve", Own);
        _queues.Reopen();
        Send("leaked", isPaused: true);
        Do("bob", SetUp);
        Send("adopted");
        Assert.Equal(
            kind == "dead letters" ? "granted revoked replaced leaked adopted" : "granted replaced adopted",
            _queues.Ready(target));

        void SetUp(BatchWriter to)
        {
            to.DeclareExchange(
                source, "fanout", default, kind == "alternate" ? Table(("alternate-exchange", target)) : default);
            if (kind == "dead letters") { to.DeclareQueue(source, default, Table((DeadLetters, target))); }
            else if (kind != "alternate") { to.Bind(source, target, "", isToExchange: kind == "exchange binding"); }
        }

        void Send(string body, bool isPaused = false)
        {
            bool dies = kind == "dead letters";
            OpResult result =
                _users.As("boss", to => Publish(to, dies ? "" : source, source, body, expiration: dies ? "0" : null));
            _queues.Pass(DeadLetterLine.RetryMilliseconds);
            Assert.Equal(isPaused && !dies ? ReplyCode.PreconditionFailed : ReplyCode.None, result.Code);
            Assert.Equal(!isPaused, _queues.Ready(target).EndsWith(body, StringComparison.Ordinal));
        }
    }

    [Fact]
    public void A_message_that_misses_a_paused_binding_reaches_the_other_queues_and_is_not_confirmed()
    {
        _queues.Declare("own");
        _queues.Declare("other");
        _queues.Run(static to => to.DeclareExchange("foreign", "fanout", default));
        _queues.Run(static to => to.Bind("foreign", "other", ""));
        _users.Grant("boss", Admin);
        _users.Grant("producer", Foreign);
        _users.Grant("ann", Own, Foreign);
        Do("ann", static to => to.Bind("foreign", "own", ""));
        _users.Grant("ann", Own);
        Assert.Equal(
            Outcome.Rejected, _users.As("producer", static to => Publish(to, "foreign", "", "revoked")).Outcome);
        _users.Grant("ann");
        Assert.Equal(
            Outcome.Rejected, _users.As("producer", static to => Publish(to, "foreign", "", "deleted")).Outcome);
        Do("boss", static to => to.Bind("foreign", "own", "another key"));
        Do("producer", static to => Publish(to, "foreign", "", "bound"));
        Assert.Equal(("bound", "revoked deleted bound"), (_queues.Ready("own"), _queues.Ready("other")));
    }

    [Fact]
    public void Dead_letters_and_delayed_messages_wait_for_a_paused_binding()
    {
        _queues.Declare("own");
        _queues.Declare("work", (DeadLetters, "foreign"), ("x-message-ttl", 10), ("x-expires", 100));
        _queues.Run(
            static to => to.DeclareExchange("foreign", Exchange.Delayed, default, Table(("x-delayed-type", "fanout"))));
        _queues.Send("work", "dead");
        _queues.Run(static to => Publish(to, "foreign", "", "delayed", Table(("x-delay", 10))));
        _users.Grant("ann", Own, Foreign);
        Do("ann", static to => to.Bind("foreign", "own", ""));
        _users.Grant("ann", Own);
        _queues.Pass(40_000);
        _queues.Reopen();
        Assert.Equal("", _queues.Ready("own"));
        _users.Grant("ann", Own, Foreign);
        _queues.Pass(1000);
        _queues.Pass(30_000);
        Assert.Equal("dead delayed", _queues.Ready("own"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_purge_drops_dead_letters_that_wait_at_a_paused_route(bool isBinding)
    {
        _queues.Declare("own");
        _users.Grant("boss", Admin);
        _users.Grant("ann", Own, Foreign);
        string exchange = isBinding ? "foreign" : "own";
        Do("ann", to => to.DeclareExchange(exchange, "fanout", default));
        Do("ann", to => to.Bind(exchange, "own", ""));
        Do("ann", to => to.DeclareQueue("foreign", Traits.AutoDelete, Table((DeadLetters, exchange))));
        _users.Grant("bob", Foreign);
        _users.Grant("ann", Own);
        Kill("purged");
        Assert.Contains("paused route", _users.As("boss", Delete).Text, StringComparison.Ordinal);
        Assert.Equal(1, _users.As("boss", static to => to.Purge("foreign")).Numbers[0]);
        Kill("kept");
        _users.Connect("bob").Consume("foreign");
        _users.Grant("bob"); // The last consumer goes.
        _queues.Pass(DeadLetterLine.RetryMilliseconds);
        _users.Grant("ann", Own, Foreign);
        _queues.Pass(DeadLetterLine.RetryMilliseconds);
        Assert.Equal("kept", _queues.Ready("own"));
        Do("boss", Delete);

        static void Delete(BatchWriter to) => to.DeleteQueue("foreign");

        void Kill(string body)
        {
            Do("boss", to => Publish(to, "", "foreign", body, expiration: "0"));
            _queues.Pass(DeadLetterLine.RetryMilliseconds);
        }
    }

    [Fact]
    public void Routes_of_an_earlier_release_pause_when_a_possible_author_would_gain_by_them()
    {
        _queues.Level = FeatureLevel.FifthRelease - 1;
        _users.Grant("ann", Own, Foreign);
        _users.Grant("bob", Own, Foreign);
        _users.Grant("worker", Own);
        Do("ann", static to =>
        {
            to.DeclareExchange("foreign", "fanout", default, Table(("alternate-exchange", "own")));
            to.DeclareQueue("foreign", default, Table((DeadLetters, "own")));
            to.DeclareQueue("own", default);
            to.Bind("foreign", "own", "");
        });
        _queues.Level = FeatureLevel.FifthRelease;
        _users.Grant("bob");
        Assert.Equal(0, RouteRights.CountPaused(_queues.Store));
        _users.Grant("ann", Own);
        Assert.Equal(3, RouteRights.CountPaused(_queues.Store));
        _users.Grant("ann", Own, Foreign);
        Assert.Equal(0, RouteRights.CountPaused(_queues.Store));
    }

    [Fact]
    public void A_route_from_before_the_login_follows_the_keyspaces_own_roles()
    {
        _queues.Declare("q");
        _queues.Run(static to => to.Bind("amq.fanout", "q", ""));
        AddOwnUser(KvPermissionType.ReadWrite);
        byte[] source = "//amq.fanout"u8.ToArray();
        _users.Apply(
            new KvCommand.RoleGrant("ann", new(KvPermissionType.Read, source, default)),
            new KvCommand.RoleGrant("ann", new(KvPermissionType.Write, source, default)));
        Assert.Equal(1, RouteRights.CountPaused(_queues.Store));
    }

    [Fact]
    public void A_move_task_ends_with_the_rights_of_its_user()
    {
        _queues.Declare("own");
        _queues.Declare("foreign");
        _queues.Send("foreign", "a", "b");
        _users.Grant("ann", Own, Foreign);
        Do("ann", static to => to.StartMove("foreign", "own", rate: 1));
        _users.Grant("ann", Own);
        _queues.Pass(5000);
        Assert.Equal(("a", "b"), (_queues.Ready("own"), _queues.Ready("foreign")));
    }

    [Fact]
    public void A_timer_delivers_nothing_to_a_deleted_user_of_the_keyspace()
    {
        _queues.Declare("q");
        _queues.Send("q", "m");
        _queues.Run(static to => to.Receive("q", 1, 1000));
        AddOwnUser(KvPermissionType.Read);
        _users.Connect("ann").Consume("q");
        _users.Apply(new KvCommand.UserDelete("ann"));
        _queues.RenewsLeases = false;
        _queues.Pass(1000);
        Assert.Equal("m", _queues.Ready("q"));
    }

    [Fact]
    public void A_user_of_the_keyspace_cannot_divert_what_it_may_not_read()
    {
        AddOwnUser(KvPermissionType.Write);
        AssertRefused(_users.As("ann", static to => to.DeclareQueue("q", default, Table((DeadLetters, "q")))));
    }

    [Fact]
    public void A_long_poll_is_refused_as_soon_as_its_right_ends()
    {
        using var door = new TestDoor();
        door.Change(static queues => queues.Declare("q"));
        using ITimer revocation = door.CreateTimer(
            _ => door.Change(static queues => new TestUsers(queues).Grant("boss", Admin)),
            null, TimeSpan.FromSeconds(1), Timeout.InfiniteTimeSpan);
        (int status, _) = HttpCall.Send(
            door, "POST /", "{'QueueUrl':'q','WaitTimeSeconds':20}",
            "X-Amz-Target: AmazonSQS.ReceiveMessage\r\nContent-Type: application/x-amz-json-1.0\r\n");
        Assert.Equal((403, 2000), (status, door.Queues.Clock));
    }

    private static KeyspaceGrant Prefix(string prefix) => new("amqp", KeyspaceRight.ReadWrite, prefix);

    private void Do(string user, Action<BatchWriter> add) => Assert.Equal("", _users.As(user, add).Text);

    private void AddOwnUser(KvPermissionType right) => _users.Apply(
        new KvCommand.UserAdd("root", "p"u8.ToArray(), true), new KvCommand.UserGrantRole("root", "root"),
        new KvCommand.UserAdd("ann", "p"u8.ToArray(), true), new KvCommand.RoleAdd("ann"),
        new KvCommand.UserGrantRole("ann", "ann"),
        new KvCommand.RoleGrant("ann", new(right, "//q"u8.ToArray(), default)),
        new KvCommand.AuthEnable());
}
