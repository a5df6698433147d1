using Quorate.Amqp.Door.Connections;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>Neither the work of other clients nor a guard closes a connection or keeps a worker out.</summary>
public sealed class LivenessTests : IDisposable
{
    private readonly TestDoor _door = new(budget: 2 * 1024 * 1024);

    public LivenessTests() => _door.Change(static queues => queues.Declare("q"));

    public void Dispose() => _door.Dispose();

    [Fact]
    public void A_burst_closes_no_connection_and_a_consumer_passes_it()
    {
        var worker = WireClient.Open(_door);
        WireClient[] publishers = Publishers(3 * BatchWindow.MinSize);
        _door.PublishMilliseconds = 400;
        foreach (WireClient publisher in publishers) { publisher.Publish("nowhere", "m").Flush(); }
        worker.Consume("q").Expect();
        _door.Run(400 * BatchWindow.MinSize);
        worker.Expect(Method.BasicConsumeOk);
        _door.Run(400 * publishers.Length);
        worker.Expect();
        foreach (WireClient publisher in publishers) { publisher.Expect(Method.BasicAck); }
    }

    [Fact]
    public void A_fan_out_takes_several_commands_and_keeps_its_order()
    {
        _door.Change(static queues => queues.Run(static batch =>
        {
            for (int i = 0; i < 100; i++)
            {
                batch.DeclareQueue($"s{i}", Traits.Durable);
                batch.Bind("amq.fanout", $"s{i}", "");
            }
        }));
        WireClient publisher = Publishers(1)[0];
        for (int i = 0; i < 60; i++) { publisher.Publish("", $"{i}", "amq.fanout"); }
        Assert.Equal(60UL, publisher.Expect(Method.BasicAck, Method.BasicAck)[1].Tag.Number);
        Assert.Equal(string.Join(' ', Enumerable.Range(0, 60)), _door.Queues.Ready("s99"));
    }

    [Fact]
    public void An_overloaded_member_accepts_a_worker_and_keeps_it()
    {
        _door.Fate = static command =>
            command.Span[0] == (byte)BatchKind.Renewal ? (RequestOutcome.Done, true) : (RequestOutcome.TooBusy, false);
        var worker = WireClient.Open(_door);
        worker.Consume("q").Flush();
        _door.Run(40_000);
        _door.Fate = null;
        _door.Run(100);
        worker.Expect(Method.BasicConsumeOk);
    }

    [Fact]
    public void At_the_quota_a_worker_declares_what_it_needs_and_consumes()
    {
        _door.Change(static queues => queues.Send("q", "job"));
        _door.IsOverQuota = true;
        WireClient.Open(_door)
            .Send(Method.ExchangeDeclare, static to => to.U16(0).Short("control").Short("fanout").U8(0).U32(0))
            .Declare("own", bits: 12)
            .Send(Method.QueueBind, static to => to.U16(0).Short("own").Short("control").Short("").U8(0).U32(0))
            .Consume("q").Expect(
                Method.ExchangeDeclare + 1, Method.QueueDeclareOk, Method.QueueBind + 1, Method.BasicConsumeOk,
                Method.BasicDeliver);
    }

    [Fact]
    public void The_lease_grows_with_the_election_timeout()
    {
        using var door = new TestDoor { ElectionMilliseconds = 7000 };
        var client = WireClient.Open(door);
        door.Fate = static _ => (RequestOutcome.NoLeader, false);
        door.Run(39_000);
        client.Expect();
        Assert.Single(QueueQueries.Connections(door.Queues.Store));
        door.Run(1000);
        client.Expect(Method.ConnectionClose);
    }

    [Fact]
    public void A_member_that_is_suspected_wrongly_resumes_at_once()
    {
        var worker = WireClient.Open(_door);
        worker.Consume("q").Expect(Method.BasicConsumeOk);
        _door.Change(static queues =>
        {
            queues.Run(static batch => batch.SuspendLeases());
            queues.Send("q", "job");
        });
        worker.Expect(Method.BasicDeliver);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Workers_that_do_not_read_hold_no_memory_and_get_their_messages_later(bool cancels)
    {
        string body = string.Join(',', Enumerable.Range(0, 100_000));
        WireClient[] workers = [.. Enumerable.Range(0, 5).Select(_ => WireClient.Open(_door))];
        foreach (WireClient worker in workers) { worker.Consume("q", isAutoAck: true).Expect(Method.BasicConsumeOk); }
        _door.Change(queues => queues.Send("q", [.. workers.Select(_ => body)]));
        _door.Run(30_000);
        Assert.Equal(0, _door.MemoryInUse);
        foreach (WireClient worker in workers)
        {
            List<Received> answers = cancels
                ? worker.Send(Method.BasicCancel, static to => to.Short("t").U8(0))
                    .Expect(Method.BasicDeliver, Method.BasicCancelOk)
                : worker.Declare("q").Expect(Method.BasicDeliver, Method.QueueDeclareOk);
            Assert.Equal(body, answers[0].Text);
        }
    }

    private WireClient[] Publishers(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => WireClient.Open(_door).Confirm())];
}
