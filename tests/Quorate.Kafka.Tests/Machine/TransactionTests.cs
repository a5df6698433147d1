using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Transactions are whole or not at all, and end when their producer does not end them.</summary>
public sealed class TransactionTests
{
    private const int Minute = 60_000;
    private const long Day = 24L * 60 * Minute;

    private readonly StreamsHarness _streams = new();

    public TransactionTests() => _streams.Create("t", partitions: 3);

    // Goal: markers as real servers write them.
    [Fact]
    public void A_marker_has_the_bytes_of_other_implementations()
    {
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [EndMarker.Record(commits: true, time: 1000)], producer: 5, epoch: 0, sequence: -1, BatchAttributes.Transactional | BatchAttributes.Control);
        string bytes = Convert.ToHexString(batch.Written);
        Assert.Equal("BE37F0A7", bytes[34..42]);
        Assert.EndsWith("20000000" + "08" + "00000001" + "0C" + "000000000000" + "00", bytes, StringComparison.Ordinal);
    }

    [Fact]
    public void Records_are_stable_once_their_transaction_has_ended_everywhere()
    {
        Client client = Take("id");
        _streams.Append("t", 0, StreamsHarness.Batch("before"));
        client.Add(0, 1);
        Assert.Equal(StreamError.None, client.Append(0, "a", "b"));
        Assert.Equal(StreamError.None, client.Append(1, "c"));
        _streams.Append("t", 0, StreamsHarness.Batch("behind"));
        Assert.Equal((1, 4), (_streams.ExtentOf("t").Stable, _streams.ExtentOf("t").Next));
        _streams.Restart();
        Assert.Equal(StreamError.None, client.End(commits: true));
        Assert.Equal((5, 5), (_streams.ExtentOf("t").Stable, _streams.ExtentOf("t").Next));
        Assert.Equal((2, 2), (_streams.ExtentOf("t", 1).Stable, _streams.ExtentOf("t", 1).Next));
        Assert.True(EndMarker.Commits(_streams.Read("t", offset: 4)[0]));
        Assert.Empty(TransactionQueries.AbortedIn(_streams.Store, _streams.PartitionOf("t"), 0, 5));
    }

    [Fact]
    public void Of_several_open_transactions_the_first_holds_up_readers()
    {
        Client[] clients = [Take("a"), Take("b"), Take("c")];
        foreach (Client client in clients)
        {
            client.Add(0);
            client.Append(0, "x");
        }

        clients[1].End(commits: false); // Its marker is at 3.
        Assert.Equal(0, _streams.ExtentOf("t").Stable);
        clients[0].End(commits: true);
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
        _streams.Restart();
        clients[2].End(commits: false);
        Assert.Equal(6, _streams.ExtentOf("t").Stable);
        uint partition = _streams.PartitionOf("t");
        Assert.Equal([(clients[1].Producer, 1), (clients[2].Producer, 2)], TransactionQueries.AbortedIn(_streams.Store, partition, 0, 6).Select(static each => (each.Producer, each.First)));
        Assert.Equal([clients[1].Producer], TransactionQueries.AbortedIn(_streams.Store, partition, 0, 2).Select(static each => each.Producer));
        Assert.Equal([clients[2].Producer], TransactionQueries.AbortedIn(_streams.Store, partition, 4, 6).Select(static each => each.Producer));
    }

    // Goal: a batch that comes too late opens nothing (KIP-890, part 1).
    [Fact]
    public void Only_who_has_said_where_may_write_there()
    {
        Client client = Take("id");
        Assert.Equal(StreamError.InvalidTransactionState, client.Append(0, "a"));
        client.Add(0);
        Assert.Equal(StreamError.InvalidTransactionState, _streams.Append("t", 0, StreamsHarness.Batch(client.Producer, 0, 0, "without")).Error);
        Assert.Equal(StreamError.None, client.Append(0, "a"));
        Assert.Equal(StreamError.InvalidTransactionState, client.Append(1, "b"));
        client.End(commits: true);
        Assert.Equal(StreamError.InvalidTransactionState, client.Append(0, "late"));
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
    }

    [Fact]
    public void Partitions_are_added_all_or_not_at_all()
    {
        Client client = Take("id");
        Assert.Equal([StreamError.OperationNotAttempted, StreamError.UnknownTopicOrPartition], client.Add(0, 3));
        Assert.Equal([StreamError.UnknownTopicOrPartition], client.Add(-1));
        Assert.Equal(StreamError.InvalidTransactionState, client.Append(0, "a"));
    }

    [Fact]
    public void Ending_twice_is_ending_once()
    {
        Client client = Take("id");
        Assert.Equal(StreamError.InvalidTransactionState, client.End(commits: true));
        client.Add(0);
        Assert.Equal(StreamError.None, client.End(commits: true)); // Though nothing was written.
        Assert.Equal(StreamError.None, client.End(commits: true));
        Assert.Equal(StreamError.InvalidTransactionState, client.End(commits: false));
        Assert.Equal(0, _streams.ExtentOf("t").Next);
    }

    // Goal: what was held back on an old connection does not end the next transaction (KAFKA-17754).
    [Fact]
    public void A_late_end_does_not_end_the_next_transaction()
    {
        Client client = Take("id");
        client.Add(0);
        client.Append(0, "a");
        long first = client.Heard;
        client.End(commits: true);
        client.Add(0);
        client.Append(0, "b");
        TransactionReply late = TransactionReply.Read(_streams.Do(to => EndTransaction.Write(to, "id", client.Producer, client.Epoch, first, commits: true)));
        Assert.Equal((2, StreamError.ConcurrentTransactions), (late.Turn, late.Errors[0]));
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
        Assert.Equal(StreamError.None, client.End(commits: false));
        Assert.Single(TransactionQueries.AbortedIn(_streams.Store, _streams.PartitionOf("t"), 0, 4));
    }

    [Fact]
    public void Who_takes_the_id_over_aborts_what_is_open_and_shuts_the_other_out()
    {
        Client old = Take("id");
        old.Add(0);
        old.Append(0, "a");
        Client next = Take("id");
        Assert.Equal((old.Producer, 1), (next.Producer, next.Epoch));
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
        Assert.Equal(StreamError.InvalidProducerEpoch, old.Append(0, "b"));
        Assert.Equal(StreamError.InvalidProducerEpoch, old.End(commits: true));
        Assert.Equal([StreamError.InvalidProducerEpoch], old.Add(1));
        next.Add(0);
        Assert.Equal(StreamError.None, next.Append(0, "c"));
        Assert.Equal(StreamError.InvalidProducerIdMapping, new Client(_streams, "id", 99, 0).End(commits: true));
        Assert.Equal(StreamError.InvalidProducerIdMapping, new Client(_streams, "other", next.Producer, 1).End(commits: true));
    }

    // Goal: a producer that asks for a new epoch gets one, though it may have to ask twice; one that was shut out gets none.
    [Fact]
    public void A_producer_that_names_itself_goes_on()
    {
        Client client = Take("id");
        Assert.Equal((StreamError.None, client.Producer, 1), Ask(client.Producer, 0));
        Assert.Equal((StreamError.None, client.Producer, 1), Ask(client.Producer, 0));
        Assert.Equal((StreamError.None, client.Producer, 2), Ask(client.Producer, 1));
        Assert.Equal(StreamError.InvalidProducerEpoch, Ask(client.Producer, 0).Error);
        Assert.Equal(3, Take("id").Epoch);
        Assert.Equal(StreamError.InvalidProducerEpoch, Ask(client.Producer, 2).Error);

        (StreamError Error, long, short) Ask(long producer, short epoch) => TakeTransactionalId.ReadReply(_streams.Do(to => TakeTransactionalId.Write(to, "id", Minute, producer, epoch)));
    }

    [Fact]
    public void After_the_last_epoch_comes_another_producer()
    {
        Client last = Take("id");
        while (last.Epoch < 32766) { last = Take("id"); }
        last.Add(0);
        last.Append(0, "a");
        Client next = Take("id");
        Assert.Equal((last.Producer + 1, 0), (next.Producer, next.Epoch));
        Assert.Equal(StreamError.InvalidProducerEpoch, last.Append(0, "b"));
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
    }

    [Fact]
    public void A_transaction_that_takes_too_long_is_aborted_and_its_producer_shut_out()
    {
        Client client = Take("id");
        client.Add(0);
        client.Append(0, "a");
        Advance(Minute - 1);
        Assert.Equal(0, _streams.ExtentOf("t").Stable);
        Advance(1);
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
        Assert.Equal(_streams.Time, _streams.Read("t", offset: 1)[0].Time); // Of the marker.
        Assert.Equal(StreamError.InvalidProducerEpoch, client.End(commits: true));
        Assert.Equal(StreamError.InvalidProducerEpoch, client.Append(0, "b"));
    }

    [Fact]
    public void A_transaction_that_has_done_nothing_ends_and_its_producer_goes_on()
    {
        Client client = Take("id");
        client.Add(0);
        Advance(Minute);
        Assert.Equal(StreamError.InvalidTransactionState, client.Append(0, "a"));
        Assert.Equal(StreamError.None, client.End(commits: false));
        client.Add(0);
        Assert.Equal(StreamError.None, client.Append(0, "a"));
        Assert.Equal(StreamError.None, client.End(commits: true));
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
    }

    [Fact]
    public void An_id_is_forgotten_after_seven_idle_days()
    {
        Take("id");
        Advance(6 * Day);
        Client client = Take("id");
        Advance((7 * Day) - 1);
        Assert.NotNull(TransactionQueries.Find(_streams.Store, "id"));
        Advance(1);
        Assert.Null(TransactionQueries.Find(_streams.Store, "id"));
        Assert.Equal(StreamError.InvalidProducerIdMapping, client.End(commits: true));
        Assert.Null(_streams.Machine.NextDeadline);
    }

    [Fact]
    public void An_id_that_is_used_for_long_leaves_nothing_behind()
    {
        Client client = Take("id");
        var records = new List<int>();
        for (int i = 0; i < 10; i++)
        {
            client.Add(0);
            client.End(commits: true);
            Advance(Minute);
            records.Add(_streams.Store.Count);
        }

        Assert.Single(records.Distinct());
    }

    [Fact]
    public void A_deleted_topic_takes_its_part_of_a_transaction_with_it()
    {
        _streams.Create("u");
        Client client = Take("id");
        client.Add(0);
        client.Append(0, "a");
        _streams.Do(to => EnlistPartitions.Write(to, "id", client.Producer, client.Epoch, [("u", 0)]));
        _streams.Do(static to => DeleteTopic.Write(to, "t"));
        _streams.Create("t");
        Assert.Equal(StreamError.None, client.End(commits: false));
        Assert.Equal((0, 0), (_streams.ExtentOf("t").Next, _streams.ExtentOf("u").Next));
    }

    // Goal: offsets hold when their transaction is committed, and consumers can be told to wait for that.
    [Theory]
    [InlineData(true, 7)]
    [InlineData(false, -1)]
    public void Offsets_wait_for_the_end(bool commits, long expected)
    {
        Client client = Take("id");
        Assert.Equal(StreamError.InvalidTransactionState, client.Stage("readers", 5));
        client.EnlistGroup("readers");
        Assert.Equal(StreamError.None, client.Stage("readers", 5));
        Assert.Equal(StreamError.None, client.Stage("readers", 7));
        Assert.Equal((-1, 1), OffsetOf("readers"));
        _streams.Restart();
        client.End(commits);
        Assert.Equal((expected, 0), OffsetOf("readers"));
    }

    [Fact]
    public void Late_offsets_do_not_get_into_the_next_transaction()
    {
        Client client = Take("id");
        client.EnlistGroup("readers");
        client.Stage("readers", 5);
        client.End(commits: true);
        long first = client.Heard;
        client.EnlistGroup("readers");
        Assert.Equal(StreamError.ConcurrentTransactions, client.Stage("readers", 3, first));
        client.End(commits: true);
        Assert.Equal((5, 0), OffsetOf("readers"));
    }

    // Goal: librdkafka tells offsets by a connection that has never heard of a transaction. That costs nothing as long as its transactions are committed, and one more request after one
    // that was not: what was held back since then would tell offsets of records that nobody has worked on.
    [Fact]
    public void Offsets_that_do_no_harm_are_taken_from_who_has_not_heard()
    {
        Client client = Take("id");
        for (int offset = 1; offset <= 3; offset++)
        {
            client.EnlistGroup("readers");
            Assert.Equal(StreamError.None, client.Stage("readers", offset, heard: 0));
            Assert.Equal(StreamError.None, client.Stage("readers", offset, heard: 0)); // It has not heard the answer.
            client.End(commits: true);
        }

        client.EnlistGroup("readers");
        Assert.Equal(StreamError.None, client.Stage("readers", 9, heard: 0));
        long aborted = client.Heard;
        client.End(commits: false);
        client.EnlistGroup("readers");
        Assert.Equal(StreamError.ConcurrentTransactions, client.Stage("readers", 9, aborted));
        Assert.Equal(StreamError.None, client.Stage("readers", 4));
        long heard = client.Heard;
        Assert.Equal(StreamError.ConcurrentTransactions, client.Stage("readers", 9, aborted));
        client.End(commits: true);
        client.EnlistGroup("readers");
        Assert.Equal(StreamError.None, client.Stage("readers", 5, heard));
        client.End(commits: true);
        Assert.Equal((5, 0), OffsetOf("readers"));
    }

    [Fact]
    public void Who_sets_offsets_back_is_not_sent_forward_by_what_comes_late()
    {
        Client client = Take("id");
        client.EnlistGroup("readers");
        client.Stage("readers", 9);
        long first = client.Heard;
        client.End(commits: true);
        client.EnlistGroup("readers");
        Assert.Equal(StreamError.ConcurrentTransactions, client.Stage("readers", 2, first));
        Assert.Equal(StreamError.None, client.Stage("readers", 2));
        client.End(commits: true);
        client.EnlistGroup("readers");
        Assert.Equal(StreamError.ConcurrentTransactions, client.Stage("readers", 9, first));
        client.End(commits: true);
        Assert.Equal((2, 0), OffsetOf("readers"));
    }

    // Goal: two producers serve a group, and a partition goes from one to the other, which has told more by the time that the first one's next transaction ends.
    [Fact]
    public void Late_offsets_do_not_set_back_what_another_producer_has_told()
    {
        (Client first, Client second) = (Take("a"), Take("b"));
        first.EnlistGroup("readers");
        first.Stage("readers", 5);
        first.End(commits: true);
        first.EnlistGroup("readers");
        Assert.Equal(StreamError.None, first.Stage("readers", 5, heard: 0)); // What was held back.
        second.EnlistGroup("readers");
        Assert.Equal(StreamError.None, second.Stage("readers", 9));
        second.End(commits: true);
        first.End(commits: true);
        Assert.Equal((9, 0), OffsetOf("readers"));
    }

    [Fact]
    public void An_operator_aborts_one_that_hangs()
    {
        Client client = Take("id");
        Assert.Equal(StreamError.InvalidTransactionState, Abort());
        client.Add(0);
        client.Append(0, "a");
        Assert.Equal(StreamError.None, Abort());
        Assert.Equal(2, _streams.ExtentOf("t").Stable);
        Assert.Equal(StreamError.InvalidProducerEpoch, client.Append(0, "b"));

        StreamError Abort() => TransactionReply.Read(_streams.Do(to => AbortHung.Write(to, "id", client.Producer, client.Epoch))).Errors[0];
    }

    // Goal: a disk that is nearly full does not hold up those who read what is committed, and no other transaction begins on it.
    [Fact]
    public void Transactions_end_while_the_disk_is_nearly_full()
    {
        Assert.Equal(CommandUrgency.FreesSpace, UrgencyOf(static to => EndTransaction.Write(to, "id", 1, 0, 1, commits: true)));
        Assert.Equal(CommandUrgency.FreesSpace, UrgencyOf(static to => AbortHung.Write(to, "id", 1, 0)));
        Assert.Equal(CommandUrgency.Ordinary, UrgencyOf(static to => EnlistPartitions.Write(to, "id", 1, 0, [("t", 0)])));

        CommandUrgency UrgencyOf(Action<ByteWriter> write)
        {
            var command = new ByteWriter();
            write(command);
            return _streams.Machine.UrgencyOf(command.Written);
        }
    }

    private (long Offset, int Pending) OffsetOf(string group)
    {
        GroupOffset offset = GroupQueries.FindOffset(_streams.Store, GroupQueries.Find(_streams.Store, group)!.Number, "t", 0)!;
        return (offset.Offset, offset.Pending);
    }

    private void Advance(long milliseconds)
    {
        _streams.Clock += milliseconds;
        _streams.Time += milliseconds;
        _streams.Tick();
    }

    private Client Take(string id)
    {
        (StreamError error, long producer, short epoch) = TakeTransactionalId.ReadReply(_streams.Do(to => TakeTransactionalId.Write(to, id, Minute)));
        Assert.Equal(StreamError.None, error);
        return new Client(_streams, id, producer, epoch);
    }

    /// <summary>A producer that goes by the rules.</summary>
    private sealed class Client(StreamsHarness streams, string id, long producer, short epoch)
    {
        private readonly int[] _sequences = new int[3];

        public long Producer { get; } = producer;

        public short Epoch { get; } = epoch;

        public long Heard { get; private set; }

        public StreamError[] Add(params int[] partitions) => Hear(streams.Do(to => EnlistPartitions.Write(to, id, Producer, Epoch, [.. partitions.Select(static place => ("t", place))])));

        public StreamError EnlistGroup(string group) => Hear(streams.Do(to => Quorate.Kafka.Machine.Transactions.EnlistGroup.Write(to, id, Producer, Epoch, group)))[0];

        public StreamError Stage(string group, long offset, long? heard = null) =>
            Hear(streams.Do(to => StageOffsets.Write(to, id, Producer, Epoch, heard ?? Heard, group, new(-1, "", null), [new("t", 0, offset, -1, "")])))[0];

        public StreamError End(bool commits) => Hear(streams.Do(to => EndTransaction.Write(to, id, Producer, Epoch, Heard, commits)))[0];

        public StreamError Append(int partition, params string[] values)
        {
            var batch = new ByteWriter();
            StreamRecord[] records = [.. values.Select(static value => new StreamRecord(null, Encoding.UTF8.GetBytes(value)) { Time = 1000 })];
            RecordBatch.Write(batch, records, Producer, Epoch, _sequences[partition], BatchAttributes.Transactional);
            StreamError error = streams.Append("t", partition, batch.ToArray()).Error;
            if (error == StreamError.None) { _sequences[partition] += values.Length; }
            return error;
        }

        private StreamError[] Hear(byte[] reply)
        {
            TransactionReply read = TransactionReply.Read(reply);
            Heard = read.Turn;
            return read.Errors;
        }
    }
}
