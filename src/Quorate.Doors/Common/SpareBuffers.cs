using System.Numerics;
using Quorate.Core;

namespace Quorate.Doors.Common;

/// <summary>
/// Reuses the large buffers of requests and replies, which only a full garbage collection would free. Thread-safe.
/// </summary>
/// <remarks>
/// The references are weak, so a spare buffer is garbage that has not been collected yet, and needs no part of the
/// budget. A buffer still holds the bytes of its last user: a writer must fill all that it reserves.
/// </remarks>
internal sealed class SpareBuffers
{
    private const int MinBytes = 2 * RequestMemory.SmallBytes;
    private const int MaxBytes = MemoryQueue.OrdinaryBytes;
    private const int MaxPerSize = 256;
    private const int FirstBytes = 256; // Of the buffer that replaces a large one.

    private readonly Shelf[] _shelves = [.. Enumerable.Range(0, IndexOf(MaxBytes) + 1).Select(static _ => new Shelf())];

    /// <summary>
    /// Gives a writer a spare buffer if it is about to grow to a large size. Nothing may refer to its current buffer.
    /// </summary>
    public void Grow(ByteWriter writer, long length)
    {
        if (length is <= RequestMemory.SmallBytes or > MaxBytes || length <= writer.Capacity) { return; }
        int size = (int)BitOperations.RoundUpToPowerOf2((uint)length);
        Return(writer.SwapBuffer(_shelves[IndexOf(size)].Take() ?? ByteArrays.AllocateUninitialized(size)));
    }

    /// <summary>Empties a writer, and keeps its buffer if that is large. Nothing may refer to the buffer.</summary>
    public void Release(ByteWriter writer)
    {
        if (writer.Capacity >= MinBytes) { Return(Detach(writer)); }
    }

    /// <summary>Empties a writer, and takes its buffer away.</summary>
    public static byte[] Detach(ByteWriter writer)
    {
        writer.Clear();
        return writer.SwapBuffer(new byte[FirstBytes]);
    }

    /// <summary>Keeps a buffer to which nothing refers any more, if it has one of the sizes that are reused.</summary>
    public void Return(byte[] buffer)
    {
        if (buffer.Length is < MinBytes or > MaxBytes || !BitOperations.IsPow2(buffer.Length)) { return; }
        _shelves[IndexOf(buffer.Length)].Put(buffer);
    }

    private static int IndexOf(int size) => BitOperations.Log2((uint)(size / MinBytes));

    // The buffers of one size. It reuses its weak references too, because each has a finalizer.
    private sealed class Shelf
    {
        private readonly Lock _gate = new();
        private readonly List<WeakReference<byte[]>> _places = [];
        private int _count;

        public byte[]? Take()
        {
            lock (_gate)
            {
                while (_count > 0)
                {
                    if (_places[--_count].TryGetTarget(out byte[]? buffer)) { return buffer; }
                }

                return null;
            }
        }

        public void Put(byte[] buffer)
        {
            lock (_gate)
            {
                if (_count == MaxPerSize) { return; }
                if (_count == _places.Count) { _places.Add(new(buffer)); }
                _places[_count++].SetTarget(buffer);
            }
        }
    }
}
