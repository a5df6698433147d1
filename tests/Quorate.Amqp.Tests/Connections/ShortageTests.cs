using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>Connections that lack space, memory, a quorum or a client that reads.</summary>
public sealed class ShortageTests : IDisposable
{
    private const int Budget = 8 * 1024 * 1024;

    private readonly TestDoor _door = new(Budget);

    public ShortageTests() => _door.Change(static queues => queues.Declare("q"));

    public void Dispose() => _door.Dispose();

    [Fact]
    public void Over_the_quota_a_publisher_is_blocked_while_acks_and_consumers_are_served()
    {
        var client = WireClient.Open(_door);
        client.Confirm().Publish("q", "a").Publish("q", "b").Get("q").Expect(Method.BasicAck, Method.BasicGetOk);
        _door.IsOverQuota = true;
        client.Publish("q", "c").Ack(1).Publish("q", "d").Expect(Method.ConnectionBlocked);
        var other = WireClient.Open(_door);
        other.Declare("q").Consume("q").Expect(Method.QueueDeclareOk, Method.BasicConsumeOk, Method.BasicDeliver);
        _door.Run(60_000);
        client.Expect();
        Assert.Equal(1, _door.Queues.Counts("q").Acknowledged);

        _door.IsOverQuota = false;
        _door.Run(500);
        Assert.Equal((4UL, true), client.Expect(Method.BasicAck, Method.ConnectionUnblocked)[0].Tag);
        Assert.Equal(["c", "d"], other.Read().Select(static one => one.Text));
    }

    [Fact]
    public void A_blocked_client_that_hangs_up_loses_its_held_publishes_and_returns_its_memory()
    {
        var client = WireClient.Open(_door);
        _door.IsOverQuota = true;
        for (int i = 0; i < 3; i++) { client.Publish("q", new string('x', 600_000)); }
        client.Expect(Method.ConnectionBlocked);
        client.HangUp();
        _door.Run(2000);
        _door.IsOverQuota = false;
        _door.Run(2000);
        Assert.Equal((true, 0, 0), (client.IsClosed, _door.MemoryInUse, _door.Queues.Counts("q").Ready));
        Assert.Empty(QueueQueries.Connections(_door.Queues.Store));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_that_has_closed_behind_a_limit_takes_no_message(bool isConsumer)
    {
        using var closed = new CancellationTokenSource();
        var client = WireClient.Open(_door, closed: closed.Token);
        if (isConsumer) { client.Consume("q", isAutoAck: true).Expect(Method.BasicConsumeOk); }
        _door.Keyspaces = _door.Keyspaces.WithLimits(
            _door.Keyspaces.Limits.SetItem("amqp", new(0, 1, 0, KeyspaceLimits.DefaultWeight)));
        _door.Keyspace.Throttle.Count(requests: 3);
        client.Declare("q").Declare("q").Send(Method.BasicGet, static to => to.U16(0).Short("q").U8(1)).Flush();

        // A socket still takes bytes after its client has closed.
        closed.Cancel();
        _door.Change(static queues => queues.Send("q", "job"));
        _door.Run(10_000);
        client.HangUp();
        _door.Run(2000);
        Assert.Equal(1, _door.Queues.Counts("q").Ready);
    }

    [Fact]
    public void A_consumer_that_does_not_read_takes_only_its_window()
    {
        (var silent, var busy) = (WireClient.Open(_door), WireClient.Open(_door));
        silent.Consume("q", isAutoAck: true).Flush();
        string[] bodies = [.. Enumerable.Range(0, 200).Select(static i => $"{i}".PadRight(100_000))];
        _door.Change(queues => queues.Send("q", bodies));
        busy.Consume("q", isAutoAck: true).Flush();
        int others = busy.Read().Count(static one => one.Method == Method.BasicDeliver);
        Assert.InRange(200 - others, 1, (QueueLimits.UnsentBytes / 100_000) + 2);
        Assert.InRange(_door.MemoryInUse, 0, 256 * 1024);

        // What the socket has not taken is not acknowledged.
        silent.HangUp();
        Assert.Equal(200 - others, busy.Read().Count);
        Assert.Equal(0, _door.MemoryInUse);
    }

    [Fact]
    public void Messages_that_exceed_the_budget_pass_one_at_a_time()
    {
        string body = new('x', 5_000_000);
        WireClient[] clients = [.. Enumerable.Range(0, 3).Select(_ => WireClient.Open(_door).Confirm())];
        foreach (WireClient client in clients) { client.Publish("q", body).Flush(4_000_000); }
        Assert.InRange(_door.Keyspace.Memory.Taken, 1, Budget);
        Assert.True(_door.Keyspace.Memory.Requests.HasQueue);
        foreach (WireClient client in clients) { client.Flush(); }
        foreach (WireClient client in clients) { client.Expect(Method.BasicAck); }
        foreach (WireClient client in clients) { client.Get("q").Flush(); }
        Assert.InRange(_door.Keyspace.Memory.Overdrawn, 1, 6_000_000);
        foreach (WireClient client in clients) { Assert.Equal(body, client.Expect(Method.BasicGetOk)[0].Text); }
        Assert.Equal(0, _door.MemoryInUse);
    }

    [Fact]
    public void A_delivery_costs_the_same_reads_beside_many_idle_consumers()
    {
        var client = WireClient.Open(_door);
        client.Declare("idle").Consume("q").Expect(Method.QueueDeclareOk, Method.BasicConsumeOk);
        int ReadsOfDelivery()
        {
            int before = _door.Reads;
            client.Publish("q", "a").Expect(Method.BasicDeliver);
            return _door.Reads - before;
        }

        int alone = ReadsOfDelivery();
        for (int i = 0; i < 20; i++)
        {
            var idle = WireClient.Open(_door);
            for (ushort channel = 2; channel < 52; channel++)
            {
                idle.Send(Method.ChannelOpen, channel: channel).Consume("idle", channel: channel);
            }

            idle.Flush();
        }

        Assert.Equal(1000, _door.Queues.Counts("idle").Consumers);
        Assert.Equal(alone, ReadsOfDelivery());
    }

    [Fact]
    public void Without_a_renewal_connections_close_and_the_next_one_ends_their_lease()
    {
        var client = WireClient.Open(_door);
        client.Consume("q").Publish("q", "a").Expect(Method.BasicConsumeOk, Method.BasicDeliver);

        // The renewals are applied, so only the door believes that the lease has ended.
        _door.Fate = static _ => (RequestOutcome.Unknown, true);
        _door.Run(9999);
        client.Expect();
        _door.Run(1);
        Assert.StartsWith("320 CONNECTION_FORCED", client.Expect(Method.ConnectionClose)[0].Error);
        _door.Fate = null;
        Assert.True(WireClient.Open(_door).Get("q").Expect(Method.BasicGetOk)[0].Tag.Bit);
    }

    [Fact]
    public void A_connection_that_has_lost_its_replica_keeps_no_message_when_the_replica_returns()
    {
        var client = WireClient.Open(_door);
        client.Consume("q").Publish("q", "a").Expect(Method.BasicConsumeOk, Method.BasicDeliver);
        KeyspaceList keyspaces = _door.Keyspaces;
        (_door.Keyspaces, _door.Fate) = (new(keyspaces.Next, []), static _ => (RequestOutcome.NoShard, false));
        Assert.StartsWith("320 CONNECTION_FORCED", client.Publish("q", "b").Expect(Method.ConnectionClose)[0].Error);
        (_door.Keyspaces, _door.Fate) = (keyspaces, null);
        Assert.True(WireClient.Open(_door).Get("q").Expect(Method.BasicGetOk)[0].Tag.Bit);
    }

    [Fact]
    public void An_outcome_that_stays_unknown_closes_the_connection_and_is_never_a_nack()
    {
        var client = WireClient.Open(_door);
        _door.Fate = static command =>
            (command.Span.IndexOf("payload"u8) < 0 ? RequestOutcome.Done : RequestOutcome.Unknown, true);
        client.Confirm().Publish("q", "payload").Expect();
        _door.Run(30_000);
        Assert.StartsWith("541 INTERNAL_ERROR", client.Expect(Method.ConnectionClose)[0].Error);

        // The door still ends the connection in the machine, once it can.
        _door.Run(5000);
        _door.Fate = null;
        _door.Run(100);
        Assert.Equal((true, 1), (client.IsClosed, _door.Queues.Counts("q").Ready));
        Assert.Empty(QueueQueries.Connections(_door.Queues.Store));
    }

    [Fact]
    public void The_deletion_of_a_virtual_host_or_of_the_keyspace_closes_connections()
    {
        _door.Change(static queues => queues.Run(static batch => batch.AddVirtualHost("v")));
        (var first, var second) = (WireClient.Open(_door, host: "v"), WireClient.Open(_door));
        _door.Change(static queues => queues.Run(static batch => batch.DeleteVirtualHost("v")));
        _door.Run(1000);
        Assert.Equal("320 CONNECTION_FORCED - vhost 'v' is deleted", first.Expect(Method.ConnectionClose)[0].Error);
        second.Expect();
        _door.Keyspaces = KeyspaceList.Empty;
        _door.Run(1000);
        Assert.Contains("the keyspace amqp was deleted", second.Expect(Method.ConnectionClose)[0].Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_exclusive_queue_of_another_member_is_locked_only_if_its_lease_is_renewed(bool isRenewed)
    {
        TestClient holder = _door.Queues.Connect(member: 2);
        var declare = new BatchWriter(QueueQueries.Connections(_door.Queues.Store).Single().Id);
        declare.DeclareQueue("own", Traits.Exclusive);
        _door.Change(queues => queues.Results(declare.Finish(number: 1)));
        var client = WireClient.Open(_door);
        client.Declare("own", bits: 4).Expect();
        _door.Run(3000);
        if (isRenewed) { _door.Change(queues => queues.Run(batch => batch.RenewLease(holder.Lease))); }
        _door.Run(7500);
        client.Expect(isRenewed ? Method.ChannelClose : Method.QueueDeclareOk);
    }
}
