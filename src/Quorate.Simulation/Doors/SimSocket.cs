using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Quorate.Simulation;

/// <summary>A node's end of a connection.</summary>
internal sealed class SimSocket : IDuplexPipe, IDisposable
{
    private readonly SimDoorNode _door;
    private readonly Pipe _input = new(new PipeOptions(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
    private readonly CancellationTokenSource _closed = new();
    private readonly Sender _sender;

    public SimSocket(SimDoorNode door, Action<byte[]> send)
    {
        _door = door;
        _sender = new(send);
        Context = new DefaultConnectionContext("simulated") { Transport = this, ConnectionClosed = _closed.Token };
    }

    /// <summary>As the door sees it.</summary>
    public ConnectionContext Context { get; }

    /// <inheritdoc/>
    public PipeReader Input => _input.Reader;

    /// <inheritdoc/>
    public PipeWriter Output => _sender;

    /// <summary>Bytes of the client have arrived. Within <see cref="SimNode.Do"/> only.</summary>
    public void Receive(byte[] bytes) => _door.Step(() =>
    {
        _input.Writer.Write(bytes);
        _ = _input.Writer.FlushAsync().AsTask(); // At once: there is no limit.
    });

    /// <summary>Makes flushes wait, as a client does that stops reading, or lets them complete again.</summary>
    public void SetFull(bool isFull) => _door.Step(() =>
    {
        _sender.IsFull = isFull;
        if (!isFull) { _sender.EndFlush(default); }
    });

    /// <summary>The client has hung up. Within <see cref="SimNode.Do"/> only.</summary>
    public void Close() => _door.Step(() =>
    {
        _closed.Cancel();
        _input.Writer.Complete();
        _sender.IsFull = false;
        _sender.EndFlush(new(isCanceled: false, isCompleted: true));
    });

    /// <inheritdoc/>
    public void Dispose() => _closed.Dispose();

    private sealed class Sender(Action<byte[]> send) : PipeWriter
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();
        private TaskCompletionSource<FlushResult>? _flush;

        public bool IsFull { get; set; }

        public void EndFlush(FlushResult result) => Interlocked.Exchange(ref _flush, null)?.TrySetResult(result);

        public override void Advance(int bytes) => _bytes.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => _bytes.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => _bytes.GetSpan(sizeHint);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            if (_bytes.WrittenCount > 0) { send(_bytes.WrittenSpan.ToArray()); }
            _bytes.Clear();
            if (!IsFull) { return default; }
            TaskCompletionSource<FlushResult> flush = _flush = new();
            cancellationToken.UnsafeRegister((_, token) => flush.TrySetCanceled(token), null);
            return new(flush.Task);
        }

        public override void CancelPendingFlush() => EndFlush(new(isCanceled: true, isCompleted: false));

        public override void Complete(Exception? exception = null)
        {
        }
    }
}
