using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Stands between a machine and its door. The first shard passes its messages on, and every other shard stores them
/// until the first one has delivered them. Messages.md describes the design.
/// </summary>
/// <param name="door">Gets the changes; null if there is no door. No state depends on it.</param>
internal sealed class MessageOutbox(IChangeListener? door) : IChangeListener
{
    private const int MaxMessageBytes = (16 * 1024 * 1024) - (32 * 1024); // It must fit into one command.

    private readonly List<ReadOnlyMemory<byte>> _unwritten = [];
    private OutboxHead _head = OutboxHead.Empty;
    private bool _isFirstShard = true;

    /// <summary>The feature level of the command that is applied.</summary>
    public int Level { get; set; }

    /// <summary>True while the changes of a draft are applied, which has published its events itself.</summary>
    public bool SkipsEvents
    {
        get;
        set
        {
            field = value;
            door?.SkipEvents(value);
        }
    }

    /// <inheritdoc/>
    public bool IsListening => _head.Events.Kinds != EventKind.None || door is { IsListening: true };

    /// <inheritdoc/>
    public bool WantsNewKeys => _head.Events.Has(EventKind.New) || door is { WantsNewKeys: true };

    /// <summary>True if the first shard may lack messages of this one.</summary>
    public bool HasMessages => _unwritten.Count > 0 || _head.Last > _head.Trimmed;

    /// <summary>True if the changes of keys cause keyspace events.</summary>
    public bool HasEvents(IStoreReader store) =>
        (_isFirstShard ? Settings.ReadEvents(store) : _head.Events).Has(~EventKind.None);

    /// <summary>Reads the state of a store.</summary>
    public void Open(IStoreReader store, bool isFirstShard)
    {
        _unwritten.Clear();
        (_head, _isFirstShard, SkipsEvents) = (OutboxHead.Read(store), isFirstShard, false);
        door?.SlotsFollow(ulong.MaxValue, _head.Last);
        door?.OutboxChanged(_head);
    }

    /// <summary>Reports the slots that commands have used, before a view shows what they have done.</summary>
    public void NoteUsed(ulong slots)
    {
        if (slots != 0 && HasMessages) { door?.SlotsFollow(slots, _head.Last); }
    }

    /// <summary>Stores the messages since the last call. A command cannot, because it may have open cursors.</summary>
    public void Write(IStoreWriter store)
    {
        if (_unwritten.Count == 0) { return; }
        ulong last = _head.Last;
        foreach (ReadOnlyMemory<byte> one in _unwritten) { store.Put(OutboxFormat.MessageRow(++last), one.Span); }
        _unwritten.Clear();
        _unwritten.TrimExcess();
        Store(_head with { Last = last }, store);
    }

    /// <summary>Applies a command of <see cref="OutboxFormat"/>, and returns false if it is refused.</summary>
    public bool TryApply(byte operation, ReadOnlySpan<byte> body, IStoreWriter store)
    {
        if (operation == OutboxFormat.Deliver) { return _isFirstShard && TryDeliver(body, store); }
        if (operation == OutboxFormat.Copy)
        {
            if (SubscriberCopies.Apply(body, store)) { Configured(); }
            return true;
        }

        Write(store);
        var seen = OutboxHead.Decode(body);
        if (operation == OutboxFormat.Configure && seen.Version == _head.Version)
        {
            Store(_head with { Version = _head.Version + 1, Events = seen.Events }, store);
            return true;
        }

        bool isStored = seen.Epoch == _head.Epoch && seen.Last > _head.Trimmed && seen.Last <= _head.Last;
        if (operation != OutboxFormat.Trim || !isStored) { return false; }
        store.DeleteRange(OutboxFormat.MessageRow(0), OutboxFormat.MessageRow(seen.Last + 1));
        Store(_head with { Trimmed = seen.Last }, store);
        return true;
    }

    /// <summary>Copies the choice of keyspace events from the settings, before the keyspace's first split.</summary>
    public void CopyEvents(IStoreWriter store) =>
        Store(_head with { Version = _head.Version + 1, Events = Settings.ReadEvents(store) }, store);

    /// <summary>Returns the rows with which the new shard of a split continues the events and messages.</summary>
    public (byte[] Key, byte[] Value)[] RowsOfNewShard(int parentSlot)
    {
        (byte[], byte[]) head =
            (OutboxHead.Row.ToArray(), (_head with { Trimmed = 0, Last = HasMessages ? 1UL : 0 }).Encode());
        byte[] inherited = [OutboxFormat.Inherited, (byte)(parentSlot >> 8), (byte)(parentSlot & 0xFF)];
        return HasMessages ? [head, (OutboxFormat.MessageRow(1), inherited)] : _head.Version == 0 ? [] : [head];
    }

    /// <inheritdoc/>
    public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
    {
        bool isWanted = kind == EventKind.New ? door is { WantsNewKeys: true } : door is { IsListening: true };
        if (isWanted || kind is EventKind.Expired or EventKind.Evicted) { door?.Changed(database, key, kind, name); }
        if (!SkipsEvents) { _head.Events.Publish(this, database, key, kind, name); }
    }

    /// <inheritdoc/>
    public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
    {
        if (_isFirstShard || (_head.Version == 0 && Level < FeatureLevel.OrderedPubSub))
        {
            if (door is { IsListening: true }) { door.Published(channel, message, isSharded); }
        }
        else if (channel.Length + message.Length > MaxMessageBytes) { _unwritten.Add(default); }
        else
        {
            var row = new ByteWriter(channel.Length + message.Length + 16);
            row.Bool(isSharded);
            row.Bytes(channel);
            row.Bytes(message);
            _unwritten.Add(row.WrittenMemory);
        }
    }

    /// <inheritdoc/>
    public void Begins(ulong origin) => door?.Begins(origin);

    /// <inheritdoc/>
    public void Flushed(int database) => door?.Flushed(database);

    /// <inheritdoc/>
    public void Renewed() => door?.Renewed();

    /// <inheritdoc/>
    public void Configured() => door?.Configured();

    private bool TryDeliver(ReadOnlySpan<byte> body, IStoreWriter store)
    {
        var from = new ByteReader(body);
        (var shard, ulong epoch, ulong number) = (new ShardId(from.VarUInt()), from.VarUInt(), from.VarUInt());
        if (from.Failed) { return false; }
        ulong delivered = OutboxFormat.ReadDelivered(store, shard, epoch);
        while (from.Remaining > 0 && !from.Failed && number < ulong.MaxValue)
        {
            var message = new ByteReader(from.Bytes());
            if (++number <= delivered) { continue; }
            if (message.Remaining == 0) { door?.Missed(); }
            else if (message.U8() is not OutboxFormat.Inherited and var kind)
            {
                Published(message.Bytes(), message.Bytes(), isSharded: kind != 0);
            }
        }

        if (number > delivered) { OutboxFormat.WriteCursor(store, shard, epoch, number, Level); }
        return true;
    }

    private void Store(OutboxHead head, IStoreWriter store)
    {
        store.Put(OutboxHead.Row, head.Encode());
        _head = head;
        door?.OutboxChanged(head);
    }
}
