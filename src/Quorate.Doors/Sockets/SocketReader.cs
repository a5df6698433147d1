using System.IO.Pipelines;
using Quorate.Doors.Common;

namespace Quorate.Doors.Sockets;

/// <summary>The input of a client's connection. It reports when its user waits for more.</summary>
internal sealed class SocketReader(PipeReader pipe, InputWindow.Turn turn) : PipeReader
{
    /// <inheritdoc/>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ValueTask<ReadResult> read = pipe.ReadAsync(cancellationToken);
        if (!read.IsCompleted) { turn.NoteDrained(); }
        return read;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result) => pipe.TryRead(out result);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => pipe.AdvanceTo(consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
        pipe.AdvanceTo(consumed, examined);

    /// <inheritdoc/>
    public override void CancelPendingRead() => pipe.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => pipe.Complete(exception);
}
