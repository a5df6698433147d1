using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Counts the messages that a delayed exchange holds. The row exists only while it counts some.</summary>
/// <param name="First">The first counted position. Earlier messages came before feature level 26.</param>
/// <param name="Count">The number of messages from that position on.</param>
internal sealed record ExchangeDelays(long First, long Count)
{
    public static ExchangeDelays Read(ref ByteReader from) => new(from.VarInt(), from.VarInt());

    /// <summary>Returns the number of all messages that an exchange holds.</summary>
    public static long Of(IStoreReader view, long exchange)
    {
        (long first, long count) = Rows.Find(view, KeyOf(exchange), Read) ?? new(long.MaxValue, 0);
        using ICursor rows =
            view.OpenCursor(Rows.Key(RowKind.Delayed, exchange), Rows.Key(RowKind.Delayed, exchange, first));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { count++; }
        return count;
    }

    public static void Add(QueueState state, in Entry entry)
    {
        if (!state.Has(FeatureLevel.ExchangeDelays) || state.Topology.Find(entry.Queue) is not Exchange) { return; }
        (Rows.Find(state.Store, KeyOf(entry.Queue), Read) ?? new(entry.Position, 0)).Change(state, entry, +1);
    }

    public static void Remove(QueueState state, in Entry entry) =>
        Rows.Find(state.Store, KeyOf(entry.Queue), Read)?.Change(state, entry, -1);

    private static byte[] KeyOf(long exchange) => Rows.Key(RowKind.ExchangeDelays, exchange);

    private void Change(QueueState state, in Entry entry, int sign)
    {
        if (entry.Position < First) { return; }
        ByteWriter value = state.Scratch;
        value.Numbers(First, Count + sign);
        if (Count + sign == 0) { state.Store.Delete(KeyOf(entry.Queue)); }
        else { state.Store.Put(KeyOf(entry.Queue), value.Written); }
    }
}
