using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The bytes of one block, in native memory so that they cost the garbage collector nothing. Each reader holds a
/// reference. The last release returns the block to its pool, or frees the block if it has no pool.
/// </summary>
internal sealed unsafe class Block : RefCounted
{
    private const int MaxWasteBytes = 1024; // A reused allocation wastes less than this many bytes.
    // The allocation unit of blocks above 4 KiB. A full data block is slightly larger than 4 KiB.
    private const int LargeUnitBytes = 256;
    private const int SmallUnitBytes = 64; // The allocation unit of shorter blocks, which are mostly single values.
    private const int LargeUnitThreshold = 4096;

    private readonly BlockPool? _pool;
    private byte* _bytes;

    // The memory is not zeroed.
    public Block(int length, BlockPool? pool = null)
    {
        _pool = pool;
        Resize(length);
    }

    // A block that is dropped without Release, as in a simulated crash, must not leak.
    ~Block() => FreeMemory();

    public int Length { get; private set; }

    // The length in the file, which is smaller than Length if the block was compressed.
    public int StoredLength { get; set; }

    // The number of bytes allocated.
    public int Capacity { get; private set; }

    // Valid while a reference is held.
    public byte* Start => _bytes;

    public Span<byte> Span => new(_bytes, Length);

    // True if the allocation can hold this length without wasting much.
    public bool Fits(int length) =>
        length <= Capacity && Capacity - length < Math.Clamp(length / 4, SmallUnitBytes, MaxWasteBytes);

    // Only the pool calls this, on a block without references.
    public void Reuse(int length)
    {
        ResetRefCount();
        Resize(length);
    }

    // Removes the trailer after the checksum has been verified.
    public void Truncate(int length)
    {
        Invariant.Holds(length <= Length, $"{length} of {Length}");
        Length = length;
    }

    public void FreeMemory()
    {
        NativeMemory.Free(_bytes);
        _bytes = null;
        Capacity = 0;
        Length = 0;
    }

    protected override void Free()
    {
        if (_pool is not null) { _pool.Return(this); }
        else { FreeMemory(); }
    }

    // The content is not preserved.
    private void Resize(int length)
    {
        Invariant.Holds(length >= 0, $"a block of {length} bytes");
        if (!Fits(length))
        {
            int unit = length > LargeUnitThreshold ? LargeUnitBytes : SmallUnitBytes;
            int capacity = checked((length + unit - 1) / unit * unit);
            FreeMemory();
            _bytes = (byte*)NativeMemory.Alloc((nuint)capacity);
            Capacity = capacity;
        }

        Length = length;
    }
}

/// <summary>Unreferenced blocks, kept so that a cache miss can reuse the memory of an evicted block.</summary>
internal sealed class BlockPool
{
    private const int MaxPooledBlocks = 8;              // Enough for the reads of a few threads.
    // A larger block, such as a large value, frees its memory before it enters the pool.
    private const int MaxPooledBlockBytes = 64 * 1024;

    private readonly Block?[] _pooled = new Block?[MaxPooledBlocks];
    private readonly object _gate = new();
    private int _count;

    // Returns a block with one reference, which the caller owns.
    public Block Rent(int length)
    {
        Block? block = null;
        using (LockScope.Enter(_gate))
        {
            if (_count > 0)
            {
                int index = _count - 1;
                while (index > 0 && !_pooled[index]!.Fits(length)) { index--; }
                block = _pooled[index];
                _pooled[index] = _pooled[--_count];
                _pooled[_count] = null;
            }
        }

        if (block is null) { return new Block(length, this); }
        block.Reuse(length);
        return block;
    }

    public void Return(Block block)
    {
        if (block.Capacity > MaxPooledBlockBytes) { block.FreeMemory(); }
        using (LockScope.Enter(_gate))
        {
            if (_count < MaxPooledBlocks)
            {
                _pooled[_count++] = block;
                return;
            }
        }

        block.FreeMemory();
    }
}
