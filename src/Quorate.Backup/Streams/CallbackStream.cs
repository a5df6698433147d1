using Quorate.Core;

namespace Quorate.Backup;

/// <summary>A stream that passes either its reads or its asynchronous writes to a function.</summary>
internal sealed class CallbackStream : SequentialStream
{
    private readonly Func<Span<byte>, int>? _read;
    private readonly Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask>? _write;

    /// <summary>Creates a stream that can only be read.</summary>
    public CallbackStream(Func<Span<byte>, int> read) => _read = read;

    /// <summary>Creates a stream that can only be written, asynchronously.</summary>
    public CallbackStream(Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask> write) => _write = write;

    public override bool CanRead => _read is not null;

    public override bool CanWrite => _write is not null;

    public override int Read(Span<byte> buffer) => (_read ?? throw new NotSupportedException())(buffer);

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        (_write ?? throw new NotSupportedException())(buffer, cancellationToken);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();
}
