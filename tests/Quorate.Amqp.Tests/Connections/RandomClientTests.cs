using System.Globalization;
using Quorate.Amqp.Door.Connections;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Replication;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>Seeded properties of connections, and a fuzz test of their parser.</summary>
public sealed class RandomClientTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    // Bytes arrive in random pieces, while commands are refused, lost or applied without a reply. With every
    // third seed, the keyspace also moves between members.
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Slow")]
    public void Each_publish_is_confirmed_and_delivered_once_and_in_order(int seed)
    {
        var random = new Prng((ulong)seed);
        using var door = new TestDoor(budget: 4 * 1024 * 1024);
        door.Change(static queues => queues.Declare("q"));
        bool moves = seed % 3 == 0;
        if (moves) { door.MoveKeyspace(); }
        (var publisher, var consumer) = (WireClient.Open(door).Confirm(), WireClient.Open(door));
        bool isAutoAck = seed % 2 == 0;
        consumer.Send(Method.BasicQos, to => to.U32(0).U16((ushort)random.Below(9)).U8(0)).Consume("q", isAutoAck);
        door.Fate = _ => random.Below(10) switch
        {
            0 => (RequestOutcome.Unknown, random.Chance(1, 2)),
            1 => (RequestOutcome.TooBusy, false),
            _ => (RequestOutcome.Done, true),
        };
        (List<string> sent, List<string> received, ulong confirmed) = ([], [], 0);
        for (int round = 0; round < 300; round++)
        {
            if (moves && round % 30 == 10) { door.MoveKeyspace(); }
            if (round < 200 && random.Chance(1, 2))
            {
                int size = random.Chance(1, 10) ? random.Below(200_000) : random.Below(100);
                sent.Add(round.ToString(CultureInfo.InvariantCulture).PadRight(size, '.'));
                publisher.Publish("q", sent[^1]);
            }

            if (round < 200 && random.Chance(1, 10))
            {
                consumer.Send(Method.BasicCancel, static to => to.Short("t").U8(0)).Consume("q", isAutoAck);
            }

            if (random.Chance(1, 20) || round >= 200) { door.IsOverQuota = round < 200 && !door.IsOverQuota; }
            publisher.Flush(round < 200 ? random.Below(1 << random.Below(19)) : int.MaxValue);
            consumer.Flush();
            door.Run(random.Below(100));
            foreach (Received confirm in publisher.Read().Where(static one => one.Channel == 1))
            {
                Assert.Equal(Method.BasicAck, confirm.Method);
                Assert.True(confirm.Tag.Bit ? confirm.Tag.Number > confirmed : confirm.Tag.Number == confirmed + 1);
                confirmed = confirm.Tag.Number;
                QueueCounts counts = door.Queues.Counts("q");
                Assert.InRange((long)confirmed, 0, counts.Ready + counts.Taken + counts.Acknowledged);
            }

            if (round < 200 && random.Chance(2, 3)) { continue; }
            foreach (Received delivery in consumer.Read().Where(static one => one.Method == Method.BasicDeliver))
            {
                received.Add(delivery.Text);
                Assert.Equal(((ulong)received.Count, false), delivery.Tag);
                if (!isAutoAck) { consumer.Ack(delivery.Tag.Number, isMultiple: random.Chance(1, 2)); }
            }
        }

        Assert.Equal(moves, publisher.Members > 5 && consumer.Members > 5);
        Assert.Equal(sent, received);
        Assert.Equal((sent.Count, sent.Count), ((int)confirmed, door.Queues.Counts("q").Acknowledged));
        Assert.Equal(0, door.MemoryInUse);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Damaged_conversations_get_valid_frames_and_leave_nothing_behind()
    {
        var errors = new HashSet<string>();
        for (ulong seed = 1; seed <= 1500; seed++)
        {
            var random = new Prng(seed);
            using var door = new TestDoor();
            var client = new WireClient(door);
            byte[] bytes = Conversation(client);
            int start = random.Chance(1, 5) ? Frame.ProtocolHeader.Length : 150;
            for (int i = random.Below(3); i >= 0; i--)
            {
                bytes[random.Between(start, bytes.Length - 1)] = (byte)(random.Below(256) >> random.Below(8));
            }

            client.Frames.Raw(bytes);
            while (client.Frames.Length > 0) { client.Flush(1 + random.Below(400)); }
            errors.UnionWith(client.Read()
                .Where(static one => one.Method is Method.ChannelClose or Method.ConnectionClose)
                .Select(static one => one.Error[..3]));
            client.HangUp();
            Assert.True(client.IsClosed, $"seed {seed}");
            Assert.Empty(QueueQueries.Connections(door.Queues.Store));
            Assert.Equal(0, door.MemoryInUse);
        }

        Assert.Superset(new HashSet<string> { "404", "406", "501", "502", "503", "504", "505", "530", "540" }, errors);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Tags_agree_with_a_sorted_dictionary(int seed)
    {
        var random = new Prng((ulong)seed);
        var memory = new RequestMemory();
        var model = new SortedDictionary<ulong, long>();
        using (var tags = new Unacknowledged(memory, "queues"))
        {
            for (ulong last = 1; last < 3000; last++)
            {
                Assert.True(tags.TryReserve());
                tags.Add(last, model[last] = random.Between(1, 1000));
                for (int i = random.Below(seed); i > 0; i--)
                {
                    ulong tag = (ulong)random.Between(0, (long)last + 1);
                    bool isKnown = model.Remove(tag, out long expected);
                    Assert.Equal((isKnown, expected), (tags.TryRemove(tag, out long delivery), delivery));
                    if (isKnown && random.Chance(1, 200)) { tags.Restore([(tag, model[tag] = delivery)]); }
                }

                Assert.Equal(model.Keys.FirstOrDefault(ulong.MaxValue), tags.FirstTag);
            }
        }

        Assert.Equal(0, memory.Taken);
    }

    private static byte[] Conversation(WireClient client)
    {
        byte[] table = TestQueues.Table(("x-max-length", 5), ("k", "v")).Bytes.ToArray();
        byte[] properties = default(MessageProperties).With(MessageProperty.Headers, table)
            .With(MessageProperty.Expiration, "9000"u8).Bytes.ToArray();
        client.Greet().Send(Method.ChannelOpen, static to => to.U8(0))
            .Send(Method.ExchangeDeclare, to => to.U16(0).Short("x").Short("topic").U8(0).Long(table))
            .Send(Method.QueueDeclare, to => to.U16(0).Short("q").U8(0).Long(table))
            .Send(Method.QueueBind, static to => to.U16(0).Short("q").Short("x").Short("#").U8(0).U32(0))
            .Publish("k", "one", "x", bits: 1, properties).Publish("none", "two", bits: 1).Get("q")
            .Send(Method.BasicQos, static to => to.U32(0).U16(1).U8(1)).Consume("q").Send(Method.TxSelect)
            .Publish("q", "three").Ack(0, isMultiple: true).Send(Method.TxCommit)
            .Send(Method.BasicRecover, static to => to.U8(1)).Send(Method.BasicCancel, static to => to.Short("t").U8(0))
            .Send(Method.QueueDelete, static to => to.U16(0).Short("q").U8(0)).Close(1).Close(0);
        byte[] bytes = client.Frames.Written.ToArray();
        client.Frames.Consume(bytes.Length);
        return bytes;
    }
}
