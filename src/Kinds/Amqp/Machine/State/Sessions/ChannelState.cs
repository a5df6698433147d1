using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Tells a door that one of its channels has new deliveries, has lost a consumer or has timed out.</summary>
/// <param name="Number">Rises with every such change in the keyspace.</param>
/// <param name="Connection">The connection's id.</param>
/// <param name="Channel">The door's number of the channel.</param>
/// <param name="Dismissals">How many of the channel's consumers the machine has ended by itself.</param>
/// <param name="Timeout">The consumer timeout that a delivery has exceeded, in milliseconds; otherwise 0.</param>
public readonly record struct ChannelNews(long Number, long Connection, long Channel, long Dismissals, long Timeout)
{
    internal static ChannelNews Read(ref ByteReader from) =>
        new(from.VarInt(), from.VarInt(), from.VarInt(), from.VarInt(), from.VarInt());
}

/// <summary>A channel that consumes.</summary>
public sealed class ChannelState : CachedRow
{
    private long _savedNews;

    /// <summary>The connection's id.</summary>
    public long Connection { get; internal init; }

    /// <summary>The door's number of the channel, which the connection never uses again.</summary>
    public long Number { get; internal init; }

    /// <summary>The limit of <see cref="Unacknowledged"/>; 0 for none.</summary>
    public long Prefetch { get; internal set; }

    /// <summary>The messages that its consumers hold, without those that are acknowledged automatically.</summary>
    public long Unacknowledged { get; internal set; }

    /// <summary>True if the door has to report what it has sent before the channel gets more messages.</summary>
    public bool IsWindowFull =>
        WindowRoom <= 0 || UnsentBytes >= WindowFactor * QueueLimits.UnsentBytes || Timeout != 0;

    /// <summary>What its door has last been told.</summary>
    public ChannelNews LastNews => new(News, Connection, Number, Dismissals, Timeout);

    /// <summary>True once it has consumed from a queue that cannot hold a burst while the window is full.</summary>
    internal bool TakesBursts { get; set; }

    internal long WindowRoom => (WindowFactor * QueueLimits.UnsentMessages) - Unsent;

    internal long Lease { get; set; }

    /// <summary>The door has sent the deliveries up to this number.</summary>
    internal long SentThrough { get; set; }

    /// <summary>The messages that its consumers hold and that follow <see cref="SentThrough"/>.</summary>
    internal long Unsent { get; set; }

    internal long UnsentBytes { get; set; }

    internal long News { get; set; }

    internal long Dismissals { get; set; }

    internal long Timeout { get; set; }

    internal Dictionary<long, Consumer> Consumers { get; } = [];

    internal bool IsPrefetchFull => Prefetch > 0 && Unacknowledged >= Prefetch;

    internal override byte[] Key => Rows.Key(RowKind.Channel, Connection, Number);

    private int WindowFactor => TakesBursts ? QueueLimits.BurstFactor : 1;

    internal static ChannelState Read(ref ByteReader from)
    {
        var channel = new ChannelState
        {
            Connection = from.VarInt(),
            Number = from.VarInt(),
            Lease = from.VarInt(),
            Prefetch = from.VarInt(),
            Unacknowledged = from.VarInt(),
            SentThrough = from.VarInt(),
            Unsent = from.VarInt(),
            UnsentBytes = from.VarInt(),
            News = from.VarInt(),
            Dismissals = from.VarInt(),
            Timeout = from.VarInt(),
            TakesBursts = from.Remaining > 0 && from.Bool(),
        };
        channel._savedNews = channel.News;
        return channel;
    }

    internal override void Write(ByteWriter to)
    {
        to.Numbers(
            Connection, Number, Lease, Prefetch, Unacknowledged, SentThrough, Unsent, UnsentBytes, News, Dismissals,
            Timeout);
        if (TakesBursts) { to.Bool(true); }
    }

    internal override void Save(IStoreWriter store, ByteWriter scratch)
    {
        base.Save(store, scratch);
        if (News == _savedNews) { return; }
        DeleteNews(store);
        scratch.Clear();
        scratch.Numbers(News, Connection, Number, Dismissals, Timeout);
        store.Put(Rows.Key(RowKind.News, Lease, News), scratch.Written);
        _savedNews = News;
    }

    internal override void Remove(IStoreWriter store)
    {
        base.Remove(store);
        DeleteNews(store);
    }

    /// <summary>Its later news go to another lease, whose door begins with <see cref="LastNews"/>.</summary>
    internal void MoveTo(long lease, IStoreWriter store)
    {
        DeleteNews(store);
        (Lease, _savedNews) = (lease, 0);
    }

    private void DeleteNews(IStoreWriter store)
    {
        if (_savedNews != 0) { store.Delete(Rows.Key(RowKind.News, Lease, _savedNews)); }
    }
}
