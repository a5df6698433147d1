using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The bytes of one block, in native memory so that they cost the garbage collector nothing. Each reader holds a
/// reference. The last release returns the block to its pool, or frees it if it has none.
/// </summary>
internal sealed unsafe class Block : Shared
{
    private const int Grain = 1024; // A reused allocation wastes less than this many bytes.
    private const int FineGrain = 256; // The allocation unit above 4 KiB, which a full block slightly exceeds.
    private const int ValueGrain = 64; // The allocation unit of shorter blocks, which are mostly single values.
    private const int FineGrainAbove = 4096;

    private readonly BlockPool? _home;
    private byte* _bytes;

    // The memory is not zeroed.
    public Block(int length, BlockPool? home = null)
    {
        _home = home;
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
        length <= Capacity && Capacity - length < Math.Clamp(length / 4, ValueGrain, Grain);

    // Only the pool calls this, on a block without references.
    public void Reuse(int length)
    {
        Renew();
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
        if (_home is not null) { _home.Return(this); }
        else { FreeMemory(); }
    }

    // The content is not preserved.
    private void Resize(int length)
    {
        Invariant.Holds(length >= 0, $"a block of {length} bytes");
        if (!Fits(length))
        {
            int grain = length > FineGrainAbove ? FineGrain : ValueGrain;
            int capacity = checked((length + grain - 1) / grain * grain);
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
    private const int MaxKept = 8;              // Enough for the reads of a few threads.
    private const int MaxBytesKept = 64 * 1024; // Per block. The memory of large values is freed.

    private readonly Block?[] _kept = new Block?[MaxKept];
    private readonly object _gate = new();
    private int _count;

    // Returns a block with one reference, which the caller owns.
    public Block Rent(int length)
    {
        Block? block = null;
        using (Exclusive.Enter(_gate))
        {
            if (_count > 0)
            {
                int at = _count - 1;
                while (at > 0 && !_kept[at]!.Fits(length)) { at--; }
                block = _kept[at];
                _kept[at] = _kept[--_count];
                _kept[_count] = null;
            }
        }

        if (block is null) { return new Block(length, this); }
        block.Reuse(length);
        return block;
    }

    public void Return(Block block)
    {
        if (block.Capacity > MaxBytesKept) { block.FreeMemory(); }
        using (Exclusive.Enter(_gate))
        {
            if (_count < MaxKept)
            {
                _kept[_count++] = block;
                return;
            }
        }

        block.FreeMemory();
    }
}
