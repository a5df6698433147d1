using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>A chunk in memory. It returns its blocks when its last user disposes of it.</summary>
internal sealed class ChunkBuffer(UploadMemory memory) : IDisposable
{
    private readonly List<byte[]> _blocks = [];
    private int _users = 1;

    /// <summary>The bytes of the chunk.</summary>
    public List<ArraySegment<byte>> Segments { get; } = [];

    /// <summary>The length of the chunk.</summary>
    public int Length { get; private set; }

    /// <summary>The number of blocks that were taken from the budget for this chunk and are not used yet.</summary>
    public int Spare { get; set; }

    /// <summary>Appends the start of a pooled block, which then belongs to the chunk.</summary>
    public void Append(byte[] block, int count)
    {
        Segments.Add(new(Own(block), 0, count));
        Length += count;
    }

    /// <summary>Appends a copy of some bytes.</summary>
    public void AppendCopy(ReadOnlySpan<byte> bytes)
    {
        while (Math.Min(ChunkHeader.BlockBytes, bytes.Length) is > 0 and int count)
        {
            byte[] block = memory.Pool.Rent(ChunkHeader.BlockBytes);
            bytes[..count].CopyTo(block);
            Append(block, count);
            bytes = bytes[count..];
        }
    }

    /// <summary>Returns a block for parity, which lives as long as the chunk.</summary>
    public byte[] NewBlock() => Own(memory.Pool.Rent(ChunkHeader.BlockBytes));

    /// <summary>Returns the spare blocks to the budget.</summary>
    public void Trim()
    {
        memory.Add(-Spare);
        Spare = 0;
    }

    /// <summary>Adds a user.</summary>
    public ChunkBuffer Share()
    {
        Interlocked.Increment(ref _users);
        return this;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Decrement(ref _users) != 0) { return; }
        foreach (byte[] block in _blocks) { memory.Pool.Return(block); }
        memory.Add(-Spare - _blocks.Count);
    }

    private byte[] Own(byte[] block)
    {
        if (Spare > 0) { Spare--; }
        else { memory.Add(1); }
        _blocks.Add(block);
        return block;
    }
}
