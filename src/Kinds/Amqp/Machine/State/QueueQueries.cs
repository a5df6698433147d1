using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>Reads a queue keyspace from a view, and checks no rights. Sequences are lazy.</summary>
public static class QueueQueries
{
    /// <summary>The virtual host that always exists.</summary>
    public const string DefaultHost = "/";

    /// <summary>The beginning of the names of the hidden queues of direct reply-to.</summary>
    public const string ReplyPrefix = "amq.rabbitmq.reply-to.";

    /// <summary>The access keys of SQS clients.</summary>
    public static AccessKeyTable AccessKeys { get; } = new([(byte)RowKind.AccessKey]);

    /// <summary>Returns the names of the virtual hosts.</summary>
    public static IEnumerable<string> VirtualHosts(IStoreReader view) =>
        Rows.Scan(view, Rows.Key(RowKind.VirtualHost), static (ref from) => from.Name()).Prepend(DefaultHost);

    /// <summary>True if the virtual host exists.</summary>
    public static bool HasVirtualHost(IStoreReader view, string name) =>
        name == DefaultHost || view.TryGet(Rows.Named(RowKind.VirtualHost, name), out _);

    /// <summary>Returns the exchanges of a virtual host, the built-in ones first.</summary>
    public static IEnumerable<ExchangeDefinition> Exchanges(IStoreReader view, string virtualHost) =>
        ExchangeDefinition.BuiltIn(virtualHost).Append(ExchangeDefinition.Trace(virtualHost))
            .Concat(Rows.Scan(view, Rows.Named(RowKind.Exchange, virtualHost), ExchangeDefinition.Read));

    /// <summary>Returns an exchange, or null.</summary>
    public static ExchangeDefinition? Exchange(IStoreReader view, string virtualHost, string name) =>
        ExchangeDefinition.BuiltIn(virtualHost).Append(ExchangeDefinition.Trace(virtualHost))
            .FirstOrDefault(one => one.Name == name)
        ?? Rows.Find(view, Rows.Named(RowKind.Exchange, virtualHost, name), ExchangeDefinition.Read);

    /// <summary>Returns how many messages an exchange holds back; null unless it is a delayed exchange.</summary>
    public static long? Delayed(IStoreReader view, ExchangeDefinition exchange) =>
        exchange.Type == Machine.Exchange.Delayed ? ExchangeDelays.Of(view, exchange.Id) : null;

    /// <summary>Returns a queue, or null.</summary>
    public static QueueDefinition? Queue(IStoreReader view, string virtualHost, string name) =>
        Rows.Find(view, Rows.Named(RowKind.Queue, virtualHost, name), QueueDefinition.Read);

    /// <summary>Returns the queues from a name on, in the order of their names, without the hidden ones.</summary>
    public static IEnumerable<QueueDefinition> Queues(IStoreReader view, string virtualHost, string from = "") =>
        Rows.Scan(
            view, Rows.Named(RowKind.Queue, virtualHost, from), Rows.EndOf(Rows.Named(RowKind.Queue, virtualHost)),
            QueueDefinition.Read).Where(static queue => !queue.Name.StartsWith(ReplyPrefix, StringComparison.Ordinal));

    /// <summary>Returns the names of those queues, without decoding their definitions.</summary>
    public static IEnumerable<string> QueueNames(IStoreReader view, string virtualHost)
    {
        byte[] prefix = Rows.Named(RowKind.Queue, virtualHost);
        using ICursor rows = view.OpenCursor(prefix, Rows.EndOf(prefix));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            string name = Encoding.UTF8.GetString(rows.Key[prefix.Length..]);
            if (!name.StartsWith(ReplyPrefix, StringComparison.Ordinal)) { yield return name; }
        }
    }

    /// <summary>Returns the counts of a queue, or null if it was deleted.</summary>
    public static QueueCounts? Counts(IStoreReader view, long queue) =>
        Rows.Find(view, Rows.Key(RowKind.Counts, queue), QueueCounts.Read);

    /// <summary>Returns the counts of all queues.</summary>
    public static IEnumerable<QueueCounts> AllCounts(IStoreReader view) =>
        Rows.Scan(view, Rows.Key(RowKind.Counts), QueueCounts.Read);

    /// <summary>Returns the bindings of a virtual host, without those of the default exchange.</summary>
    public static IEnumerable<BindingDefinition> Bindings(IStoreReader view, string virtualHost) =>
        Rows.Scan(view, Rows.Named(RowKind.Binding, virtualHost), BindingDefinition.Read);

    /// <summary>Returns a lease, or null if it has ended.</summary>
    public static Lease? Lease(IStoreReader view, long id) =>
        Rows.Find(view, Rows.Key(RowKind.Lease, id), Machine.Lease.Read);

    /// <summary>Returns a connection, or null if it has ended.</summary>
    public static Connection? Connection(IStoreReader view, long id) =>
        Rows.Find(view, Rows.Key(RowKind.Connection, id), Machine.Connection.Read);

    /// <summary>Returns all connections.</summary>
    public static IEnumerable<Connection> Connections(IStoreReader view) =>
        Rows.Scan(view, Rows.Key(RowKind.Connection), Machine.Connection.Read);

    /// <summary>Returns a channel, or null if it is closed or has never consumed.</summary>
    public static ChannelState? Channel(IStoreReader view, long connection, long channel) =>
        Rows.Find(view, Rows.Key(RowKind.Channel, connection, channel), ChannelState.Read);

    /// <summary>Returns all consumers, or those of a connection, or those of a connection's channel.</summary>
    public static IEnumerable<Consumer> Consumers(IStoreReader view, params ReadOnlySpan<long> connectionAndChannel) =>
        Rows.Scan(view, Rows.Key(RowKind.Consumer, connectionAndChannel), Consumer.Read);

    /// <summary>Returns the channels of a lease that have changed since the news with this number.</summary>
    public static IEnumerable<ChannelNews> News(IStoreReader view, long lease, long after) =>
        Rows.Scan(view, Rows.Key(RowKind.News, lease, after + 1), Rows.Key(RowKind.News, lease + 1), ChannelNews.Read);

    /// <summary>Returns a channel's unacknowledged messages that follow a delivery number, in order.</summary>
    public static IEnumerable<Entry> Deliveries(IStoreReader view, long connection, long channel, long after) =>
        Rows.Scan(
            view, Rows.Key(RowKind.Taken, connection, channel, after + 1),
            Rows.Key(RowKind.Taken, connection, channel + 1), Entry.Read);

    /// <summary>Returns the message of a receipt, or null if the receipt is stale.</summary>
    public static Entry? Taken(IStoreReader view, Receipt receipt) => Entry.Find(view, receipt.Key);

    /// <summary>Returns the ready messages of a queue in the order of delivery, after an <c>Entry.Order</c>.</summary>
    /// <remarks>Of a FIFO queue, it returns only the first message of each group that may give one out.</remarks>
    public static IEnumerable<Entry> Ready(IStoreReader view, QueueCounts queue, long after = 0) => Rows.Scan(
        view, Rows.Key(RowKind.Ready, queue.Shelf, after + 1), Rows.Key(RowKind.Ready, queue.Shelf + 1), Entry.Read);

    /// <summary>Returns the messages of a FIFO queue that wait for an earlier one of their group.</summary>
    public static IEnumerable<Entry> Blocked(IStoreReader view, QueueCounts queue) =>
        Rows.Scan(view, Rows.Key(RowKind.Blocked, queue.Shelf), Entry.Read);

    /// <summary>Returns the Unix time since which the oldest ready message has waited, or null.</summary>
    /// <remarks>It reads only the first message of each priority, and that of one blocked FIFO group.</remarks>
    public static long? ReadySince(IStoreReader view, QueueCounts queue)
    {
        if (queue.Ready == 0) { return null; }
        List<Entry> firsts = [.. Blocked(view, queue).Take(1)];
        for (long after = 0; after < long.MaxValue && Ready(view, queue, after).Take(1).ToList() is [Entry first];)
        {
            firsts.Add(first);
            after = first.Order | Entry.MaxPosition;
        }

        return firsts.Min(static entry => (long?)(entry.Time + entry.ReadyAfter));
    }

    /// <summary>Reads a message by its <c>Entry.Message</c>. The result is valid as long as the view.</summary>
    public static bool TryReadMessage(IStoreReader view, long number, out Message message)
    {
        bool exists = view.TryGet(Rows.Key(RowKind.Body, number), out ReadOnlySpan<byte> value);
        message = exists ? Message.Read(value) : default;
        return exists;
    }

    /// <summary>Returns every copy of every message, for an audit.</summary>
    /// <remarks>A copy is <c>IsSwept</c> while timers are returning or discarding it.</remarks>
    public static IEnumerable<(EntryPlace Place, Entry Entry, bool IsSwept)> AllEntries(IStoreReader view)
    {
        Sweep[] sweeps = [.. Rows.Scan(view, Rows.Key(RowKind.Sweep), Sweep.Read)];
        foreach (EntryPlace place in Enum.GetValues<EntryPlace>())
        {
            using ICursor rows = view.OpenCursor([(byte)place], [(byte)(place + 1)]);
            for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
            {
                bool isSwept = sweeps.Any(sweep => sweep.Covers(rows.Key));
                yield return (place, Rows.Decode(rows.Value, Entry.Read), isSwept);
            }
        }
    }

    /// <summary>Returns the number of every stored message and its recorded count of copies, for an audit.</summary>
    public static IEnumerable<(long Message, long Holders)> AllBodies(IStoreReader view)
    {
        using ICursor rows = view.OpenCursor([(byte)RowKind.Body], [(byte)RowKind.Body + 1]);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            long number = BinaryPrimitives.ReadInt64BigEndian(rows.Key[1..]);
            yield return (number, Bodies.Holders(view, number));
        }
    }
}
