using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>What the failure of a member does to the queues of its clients.</summary>
public sealed class MemberFailureTests
{
    private readonly TestQueues _queues = new() { RenewsLeases = false };

    [Theory]
    [InlineData(true, Traits.Durable, true)]
    [InlineData(true, Traits.None, false)]
    [InlineData(false, Traits.Durable, false)]
    public void A_member_that_stops_leaves_a_durable_auto_delete_queue(bool stops, Traits traits, bool stays)
    {
        using var door = new TestDoor();
        using var stop = new CancellationTokenSource();
        door.Queues.Run(batch => batch.DeclareQueue("q", Traits.AutoDelete | traits));
        door.Queues.Send("q", "held");
        var client = WireClient.Open(door, stops: stop.Token);
        client.Consume("q").Flush();
        if (stops) { stop.Cancel(); }
        else { client.HangUp(); }
        door.Run(100);
        Assert.Equal(
            stays ? ["held"] : [], QueueQueries.QueueNames(door.Queues.Store, "/").Select(door.Queues.Ready));
    }

    [Fact]
    public void A_suspended_lease_gets_no_message_until_its_member_has_seen_the_last_suspension()
    {
        _queues.Declare("q");
        (TestClient lost, TestClient alive) = (_queues.Connect(member: 1), _queues.Connect(member: 2));
        lost.Consume("q");
        alive.Consume("q", prefetch: 2);
        (long earlier, long last) = (Suspend(lost), Suspend(lost));
        _queues.Reopen();
        _queues.Run(batch => batch.RenewLease(lost.Lease, 0, earlier));
        _queues.Send("q", "1", "2", "3");
        Assert.Equal(("", "1 2"), (lost.Bodies, alive.Bodies));
        _queues.Run(batch => batch.RenewLease(lost.Lease, 0, last));
        Assert.Equal("3", lost.Bodies);
    }

    [Theory]
    [InlineData("crash", FeatureLevel.FifthRelease, "durable", true)]
    [InlineData("restart", FeatureLevel.FifthRelease, "durable", true)]
    [InlineData("close", FeatureLevel.FifthRelease, "", false)]
    [InlineData("crash", FeatureLevel.FifthRelease - 1, "", false)]
    public void A_durable_auto_delete_queue_survives_a_crash(string end, int level, string left, bool hasExchange)
    {
        _queues.Level = level;
        TestClient client = _queues.Connect();
        client.Run(static batch =>
        {
            batch.DeclareQueue("durable", Traits.Durable | Traits.AutoDelete);
            batch.DeclareQueue("transient", Traits.AutoDelete);
            batch.DeclareQueue("own", Traits.Durable | Traits.Exclusive);
            batch.DeclareExchange("x", "fanout", Traits.Durable | Traits.AutoDelete);
            batch.Bind("x", "durable", "");
            batch.Consume(1, "a", "durable");
            batch.Consume(2, "b", "transient");
        });
        if (end == "crash") { _queues.Pass(QueueLimits.LeaseMilliseconds); }
        else if (end == "restart") { _queues.Connect(token: 2); }
        else { client.Run(static batch => batch.CloseConnection()); }
        Assert.Equal(left, string.Join(' ', QueueQueries.Queues(_queues.Store, "/").Select(static one => one.Name)));
        Assert.Equal(hasExchange, QueueQueries.Exchanges(_queues.Store, "/").Any(static one => one.Name == "x"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_standby_consumer_takes_over_unless_it_would_pass_a_message(bool isHeld)
    {
        _queues.Declare("q", ("x-single-active-consumer", true));
        (TestClient lost, TestClient standby) = (_queues.Connect(member: 1), _queues.Connect(member: 2));
        lost.Consume("q");
        standby.Consume("q");
        if (isHeld) { _queues.Send("q", "0"); }
        long suspension = Suspend(lost);
        _queues.Send("q", "1");
        _queues.Reopen();
        _queues.Run(batch => batch.RenewLease(lost.Lease, 0, suspension));
        _queues.Send("q", "2");
        Assert.Equal(isHeld ? ("0 1 2", "") : ("", "1 2"), (lost.Bodies, standby.Bodies));
    }

    [Theory]
    [InlineData("classic", 0)]
    [InlineData("quorum", 5)]
    public void A_single_consumer_that_connects_again_does_not_wait_for_its_old_lease(string type, int priority)
    {
        _queues.Declare("q", ("x-single-active-consumer", true), ("x-queue-type", type));
        TestClient lost = _queues.Connect(member: 1);
        lost.Run(batch => batch.Consume(1, "", "q", arguments: TestQueues.Table(("x-priority", priority))));
        Suspend(lost);
        _queues.Send("q", "1");
        TestClient again = _queues.Connect(member: 2);
        again.Consume("q");
        Assert.Equal("1", again.Bodies);
    }

    [Fact]
    public void A_successor_stays_active_when_the_consumer_that_it_has_passed_resumes()
    {
        _queues.Declare("q", ("x-single-active-consumer", true), ("x-queue-type", "quorum"));
        (TestClient lost, TestClient standby) = (_queues.Connect(member: 1), _queues.Connect(member: 2));
        lost.Consume("q");
        standby.Consume("q");
        _queues.Send("q", "0");
        long suspension = Suspend(lost);
        lost.SettleAll(Settlement.Acknowledge);
        _queues.Send("q", "1");
        _queues.Reopen();
        _queues.Run(batch => batch.RenewLease(lost.Lease, 0, suspension));
        _queues.Send("q", "2");
        Assert.Equal(("", "1 2"), (lost.Bodies, standby.Bodies));
    }

    [Fact]
    public void A_standby_consumer_takes_over_if_only_its_own_suspension_ends()
    {
        _queues.Declare("q", ("x-single-active-consumer", true));
        (TestClient lost, TestClient standby) = (_queues.Connect(member: 1), _queues.Connect(member: 3));
        lost.Consume("q");
        standby.Consume("q");
        long suspension = Suspend(standby);
        _queues.Send("q", "1");
        _queues.Run(batch => batch.RenewLease(standby.Lease, 0, suspension));
        Assert.Equal("1", standby.Bodies);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, false, "new")]
    [InlineData(FeatureLevel.FifthRelease, true, "due")]
    [InlineData(FeatureLevel.FifthRelease - 1, false, "")]
    public void A_consumer_from_a_backup_gets_no_message(int level, bool isTimerFirst, string ready)
    {
        _queues.Level = level;
        _queues.Declare("q");
        _queues.Declare(
            "wait", ("x-message-ttl", 9), ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "q"));
        _queues.Send("wait", "due");
        _queues.Connect().Consume("q");
        _queues.Store.AdmitsHostKeys = true;
        new HistoryEpoch(_queues.Now.ToUnixTimeMilliseconds()).Write(_queues.Store);
        _queues.Reopen();
        if (isTimerFirst) { _queues.Pass(9); }
        else { _queues.Send("q", "new"); }
        Assert.Equal(ready, _queues.Ready("q"));
    }

    [Fact]
    public void A_member_does_not_renew_its_own_lease_from_a_backup()
    {
        using var door = new TestDoor();
        WireClient.Open(door);
        long restored = Assert.Single(QueueQueries.Connections(door.Queues.Store)).Id;
        door.Keyspaces = new(new ShardId(9), [new("amqp", new ShardId(8), AmqpKind.Machine.Id, [], QuotaBytes: 0)]);
        WireClient.Open(door);
        Assert.NotEqual(restored, Assert.Single(QueueQueries.Connections(door.Queues.Store)).Id);
    }

    private long Suspend(TestClient client)
    {
        _queues.Run(static batch => batch.SuspendLeases(2));
        return QueueQueries.Lease(_queues.Store, client.Lease)!.Suspension;
    }
}
