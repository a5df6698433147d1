using Quorate.Core;
using Quorate.Doors.Common;

namespace Quorate.Redis.Door;

/// <summary>Sends feed items to one member, in order, with one call in flight at a time. Any thread.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="member">The member.</param>
/// <param name="answered">Takes the member's reply, or null if items were lost.</param>
internal sealed class MemberOutbox(RedisKeyspace keyspace, NodeId member, Action<ReadOnlyMemory<byte>?> answered)
{
    private const int FullCallBytes = 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<ReadOnlyMemory<byte>> _items = new();
    private long _bytes;
    private bool _hasOverflowed;
    private bool _isSending;

    /// <summary>Queues an item. Never blocks: the thread that applies the log calls it.</summary>
    public void Add(ReadOnlyMemory<byte> item)
    {
        lock (_gate)
        {
            _hasOverflowed |= _bytes > RespOutput.MostPushed
                || (_bytes > MemoryQueue.OrdinaryBytes && keyspace.Memory.Taken - _bytes > keyspace.Memory.Bytes);
            if (_hasOverflowed) { return; }
            _items.Enqueue(item);
            Count(item.Length);
            if (_isSending) { return; }
            _isSending = true;
        }

        keyspace.Scheduler.Begin(() => _ = keyspace.Node.Supervisor.RunAsync("redis-feeds", SendAsync));
    }

    private void Count(int bytes)
    {
        _bytes += bytes;
        keyspace.Memory.Add(bytes);
    }

    private async Task SendAsync()
    {
        while (TakeCall(out bool hasOverflowed) is { } call)
        {
            ReadOnlyMemory<byte>? reply = await keyspace.Members.AskAsync(member, call).ConfigureAwait(false);
            answered(hasOverflowed ? null : reply);
        }
    }

    private MemberQuery? TakeCall(out bool hasOverflowed)
    {
        lock (_gate)
        {
            (hasOverflowed, _hasOverflowed) = (_hasOverflowed, false);
            _isSending = _items.Count > 0;
            if (!_isSending) { return null; }
            var call = new ByteWriter();
            do
            {
                Count(-_items.Peek().Length);
                call.Raw(_items.Dequeue().Span);
            }
            while (_items.Count > 0 && call.Length + _items.Peek().Length < FullCallBytes);
            return new(keyspace, QueryCode.Feed, call.WrittenMemory);
        }
    }
}
