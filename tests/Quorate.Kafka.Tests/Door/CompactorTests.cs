using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node.Health;
using Quorate.Node.Logging;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>The task that runs the compaction passes of a keyspace.</summary>
public sealed class CompactorTests
{
    [Fact]
    public async Task A_pass_does_not_read_the_old_batches_that_have_none_of_its_keys()
    {
        using var door = new KafkaDoor(clock: FakeMemberClock.WithoutPauses(maxMilliseconds: int.MaxValue));
        KafkaWire client = door.Connect();
        await door.Node.AddBrokerAsync(door.Node.Node, 9001);
        await client.CreateTopicAsync("t", ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"));
        var compactor = new Compactor();
        const int Size = 300_000;
        Assert.Equal(2 * 9, await BatchesReadAsync("abcdefghij")); // The last batch is left out.
        Assert.Equal(0, await BatchesReadAsync(""));
        Assert.Equal((2 * 2) + 1, await BatchesReadAsync("ek")); // j and e twice, and the old e.

        async Task<long> BatchesReadAsync(string keys)
        {
            foreach (byte key in Encoding.UTF8.GetBytes(keys))
            {
                var record = new StreamRecord(new[] { key }, new byte[Size]);
                await client.ProduceAsync("t", StreamsHarness.Batch(0, record));
            }

            long before = compactor.BytesRead;
            await compactor.CompactAsync(door.Keyspace, TestContext.Current.CancellationToken);
            return (compactor.BytesRead - before) / Size;
        }
    }

    [Fact]
    public async Task A_topic_that_fails_is_reported_and_retried_and_does_not_stop_the_others()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        using var supervisor = new Supervisor(NoLog.Instance, new FakeTime());
        FakeMemberClock clock = FakeMemberClock.WithoutPauses(maxMilliseconds: int.MaxValue);
        var node = new FakeNode(KafkaKind.Machine) { Supervisor = supervisor, Time = clock };
        using var keyspace = new KafkaKeyspace(node, node.Keyspaces.Find(FakeNode.Shard)!.Name, NoLog.Instance);
        var places = ImmutableSortedDictionary<string, BrokerPlace>.Empty.Add("kafka", new("127.0.0.1", 1));
        await DoAsync(to => TellPlace.Write(to, node.Node, places));
        byte[] batch = StreamsHarness.Batch(0, new StreamRecord("k"u8.ToArray(), "v"u8.ToArray()));
        var settings = new Dictionary<string, string> { ["cleanup.policy"] = "compact" };
        foreach (string topic in (string[])["bad", "good"])
        {
            await DoAsync(to => CreateTopic.Write(to, topic, 1, settings));
            for (int i = 0; i < 3; i++)
            {
                await DoAsync(to =>
                {
                    Produce.Begin(to);
                    Produce.Add(to, Encoding.UTF8.GetBytes(topic), 0, batch, summary: null);
                });
            }
        }

        node.BeforeProposal = static command =>
        {
            if (command.Span.IndexOf("bad"u8) >= 0) { throw new InsufficientMemoryException(); }
        };
        var compactor = new Compactor();
        await compactor.CompactAsync(keyspace, stop);
        Assert.Equal((3, 2), (BatchesIn("bad"), BatchesIn("good")));
        Assert.Equal(("kafka-compaction", true), (supervisor.Failures[0].Name, supervisor.Failures[0].IsFailing));

        node.BeforeProposal = null;
        await Eventually.TrueAsync(async () =>
        {
            clock.Pass(TimeSpan.FromSeconds(1));
            await compactor.CompactAsync(keyspace, stop);
            return BatchesIn("bad") == 2;
        });

        async Task DoAsync(Action<ByteWriter> write)
        {
            var command = new ByteWriter();
            write(command);
            Assert.Equal(StreamError.None, (await keyspace.ProposeAsync(command.WrittenMemory, stop)).Error);
        }

        long BatchesIn(string topic)
        {
            using IReadView view = keyspace.ReadNow()!;
            return StreamQueries.Extent(view, StreamQueries.FindTopic(view, topic)!.Partitions[0]).Bytes / batch.Length;
        }
    }
}
