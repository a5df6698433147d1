using Quorate.Amqp.Machine;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

public sealed class DeadLetterTests
{
    private readonly TestQueues _queues = new();
    private readonly TestClient _client;

    public DeadLetterTests()
    {
        _queues.Declare("dead");
        _client = _queues.Connect();
    }

    [Fact]
    public void A_message_expires_on_time_anywhere_in_its_queue()
    {
        Declare("q", "dead", ("x-message-ttl", 500));
        _queues.Send("q", "long");
        _queues.Run(batch => Publish(batch, "", "q", "short", expiration: "100"));
        _queues.Pass(99);
        Assert.Equal("long short", _queues.Ready("q"));
        _queues.Pass(1);
        Assert.Equal(("long", "short"), (_queues.Ready("q"), _queues.Ready("dead")));
        Assert.Equal("q expired 1", Deaths(_queues.Entries("dead")[0]));
        MessageProperties properties = _queues.MessageOf(_queues.Entries("dead")[0]).Properties;
        Assert.False(properties.Has(MessageProperty.Expiration));
        Assert.Equal("100", properties.Headers["x-death"]?.Items()[0].Table?["original-expiration"]?.Text);
    }

    [Fact]
    public void A_message_expires_on_its_return_and_not_while_it_is_held()
    {
        Declare("q", "dead", ("x-message-ttl", 100));
        _client.Consume("q");
        _queues.Send("q", "m");
        _queues.Pass(200);
        Assert.Equal("m", _client.Bodies);
        _client.SettleAll(Settlement.Requeue);
        Assert.Equal(("", "m"), (_client.Bodies, _queues.Ready("dead")));
    }

    [Fact]
    public void A_ttl_of_zero_delivers_only_to_a_waiting_consumer()
    {
        Declare("q", "dead", ("x-message-ttl", 0));
        _client.Consume("q", prefetch: 1);
        _queues.Send("q", "1", "2");
        Assert.Equal("", _queues.Ready("q"));
        _queues.Pass(0);
        Assert.Equal(("1", "2"), (_client.Bodies, _queues.Ready("dead")));
    }

    [Theory]
    [InlineData("drop-head", Outcome.Done, "2 3", "1")]
    [InlineData("reject-publish", Outcome.Rejected, "1 2", "")]
    [InlineData("reject-publish-dlx", Outcome.Rejected, "1 2", "3")]
    public void A_full_queue_follows_its_overflow_rule(string overflow, Outcome outcome, string kept, string dead)
    {
        Declare("q", "dead", ("x-max-length", 2), ("x-overflow", overflow));
        _queues.Send("q", "1", "2");
        Assert.Equal(outcome, _queues.Run(batch => Publish(batch, "", "q", "3")).Outcome);
        _queues.Pass(0);
        Assert.Equal((kept, dead), (_queues.Ready("q"), _queues.Ready("dead")));
    }

    [Fact]
    public void A_delivery_limit_of_two_allows_three_deliveries_and_a_redrive_allows_more()
    {
        Declare("q", "dead", ("x-delivery-limit", 2));
        _client.Consume("q");
        _queues.Send("q", "poison");
        _queues.Send("dead", "stranger");
        for (int delivery = 1; delivery <= 3; delivery++)
        {
            Assert.Equal(delivery, Assert.Single(_client.Held).Deliveries);
            _client.SettleAll(Settlement.Requeue);
        }

        Assert.Equal("q delivery_limit 1", Deaths(_queues.Entries("dead")[1]));
        Assert.Equal(1, _queues.Counts("dead").ReadyDeadLetters);
        Assert.Equal([1, 1, 0], _queues.Run(batch => batch.Redrive("dead")).Numbers[..3].ToArray());
        Assert.Equal(("poison", "stranger"), (_client.Bodies, _queues.Ready("dead")));
        Assert.Equal("q"u8, _queues.MessageOf(_client.Held[0]).RoutingKey);
    }

    [Fact]
    public void A_retry_loop_counts_its_rounds()
    {
        Declare("q", "wait");
        Declare("wait", "q", ("x-message-ttl", 100));
        _client.Consume("q");
        _queues.Send("q", "m");
        for (int round = 0; round < 2; round++)
        {
            _client.SettleAll(Settlement.Reject);
            _queues.Pass(100);
        }

        Assert.Equal("wait expired 2, q rejected 2", Deaths(Assert.Single(_client.Held)));
    }

    [Fact]
    public void A_cycle_without_a_rejection_ends_but_a_republished_history_is_no_cycle()
    {
        Declare("a", "b", ("x-message-ttl", 100));
        Declare("b", "a", ("x-message-ttl", 100));
        _queues.Send("a", "m");
        _queues.Pass(100);
        FieldTable headers = _queues.MessageOf(_queues.Entries("b")[0]).Properties.Headers;
        _queues.Run(batch => Publish(batch, "", "b", "again", headers));
        _queues.Pass(100);
        Assert.Equal(("again", ""), (_queues.Ready("a"), _queues.Ready("b")));
    }

    [Fact]
    public void A_delayed_exchange_routes_when_the_delay_ends()
    {
        _queues.Run(batch =>
        {
            batch.DeclareExchange("later", "x-delayed-message", 0, Table(("x-delayed-type", "fanout")));
            Publish(batch, "later", "", "second", Table(("x-delay", "200")));
            Publish(batch, "later", "", "first", Table(("x-delay", 100)));
            batch.Bind("later", "dead", "");
            Publish(batch, "later", "", "now");
        });
        _queues.Pass(99);
        Assert.Equal("now", _queues.Ready("dead"));
        _queues.Pass(101);
        Assert.Equal("now first second", _queues.Ready("dead"));
    }

    [Fact]
    public void A_queue_expires_after_its_last_use()
    {
        _queues.Declare("q", ("x-expires", 100));
        _client.Consume("q");
        _queues.Pass(500);
        _client.Run(batch => batch.Cancel(1, 0));
        _queues.Pass(99);
        _client.Run(batch => batch.Get("q"));
        _queues.Pass(99);
        Assert.NotNull(QueueQueries.Queue(_queues.Store, "/", "q"));
        _queues.Pass(1);
        Assert.Null(QueueQueries.Queue(_queues.Store, "/", "q"));
    }

    [Fact]
    public void Large_dead_letters_move_in_several_steps()
    {
        Declare("q", "dead");
        _client.Consume("q");
        for (int i = 0; i < 8; i++)
        {
            _queues.Send("q", new string('m', 4 << 20));
            long last = _client.Held[^1].Delivery;
            _client.Run(batch => batch.Sent(last));
        }

        _client.SettleAll(Settlement.Reject);
        Assert.Equal((4, 4), (_queues.Counts("dead").Ready, _queues.Counts("q").Delayed));
        _queues.Pass(0);
        Assert.Equal(8, _queues.Counts("dead").Ready);
    }

    [Fact]
    public void A_queue_does_not_expire_before_its_dead_letters_have_left()
    {
        Declare("q", "dead", ("x-message-ttl", 100), ("x-expires", 200));
        for (int i = 0; i < 6; i++) { _queues.Send("q", new string('m', 4 << 20)); }
        _queues.Pass(200);
        _queues.Pass(1);
        Assert.Equal(6, _queues.Counts("dead").Ready);
        Assert.Null(QueueQueries.Queue(_queues.Store, "/", "q"));
    }

    [Theory]
    [InlineData(3000, 1)]
    [InlineData(6, 4 << 20)]
    public void Dead_letters_that_wait_outlive_their_queue(int count, int size)
    {
        Declare("q", "dead", ("x-message-ttl", 0));
        var batch = new BatchWriter("/", KvCaller.Nobody);
        for (int i = 0; i < count; i++) { Publish(batch, "", "q", new string('m', size)); }
        batch.DeleteQueue("q");
        _queues.Results(batch.Finish());
        Assert.Null(QueueQueries.Queue(_queues.Store, "/", "q"));
        Assert.Equal(0, _queues.Counts("dead").Ready);

        _queues.Reopen();
        _queues.Pass(1);
        Assert.Equal(count, _queues.Counts("dead").Ready);
        Assert.Equal("q expired 1", Deaths(_queues.Entries("dead")[^1]));
    }

    private void Declare(string queue, string target, params (string, object)[] arguments) =>
        _queues.Declare(queue, [("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", target), .. arguments]);

    private string Deaths(Entry entry) => string.Join(
        ", ",
        from death in _queues.MessageOf(entry).Properties.Headers["x-death"]!.Value.Items()
        select $"{death.Table?["queue"]} {death.Table?["reason"]} {death.Table?["count"]}");
}
