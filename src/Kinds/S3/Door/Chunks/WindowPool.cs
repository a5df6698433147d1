using System.Buffers;
using Quorate.Doors.Common;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>
/// Lends buffers for bytes that pass through. It never waits: when its part of the budget is used up, a caller gets
/// one block, which is outside the budget like every small buffer. Thread-safe.
/// </summary>
internal sealed class WindowPool(RequestMemory memory, long limit)
{
    private const int LargeBytes = 16 * ChunkHeader.BlockBytes;
    private const int MinLargeWindows = 32;

    // The shared pool keeps only 32 arrays for each processor, so hundreds of downloads would make garbage.
    private readonly ArrayPool<byte> _blocks = ArrayPool<byte>.Create(ChunkHeader.BlockBytes, 512);
    private readonly ArrayPool<byte> _windows = ArrayPool<byte>.Create(MaxBytesFor(limit), 64);
    private long _taken;

    /// <summary>The largest window.</summary>
    public int MaxBytes { get; } = MaxBytesFor(limit);

    /// <summary>Returns a window of whole blocks, for as many of the wanted bytes as possible.</summary>
    public Window Rent(int wanted)
    {
        int bytes = ChunkHeader.BlocksOf(Math.Min(wanted, MaxBytes)) * ChunkHeader.BlockBytes;
        if (Volatile.Read(ref _taken) + MaxBytes > limit) { bytes = ChunkHeader.BlockBytes; }
        byte[] array = bytes > ChunkHeader.BlockBytes ? _windows.Rent(MaxBytes) : _blocks.Rent(bytes);
        Count(array, 1);
        return new(this, new(array, 0, bytes));
    }

    /// <summary>Takes the array of a window back.</summary>
    public void Return(byte[] array)
    {
        Count(array, -1);
        (array.Length == MaxBytes ? _windows : _blocks).Return(array);
    }

    // Each window costs a request, an open file and several thread switches. A small budget needs more windows instead.
    private static int MaxBytesFor(long bytes) => bytes >= MinLargeWindows * LargeBytes ? LargeBytes : LargeBytes / 2;

    private void Count(byte[] array, int sign)
    {
        if (array.Length <= ChunkHeader.BlockBytes) { return; }
        Interlocked.Add(ref _taken, sign * array.Length);
        memory.Add(sign * array.Length);
    }
}

/// <summary>A buffer of a <see cref="WindowPool"/>.</summary>
internal sealed class Window(WindowPool pool, ArraySegment<byte> bytes) : IDisposable
{
    /// <summary>The buffer; after a read, its verified bytes.</summary>
    public ArraySegment<byte> Bytes { get; set; } = bytes;

    /// <summary>The header of the file that the bytes were read from.</summary>
    public ChunkHeader? Header { get; set; }

    /// <summary>Disposes of the result of a read that is no longer needed, once it ends.</summary>
    public static async Task DiscardAsync(Task<Window?> read) => (await read.ConfigureAwait(false))?.Dispose();

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Bytes.Array is { } array) { pool.Return(array); }
        Bytes = default;
    }
}
