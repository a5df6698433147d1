using System.Buffers;
using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>
/// Reads the bytes of one version in order. It keeps no view open: content outlives its last reference by the grace
/// period, and a long read extends that with holds.
/// </summary>
internal sealed class ObjectReader(S3Keyspace keyspace, ShardId index, CancellationToken stop) : IDisposable
{
    private const int HoldsPerGrace = 3;

    private ContentRef _content;
    private long _position;
    private long _length;
    private long _heldAt;
    private bool _needsProtection;
    private ITimer? _protection;
    private List<StoredBody>? _doubtful; // The chunks of the range, if some of them may be lost.

    // The part that contains the position, or the whole object. Its bytes are in the body, or else in the array.
    private ByteRange _piece;
    private StoredBody? _body;
    private byte[] _inline = [];

    /// <summary>The error for content that was freed before it was read.</summary>
    public static S3Exception Gone() =>
        new(S3Error.ServiceUnavailable, "The object was replaced or deleted while it was being read.");

    /// <summary>Starts to read a range. The view that returned the version can be closed afterward.</summary>
    public void Open(IStoreReader view, ObjectVersion version, ByteRange range)
    {
        (_content, _position, _length) = (version.Content, range.Offset, range.Length);
        _heldAt = keyspace.Scheduler.GetTimestamp();
        _needsProtection = _content.Kind is ContentKind.Chunks or ContentKind.Parts;
        if (_content.Kind != ContentKind.Parts) { Load(view, _content, new(0, version.Size)); }
        else if (range.Offset < version.Size) { LoadPart(view); }

        // Once the first bytes are sent, an error can only break the connection.
        bool hasSeveralChunks = _content.Kind == ContentKind.Parts || _body?.Chunks.Length > 1;
        _doubtful = hasSeveralChunks && keyspace.Upkeep?.MayHaveLostChunks(index) == true
            ? ChunksIn(BodiesIn(view, range), range)
            : null;
    }

    /// <summary>Passes the next bytes to a sink. The version must have that many.</summary>
    public async ValueTask ReadAsync(long length, BodySink sink)
    {
        if (_doubtful is { } chunks)
        {
            _doubtful = null;
            await RefuseIfLostAsync(chunks).ConfigureAwait(false);
        }

        for (long end = _position + length; _position < end;)
        {
            if (_position == _piece.End) { await NextPartAsync().ConfigureAwait(false); }
            (long offset, long count) = (_position - _piece.Offset, Math.Min(end, _piece.End) - _position);
            if (_body is not null) { await ReadChunksAsync(_body, offset, count, sink).ConfigureAwait(false); }
            else { await PassAsync(_inline.AsMemory((int)offset, (int)count), sink).ConfigureAwait(false); }

            _position += count;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _protection?.Dispose();
        ReplaceInline([]);
    }

    // Each chunk becomes a body of its own, so that it can be read alone.
    private static List<StoredBody> ChunksIn(IEnumerable<(StoredBody, long Offset)> bodies, ByteRange range)
    {
        List<StoredBody> chunks = [];
        foreach ((StoredBody body, long offset) in bodies)
        {
            long start = offset;
            foreach (ChunkRef chunk in body.Chunks)
            {
                if (start < range.End && start + chunk.Length > range.Offset) { chunks.Add(new(body.Id, [chunk])); }
                start += chunk.Length;
            }
        }

        return chunks;
    }

    private IEnumerable<(StoredBody, long Offset)> BodiesIn(IStoreReader view, ByteRange range)
    {
        if (_content.Kind != ContentKind.Parts)
        {
            yield return (_body!, 0);
            yield break;
        }

        for (long at = range.Offset; at < range.End && ObjectQueries.PartAt(view, _content, at) is { } part;)
        {
            foreach (StoredBody body in BodyQueries.BodiesOf(view, part.Content)) { yield return (body, part.Offset); }
            at = part.Offset + part.Size;
        }
    }

    // A chunk that its ledger calls lost may still be readable, from a standby member or from damaged files.
    private async Task RefuseIfLostAsync(List<StoredBody> chunks)
    {
        if (keyspace.Upkeep is not { } upkeep) { return; }
        foreach (IGrouping<ShardId, StoredBody> some in chunks.GroupBy(static one => one.Chunks[0].Volume))
        {
            Dictionary<ChunkId, StoredBody> byId =
                some.ToDictionary(static one => new ChunkId(one.Id, one.Chunks[0].Number));
            try
            {
                foreach (ChunkId id in await upkeep.FindLostAsync(some.Key, byId.Keys, stop).ConfigureAwait(false))
                {
                    await keyspace.BodiesOf(index).ReadAsync(byId[id], 0, byId[id].Length, static _ => default, stop)
                        .ConfigureAwait(false);
                }
            }
            catch (BodyStoreException)
            {
                throw new S3Exception(S3Error.ObjectLost);
            }
        }
    }

    private bool IsStalled() => keyspace.Scheduler.GetElapsedTime(_heldAt) >= keyspace.Limits.Grace;

    private async ValueTask ReadChunksAsync(StoredBody body, long offset, long count, BodySink sink)
    {
        try
        {
            await keyspace.BodiesOf(index).ReadAsync(body, offset, count, bytes => PassAsync(bytes, sink), stop)
                .ConfigureAwait(false);
        }
        catch (BodyStoreException)
        {
            await RefuseIfLostAsync(ChunksIn([(body, 0)], new(offset, count))).ConfigureAwait(false);
            throw;
        }
    }

    private ValueTask PassAsync(ReadOnlyMemory<byte> bytes, BodySink sink) =>
        _needsProtection && bytes.Length < _length ? ProtectAndPassAsync(bytes, sink)
        : _content.Kind != ContentKind.Inline
        && keyspace.Scheduler.GetElapsedTime(_heldAt) >= keyspace.Limits.Grace / HoldsPerGrace
            ? HoldAndPassAsync(bytes, sink)
            : sink(bytes);

    // Until the first bytes are passed on, a download can still begin again with another version.
    private async ValueTask ProtectAndPassAsync(ReadOnlyMemory<byte> bytes, BodySink sink)
    {
        _needsProtection = false;
        _protection = await keyspace.Space.ProtectAsync(index, _content, IsStalled, stop).ConfigureAwait(false);
        await PassAsync(bytes, sink).ConfigureAwait(false);
    }

    // The read continues if the hold fails. That matters only if the object is deleted too, and then the read fails.
    private async ValueTask HoldAndPassAsync(ReadOnlyMemory<byte> bytes, BodySink sink)
    {
        byte[] hold = new HoldContent(_content, keyspace.Limits.Grace).ToBytes();
        await keyspace.ShardClient.ProposeHereAsync(index, hold, stop: stop).ConfigureAwait(false);
        _heldAt = keyspace.Scheduler.GetTimestamp();
        await sink(bytes).ConfigureAwait(false);
    }

    // The parts of an object never change, so any view that has them will do.
    private async ValueTask NextPartAsync()
    {
        var read = await keyspace.ShardClient.OpenAsync(index, ReadLevel.Local).ConfigureAwait(false);
        using IReadView view = read.View ?? throw new S3Exception(S3Error.ServiceUnavailable);
        LoadPart(view);
    }

    private void LoadPart(IStoreReader view)
    {
        Part part = ObjectQueries.PartAt(view, _content, _position) ?? throw Gone();
        Load(view, part.Content, new(part.Offset, part.Size));
    }

    private void Load(IStoreReader view, ContentRef content, ByteRange piece)
    {
        _piece = piece;
        _body = content.Kind == ContentKind.Chunks ? BodyQueries.Find(view, content.Id) ?? throw Gone() : null;
        if (_body is not null) { return; }
        ReadOnlySpan<byte> bytes = BodyQueries.Inline(view, content);
        Invariant.Holds(bytes.Length == piece.Length, $"the inline body {content.Id} has {bytes.Length} bytes");
        ReplaceInline(ArrayPool<byte>.Shared.Rent(bytes.Length));
        bytes.CopyTo(_inline);
    }

    private void ReplaceInline(byte[] next)
    {
        ArrayPool<byte>.Shared.Return(_inline);
        _inline = next;
    }
}
