using System.Buffers;
using Quorate.FrontDoors.Common;

namespace Quorate.FrontDoors.Http2;

/// <summary>
/// Collects the unary requests of one connection that arrive in several frames, and counts them against the memory
/// budget. Only the connection's reading loop uses it.
/// </summary>
/// <param name="limits">Has the connection's own limit, and the budget.</param>
internal sealed class PartialBodies(ConnectionLimits limits)
{
    private int _bytes;

    /// <summary>True if the connection holds more than its own limit.</summary>
    public bool IsOverLimit => _bytes > limits.MaxPartialBytes;

    private int Charged => Math.Max(0, _bytes - RequestMemory.SmallBytes);

    /// <summary>True if other requests have used up the budget. A request alone may exceed it.</summary>
    public bool LacksMemory(Http2Stream stream) =>
        Charged > 0 && limits.Memory is { } memory && memory.Taken - stream.BodyBytes > memory.Bytes;

    /// <summary>Adds the payload of a frame to its request.</summary>
    public void Append(Http2Stream stream, in ReadOnlySequence<byte> payload)
    {
        Count((int)payload.Length);
        stream.Append(payload);
    }

    /// <summary>Releases what has arrived of a request.</summary>
    public void Drop(Http2Stream stream) => Count(-stream.DropBody());

    /// <summary>Returns all memory to the budget, when the connection ends.</summary>
    public void Clear() => Count(-_bytes);

    private void Count(int bytes)
    {
        int before = Charged;
        _bytes += bytes;
        if (Charged != before) { limits.Memory?.Add(Charged - before); }
    }
}
