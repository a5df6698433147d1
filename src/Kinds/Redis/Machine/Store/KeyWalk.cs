using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Goes through the keys of the current database in order of their places: the slot, and then the hash. Those past their deadline are not there. Nothing may be written meanwhile.
/// </summary>
internal sealed class KeyWalk : IDisposable
{
    private readonly Dataset _data;
    private readonly int _end; // The last slot of the walk.
    private readonly ByteWriter _next = new(32);
    private uint _database;
    private int _last; // The last slot in the current shard. Only a draft has several.
    private ICursor _cursor;
    private bool _isBegun;

    /// <param name="data">The databases.</param>
    /// <param name="from">The least place.</param>
    public KeyWalk(Dataset data, ulong from)
        : this(data, from, data.Head.IsSharded ? data.Head.Slots.Last : SlotRange.Count - 1)
    {
    }

    private KeyWalk(Dataset data, ulong from, int last)
    {
        (_data, _end, data.UsedSlots) = (data, last, ulong.MaxValue);
        _cursor = OpenShard(from);
    }

    /// <summary>The key it stands on.</summary>
    public ReadOnlySpan<byte> Key => StoreRows.KeyIn(_cursor.Key);

    /// <summary>Its place in the order: below 2^53, which clients may keep in a double.</summary>
    public ulong Place => ((ulong)StoreRows.SlotIn(_cursor.Key) << StoreRows.HashBits) | StoreRows.HashIn(_cursor.Key);

    /// <summary>What is known of it.</summary>
    public KeyHead Head => KeyHead.Read(_cursor.Head.Bytes, out _);

    /// <summary>A place of chance where there may be keys.</summary>
    public static ulong AnyPlace(Dataset data, Prng random)
    {
        SlotRange slots = data.Head.StoredSlots;
        ulong hash = random.Next() >> (64 - StoreRows.HashBits);
        if (data.Head.Conversion?.HasMoved(data.Head[data.Database].Number, hash) == false) { return hash; }
        return slots == default ? hash : hash | ((ulong)(slots.First + random.Below(slots.Last - slots.First + 1)) << StoreRows.HashBits);
    }

    /// <summary>Goes through those that a slot may have, and maybe others.</summary>
    public static KeyWalk OfSlot(Dataset data, int slot) => data.Head.IsSharded ? new(data, (ulong)slot << StoreRows.HashBits, Math.Clamp(slot, data.Head.Slots.First, data.Head.Slots.Last)) : new(data, from: 0);

    /// <summary>Moves to the next one. False at the end.</summary>
    public bool Next()
    {
        while (!NextInShard())
        {
            if (_last >= _end || !_data.Head.IsSharded) { return false; }
            ICursor next = OpenShard((ulong)(_last + 1) << StoreRows.HashBits);
            _cursor.Dispose();
            _cursor = next;
        }

        return true;
    }

    private ICursor OpenShard(ulong from)
    {
        const ulong End = 1UL << StoreRows.HashBits;
        var slot = (long)(from >> StoreRows.HashBits);
        StateHead shard =
            _data.Draft is { } draft ? _data.UseClockOf(draft.ReadWhole((int)Math.Min(slot, _end))) : _data.Head;
        (_database, _last, _isBegun) = (shard[_data.Database].Number, Math.Min(_end, shard.StoredSlots.Last), false);
        int first = shard.Slots.First;
        ulong hash = slot < first ? 0 : slot > _last ? End : from & (End - 1);
        StoreRows.Key(_next, (int)Math.Clamp(slot, first, _last), _database, hash, default);
        var upper = new ByteWriter(32);
        StoreRows.Key(upper, _last, _database, End, default);
        return _data.Store.OpenCursor(_next.Written, upper.Written);
    }

    private bool NextInShard()
    {
        while (_isBegun ? _cursor.Next() : _cursor.SeekFirst())
        {
            _isBegun = true;
            if (_last > 0 && !SkipOthers()) { return false; }
            ValueHead record = _cursor.Head;
            _data.Cost += _cursor.Key.Length + record.Length;
            if (!_data.IsDue(KeyHead.ReadDeadline(record.Bytes))) { return true; }
        }

        return false;
    }

    // Between the keys of one slot and those of the next are other rows, and other databases. False: there are no more keys.
    private bool SkipOthers()
    {
        while (StoreRows.CompareToKeys(_cursor.Key, _database) is var order && order != 0)
        {
            int slot = StoreRows.SlotIn(_cursor.Key) + (order > 0 ? 1 : 0);
            if (slot > _last) { return false; }
            StoreRows.Key(_next, slot, _database, 0, default);
            if (!_cursor.Seek(_next.Written)) { return false; }
        }

        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _cursor.Dispose();
}
