using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>Connections whose keyspace leaves their member.</summary>
public sealed class MoveTests : IDisposable
{
    private readonly TestDoor _door = new();

    public MoveTests()
    {
        _door.Change(static queues => queues.Declare("q"));
        _door.MoveKeyspace();
    }

    public void Dispose() => _door.Dispose();

    // The keyspace moves between any two bytes, and while a batch is refused, applied, or applied without a reply.
    [Fact]
    public void A_conversation_is_the_same_wherever_the_keyspace_moves()
    {
        List<string> expected = Converse(random: null);
        Assert.Contains(expected, static line => line.StartsWith("0 ConnectionCloseOk", StringComparison.Ordinal));
        for (ulong seed = 1; seed <= 60; seed++) { Assert.Equal(expected, Converse(new Prng(seed))); }
    }

    [Fact]
    public void An_idle_consumer_keeps_its_messages_beyond_the_end_of_its_former_lease()
    {
        var client = WireClient.Open(_door);
        client.Consume("q").Publish("q", "a").Expect(Method.BasicConsumeOk, Method.BasicDeliver);
        _door.MoveKeyspace();
        Apply(static batch => batch.SuspendLeases());
        _door.Run(60_000);
        WireClient.Open(_door).Publish("q", "b").Expect();
        Assert.Equal((2UL, false), client.Expect(Method.BasicDeliver)[0].Tag);
        client.Ack(2, isMultiple: true).Expect();
        Assert.Equal(2, _door.Queues.Counts("q").Acknowledged);
    }

    [Fact]
    public void A_late_repetition_of_a_move_does_not_take_the_connection_back()
    {
        _ = WireClient.Open(_door);
        Connection first = QueueQueries.Connections(_door.Queues.Store).Single();
        OpResult Move(ulong member, long from) => Apply(batch => batch.MoveConnection(member, 1, first.Id, from, 0));
        long second = Move(7, first.Lease).Numbers[1];
        Assert.Equal(second, Move(7, first.Lease).Numbers[1]);
        Assert.Equal(Outcome.Done, Move(8, second).Outcome);
        Assert.Equal(Outcome.Nothing, Move(7, first.Lease).Outcome);
    }

    [Fact]
    public void A_client_that_does_not_read_loses_its_connection_and_no_message()
    {
        var client = WireClient.Open(_door);
        for (int i = 0; i < 40; i++) { client.Publish("q", new string('x', 4000)); }
        client.Consume("q").Flush();
        _door.MoveKeyspace();
        _door.Run(12_000);
        Assert.StartsWith("320 CONNECTION_FORCED", client.Read()[^1].Error);
        Assert.Equal(40, _door.Queues.Counts("q").Ready);
    }

    [Fact]
    public void A_connection_closes_while_members_of_release_4_may_serve()
    {
        _door.Queues.Level = FeatureLevel.FifthRelease - 1;
        var client = WireClient.Open(_door);
        _door.MoveKeyspace();
        Assert.StartsWith("320 CONNECTION_FORCED", client.Publish("q", "a").Expect(Method.ConnectionClose)[0].Error);
    }

    private static List<string> Converse(Prng? random)
    {
        using var door = new TestDoor();
        door.MoveKeyspace();
        var client = new WireClient(door);
        door.Fate = command =>
        {
            if (command.Span[0] == (byte)BatchKind.Renewal || random?.Chance(1, 3) != true)
            {
                return (RequestOutcome.Done, true);
            }

            door.MoveKeyspace();
            return random.Chance(1, 2) ? (RequestOutcome.Done, true) : (RequestOutcome.Unknown, random.Chance(1, 2));
        };
        List<string> heard = [];
        Say(client.Greet().Send(Method.ChannelOpen, static to => to.U8(0)).Declare("own", bits: 4));
        Say(client.Publish("own", new string('x', 5000)).Publish("none", "returned", bits: 1).Get("").Get("own"));
        Say(client.Send(Method.BasicQos, static to => to.U32(0).U16(1).U8(0)).Consume("own"));
        Say(client.Send(Method.TxSelect).Ack(1).Publish("own", "dropped").Send(Method.TxRollback));
        Say(client.Ack(1).Publish("own", "a").Publish("own", "b").Send(Method.TxCommit));
        Say(client.Send(Method.BasicCancel, static to => to.Short("t").U8(0)).Consume("own", isAutoAck: true));
        Say(client.Send(Method.QueueDelete, static to => to.U16(0).Short("own").U8(4)));
        Say(client.Get("missing").Declare("skipped"));
        Say(client.Send(Method.ChannelCloseOk).Send(Method.ChannelOpen, static to => to.U8(0)).Confirm());
        Say(client.Declare("q").Publish("q", "confirmed").Declare("q").Ack(99));
        door.Fate = null;
        Say(client.Send(Method.ChannelCloseOk).Close(0));
        Assert.Equal((true, 0), (client.IsClosed, door.MemoryInUse));
        Assert.Empty(QueueQueries.Connections(door.Queues.Store));
        return heard;

        void Say(WireClient speaker)
        {
            while (speaker.Frames.Length > 0)
            {
                if (random?.Chance(1, 3) == true) { door.MoveKeyspace(); }
                speaker.Flush(random?.Below(1 << random.Below(12)) ?? int.MaxValue);
                door.Run(random?.Below(heard.Count == 0 ? 100 : 1500) ?? 0); // The handshake has a timeout.
            }

            // A delivery may overtake the answer to the request that has caused it.
            door.Run(3000);
            heard.AddRange(speaker.Read().OrderBy(static one => one.Method == Method.BasicDeliver)
                .Select(static one => $"{one.Channel} {one.Method} {Convert.ToHexString(one.Fields)} {one.Text}"));
        }
    }

    private OpResult Apply(Action<BatchWriter> write)
    {
        var batch = new BatchWriter(QueueQueries.DefaultHost, KvCaller.Member);
        write(batch);
        return new BatchReply(_door.Queues.Apply(batch.Finish().Span)).Next();
    }
}
