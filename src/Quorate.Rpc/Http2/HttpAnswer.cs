using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;
using Quorate.Core;

namespace Quorate.Rpc.Http2;

/// <summary>The answer to a request that is not gRPC. Headers go with the first flush, what was written as fast as the client takes it.</summary>
/// <param name="stream">The request.</param>
/// <param name="head">Status and headers.</param>
/// <param name="hasBody">False: the client wants to know only what it would get.</param>
internal sealed class HttpAnswer(Http2Stream stream, HttpResponseFeature head, bool hasBody) : PipeWriter, IHttpResponseBodyFeature
{
    private readonly AnswerBuffer _written = new(stream);
    private bool _hasStarted;

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => true;

    /// <inheritdoc/>
    public override long UnflushedBytes => _written.Written.WrittenCount;

    /// <inheritdoc/>
    public PipeWriter Writer => this;

    /// <inheritdoc/>
    public Stream Stream => AsStream(leaveOpen: true);

    /// <inheritdoc/>
    public override void Advance(int bytes) => _written.Written.Advance(bytes);

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _written.Written.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => _written.Written.GetSpan(sizeHint);

    /// <inheritdoc/>
    /// <exception cref="OperationCanceledException">The token was cancelled, or nobody reads the answer.</exception>
    public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (!_hasStarted)
        {
            _hasStarted = true;
            stream.Connection.WriteHeaders(stream, Headers(), isInterim: false);
        }

        if (!hasBody) { _written.Written.ResetWrittenCount(); }
        await _written.FlushAsync(cancellationToken).ConfigureAwait(false);
        return default;
    }

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken = default) => await FlushAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Sends what was written, and ends the answer.</summary>
    public async Task CompleteAsync()
    {
        if (!_hasStarted) { head.Headers.ContentLength ??= _written.Written.WrittenCount; }
        await FlushAsync(stream.Stop).ConfigureAwait(false);
        stream.Connection.FinishBody(stream);
    }

    /// <inheritdoc/>
    public async Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        await SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    public void DisableBuffering()
    {
        // Nothing is held back behind a flush.
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => throw new NotSupportedException("a flush ends by its token");

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        // The answer ends with CompleteAsync.
    }

    private ReadOnlySpan<byte> Headers()
    {
        var block = new ArrayBufferWriter<byte>();
        Add(":status", head.StatusCode.ToString(System.Globalization.CultureInfo.InvariantCulture));
        Add("date", HeaderUtilities.FormatDate(DateTimeOffset.UtcNow));
        foreach ((string name, StringValues values) in head.Headers)
        {
            foreach (string? value in values) { Add(name, value ?? ""); }
        }

        Invariant.Holds(block.WrittenCount < Http2.MaxFrameBytes, $"headers of {block.WrittenCount} bytes do not fit in a frame");
        return block.WrittenSpan;

        void Add(string name, string value)
        {
            Span<byte> lower = stackalloc byte[name.Length];
            Ascii.ToLower(name, lower, out _);
            byte[] text = Encoding.ASCII.GetBytes(value);
            block.Advance(HpackWriter.Write(block.GetSpan(HpackWriter.Size(lower.Length, text.Length)), lower, text));
        }
    }
}
