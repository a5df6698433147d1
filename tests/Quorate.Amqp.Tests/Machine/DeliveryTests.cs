using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

public sealed class DeliveryTests
{
    private readonly TestQueues _queues = new();
    private readonly TestClient _client;

    public DeliveryTests()
    {
        _queues.Declare("q");
        _client = _queues.Connect();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_urgent_or_requeued_message_causes_no_scan_of_the_consumed_ones(bool isUrgent)
    {
        const int Rounds = 300;
        var queues = new TestQueues();
        queues.Declare("long", ("x-max-priority", 5));
        queues.Send("long", [.. Enumerable.Repeat("m", Rounds + 1)]);
        TestClient client = queues.Connect();
        long Take() => client.Run(static batch => batch.Get("long")).Numbers[0];
        queues.Store.Deleted = new(CheckedStore.ByBytes);
        long first = Take();
        for (int i = 0; i < Rounds; i++)
        {
            if (isUrgent) { queues.Run(static batch => TestQueues.Publish(batch, "", "long", "u", priority: 5)); }
            else { client.Run(batch => batch.Settle(Settlement.Requeue, first)); }
            first = Take();
            Take();
        }

        Assert.Equal(0, queues.Counts("long").Ready);
        Assert.InRange(queues.Store.SteppedOver, 1, 10 * Rounds);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease - 1, "low high")]
    [InlineData(FeatureLevel.FifthRelease, "high low")]
    public void A_maximum_priority_of_zero_gives_two_levels(int level, string expected)
    {
        var queues = new TestQueues { Level = level };
        queues.Declare("q", ("x-max-priority", 0));
        queues.Send("q", "low");
        queues.Run(batch => Publish(batch, "", "q", "high", priority: 3));
        Assert.Equal(expected, queues.Ready("q"));
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease - 1, "")]
    [InlineData(FeatureLevel.FifthRelease, "queue 'q' in vhost '/' in exclusive use")]
    public void An_exclusive_consumer_cannot_lock_out_standby_consumers(int level, string error)
    {
        var queues = new TestQueues { Level = level };
        queues.Declare("q", ("x-single-active-consumer", true));
        Assert.Equal(error, queues.Connect().Run(batch => batch.Consume(1, "tag", "q", isExclusive: true)).Text);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease - 1, "in use")]
    [InlineData(FeatureLevel.FifthRelease, "not empty")]
    public void A_conditional_delete_reports_messages_before_consumers(int level, string objection)
    {
        var queues = new TestQueues { Level = level };
        queues.Declare("q");
        queues.Send("q", "1", "2");
        queues.Connect().Consume("q", prefetch: 1);
        OpResult result = queues.Run(batch => batch.DeleteQueue("q", ifUnused: true, ifEmpty: true));
        Assert.Equal($"queue 'q' in vhost '/' {objection}", result.Text);
    }

    [Fact]
    public void A_full_queue_opens_one_cursor_for_many_dropped_messages()
    {
        var queues = new TestQueues();
        queues.Declare("full", ("x-max-length", 100));
        string[] bodies = [.. Enumerable.Range(0, 1100).Select(static i => $"m{i}")];
        int before = queues.Store.Cursors;
        foreach (string body in bodies) { queues.Send("full", body); }
        Assert.InRange(queues.Store.Cursors - before, 1, 25);
        Assert.Equal(string.Join(' ', bodies[^100..]), queues.Ready("full"));
    }

    [Fact]
    public void Messages_that_were_read_ahead_may_expire_or_be_overtaken()
    {
        var queues = new TestQueues();
        queues.Declare("long", ("x-max-priority", 5));
        queues.Send("long", "a", "b", "c", "d", "e");
        queues.Run(static batch => TestQueues.Publish(batch, "", "long", "expires", default, "50"));
        queues.Send("long", "f", "g", "h", "i", "j");
        TestClient client = queues.Connect();
        Take(4);
        queues.Pass(100);
        Take(4);
        queues.Run(static batch => TestQueues.Publish(batch, "", "long", "urgent", priority: 5));
        Take(3);
        Assert.Equal("a b c d e f g h urgent i j", client.Bodies);
        Assert.Equal(0, queues.Counts("long").Ready);

        void Take(int count)
        {
            for (int i = 0; i < count; i++) { client.Run(static batch => batch.Get("long")); }
        }
    }

    [Fact]
    public void Many_scattered_returns_are_delivered_in_their_order()
    {
        var queues = new TestQueues();
        queues.Declare("long");
        queues.Declare("other");
        string[] bodies = [.. Enumerable.Range(0, 40).Select(static i => $"m{i}")];
        foreach (string body in bodies)
        {
            queues.Send("long", body);
            queues.Send("other", [.. Enumerable.Repeat("", 70)]);
        }

        TestClient client = queues.Connect();
        client.Consume("long");
        client.Run(batch => batch.Settle(
            Settlement.Requeue, [.. client.Held.Select(static entry => entry.Delivery).Reverse()]));
        Assert.Equal(string.Join(' ', bodies), client.Bodies);
    }

    [Fact]
    public void A_lost_member_ends_the_consumer_of_its_exclusive_auto_delete_queue()
    {
        var queues = new TestQueues { RenewsLeases = false };
        TestClient client = queues.Connect();
        client.Run(static batch => batch.DeclareQueue("replies", Traits.Exclusive | Traits.AutoDelete));
        client.Consume("replies");
        queues.Pass(QueueLimits.LeaseMilliseconds);
        Assert.Null(QueueQueries.Queue(queues.Store, "/", "replies"));
        Assert.Empty(QueueQueries.Connections(queues.Store));
    }

    [Fact]
    public void A_repeated_batch_gets_its_reply_again_and_changes_nothing()
    {
        byte[] first = _client.Command(batch => Publish(batch, "", "q", "1")).ToArray();
        Assert.Equal(_queues.Apply(first), _queues.Apply(first));
        _client.Run(batch => Publish(batch, "", "q", "2"));
        Assert.Equal(BatchStatus.OutOfOrder, new BatchReply(_queues.Apply(first)).Status);
        Assert.Equal("1 2", _queues.Ready("q"));
    }

    [Fact]
    public void A_failure_skips_only_the_later_operations_of_its_channel()
    {
        List<OpResult> results = _queues.Results(_client.Command(batch =>
        {
            Publish(batch, "missing", "q", "1");
            Publish(batch, "", "q", "2");
            batch.Channel = 2;
            Publish(batch, "", "q", "3");
        }));
        Assert.Equal([Outcome.Failed, Outcome.Skipped, Outcome.Done], results.Select(static one => one.Outcome));
        Assert.Equal(("no exchange 'missing' in vhost '/'", "3"), (results[0].Text, _queues.Ready("q")));
    }

    [Fact]
    public void Without_space_a_client_can_declare_again_and_consume_but_not_publish()
    {
        _queues.Send("q", "1");
        ReadOnlyMemory<byte> command = _client.Command(
            batch =>
            {
                batch.DeclareQueue("q", Traits.Durable);
                batch.Consume(1, "tag", "q");
                Publish(batch, "", "q", "2");
            },
            withoutGrowth: true);
        Assert.Equal(CommandUrgency.FreesSpace, _queues.Machine.UrgencyOf(command.Span));
        Assert.Equal(
            [Outcome.Done, Outcome.Done, Outcome.NoSpace], _queues.Results(command).Select(one => one.Outcome));
        Assert.Equal("1", _client.Bodies);
    }

    [Fact]
    public void Consumers_with_room_take_turns()
    {
        TestClient second = _queues.Connect();
        _client.Consume("q", prefetch: 2);
        second.Consume("q", prefetch: 3);
        _queues.Send("q", "1", "2", "3", "4", "5", "6");
        Assert.Equal(("1 3", "2 4 5", "6"), (_client.Bodies, second.Bodies, _queues.Ready("q")));
        second.SettleAll(Settlement.Acknowledge);
        Assert.Equal("6", second.Bodies);
    }

    [Fact]
    public void Queues_take_turns_under_the_prefetch_of_a_channel()
    {
        _queues.Declare("r");
        _queues.Send("q", "q1", "q2", "q3");
        _queues.Send("r", "r1", "r2");
        _client.Run(batch => batch.LimitChannel(1));
        _client.Consume("q");
        _client.Consume("r", number: 2);
        foreach (string body in "q1 q2 r1 q3 r2".Split(' '))
        {
            Assert.Equal(body, _client.Bodies);
            _client.SettleAll(Settlement.Acknowledge);
        }
    }

    [Fact]
    public void A_client_that_does_not_read_takes_only_one_window()
    {
        _client.Run(batch => batch.Consume(1, "tag", "q", isAutoAck: true));
        _queues.Send("q", [.. Enumerable.Repeat("m", QueueLimits.UnsentMessages + 5)]);
        Assert.Equal(5, _queues.Counts("q").Ready);
        long last = _client.Held[^1].Delivery;
        _client.Run(batch => batch.Sent(last));
        Assert.Equal((5, QueueLimits.UnsentMessages), (_client.Held.Count, _queues.Counts("q").Acknowledged));
    }

    [Fact]
    public void A_closed_channel_returns_its_messages_and_counts_only_those_that_were_sent()
    {
        _client.Consume("q", prefetch: 2);
        _queues.Send("q", "1", "2", "3");
        long first = _client.Held[0].Delivery;
        _client.Run(batch => batch.CloseChannel(sentThrough: first));
        Assert.Equal("1 2 3", _queues.Ready("q"));
        Assert.Equal([1, 0, 0], _queues.Entries("q").Select(static entry => entry.Deliveries));
    }

    [Fact]
    public void A_lease_that_is_not_renewed_ends_with_its_connections()
    {
        _client.Run(batch => batch.DeclareQueue("own", Traits.Exclusive));
        _client.Consume("q");
        _queues.Send("q", "1");
        _queues.RenewsLeases = false;
        _queues.Pass(QueueLimits.LeaseMilliseconds - 1);
        TestClient other = _queues.Connect(member: 2);
        Assert.Equal(Outcome.Contested, other.Run(batch => batch.DeclareQueue("own", Traits.Exclusive)).Outcome);
        other.Consume("q");
        _queues.Pass(1);
        Assert.True(Assert.Single(other.Held).IsRedelivered);
        Assert.Null(QueueQueries.Queue(_queues.Store, "/", "own"));
        byte[] late = _queues.Apply(_client.Command(batch => Publish(batch, "", "q", "2")).Span);
        Assert.Equal(BatchStatus.Gone, new BatchReply(late).Status);
    }

    [Fact]
    public void A_restarted_member_ends_its_lease_and_the_last_connection_lets_the_shard_sleep()
    {
        TestClient restarted = _queues.Connect(token: 2);
        Assert.Null(QueueQueries.Connection(_queues.Store, _client.Id));
        restarted.Run(batch => batch.CloseConnection());
        Assert.Null(_queues.Machine.NextDeadline);
    }

    [Fact]
    public void Deleting_a_queue_dismisses_its_consumer_and_a_late_ack_spares_its_successor()
    {
        _client.Consume("q");
        _queues.Send("q", "old");
        _queues.Run(batch => batch.DeleteQueue("q"));
        Assert.Equal(1, Assert.Single(QueueQueries.News(_queues.Store, _client.Lease, 0)).Dismissals);
        _queues.Declare("q");
        _queues.Send("q", "new");
        _client.SettleAll(Settlement.Acknowledge);
        Assert.Equal("new", _queues.Ready("q"));
        Assert.Single(QueueQueries.AllBodies(_queues.Store));
    }

    [Fact]
    public void A_long_queue_is_purged_at_once_and_released_by_timers()
    {
        _queues.Send("q", [.. Enumerable.Repeat("m", 9000)]);
        Assert.Equal(9000, _queues.Run(batch => batch.Purge("q")).Numbers[0]);
        Assert.NotEmpty(QueueQueries.AllBodies(_queues.Store));
        _queues.Send("q", "new");
        _queues.Reopen();
        _queues.Pass(0);
        Assert.Equal("new", _queues.Ready("q"));
        Assert.Single(QueueQueries.AllBodies(_queues.Store));
    }

    [Fact]
    public void Priorities_order_strictly_and_are_capped()
    {
        _queues.Declare("p", ("x-max-priority", 5));
        _queues.Run(batch =>
        {
            foreach (byte rank in (byte[])[0, 5, 9, 3]) { Publish(batch, "", "p", $"{rank}", priority: rank); }
        });
        Assert.Equal("5 9 3 0", _queues.Ready("p"));
    }

    [Fact]
    public void A_consumer_timeout_tells_the_door()
    {
        _queues.Declare("t", ("x-consumer-timeout", 500));
        _client.Consume("t");
        _queues.Send("t", "1");
        _queues.Pass(500);
        Assert.Equal(500, Assert.Single(QueueQueries.News(_queues.Store, _client.Lease, 0)).Timeout);
    }

    [Fact]
    public void In_release_5_a_receipt_outlasts_its_deadline_but_not_the_next_delivery()
    {
        _queues.Level = FeatureLevel.FifthRelease;

        Entry Receive() => ReceiptOperations.Received(_queues.Run(batch => batch.Receive("q", 1, 300)))[0];

        _queues.Send("q", "1");
        Receipt first = Receive().Receipt;
        _queues.Pass(300);
        Receipt second = Receive().Receipt;
        _queues.Pass(300);
        Assert.Equal(Outcome.Nothing, _queues.Run(batch => batch.DeleteReceived("q", first)).Outcome);
        Assert.Equal(Outcome.Done, _queues.Run(batch => batch.DeleteReceived("q", second)).Outcome);
        Assert.Empty(QueueQueries.AllBodies(_queues.Store));
    }

    [Fact]
    public void A_group_gives_out_nothing_more_while_it_has_messages_in_flight()
    {
        string Receive(int most, int time) =>
            _queues.Bodies(ReceiptOperations.Received(_queues.Run(batch => batch.Receive("f", most, time))));

        _queues.Run(batch =>
        {
            batch.DeclareQueue("f", Traits.Durable, policy: Table((QueueSettings.Fifo, true)));
            foreach (string body in "a1 b1 a2 a3".Split(' ')) { Publish(batch, "", "f", body, group: body[..1]); }
        });
        Assert.Equal("a1 a2", Receive(2, 300));
        Assert.Equal("b1", Receive(9, 500));
        _queues.Pass(300);
        Assert.Equal("a1 a2 a3", Receive(9, 300));
    }

    [Fact]
    public void A_batch_ends_before_a_message_that_was_delivered_before()
    {
        string Receive(int time) => _queues.Bodies(ReceiptOperations.Received(
            _queues.Run(batch => batch.Receive("p", 9, time, repeatsAlone: true))));

        _queues.Run(static batch =>
        {
            batch.DeclareQueue("p", Traits.Durable, Table(("x-max-priority", 5)));
            foreach (string body in "a b".Split(' ')) { Publish(batch, "", "p", body); }
        });
        Assert.Equal("a b", Receive(300));
        _queues.Pass(300);
        _queues.Run(static batch =>
        {
            foreach (string body in "c d".Split(' ')) { Publish(batch, "", "p", body, priority: 5); }
            Publish(batch, "", "p", "e");
        });
        Assert.Equal(["c d", "a", "b", "e"], Enumerable.Range(0, 4).Select(_ => Receive(60_000)));
    }
}
