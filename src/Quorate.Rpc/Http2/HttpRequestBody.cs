using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;

namespace Quorate.Rpc.Http2;

/// <summary>
/// The body of a request that is not gRPC. What its reader has looked at is paid back to the client, so that a body larger than the stream's window can be
/// read as a whole; it counts as held until it is consumed.
/// </summary>
internal sealed class HttpRequestBody(Http2Stream stream) : PipeReader, IRequestBodyPipeFeature
{
    private readonly PipeReader _pipe = stream.Requests!.Reader;
    private ReadOnlySequence<byte> _shown;
    private long _paid; // Bytes at the start of the pipe that the reader has examined.

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <summary>True for a forwarded connection; see <see cref="Http2Connection.NoteDrained"/>.</summary>
    public bool ReportsDrains { get; set; }

    /// <inheritdoc/>
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ValueTask<ReadResult> read = _pipe.ReadAsync(cancellationToken);
        if (ReportsDrains && !read.IsCompleted) { stream.Connection.NoteDrained(stream); }
        return Show(await read.ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        if (!_pipe.TryRead(out result)) { return false; }
        Show(result);
        return true;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        (long freed, long seen) = (_shown.Slice(0, consumed).Length, _shown.Slice(0, examined).Length);
        stream.Connection.Consumed(stream, paidBack: (int)Math.Max(0, seen - _paid), (int)freed);
        _paid = Math.Max(_paid, seen) - freed;
        _shown = default;
        _pipe.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => _pipe.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _pipe.Complete(exception);

    private ReadResult Show(in ReadResult read)
    {
        _shown = read.Buffer;
        return read;
    }
}
