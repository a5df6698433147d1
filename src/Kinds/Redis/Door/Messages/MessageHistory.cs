using Quorate.Core;
using Quorate.Node;

namespace Quorate.Redis.Door;

/// <summary>A place among the messages of a shard, which is the same on every replica.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Entry">The log entry.</param>
/// <param name="Count">How many messages of that entry lie before the place.</param>
internal readonly record struct MessagePosition(ShardId Shard, ulong Entry, ulong Count)
{
    /// <summary>True if a message lies between this place and a later one of the same shard.</summary>
    public bool IsBefore(MessagePosition other) => (Entry, Count).CompareTo((other.Entry, other.Count)) < 0;
}

/// <summary>
/// Numbers the messages of the first shard. While one of its replicas is leaving, every replica also keeps the recent
/// ones, so that a subscriber can continue at another member exactly where it has stopped. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class MessageHistory(RedisKeyspace keyspace)
{
    /// <summary>For how many ticks a message is kept, and for how many the history outlasts a move.</summary>
    public const int KeptTicks = 10;

    private const int BytesPerMessage = 128;

    private readonly Queue<Message> _messages = new();
    private MessagePosition? _from; // Every message after this place is kept.
    private volatile bool _isKept;
    private long _bytes;
    private long _ticks;
    private long _movedAt;

    /// <summary>While a thread holds this, the first shard publishes nothing.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The place after the last message. The caller must hold <see cref="Gate"/>.</summary>
    public MessagePosition Position { get; private set; }

    /// <summary>True while messages are kept.</summary>
    public bool IsKept => _isKept;

    private long MaxBytes => Math.Min(16 * 1024 * 1024, keyspace.Memory.Bytes / 8);

    /// <summary>True if the placement map wants a replica of a shard to leave.</summary>
    public static bool IsMoving(INodeClient node, ShardId shard)
    {
        foreach (Placement replica in node.PlacementMap?.Find(shard)?.Desired ?? [])
        {
            if (replica.Role == ReplicaRole.None) { return true; }
        }

        return false;
    }

    /// <summary>Notes that later messages belong to an entry or its successors. True: the history begins now.</summary>
    public bool Reach(ShardId shard, LogIndex entry)
    {
        lock (Gate)
        {
            if ((Position.Shard, Position.Entry) == (shard, entry.Value)) { return false; }
            if (Position.Shard != shard) { Clear(); }
            Position = new(shard, entry.Value, 0);
            if (_isKept || !IsMoving(keyspace.Node, shard)) { return false; }
            (_from, _isKept, _movedAt) = (Position, true, _ticks);
            return true;
        }
    }

    /// <summary>Counts a message, and keeps it during a move. The caller must hold <see cref="Gate"/>.</summary>
    public void Add(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> text, bool isSharded)
    {
        Position = Position with { Count = Position.Count + 1 };
        if (!_isKept) { return; }
        long bytes = BytesPerMessage + channel.Length + text.Length;
        while (_messages.Count > 0 && _bytes + bytes > MaxBytes) { DropOldest(); }
        while (bytes > MaxBytes || !keyspace.Memory.TryTake(bytes))
        {
            if (_messages.Count == 0)
            {
                _from = Position;
                return;
            }

            DropOldest();
        }

        _bytes += bytes;
        _messages.Enqueue(new(Position, channel.ToArray(), text.ToArray(), isSharded, _ticks));
    }

    /// <summary>Sends the messages after a place. The caller must hold <see cref="Gate"/>.</summary>
    /// <returns>False if some of them are not kept. Nothing is sent then.</returns>
    public bool TryReplay(MessagePosition after, Channels to)
    {
        if (_from is not { } from || from.Shard != after.Shard || after.IsBefore(from) || Position.IsBefore(after))
        {
            return false;
        }

        foreach (Message message in _messages.Where(message => after.IsBefore(message.End)))
        {
            to.Write(message.Channel, message.Text, message.IsSharded);
        }

        to.Flush();
        return true;
    }

    /// <summary>Forgets all messages, because some were missed or the move is over.</summary>
    public void Clear()
    {
        lock (Gate)
        {
            while (_messages.Count > 0) { DropOldest(); }
            _messages.TrimExcess();
            (_from, _isKept) = (null, false);
        }
    }

    /// <summary>Forgets old messages. To be called once a second.</summary>
    public void Tick()
    {
        lock (Gate)
        {
            if (!_isKept) { return; }
            _ticks++;
            if (IsMoving(keyspace.Node, Position.Shard)) { _movedAt = _ticks; }
            while (_messages.TryPeek(out Message oldest) && _ticks - oldest.Tick > KeptTicks) { DropOldest(); }
            if (_ticks - _movedAt > KeptTicks) { Clear(); }
        }
    }

    private void DropOldest()
    {
        Message oldest = _messages.Dequeue();
        long bytes = BytesPerMessage + oldest.Channel.Length + oldest.Text.Length;
        keyspace.Memory.Give(bytes);
        (_from, _bytes) = (oldest.End, _bytes - bytes);
    }

    private readonly record struct Message(MessagePosition End, byte[] Channel, byte[] Text, bool IsSharded, long Tick);
}
