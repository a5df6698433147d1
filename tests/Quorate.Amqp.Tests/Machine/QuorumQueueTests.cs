using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

public sealed class QuorumQueueTests
{
    private static readonly (string, object) Quorum = ("x-queue-type", "quorum");
    private static readonly (string, object) AtLeastOnce = ("x-dead-letter-strategy", "at-least-once");
    private static readonly (string, object) Rejects = ("x-overflow", "reject-publish");
    private static readonly (string, object)[] ToDead =
        [Quorum, ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "dead")];

    private readonly TestQueues _queues = new();
    private readonly TestClient _client;

    public QuorumQueueTests() => _client = _queues.Connect();

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, "good", "poison")]
    [InlineData(FeatureLevel.FifthRelease - 1, "poison", "")]
    public void A_new_queue_delivers_a_message_21_times(int level, string held, string dead)
    {
        _queues.Level = level;
        _queues.Declare("q", ToDead);
        _queues.Level = FeatureLevel.Newest;
        _queues.Declare("q", ToDead);
        _queues.Declare("dead");
        _queues.Send("q", "poison", "good");
        _client.Consume("q", prefetch: 1);
        for (int i = 0; i < 21; i++)
        {
            Assert.Equal("poison", _client.Bodies);
            _client.SettleAll(Settlement.Requeue);
        }

        Assert.Equal((held, dead), (_client.Bodies, _queues.Ready("dead")));
    }

    [Fact]
    public void The_default_limit_drops_no_received_message_and_its_last_receipt_counts()
    {
        _queues.Declare("q", Quorum);
        _queues.Send("q", "m");
        Receipt last = default;
        for (int i = 0; i < 30; i++)
        {
            last = ReceiptOperations.Received(_queues.Run(static batch => batch.Receive("q", 1, 300)))[0].Receipt;
            _queues.Pass(300);
        }

        Assert.Equal(Outcome.Done, _queues.Run(batch => batch.DeleteReceived("q", last)).Outcome);
    }

    [Theory]
    [InlineData(5, "b a urgent c")]
    [InlineData(-1, "urgent c b a")]
    public void A_requeued_message_goes_to_the_front_only_with_a_limit_and_keeps_its_ttl(int limit, string order)
    {
        _queues.Declare("q", Quorum, ("x-delivery-limit", limit), ("x-message-ttl", 100));
        _queues.Send("q", "a", "b", "c");
        (long first, long second) = (Get().Numbers[0], Get().Numbers[0]);
        _queues.Run(static batch => Publish(batch, "", "q", "urgent", priority: 9));
        _client.Run(batch => batch.Settle(Settlement.Requeue, second, first));
        Assert.Equal(order, _queues.Ready("q"));
        _queues.Pass(100);
        Assert.Equal("", _queues.Ready("q"));
    }

    [Theory]
    [InlineData("0 4 1 5 9 6 7 8", "5 9 0 6 7 4 8 1")]
    [InlineData("5 6 7 8 0", "5 6 7 8 0")]
    public void Two_high_priorities_go_for_each_older_normal_one(string published, string delivered)
    {
        _queues.Declare("q", Quorum);
        foreach (string body in published.Split(' '))
        {
            _queues.Run(batch => Publish(batch, "", "q", body, priority: (byte)(body[0] - '0')));
        }

        _client.Consume("q");
        Assert.Equal(delivered, _client.Bodies);
    }

    [Fact]
    public void A_higher_priority_becomes_the_single_consumer_once_the_active_one_holds_nothing()
    {
        _queues.Declare("q", Quorum, ("x-single-active-consumer", true));
        _client.Consume("q");
        _queues.Send("q", "a");
        TestClient other = _queues.Connect();
        other.Run(static batch => batch.Consume(1, "", "q", arguments: Table(("x-priority", 1))));
        _queues.Send("q", "b");
        Assert.Equal((ReplyCode.ResourceLocked, "a", ""), (Get().Code, _client.Bodies, other.Bodies));
        _client.SettleAll(Settlement.Acknowledge);
        Assert.Equal(("", "b"), (_client.Bodies, other.Bodies));
    }

    [Fact]
    public void A_delivery_times_out_after_30_minutes()
    {
        long Timeout() => Assert.Single(QueueQueries.News(_queues.Store, _client.Lease, 0)).Timeout;

        _queues.Declare("q", Quorum);
        _client.Consume("q", prefetch: 1);
        _queues.Send("q", "a", "b");
        _queues.Pass(5000);
        _client.SettleAll(Settlement.Acknowledge);
        _queues.Pass(1_799_999);
        Assert.Equal(0, Timeout());
        _queues.Pass(1);
        Assert.Equal(1_800_000, Timeout());
    }

    [Fact]
    public void Dead_letters_wait_in_order_for_a_missing_or_full_target_and_count_for_the_limit()
    {
        RejectThree([.. ToDead, AtLeastOnce, Rejects, ("x-max-length", 3)]);
        _queues.Reopen();
        _queues.Pass(5000);
        Assert.Equal(Outcome.Rejected, _queues.Run(static batch => Publish(batch, "", "q", "d")).Outcome);
        _queues.Declare("dead", Rejects, ("x-max-length", 2));
        _queues.Pass(1000);
        Assert.Equal("a b", _queues.Ready("dead"));
        _queues.Run(static batch => batch.Purge("dead"));
        _queues.Pass(1000);
        Assert.Equal(("c", 0), (_queues.Ready("dead"), _queues.Counts("q").Delayed));
    }

    [Fact]
    public void An_unroutable_dead_letter_does_not_hold_up_the_next()
    {
        _queues.Declare("q", Quorum, AtLeastOnce, ("x-dead-letter-exchange", "amq.direct"), ("x-message-ttl", 0));
        _queues.Declare("dead");
        _queues.Run(static batch =>
        {
            batch.Bind("amq.fanout", "q", "");
            batch.Bind("amq.direct", "dead", "b");
            Publish(batch, "amq.fanout", "a", "a");
            Publish(batch, "amq.fanout", "b", "b");
        });
        _queues.Pass(1000);
        _queues.Run(static batch => batch.Bind("amq.direct", "dead", "a"));
        _queues.Pass(1000);
        Assert.Equal("b a", _queues.Ready("dead"));
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, "a", 2)]
    [InlineData(FeatureLevel.FifthRelease - 1, "a b c", 0)]
    public void A_new_dead_letter_queue_keeps_its_limit(int level, string kept, long dropped)
    {
        _queues.Level = level;
        _queues.Declare("dead", Rejects, ("x-max-length", 1));
        _queues.Level = FeatureLevel.Newest;
        RejectThree(ToDead);
        Assert.Equal((kept, dropped), (_queues.Ready("dead"), _queues.Counts("q").Dropped));
    }

    [Theory]
    [InlineData("quorum", Traits.None, "x-own", 1, "invalid property 'non-durable'")]
    [InlineData("quorum", Traits.Exclusive, "x-own", 1, "invalid property 'exclusive-owner'")]
    [InlineData("quorum", Traits.AutoDelete, "x-own", 1, "invalid property 'auto-delete'")]
    [InlineData("quorum", Traits.Durable | Traits.ServerNamed, "x-own", 1, "server-named")]
    [InlineData("quorum", Traits.Durable, "x-max-priority", 5, "of queue type rabbit_quorum_queue")]
    [InlineData("quorum", Traits.Durable, "x-dead-letter-strategy", "twice", "invalid_dlx_strategy")]
    [InlineData("quorum", Traits.Durable, "x-dead-letter-strategy", "at-least-once", "needs x-dead-letter-exchange")]
    [InlineData("quorum", Traits.Durable, "x-quorum-initial-group-size", 0, "value_zero")]
    [InlineData("classic", Traits.None, "x-dead-letter-strategy", "at-least-once", "rabbit_classic_queue")]
    [InlineData("classic", Traits.None, "x-max-age", "1D", "rabbit_classic_queue")]
    [InlineData("classic", Traits.None, "x-queue-mode", "eager", "invalid_queue_mode")]
    public void Only_an_existing_queue_may_have_what_its_type_does_not_support(
        string type, Traits traits, string name, object value, string error)
    {
        string Declare(string queue) =>
            _client.Run(batch => batch.DeclareQueue(queue, traits, Table(("x-queue-type", type), (name, value)))).Text;

        _queues.Level = FeatureLevel.FifthRelease - 1;
        Assert.Equal("", Declare("old"));
        _queues.Level = FeatureLevel.FifthRelease;
        Assert.Equal("", Declare("old"));
        Assert.Contains(error, Declare("new"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_second_declare_cannot_ask_for_another_strategy()
    {
        _queues.Declare("q", ToDead);
        OpResult result =
            _queues.Run(static batch => batch.DeclareQueue("q", Traits.Durable, Table([.. ToDead, AtLeastOnce])));
        Assert.StartsWith("inequivalent arg 'x-dead-letter-strategy'", result.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("x-stream-offset")]
    [InlineData("x-consumer-timeout")]
    public void A_consumer_argument_that_would_have_no_effect_is_refused(string name)
    {
        _queues.Declare("q", Quorum);
        OpResult result = _client.Run(batch => batch.Consume(1, "", "q", arguments: Table((name, "first"))));
        Assert.StartsWith($"invalid arg '{name}'", result.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_consumer_under_a_global_prefetch_limit_closes_its_connection()
    {
        using var door = new TestDoor();
        door.Change(static queues => queues.Declare("q", Quorum));
        var client = WireClient.Open(door);
        client.Send(Method.BasicQos, static to => to.U32(0).U16(5).U8(1)).Expect(Method.BasicQosOk);
        string error = client.Consume("q").Expect(Method.ConnectionClose)[0].Error;
        Assert.Contains("does not support global qos", error, StringComparison.Ordinal);
        Assert.Empty(QueueQueries.Connections(door.Queues.Store));
    }

    [Theory]
    [InlineData("quorum", 2000)]
    [InlineData("classic", 2100)]
    public void A_consumer_without_a_prefetch_limit_cannot_take_a_whole_quorum_queue(string type, int held)
    {
        _queues.Declare("q", ("x-queue-type", type));
        _queues.Send("q", [.. Enumerable.Repeat("m", 2100)]);
        _client.Consume("q");
        for (int i = 0; i < 3; i++) { _client.Run(static batch => batch.Sent(long.MaxValue)); }
        Assert.Equal(held, _client.Held.Count);
    }

    [Fact]
    public void A_dead_letter_above_the_byte_limit_of_its_target_does_not_stop_the_others()
    {
        _queues.Declare("q", [.. ToDead, AtLeastOnce, ("x-message-ttl", 0)]);
        _queues.Declare("dead", Rejects, ("x-max-length-bytes", 3));
        _queues.Send("q", "large", "b");
        _queues.Pass(1000);
        Assert.Equal("large", _queues.Ready("dead"));
        _client.Consume("dead");
        _queues.Pass(1000);
        Assert.Equal("large b", _client.Bodies);
    }

    [Fact]
    public void A_full_queue_and_its_full_retry_queue_do_not_wait_for_each_other()
    {
        _queues.Declare(
            "dead", Quorum, AtLeastOnce, Rejects, ("x-max-length", 1), ("x-message-ttl", 100),
            ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "q"));
        RejectThree([.. ToDead, AtLeastOnce, Rejects, ("x-max-length", 2)]);
        for (int i = 0; i < 10; i++) { _queues.Pass(1000); }
        Assert.Equal("a b c", _client.Bodies);
    }

    [Fact]
    public void An_unroutable_dead_letter_does_not_make_the_later_ones_slower()
    {
        _queues.Declare("q", Quorum, AtLeastOnce, ("x-dead-letter-exchange", "amq.direct"), ("x-message-ttl", 0));
        _queues.Declare("dead");
        _queues.Run(static batch =>
        {
            batch.Bind("amq.fanout", "q", "");
            batch.Bind("amq.direct", "dead", "q");
            Publish(batch, "amq.fanout", "unbound", "stuck");
        });
        _queues.Store.Deleted = new(CheckedStore.ByBytes);
        _queues.Send("q", [.. Enumerable.Repeat("m", 2000)]);
        _queues.Pass(1000);
        Assert.Equal((2000, 1), (_queues.Counts("dead").Ready, _queues.Counts("q").Dying));
        int before = _queues.Store.SteppedOver;
        _queues.Pass(1000);
        Assert.InRange(_queues.Store.SteppedOver - before, 0, 100);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, "x-max-length", 10, 0)]
    [InlineData(FeatureLevel.FifthRelease, "x-max-length-bytes", 10, 0)]
    [InlineData(FeatureLevel.FifthRelease, "x-message-ttl", 0, 0)]
    [InlineData(FeatureLevel.FifthRelease - 1, "x-message-ttl", 0, 200)]
    public void A_short_queue_gives_a_burst_to_a_consumer_that_has_room(int level, string name, int limit, long dropped)
    {
        _queues.Level = level;
        _queues.Declare("q", Quorum, (name, limit));
        _client.Consume("q");
        _queues.Reopen();
        _queues.Send("q", [.. Enumerable.Repeat("m", 1200)]);
        Assert.Equal(dropped, _queues.Counts("q").Dropped);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, 0, 0)]
    [InlineData(FeatureLevel.FifthRelease, 1100, 100)]
    [InlineData(FeatureLevel.FifthRelease - 1, 0, 200)]
    public void A_burst_that_expires_at_once_reaches_a_consumer_that_has_room(int level, int prefetch, long dropped)
    {
        _queues.Level = level;
        _queues.Declare("q");
        _client.Consume("q", prefetch);
        _queues.Run(static batch =>
        {
            for (int i = 0; i < 1200; i++) { Publish(batch, "", "q", "m", expiration: "0"); }
        });
        Assert.Equal(dropped, _queues.Counts("q").Dropped);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, "reject-publish", "a", "", 2)]
    [InlineData(FeatureLevel.FifthRelease, "reject-publish-dlx", "a", "b c", 0)]
    [InlineData(FeatureLevel.FifthRelease - 1, "reject-publish", "a b c", "", 0)]
    public void A_delayed_exchange_obeys_a_length_limit(int level, string overflow, string kept, string dead, long lost)
    {
        _queues.Level = level;
        _queues.Declare("excess");
        _queues.Declare("q", ("x-max-length", 1), ("x-overflow", overflow), ("x-dead-letter-exchange", "amq.fanout"));
        _queues.Run(static batch => batch.Bind("amq.fanout", "excess", ""));
        _queues.Run(static batch => batch.DeclareExchange(
            "later", "x-delayed-message", default, Table(("x-delayed-type", "fanout"))));
        _queues.Run(static batch => batch.Bind("later", "q", ""));
        foreach (string body in (string[])["a", "b", "c"])
        {
            _queues.Run(batch => Publish(batch, "later", "", body, Table(("x-delay", 100))));
        }

        _queues.Pass(100);
        Assert.Equal((kept, dead, lost), (_queues.Ready("q"), _queues.Ready("excess"), _queues.Counts("q").Dropped));
    }

    [Fact]
    public void Delayed_messages_wait_in_order_until_expired_ones_have_made_room()
    {
        _queues.Run(static batch => batch.DeclareExchange(
            "later", "x-delayed-message", default, Table(("x-delayed-type", "fanout"))));
        _queues.Declare("q", ("x-max-length", 2), ("x-overflow", "reject-publish"), ("x-message-ttl", 50));
        _queues.Send("q", "old", "old");
        _queues.Run(static batch =>
        {
            batch.Bind("later", "q", "");
            Publish(batch, "later", "", "a", Table(("x-delay", 100)));
            Publish(batch, "later", "", "b", Table(("x-delay", 100)));
        });
        _queues.Pass(100);
        Assert.Equal("a b", _queues.Ready("q"));
    }

    [Theory]
    [InlineData("x-max-length")]
    [InlineData("x-max-length-bytes")]
    public void The_messages_that_a_queue_delays_count_for_its_limit(string limit)
    {
        _queues.Declare("q", (limit, 2), ("x-overflow", "reject-publish"));
        _queues.Run(static batch => batch.ChangeQueue("q", Table(("DelaySeconds", "1"))));
        _queues.Send("q", "a");
        _queues.Pass(1000);
        _queues.Send("q", "b");
        _queues.Reopen();
        Assert.Equal(Outcome.Rejected, _queues.Run(static batch => Publish(batch, "", "q", "c")).Outcome);
        _queues.Pass(1000);
        Assert.Equal("a b", _queues.Ready("q"));
    }

    private OpResult Get() => _client.Run(static batch => batch.Get("q"));

    private void RejectThree((string, object)[] arguments)
    {
        _queues.Declare("q", arguments);
        _client.Consume("q");
        _queues.Send("q", "a", "b", "c");
        _client.SettleAll(Settlement.Reject);
    }
}
