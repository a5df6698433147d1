using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

/// <summary>
/// Applies random commands to two replicas. One opens again after every step, and the other keeps its memory and writes
/// its cached rows seldom. Both must reply alike, store the same, and keep their counts right.
/// </summary>
public sealed class ModelTests
{
    private static readonly string[] Queues = ["a", "b", "c", "d"];
    private static readonly string[] Exchanges = ["x", "y", "amq.fanout"];

    private readonly TestQueues _fresh = new();
    private readonly TestQueues _warm = new();
    private readonly HashSet<(long Connection, long Channel)> _closed = []; // A door never uses such a number again.
    private Prng _random = null!;
    private long _consumers;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 16)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Slow")]
    public void Replicas_agree_and_release_everything(int seed)
    {
        _random = new((ulong)seed);

        // With small budgets, work is often unfinished. Those runs also begin with the rows of the last release.
        bool isCutShort = seed > 8;
        StepBudgets budgets = isCutShort ? StepBudgets.Of(1, 1 + (seed % 2)) : StepBudgets.Default;
        _fresh.Reopen(budgets);
        _warm.Reopen(budgets);
        for (int step = 0; step < 600; step++)
        {
            _fresh.Level = _warm.Level = isCutShort && step < 100 ? FeatureLevel.FifthRelease - 1 : FeatureLevel.Newest;
            if (_random.Chance(1, 8)) { Pass(_random.Chance(1, 40) ? 10_000 : _random.Below(60)); }
            else { Apply(Command()); }
            _fresh.Reopen();
            if (!isCutShort || !(_fresh.Machine.NextDeadline <= _fresh.Clock)) { Audit(); }
        }

        var clear = new BatchWriter("/", KvCaller.Nobody);
        clear.DeleteVirtualHost("/");
        Apply(clear.Finish().ToArray());
        Pass(0);
        for (int step = 0; step < 1000 && _fresh.Machine.NextDeadline <= _fresh.Clock; step++) { Pass(0); }
        Assert.Equal(RowKind.Head, (RowKind)Assert.Single(_warm.Store.Records).Key[0]);
    }

    private void Apply(byte[] command) => Assert.Equal(_fresh.Apply(command), _warm.Apply(command, finishes: false));

    private void Pass(long milliseconds)
    {
        foreach (TestQueues replica in (TestQueues[])[_fresh, _warm])
        {
            replica.Move(milliseconds);
            replica.Timer();
        }

        Assert.Equal(Dump(_fresh), Dump(_warm));
    }

    private static string[] Dump(TestQueues replica) =>
        [.. replica.Store.Records.Select(static row => Convert.ToHexString([.. row.Key, 0xFF, .. row.Value]))];

    private T Any<T>(params IReadOnlyList<T> choices) => choices[_random.Below(choices.Count)];

    private byte[] Command()
    {
        Connection[] connections = [.. QueueQueries.Connections(_fresh.Store)];
        if (connections.Length == 0 || _random.Chance(1, 10 * connections.Length))
        {
            var open = new BatchWriter("/", KvCaller.Nobody);
            open.OpenConnection((ulong)_random.Below(3), _random.Chance(1, 20) ? 1UL : 2, "");
            return open.Finish().ToArray();
        }

        Connection connection = Any(connections);
        var batch = new BatchWriter(connection.Id);
        Lease lease = QueueQueries.Lease(_fresh.Store, connection.Lease)!;
        if (_random.Chance(1, 20)) { batch.SuspendLeases((ulong)_random.Below(3)); }
        else if (lease.IsSuspended && _random.Chance(1, 3)) { batch.RenewLease(lease.Id, 0, lease.Suspension); }
        for (int count = 1 + _random.Below(4); count > 0; count--)
        {
            batch.Channel = 1 + _random.Below(2);
            while (_closed.Contains((connection.Id, batch.Channel))) { batch.Channel += 2; }
            AddOperation(batch, connection.Id);
        }

        byte[] command = batch.Finish(connection.LastBatch + 1, withoutGrowth: _random.Chance(1, 30)).ToArray();
        if (_random.Chance(1, 20)) { command[_random.Below(command.Length)] = (byte)_random.Below(256); }
        return command;
    }

    private void AddOperation(BatchWriter batch, long connection)
    {
        string queue = Any(Queues);
        long[] held =
            [0, .. QueueQueries.Deliveries(_fresh.Store, connection, batch.Channel, 0).Select(e => e.Delivery)];
        Receipt receipt = Any([default, .. QueueQueries.AllEntries(_fresh.Store).Select(one => one.Entry.Receipt)]);
        switch (_random.Below(100))
        {
            case < 35:
                Publish(
                    batch, _random.Chance(1, 2) ? "" : Any(Exchanges), queue, "m",
                    _random.Chance(1, 3) ? Table(("x-delay", _random.Below(80))) : default,
                    Any(null, null, null, "0", "50"), (byte)_random.Below(7), Any("g", "h"));
                break;
            case < 43:
                Traits traits = Any<Traits>(0, 0, Traits.AutoDelete) | Any<Traits>(0, 0, 0, Traits.Exclusive);
                if (_random.Chance(2, 3)) { batch.DeclareQueue(queue, traits, Arguments(), Policy()); }
                else { batch.DeclareQueue(queue, Traits.Durable, QuorumArguments()); }
                break;
            case < 46:
                batch.DeclareExchange(
                    Any(Exchanges), Any("direct", "topic", "x-delayed-message"), Any<Traits>(0, Traits.AutoDelete),
                    Table(("x-delayed-type", "fanout")));
                break;
            case < 52:
                bool isToExchange = _random.Chance(1, 4);
                batch.Bind(
                    Any(Exchanges), isToExchange ? Any(Exchanges) : queue, Any(queue, "#"), default, isToExchange);
                break;
            case < 59:
                batch.Consume(
                    ++_consumers, "", queue, _random.Below(4), _random.Chance(1, 5), _random.Chance(1, 10),
                    Table(("x-priority", _random.Below(2))));
                break;
            case < 75: batch.Settle((Settlement)_random.Below(3), Any(held), Any(held), Any(held)); break;
            case < 79: batch.Sent(Any(held)); break;
            case < 82: batch.Get(queue); break;
            case < 84: batch.LimitChannel(_random.Below(4)); break;
            case < 87: batch.Cancel(_consumers - _random.Below(6), Any(held)); break;
            case 87: batch.ReceiveMessages(queue, 3, Any(0, 1)); break;
            case < 90: batch.Receive(queue, 3, Any(0, 40)); break;
            case < 92: batch.DeleteReceived(queue, receipt); break;
            case 92: batch.ChangeDeadline(queue, receipt, Any(0, 40)); break;
            case 93: batch.Purge(queue, _random.Chance(1, 2)); break;
            case 94: batch.DeleteQueue(queue); break;
            case 95: batch.DeleteExchange(Any(Exchanges)); break;
            case 96: batch.Unbind(Any(Exchanges), queue, "#"); break;
            case 97: batch.Redrive(queue, Any("", Any(Queues)), most: 3); break;
            case 98:
                batch.CloseChannel(Any(held));
                _closed.Add((connection, batch.Channel));
                break;
            default:
                if (_random.Chance(1, 2)) { batch.CloseConnection(); }
                break;
        }
    }

    private FieldTable Arguments()
    {
        (string, object)[] all =
        [
            ("x-message-ttl", Any(0, 30, 200)), ("x-max-length", _random.Below(5)), ("x-max-priority", 2),
            ("x-overflow", Any("reject-publish", "reject-publish-dlx")), ("x-delivery-limit", _random.Below(3)),
            ("x-dead-letter-exchange", Any(Exchanges)), ("x-dead-letter-exchange", "amq.fanout"), ("x-expires", 300),
            ("x-single-active-consumer", true), ("x-consumer-timeout", 400),
        ];
        return Table([.. all.Where(_ => _random.Chance(1, 4))]);
    }

    private FieldTable QuorumArguments() => Arguments().Without("x-max-priority").Without("x-single-active-consumer")
        .With("x-queue-type", FieldValue.Of("quorum"))
        .With("x-dead-letter-strategy", FieldValue.Of(Any("at-most-once", "at-least-once")));

    private FieldTable? Policy() => _random.Chance(1, 3)
        ? Table((QueueSettings.Fifo, true), (QueueSettings.DefaultDelay, Any(0, 20)))
        : null;

    private void Audit()
    {
        IStoreReader view = _fresh.Store;
        (EntryPlace Place, Entry Entry, bool)[] all = [.. QueueQueries.AllEntries(view)];
        Assert.Equal(
            all.CountBy(static one => one.Entry.Message).Select(static one => (one.Key, (long)one.Value)).Order(),
            QueueQueries.AllBodies(view));
        Assert.All(_fresh.Store.Records, static row => Assert.True(DumpedRows.IsWellFormed(row.Key, row.Value)));
        Consumer[] consumers = [.. QueueQueries.Consumers(view).OrderBy(static one => one.Id)];
        foreach (QueueDefinition queue in QueueQueries.Queues(view, "/"))
        {
            long Count(params EntryPlace[] places) =>
                all.Count(one => one.Entry.Queue == queue.Id && places.Contains(one.Place));

            QueueCounts counts = QueueQueries.Counts(view, queue.Id)!;
            Consumer[] own = [.. consumers.Where(one => one.Queue == queue.Id)];
            Assert.Equal(Count(EntryPlace.Ready, EntryPlace.Blocked), counts.Ready);
            Assert.Equal(
                (Count(EntryPlace.Taken), Count(EntryPlace.Delayed), own.Length),
                (counts.Taken, counts.Delayed, counts.Consumers));
            if (Count(EntryPlace.Ready) > 0)
            {
                Assert.DoesNotContain(own.Take(queue.Settings().HasSingleConsumer ? 1 : own.Length), HasRoom);
            }
        }

        // A group with blocked messages has one ready message or some that are taken. A ready one precedes those.
        foreach (IEnumerable<(EntryPlace Place, Entry Entry, bool)> group in all
            .Where(static one => one.Entry.Group is not null).GroupBy(static one => (one.Entry.Queue, one.Entry.Group)))
        {
            ILookup<EntryPlace, long> at = group.ToLookup(static one => one.Place, static one => one.Entry.Position);
            bool needsReady = at.Contains(EntryPlace.Blocked) && !at.Contains(EntryPlace.Taken);
            Assert.InRange(at[EntryPlace.Ready].Count(), needsReady ? 1 : 0, 1);
            Assert.DoesNotContain(at[EntryPlace.Ready], ready => at[EntryPlace.Taken].Any(taken => taken < ready));
        }
    }

    private bool HasRoom(Consumer consumer)
    {
        ChannelState channel = QueueQueries.Channel(_fresh.Store, consumer.Connection, consumer.Channel)!;
        Entry[] held =
        [
            .. QueueQueries.Deliveries(_fresh.Store, consumer.Connection, consumer.Channel, 0)
                .Where(static entry => entry is { Consumer: not 0, IsAutoAck: false }),
        ];
        Assert.Equal(
            (held.Length, held.Count(entry => entry.Consumer == consumer.Number)),
            (channel.Unacknowledged, consumer.Unacknowledged));
        if (QueueQueries.Lease(_fresh.Store, channel.Lease)!.IsSuspended) { return false; }
        return !channel.IsWindowFull && (consumer.IsAutoAck
            || ((consumer.Prefetch <= 0 || consumer.Unacknowledged < consumer.Prefetch)
                && (channel.Prefetch <= 0 || held.Length < channel.Prefetch)));
    }
}
