using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Chunks;

/// <summary>The data path of one member, for all of its S3 keyspaces. See DESIGN.md. Thread-safe.</summary>
internal sealed class ChunkService : IDisposable
{
    private readonly ChunkServiceOptions _options;
    private readonly IChunkTransport _transport;
    private readonly IChunkLedger _ledger;
    private readonly ChunkDisk _disk;
    private readonly ChunkClient _client;
    private readonly UploadMemory _uploads;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<ShardId, BodyStore> _stores = new();

    /// <summary>Starts to serve the other members. An idle service has no threads and no timers.</summary>
    public ChunkService(ChunkServiceOptions options)
    {
        _options = options;
        _transport = options.Transport ?? new PeerTransport(options.Node);
        _ledger = options.Ledger ?? new ChunkLedger(options.Node);
        _disk = new(options);
        _uploads = new(options.Memory, options.Scheduler);
        var windows = new WindowPool(options.Memory, options.Memory.Bytes / 12);
        Files = new(options, _disk, _ledger, windows);
        _client = new(options, Files, _transport, _stop.Token);
        var server = new ChunkServer(Files, windows);
        _transport.Taker = link => options.Detach(server.ServeAsync(new(link, options.Scheduler, _stop.Token)));
    }

    /// <summary>The files of this member's replicas.</summary>
    public ChunkFiles Files { get; }

    /// <summary>Returns the bodies of a keyspace. This member needs no replica of its index.</summary>
    public IBodyStore BodiesOf(ShardId index) => StoreOf(index);

    /// <summary>Stores bytes as exactly one chunk, for a restore. Each try takes the next number.</summary>
    /// <exception cref="BodyStoreException">No volume took the chunk.</exception>
    public async Task<ChunkRef> StoreChunkAsync(
        ShardId index, ChunkId first, ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        int blocks = ChunkHeader.BlocksOf(bytes.Length);
        await _uploads.TakeAsync(blocks).ConfigureAwait(false);
        var chunk = new ChunkBuffer(_uploads) { Spare = blocks };
        chunk.AppendCopy(bytes.Span);
        return await StoreOf(index).Writer.StoreAsync(first, chunk, stop).ConfigureAwait(false);
    }

    /// <inheritdoc cref="ChunkRepairer.RepairAsync"/>
    public ValueTask<ChunkReport> RepairAsync(
        ShardId volume, ChunkId id, ChunkShape shape, int fragment, CancellationToken stop) =>
        new ChunkRepairer(_options, _client, Files, _uploads).RepairAsync(volume, id, shape, fragment, stop);

    /// <summary>Closes all connections, and fails the transfers that are under way.</summary>
    public void Dispose()
    {
        _transport.Taker = null;
        _disk.Dispose();
        _stop.Cancel();
    }

    private BodyStore StoreOf(ShardId index)
    {
        if (_stores.TryGetValue(index, out BodyStore? store)) { return store; }
        foreach (ShardId gone in _stores.Keys.Where(_options.Node.Keyspaces.IsDeleted)) { _stores.Remove(gone, out _); }
        return _stores.GetOrAdd(index, new BodyStore(this, index));
    }

    private sealed class BodyStore(ChunkService service, ShardId index) : IBodyStore
    {
        public ChunkWriter Writer { get; } = new(service._options, service._client, service._ledger, index);

        public ValueTask ReadAsync(StoredBody body, long offset, long length, BodySink sink, CancellationToken stop) =>
            new BodyDownload(service._options, service._client, index, body).RunAsync(offset, length, sink, stop);

        public void Abandon(StoredBody body) => Writer.Drop(body.Id, body.Chunks);

        public async ValueTask<StoredBody> WriteAsync(
            BodyId id, long? length, BodySource source, CancellationToken stop)
        {
            Writer.CheckQuota();
            using var upload = new BodyUpload(service._options, service._uploads, Writer, id, stop);
            int givenUp = service._options.Node.LostMembers.Count;
            StoredBody body = await upload.RunAsync(source, length).ConfigureAwait(false);
            if (service._options.Node.LostMembers.Count == givenUp) { return body; }

            // The members that have stored the first chunks may be gone.
            Abandon(body);
            throw new BodyStoreException(
                RequestOutcome.NoLeader, "The cluster was recovered during the upload. Upload the object again.");
        }
    }
}
