using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Chunks;

/// <summary>Stores single chunks in the volumes of one keyspace. Thread-safe.</summary>
internal sealed class ChunkWriter(ChunkServiceOptions options, ChunkClient client, IChunkLedger ledger, ShardId index)
{
    private const int MaxCodedTries = 2;
    private const int MaxFullTries = 3;

    private static readonly TimeSpan ReceiptWait = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan StragglerWait = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryStep = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(8); // Enough for an election.

    private readonly VolumePicker _replicated = new(options, index, isCoded: false);
    private readonly VolumePicker _coded = new(options, index, isCoded: true);

    /// <summary>The index of its keyspace.</summary>
    public ShardId Index => index;

    /// <summary>Throws if the keyspace has reached its quota.</summary>
    public void CheckQuota()
    {
        if (options.Volumes.IsOverQuota(index) && options.Node.Keyspaces.Find(index) is { IsRestoring: false })
        {
            throw Refusal(RequestOutcome.OverQuota);
        }
    }

    /// <summary>Stores a chunk and disposes of its buffer. Each try takes the next number.</summary>
    /// <exception cref="BodyStoreException">No volume took the chunk.</exception>
    public async Task<ChunkRef> StoreAsync(ChunkId id, ChunkBuffer chunk, CancellationToken stop)
    {
        using ChunkBuffer owned = chunk;
        bool isCoded = chunk.Length >= options.Limits.MinCodedBytes
            && options.Node.Keyspaces.Find(index) is { Erasure.IsNone: false };
        List<ShardId> failed = [];
        long? firstFailure = null;
        for (int tries = 1; ; tries++)
        {
            stop.ThrowIfCancellationRequested();
            long start = options.Scheduler.GetTimestamp();
            (WriteTarget? target, RequestOutcome outcome) =
                await (isCoded ? _coded : _replicated).PickAsync(failed).ConfigureAwait(false);
            if (target is not null)
            {
                (ChunkRef stored, outcome) = await TryAsync(target, id, chunk).ConfigureAwait(false);
                if (outcome == RequestOutcome.Done) { return stored; }
                failed.Add(target.Volume.Shard);
                id = id with { Number = id.Number + 1 };
            }

            if (client.IsStopping) { outcome = RequestOutcome.Stopping; }
            if (outcome is RequestOutcome.OverQuota or RequestOutcome.Stopping) { throw Refusal(outcome); }
            if (isCoded)
            {
                isCoded = target is not null && tries < MaxCodedTries
                    && options.Scheduler.GetElapsedTime(start) < RetryTime;
                continue;
            }

            firstFailure ??= options.Scheduler.GetTimestamp();
            if ((outcome == RequestOutcome.NoSpace && tries >= MaxFullTries)
                || options.Scheduler.GetElapsedTime(firstFailure.Value) > RetryTime)
            {
                throw Refusal(outcome);
            }

            await Task.Delay((tries - 1) * RetryStep, options.Scheduler, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Starts to drop chunks that were never offered to the index, and never will be.</summary>
    public void Drop(BodyId body, IEnumerable<ChunkRef> chunks)
    {
        foreach (IGrouping<ShardId, ChunkRef> volume in chunks.GroupBy(static chunk => chunk.Volume))
        {
            options.Detach(ledger.DropAsync(volume.Key, [.. volume.Select(chunk => new ChunkId(body, chunk.Number))]));
        }
    }

    // The index has not seen the body, so the client's outcome is certain even if that of an Add is unknown.
    private static BodyStoreException Refusal(RequestOutcome outcome) => outcome switch
    {
        RequestOutcome.OverQuota => new(outcome, "The keyspace has reached its quota. Delete objects or raise it."),
        RequestOutcome.NoSpace => new(outcome, "Too few members have free disk space. Delete objects or add members."),
        RequestOutcome.Stopping => new(outcome, "This member is stopping. Try another member."),
        RequestOutcome.TooBusy => new(outcome, "The volumes are overloaded. Try again later."),
        _ => new(RequestOutcome.NoLeader, "Too few members are available to store the object. Try again later."),
    };

    private static List<ChunkReport> ReportsOf(List<Write> writes, ChunkStatus status) =>
    [
        .. writes.Where(static write => write.Report.IsCompleted).Select(static write => write.Report.Result)
            .Where(report => report.Status == status),
    ];

    private async Task<(ChunkRef, RequestOutcome)> TryAsync(WriteTarget target, ChunkId id, ChunkBuffer chunk)
    {
        var cancel = new CancellationTokenSource();
        List<Write> writes = [];
        RequestOutcome outcome = RequestOutcome.Unknown;
        try
        {
            ChunkShape shape = Send(target, id, chunk, writes, cancel.Token);
            var stored = new ChunkRef(target.Volume.Shard, id.Number, chunk.Length, shape.Crc);
            await AwaitReceiptsAsync(writes, target.Needed).ConfigureAwait(false);
            Receipt[] receipts =
            [
                .. ReportsOf(writes, ChunkStatus.Ok)
                    .Select(static report => new Receipt(report.Replica, report.Header!.Epoch, report.Header.Fragment)),
            ];
            outcome = receipts.Length >= target.Needed
                ? await ledger.AddAsync(stored.Volume, id, shape, receipts).ConfigureAwait(false)
                : ReportsOf(writes, ChunkStatus.Full).Count > 0 ? RequestOutcome.NoSpace : RequestOutcome.NoLeader;
            if (outcome == RequestOutcome.Unknown) { Drop(id.Body, [stored]); }
            return (stored, outcome);
        }
        finally
        {
            options.Detach(FinishAsync());
        }

        // A slow replica gets a little longer in the background. After that, it has to repair itself.
        async Task FinishAsync()
        {
            using (cancel)
            using (chunk.Share())
            {
                Task all = Task.WhenAll(writes.Select(static write => write.Report));
                await all.EndsWithinAsync(StragglerWait, options.Scheduler).ConfigureAwait(false);
                cancel.Cancel();
                await all.ConfigureAwait(false);
            }

            if (outcome is RequestOutcome.Done or RequestOutcome.Unknown) { return; }
            await Task.WhenAll(writes.Select(write => client.DiscardAsync(write.Member, target.Volume.Shard, id)))
                .ConfigureAwait(false);
        }
    }

    // Starts the writes, and describes the chunk for the ledger.
    private ChunkShape Send(
        WriteTarget target, ChunkId id, ChunkBuffer chunk, List<Write> writes, CancellationToken cancel)
    {
        ErasureScheme scheme = target.Volume.Erasure;
        List<ArraySegment<byte>>[] fragments =
            scheme.IsNone ? [chunk.Segments] : ReedSolomon.Encode(scheme, chunk.Segments, chunk.NewBlock);
        ChunkHeader[] headers = [.. fragments.Select((bytes, fragment) => ChunkHeader.For(id, fragment, bytes))];
        foreach (NodeId voter in target.Voters.Where(options.Node.IsConnectedTo))
        {
            if (!scheme.IsNone && writes.Count == fragments.Length) { break; }
            int i = VolumeLayout.FragmentAt(writes.Count, id, fragments.Length);
            writes.Add(new(voter, client.WriteAsync(voter, target.Volume.Shard, headers[i], fragments[i], cancel)));
        }

        if (scheme.IsNone) { return new(chunk.Length, headers[0].Crc, scheme, []); }

        // Unless the fragments are padded, their checksums combine to that of the chunk.
        uint crc = chunk.Length % scheme.Data == 0
            ? headers.Take(scheme.Data).Aggregate(0u, static (sum, next) => Crc32C.Combine(sum, next.Crc, next.Length))
            : ChunkHeader.For(id, 0, chunk.Segments).Crc;
        return new(chunk.Length, crc, scheme, [.. headers.Select(static header => header.Crc)]);
    }

    // Waits until there are enough receipts, or until there cannot be.
    private async ValueTask AwaitReceiptsAsync(List<Write> writes, int needed)
    {
        long start = options.Scheduler.GetTimestamp();
        while (options.Scheduler.GetElapsedTime(start) < ChunkConnection.RequestTimeout)
        {
            Task[] pending =
            [
                .. writes.Where(write => !write.Report.IsCompleted && options.Node.IsConnectedTo(write.Member))
                    .Select(static write => write.Report),
            ];
            int receipts = ReportsOf(writes, ChunkStatus.Ok).Count;
            if (receipts + pending.Length < needed) { return; }
            if (receipts >= needed)
            {
                await Task.WhenAll(pending).EndsWithinAsync(ReceiptWait, options.Scheduler).ConfigureAwait(false);
                return;
            }

            await Task.WhenAny(pending).EndsWithinAsync(StragglerWait, options.Scheduler).ConfigureAwait(false);
        }
    }

    private sealed record Write(NodeId Member, Task<ChunkReport> Report);
}
