using System.Buffers.Binary;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>Checks the rows of one state of a queue keyspace against each other.</summary>
internal sealed class RowAudit(SimCluster cluster, IReadView view)
{
    private readonly List<(EntryPlace Place, Entry Entry, bool IsSwept)> _entries = [.. QueueQueries.AllEntries(view)];
    private readonly List<Consumer> _consumers = [.. QueueQueries.Consumers(view)];
    private readonly long _due = Rows.Find(view, Rows.Key(RowKind.Head), Head.Read)?.Due ?? 0;

    /// <summary>Names a message that a client holds or a timer awaits, or a suspended lease; otherwise null.</summary>
    /// <remarks>The messages of a FIFO queue expire only after days.</remarks>
    public static string? FindUnsettled(IReadView view) => QueueQueries.AllEntries(view)
        .Where(static row => row.Place is EntryPlace.Taken or EntryPlace.Delayed
            || row.Entry is { Expiry: not 0, Group: null })
        .Select(static row => $"a message is still {row.Place}: {row.Entry}")
        .Concat(Rows.Scan(view, Rows.Key(RowKind.Lease), Lease.Read).Where(static lease => lease.IsSuspended)
            .Select(static lease => $"the lease {lease.Id} is still suspended")).FirstOrDefault();

    /// <summary>Names a sort of row that must go by itself once all clients have gone; null if there is none.</summary>
    public static string? FindTemporary(IReadView view) =>
        new[] { RowKind.Lease, RowKind.Connection, RowKind.Channel, RowKind.News, RowKind.Sweep, RowKind.Timer }
            .Where(kind => kind == RowKind.Timer ? HasOtherThanFifoTimers(view) : Count(view, kind) > 0)
            .Select(static kind => $"a row of type {kind} remains").FirstOrDefault();

    /// <summary>True if a FIFO queue remembers a deduplication id.</summary>
    public static bool HasMemos(IReadView view) => Count(view, RowKind.Memo) > 0;

    public void Check()
    {
        CheckBodies();
        foreach (Connection connection in QueueQueries.Connections(view))
        {
            Demand(
                QueueQueries.Lease(view, connection.Lease)?.Deadline > _due,
                $"the connection {connection.Id} has outlived its lease");
        }

        foreach (Entry entry in Live(EntryPlace.Taken))
        {
            bool isHeld = entry.Channel == 0
                ? entry.Deadline != 0
                : QueueQueries.Channel(view, entry.Owner, entry.Channel) is not null
                    && QueueQueries.Connection(view, entry.Owner) is not null;
            Demand(isHeld, $"the message {entry.Message} is taken without a channel or a deadline");
        }

        foreach (QueueDefinition queue in QueueQueries.Queues(view, QueueQueries.DefaultHost))
        {
            Demand(
                queue.Owner == 0 || QueueQueries.Connection(view, queue.Owner) is not null,
                $"the exclusive queue {queue.Name} has outlived its connection");
            QueueCounts counts = QueueQueries.Counts(view, queue.Id)!;
            CheckCounts(queue, counts);
            CheckConsumers(queue, counts);
        }
    }

    // A FIFO queue remembers a deduplication id for five minutes. Its workload waits for that by itself.
    private static bool HasOtherThanFifoTimers(IReadView view) =>
        TimersOf(view).Any(timer => timer.Time < TimeSpan.FromMinutes(5).TotalMilliseconds || !HasMemos(view));

    // A timer from before feature level 26 has no line.
    private static IEnumerable<(long Line, long Time)> TimersOf(IReadView view)
    {
        using ICursor rows = view.OpenCursor(Rows.Key(RowKind.Agenda), Rows.EndOf(Rows.Key(RowKind.Timer)));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            long first = BinaryPrimitives.ReadInt64BigEndian(rows.Key[1..]);
            yield return rows.Key[0] == (byte)RowKind.Timer
                ? (first, BinaryPrimitives.ReadInt64BigEndian(rows.Key[9..]))
                : (0, first);
        }
    }

    private static int Count(IReadView view, RowKind kind)
    {
        int count = 0;
        using ICursor rows = view.OpenCursor(Rows.Key(kind), Rows.EndOf(Rows.Key(kind)));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { count++; }
        return count;
    }

    private void CheckBodies()
    {
        Dictionary<long, int> copies = _entries.CountBy(static row => row.Entry.Message).ToDictionary();
        foreach ((long message, long holders) in QueueQueries.AllBodies(view))
        {
            copies.Remove(message, out int count);
            Demand(count == holders, $"the body {message} has {count} copies for {holders} holders");
        }

        Demand(copies.Count == 0, $"the message {copies.Keys.FirstOrDefault()} has no body");
        int shared = _entries.Where(static row => row.Entry.IsShared).CountBy(static row => row.Entry.Message).Count();
        Demand(Count(view, RowKind.Holders) == shared, "a count of holders has outlived its body");
    }

    // A purge keeps no count of the messages that it removes.
    private void CheckCounts(QueueDefinition queue, QueueCounts counts)
    {
        long In(EntryPlace place) => _entries.Count(row => row.Place == place && row.Entry.Queue == queue.Id
            && (!row.IsSwept || place is EntryPlace.Taken or EntryPlace.Delayed));
        (long, long, long) rows =
            (In(EntryPlace.Ready) + In(EntryPlace.Blocked), In(EntryPlace.Taken), In(EntryPlace.Delayed));
        (long, long, long) counted = (counts.Ready, counts.Taken, counts.Delayed);
        Demand(rows == counted, $"{queue.Name} counts {counted} ready, taken and delayed messages, but has {rows}");
        long known = counts.Ready + counts.Taken + counts.Delayed + counts.Acknowledged + counts.DeadLettered
            + counts.Dropped;
        Demand(
            counts.Shelf == queue.Id ? known == counts.Published : known <= counts.Published,
            $"{queue.Name} accounts for {known} of {counts.Published} messages");
        Demand(
            _entries.Where(row => row.Entry.Queue == queue.Id).CountBy(static row => row.Entry.Message)
                .All(static copies => copies.Value == 1),
            $"{queue.Name} has a message in two places");
    }

    // The clients never lower a limit. A message may wait for a consumer with room only while its queue is behind.
    private void CheckConsumers(QueueDefinition queue, QueueCounts counts)
    {
        bool isBehind = TimersOf(view).Any(timer => timer.Line == queue.Id && timer.Time <= _due)
            || _entries.Exists(row => row is { Place: EntryPlace.Taken, IsSwept: true } && row.Entry.Queue == queue.Id);
        bool isEligible = true;
        foreach (Consumer consumer in _consumers.Where(one => one.Queue == queue.Id).OrderBy(static one => one.Id))
        {
            ChannelState channel = QueueQueries.Channel(view, consumer.Connection, consumer.Channel)!;
            Entry[] held =
            [
                .. Live(EntryPlace.Taken).Where(entry => entry is { Consumer: not 0, IsAutoAck: false }
                    && (entry.Owner, entry.Channel) == (consumer.Connection, consumer.Channel)),
            ];
            long room = consumer.IsAutoAck ? 1 : Math.Min(
                Room(consumer.Prefetch, held.Count(entry => entry.Consumer == consumer.Number)),
                Room(channel.Prefetch, held.Length));
            Demand(room >= 0, $"the consumer {consumer.Id} of {queue.Name} exceeds its prefetch limit");
            Lease lease = QueueQueries.Lease(view, channel.Lease)!;
            Demand(
                !lease.IsSuspended || held.All(entry => entry.Delivery < lease.Suspension),
                $"the consumer {consumer.Id} of {queue.Name} got a message while its lease was suspended");
            Demand(
                counts.Ready == 0 || isBehind || room == 0 || channel.IsWindowFull || lease.IsSuspended || !isEligible,
                $"{queue.Name} has ready messages while the consumer {consumer.Id} has room");
            isEligible = !queue.Settings().HasSingleConsumer;
        }

        static long Room(long limit, int used) => limit == 0 ? 1 : limit - used;
    }

    private IEnumerable<Entry> Live(EntryPlace place) =>
        _entries.Where(row => row.Place == place && !row.IsSwept).Select(static row => row.Entry);

    private void Demand(bool fact, string failure)
    {
        if (!fact) { cluster.Demand(false, SimCheck.States, $"at entry {view.AppliedIndex}, {failure}"); }
    }
}
