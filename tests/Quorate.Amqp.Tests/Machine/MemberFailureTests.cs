using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>What the failure of a member does to the queues of its clients.</summary>
public sealed class MemberFailureTests
{
    private readonly TestQueues _queues = new() { RenewsLeases = false };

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

    private long Suspend(TestClient client)
    {
        _queues.Run(static batch => batch.SuspendLeases(2));
        return QueueQueries.Lease(_queues.Store, client.Lease)!.Suspension;
    }
}
