using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;

namespace Quorate.Rpc.Routing;

/// <summary>
/// What a client is sent whose connection another member has sent on: pieces, each after its length, u32, big-endian. After one of no length follows what is not for him, but for the
/// door that will have him next.
/// </summary>
/// <param name="to">The answer to the other member.</param>
internal sealed class PieceWriter(PipeWriter to) : PipeWriter
{
    /// <summary>Of a length.</summary>
    public const int LengthBytes = 4;

    private const int MostKept = 64 * 1024; // A large answer leaves no large buffer behind.

    private ArrayBufferWriter<byte> _piece = new();

    /// <summary>The piece of no length.</summary>
    public static ReadOnlySpan<byte> Last => [0, 0, 0, 0];

    /// <inheritdoc/>
    public override void Advance(int bytes) => _piece.Advance(bytes);

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _piece.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => _piece.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (_piece.WrittenCount > 0)
        {
            BinaryPrimitives.WriteInt32BigEndian(to.GetSpan(LengthBytes), _piece.WrittenCount);
            to.Advance(LengthBytes);
            to.Write(_piece.WrittenSpan);
            if (_piece.Capacity > MostKept) { _piece = new(); }
            else { _piece.ResetWrittenCount(); }
        }

        return to.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => to.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => to.Complete(exception);
}
