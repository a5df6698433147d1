using System.Buffers;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>The part of the memory budget that holds chunks until they are stored, in blocks. Thread-safe.</summary>
internal sealed class UploadMemory(RequestMemory memory, DoorScheduler scheduler)
{
    private const int MaxPooledBlocks = 1024;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<ShardId, Queue<(int Blocks, Signal Granted)>> _waiters = [];
    private readonly int _limit = LimitOf(memory);
    private volatile int _taken;

    /// <summary>Supplies the blocks. The shared pool would keep too few of them.</summary>
    public ArrayPool<byte> Pool { get; } =
        ArrayPool<byte>.Create(ChunkHeader.BlockBytes, Math.Min(LimitOf(memory), MaxPooledBlocks));

    /// <summary>True if slow clients should give their memory back, because half of it is in use.</summary>
    public bool IsContended => _taken >= _limit / 2;

    /// <summary>Takes blocks if that needs no wait.</summary>
    public bool TryTake(int blocks)
    {
        lock (_gate) { return _waiters.Count == 0 && TryCount(blocks); }
    }

    /// <summary>Waits for blocks. The caller must hold none that depend on this wait for their release.</summary>
    /// <param name="blocks">How many.</param>
    /// <param name="keyspace">The index of the upload's keyspace. Keyspaces and repairs take turns.</param>
    public Task TakeAsync(int blocks, ShardId keyspace = default)
    {
        lock (_gate)
        {
            if (TryTake(blocks)) { return Task.CompletedTask; }
            var granted = new Signal(scheduler);
            _waiters.TryAdd(keyspace, []);
            _waiters[keyspace].Enqueue((blocks, granted));
            return granted.Task;
        }
    }

    /// <summary>Takes blocks even beyond the limit, or with a negative number returns them.</summary>
    public void Add(int blocks)
    {
        lock (_gate)
        {
            Count(blocks);
            while (_waiters.Count > 0 && _waiters.GetAt(0) is var (keyspace, queue) && TryCount(queue.Peek().Blocks))
            {
                queue.Dequeue().Granted.Tell();
                _waiters.RemoveAt(0);
                if (queue.Count > 0) { _waiters.Add(keyspace, queue); }
            }
        }
    }

    private static int LimitOf(RequestMemory memory) =>
        (int)Math.Clamp(memory.Bytes / 3 / ChunkHeader.BlockBytes, 2, int.MaxValue);

    // Slow clients may keep half of the memory for any time, so no request waits for more than the other half.
    private bool TryCount(int blocks)
    {
        if (IsContended && _taken + blocks > _limit) { return false; }
        Count(blocks);
        return true;
    }

    private void Count(int blocks)
    {
        _taken += blocks;
        memory.Add((long)blocks * ChunkHeader.BlockBytes);
    }
}
