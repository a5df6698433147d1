using System.Numerics;
using Microsoft.AspNetCore.Connections;

namespace Quorate.Doors.Common;

/// <summary>
/// The size up to which a connection's buffers are outside the memory budget. It is a feature of the connection. The
/// more connections are open when one is accepted, the smaller its allowance is.
/// </summary>
/// <param name="Bytes">A power of two, at most <see cref="RequestMemory.SmallBytes"/>.</param>
internal sealed record ConnectionAllowance(int Bytes)
{
    /// <summary>The allowance of all but the first few hundred connections on a small heap.</summary>
    public const int MinBytes = 4096;

    private const int HeapParts = 96; // A busy connection has about ten buffers of this size.

    /// <summary>Returns the allowance of a new connection.</summary>
    /// <param name="open">The number of connections that are open already.</param>
    /// <param name="heapBytes">The limit of the heap.</param>
    public static ConnectionAllowance For(int open, long heapBytes) =>
        new(1 << BitOperations.Log2(
            (uint)Math.Clamp(heapBytes / HeapParts / (open + 1), MinBytes, RequestMemory.SmallBytes)));

    /// <summary>Returns the bytes that a connection was given, or the maximum if its transport sets none.</summary>
    public static int Of(ConnectionContext connection) =>
        connection.Features.Get<ConnectionAllowance>()?.Bytes ?? RequestMemory.SmallBytes;
}
