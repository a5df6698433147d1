using Quorate.Amqp.Door;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

/// <summary>The meetings of commands and unfinished work that <see cref="BudgetTests"/> leaves out.</summary>
public sealed class UnfinishedWorkTests
{
    private const string All = "0 1 2 3 4 5 6 7 8 9";

    private static readonly StepBudgets Tiny = StepBudgets.Of(1, 20);

    private readonly TestQueues _queues = new(Tiny);

    [Theory]
    [InlineData("classic")]
    [InlineData("quorum")]
    public void Each_standby_consumer_begins_with_the_oldest_message(string type)
    {
        _queues.Declare("q", ("x-queue-type", type), ("x-single-active-consumer", true));
        TestClient[] clients = [_queues.Connect(), _queues.Connect(), _queues.Connect()];
        foreach ((TestClient client, int prefetch) in clients.Zip([7, 2, 10])) { client.Consume("q", prefetch); }
        _queues.Send("q", All.Split(' '));
        foreach (TestClient client in clients[..2])
        {
            Assert.StartsWith("0 1", client.Bodies, StringComparison.Ordinal);
            client.Run(static batch => batch.CloseConnection());
            _queues.Pass(0);
        }

        Assert.Equal(All, clients[2].Bodies);
    }

    [Fact]
    public void The_end_of_a_connection_does_not_count_what_its_closed_channel_has_not_sent()
    {
        TestClient client = Fill();
        client.Consume("q");
        client.Run(static batch => batch.CloseChannel(sentThrough: 0));
        client.Run(static batch =>
        {
            batch.Channel = 2;
            batch.LimitChannel(1);
            batch.CloseConnection();
        });
        _queues.Pass(0);
        Assert.Equal(new long[10], _queues.Entries("q").Select(static one => one.Deliveries));
    }

    [Fact]
    public void A_timer_does_not_wait_for_the_earlier_timers_of_other_queues()
    {
        var queues = new TestQueues();
        queues.Declare("bulk", ("x-message-ttl", 100));
        queues.Declare("retry", ("x-message-ttl", 200));
        queues.Send("bulk", [.. Enumerable.Repeat("m", 3000)]);
        queues.Send("retry", "m");
        queues.Move(200);
        queues.Timer();
        Assert.Equal((2001, 0), (queues.Counts("bulk").Ready, queues.Counts("retry").Ready));
    }

    [Fact]
    public void Expired_messages_become_dead_letters_although_their_queue_ends_first()
    {
        _queues.Declare("dead");
        TestClient client = _queues.Connect();
        client.Run(static batch => batch.DeclareQueue(
            "q", Traits.Exclusive,
            Table(("x-message-ttl", 100), ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "dead"))));
        _queues.Send("q", All.Split(' '));
        BeginExpiry();
        _queues.Send("q", "young");
        client.Run(static batch => batch.CloseConnection());
        _queues.Pass(0);
        Assert.Equal(All, _queues.Ready("dead"));
    }

    [Fact]
    public void A_dead_letter_is_not_refused_by_a_queue_that_only_seems_full()
    {
        TestClient client = Fill(("x-max-length-bytes", 10), ("x-overflow", "reject-publish"));
        _queues.Declare("source", ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "q"));
        _queues.Send("source", "ten bytes!");
        client.Consume("source");
        BeginExpiry();
        client.SettleAll(Settlement.Reject);
        _queues.Pass(1);
        _queues.Pass(1);
        Assert.Equal("ten bytes!", _queues.Ready("q"));
    }

    [Fact]
    public void A_channel_transaction_waits_as_a_whole_and_other_channels_go_on()
    {
        TestClient client = Fill(("x-max-length", 10));
        _queues.Declare("other");
        BeginExpiry();
        List<OpResult> results = _queues.Results(client.Command(static batch =>
        {
            batch.CheckPublish(new() { RoutingKey = "other"u8 });
            batch.CheckPublish(new() { RoutingKey = "q"u8 });
            Publish(batch, "", "other", "waits");
            Publish(batch, "", "q", "waits");
            batch.Channel = 2;
            Publish(batch, "", "other", "passes");
        }));
        Assert.Equal((Outcome.Later, "passes"), (results[0].Outcome, _queues.Ready("other")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_delayed_exchange_routes_its_due_messages_before_it_changes(bool deletes)
    {
        _queues.Declare("q");
        _queues.Run(static batch =>
        {
            batch.DeclareExchange("later", "x-delayed-message", 0, Table(("x-delayed-type", "fanout")));
            batch.Bind("later", "q", "");
            foreach (string body in All.Split(' ')) { Publish(batch, "later", "", body, Table(("x-delay", 100))); }
        });
        BeginExpiry();
        await RunWholeAsync(deletes ? batch => batch.DeleteExchange("later") : batch => batch.Unbind("later", "q", ""));
        Assert.Equal(All, _queues.Ready("q"));
    }

    [Fact]
    public async Task A_longer_retention_period_revives_nothing_that_a_shorter_one_has_ended()
    {
        _queues.Run(static batch => batch.CreateQueue("q", default));
        _queues.Send("q", All.Split(' '));
        _queues.Move(100_000);
        _queues.Run(static batch => batch.ChangeQueue("q", Table(("MessageRetentionPeriod", "60"))));
        _queues.Timer();
        await RunWholeAsync(static batch => batch.ChangeQueue("q", Table(("MessageRetentionPeriod", "600"))));
        _queues.Pass(0);
        Assert.Equal("", _queues.Ready("q"));
    }

    [Fact]
    public async Task A_late_receipt_deletes_a_dead_letter_that_was_on_its_way()
    {
        _queues.Run(static batch => batch.CreateQueue("dead", default));
        _queues.Run(static batch => batch.CreateQueue("q", Table((SqsAttributes.RedrivePolicy, "1\ndead"))));
        _queues.Send("q", All.Split(' '));
        Entry last = ReceiptOperations.Received(_queues.Run(static batch => batch.Receive("q", 10, 300)))[^1];
        _queues.Move(200);
        BeginExpiry();
        await RunWholeAsync(batch => batch.DeleteReceived("q", last.Receipt));
        _queues.Pass(0);
        Assert.Equal(All[..^2], _queues.Ready("dead"));
    }

    [Fact]
    public async Task A_batch_without_a_connection_runs_each_operation_once()
    {
        Fill();
        BeginExpiry();
        List<OpResult> results = await RunWholeAsync(static batch =>
        {
            Publish(batch, "", "q", "a");
            batch.CheckQueue("q");
            Publish(batch, "", "q", "b");
        });
        Assert.Equal((3, 1, "a b"), (results.Count, results[1].Numbers[0], _queues.Ready("q")));
    }

    [Fact]
    public void A_nack_does_not_pass_the_publishes_of_a_batch_that_was_cut_short()
    {
        using var door = new TestDoor();
        door.Queues.Reopen(StepBudgets.Of(1, 1));
        door.Change(static queues => queues.Declare("q", ("x-queue-type", "quorum"), ("x-delivery-limit", -1)));
        var client = WireClient.Open(door);
        client.Publish("q", "a").Get("q").Expect(Method.BasicGetOk);
        client.Publish("q", "b").Publish("q", "c").Send(Method.BasicReject, static to => to.U64(1).U8(1)).Expect();
        Assert.Equal("b c a", door.Queues.Ready("q"));
    }

    private TestClient Fill(params (string, object)[] arguments)
    {
        _queues.Declare("q", [("x-message-ttl", 100), .. arguments]);
        _queues.Send("q", All.Split(' '));
        return _queues.Connect();
    }

    private void BeginExpiry()
    {
        _queues.Move(100);
        _queues.Timer();
    }

    private async Task<List<OpResult>> RunWholeAsync(Action<BatchWriter> add)
    {
        var batch = new BatchWriter("/", KvCaller.Nobody);
        add(batch);
        ProposeResult result = await WholeBatch.RunAsync(
            batch.Finish(), part => new(new ProposeResult(RequestOutcome.Done, _queues.Apply(part.Span))));
        return new BatchReply(result.Reply.Span).Rest();
    }
}
