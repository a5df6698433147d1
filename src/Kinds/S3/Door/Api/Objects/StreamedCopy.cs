using System.Buffers;
using Quorate.S3.Machine.Index;
using Digests = Quorate.S3.Door.Checksums.Digests;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>
/// Writes a range of an object as a new body. Each read of the source ends before its bytes are written, so the copy
/// never holds a download's memory while it waits for an upload's.
/// </summary>
internal sealed class StreamedCopy(S3Exchange exchange, ChecksumAlgorithm algorithm) : IDisposable
{
    private const int StepBytes = 512 * 1024;

    private readonly ObjectReader _reader = new(exchange.Keyspace, exchange.Shard, exchange.Gone);
    private readonly ObjectWriter _writer = new(exchange.Keyspace, exchange.Shard, exchange.Gone);
    private readonly Digests _digests = new(algorithm.Implementation() ?? StoredChecksums.Default);
    private byte[] _buffer = [];
    private int _start;
    private int _end;
    private long _left;

    /// <summary>Copies from a version of the exchange's view. The result is valid until disposal.</summary>
    public async ValueTask<NewBody> RunAsync(ObjectVersion source, ByteRange range, Bucket target)
    {
        _reader.Open(exchange.View, source, range);
        _left = range.Length;
        using S3Exchange.ChunkTimer timer = exchange.TimeChunks(source.Size > exchange.Keyspace.Limits.InlineBytes);
        NewBody body = await _writer.WriteAsync(exchange.View, target, range.Length, ReadAsync).ConfigureAwait(false);
        _digests.Finish();
        return body.WithDigests(_digests.Md5, _digests.Checksum);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _reader.Dispose();
        _writer.Dispose();
        _digests.Dispose();
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
    }

    private async ValueTask<int> ReadAsync(Memory<byte> into)
    {
        if (_start == _end && _left > 0) { await FillAsync().ConfigureAwait(false); }
        int count = Math.Min(into.Length, _end - _start);
        _buffer.AsMemory(_start, count).CopyTo(into);
        _start += count;
        return count;
    }

    private async ValueTask FillAsync()
    {
        exchange.ReleaseView();
        if (_buffer.Length == 0)
        {
            // Without room in the budget the copy takes small steps, so it never waits for this buffer.
            int small = exchange.Memory.SmallBytes;
            bool isLarge = _left > small && exchange.Memory.Scratch.TryGrow(StepBytes);
            _buffer = ArrayPool<byte>.Shared.Rent((int)Math.Min(_left, isLarge ? StepBytes : small));
        }

        (_start, _end) = (0, 0);
        await _reader.ReadAsync(Math.Min(_left, _buffer.Length), Append).ConfigureAwait(false);
        await exchange.LeaveThread();
        _digests.Append(_buffer.AsSpan(0, _end));
        _left -= _end;
    }

    private ValueTask Append(ReadOnlyMemory<byte> bytes)
    {
        bytes.CopyTo(_buffer.AsMemory(_end));
        _end += bytes.Length;
        return default;
    }
}
