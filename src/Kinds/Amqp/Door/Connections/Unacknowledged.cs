using System.Runtime.InteropServices;
using Quorate.Doors.Common;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Maps the delivery tags of a channel's unacknowledged messages to the machine's delivery numbers.</summary>
/// <param name="memory">The budget, against which all but the first thousand messages count.</param>
/// <param name="keyspace">The keyspace against whose share the tags count.</param>
internal sealed class Unacknowledged(RequestMemory memory, string keyspace) : IDisposable
{
    private const int BlockItems = 1024;
    private const int BlockBytes = BlockItems * 32; // A list may have twice the room that it uses.
    private const int MinRemoved = 64;

    // The tags ascend. A removed message has the number 0, until enough of them make a compaction worthwhile.
    private readonly List<(ulong Tag, long Delivery)> _items = [];
    private int _first;
    private int _removed;
    private int _blocks;

    /// <summary>The lowest tag, or the maximum number if there is none.</summary>
    public ulong FirstTag => _first < _items.Count ? _items[_first].Tag : ulong.MaxValue;

    /// <summary>Takes the memory for one more message. Returns false if the budget has none.</summary>
    public bool TryReserve()
    {
        for (; _blocks < (_items.Count + 1) / BlockItems; _blocks++)
        {
            if (!memory.TryRegister(keyspace, BlockBytes)) { return false; }
        }

        return true;
    }

    /// <summary>Adds a message, whose tag is higher than all others.</summary>
    public void Add(ulong tag, long delivery) => _items.Add((tag, delivery));

    /// <summary>True if it has this tag.</summary>
    public bool Contains(ulong tag) => IndexOf(tag) >= 0;

    /// <summary>Removes a tag. Returns false if it has no such tag.</summary>
    public bool TryRemove(ulong tag, out long delivery)
    {
        int index = IndexOf(tag);
        delivery = index < 0 ? 0 : _items[index].Delivery;
        if (index < 0) { return false; }
        _items[index] = (tag, 0);
        while (_first < _items.Count && _items[_first].Delivery == 0) { _first++; }
        if (++_removed >= Math.Max(MinRemoved, _items.Count / 2)) { Compact(); }
        return true;
    }

    /// <summary>Adds messages that were removed.</summary>
    public void Restore(List<(ulong Tag, long Delivery)> messages)
    {
        if (messages.Count == 0) { return; }
        Compact();
        _items.AddRange(messages);
        _items.Sort();
    }

    /// <summary>Writes its state for another member, or reads it.</summary>
    public void Carry(Handover state)
    {
        Compact();
        state.Carry(_items, item => (state.Carry(item.Tag), state.Carry(item.Delivery)));
    }

    /// <summary>Removes all messages, and returns their memory.</summary>
    public void Dispose()
    {
        _items.Clear();
        Compact();
    }

    private int IndexOf(ulong tag)
    {
        ReadOnlySpan<(ulong Tag, long Delivery)> items = CollectionsMarshal.AsSpan(_items);
        int index = FirstTag == tag ? _first : items.BinarySearch((tag, -1L)) is var found and < 0 ? ~found : 0;
        return index < items.Length && items[index].Tag == tag && items[index].Delivery != 0 ? index : -1;
    }

    private void Compact()
    {
        _items.RemoveAll(static item => item.Delivery == 0);
        (_first, _removed) = (0, 0);
        if (_items.Capacity > Math.Max(BlockItems, 4 * _items.Count)) { _items.Capacity = 2 * _items.Count; }
        int spare = Math.Max(0, _blocks - (_items.Count / BlockItems));
        if (spare > 0) { memory.TryRegister(keyspace, -(long)spare * BlockBytes); }
        _blocks -= spare;
    }
}
