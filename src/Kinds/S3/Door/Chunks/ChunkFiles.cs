using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>How thoroughly a file is inspected.</summary>
internal enum ChunkCheck
{
    /// <summary>Checks the header and the length.</summary>
    Header,

    /// <summary>Reads all blocks from the disk, past the cache.</summary>
    Content,

    /// <summary>Also syncs the file and its name, which a killed process may not have done.</summary>
    Durable,
}

/// <summary>Supplies the next verified bytes of a file. They stay valid until the next call.</summary>
internal delegate ValueTask<List<ArraySegment<byte>>> ChunkSource();

/// <summary>The chunk files of this member's replicas. Thread-safe.</summary>
internal sealed class ChunkFiles(ChunkServiceOptions options, ChunkDisk disk, IChunkLedger ledger, WindowPool windows)
{
    private const int ReplicaPolls = 40;
    private static readonly TimeSpan ReplicaPause = TimeSpan.FromMilliseconds(25);

    private readonly Lock _gate = new();
    private readonly HashSet<(ShardId, ChunkId)> _claimed = [];

    /// <summary>Is called when a read finds a file damaged or missing. That is a reason to inspect it.</summary>
    public Action<ShardId, ChunkId>? Damaged { get; set; }

    /// <summary>True if the files are encrypted on the disk.</summary>
    public bool AreEncrypted => Files.IsEncrypted;

    private IFileSystem Files => options.Volumes.Files;

    /// <summary>Lists a replica's chunks, and deletes what interrupted repairs left. Null if that fails.</summary>
    public async ValueTask<List<ChunkId>?> ListAsync(ShardId volume)
    {
        if (options.Volumes.ReplicaOf(volume) is not { } replica) { return null; }
        List<ChunkId> chunks = [];
        List<ChunkId> leftovers = [];
        ChunkStatus status = await disk.RunAsync(() =>
        {
            // An operator may have deleted the directory itself. Repairs then fill a new one.
            if (!Files.Exists(replica.Directory) && options.Volumes.ReplicaOf(volume) == replica)
            {
                Files.CreateDirectory(replica.Directory);
                Files.SyncDirectory(replica.Directory[..replica.Directory.LastIndexOf('/')]);
            }

            foreach (string name in Files.List(replica.Directory))
            {
                bool isLeftover = name.EndsWith(ChunkFile.TemporarySuffix, StringComparison.Ordinal);
                if (ChunkFile.ParseName(isLeftover ? name[..^ChunkFile.TemporarySuffix.Length] : name) is { } id)
                {
                    (isLeftover ? leftovers : chunks).Add(id);
                }
            }

            return ChunkStatus.Ok;
        }).ConfigureAwait(false);

        foreach (ChunkId id in leftovers)
        {
            await ClaimAsync(volume, id, (_, path) => DeleteAsync(path + ChunkFile.TemporarySuffix))
                .ConfigureAwait(false);
        }

        return status == ChunkStatus.Ok && options.Volumes.ReplicaOf(volume) == replica ? chunks : null;
    }

    /// <summary>Checks a file.</summary>
    public async ValueTask<ChunkReport> InspectAsync(ShardId volume, ChunkId id, ChunkCheck check)
    {
        ChunkHeader? header = null;
        ChunkReport report = await ClaimAsync(volume, id, async (directory, path) =>
        {
            ChunkStatus status = await disk.RunAsync(() => Inspect(path, id, check, out header)).ConfigureAwait(false);
            bool needsSync = status == ChunkStatus.Ok && check == ChunkCheck.Durable;
            return needsSync ? await disk.SyncAsync(directory).ConfigureAwait(false) : status;
        }).ConfigureAwait(false);
        return report with { Header = header };
    }

    /// <summary>Reads the header of a whole file, or returns null. It does not wait for other operations.</summary>
    public async ValueTask<ChunkHeader?> ReadHeaderAsync(ShardId volume, ChunkId id)
    {
        if (options.Volumes.ReplicaOf(volume) is not { } replica) { return null; }
        ChunkHeader? header = null;
        string path = ChunkFile.PathOf(replica.Directory, id);
        ChunkStatus status =
            await disk.ReadAsync(() => Inspect(path, id, ChunkCheck.Header, out header)).ConfigureAwait(false);
        return status == ChunkStatus.Ok ? header : null;
    }

    /// <summary>Makes the names of a replica's files durable. Returns false if that fails.</summary>
    public async ValueTask<bool> SyncNamesAsync(ShardId volume) => options.Volumes.ReplicaOf(volume) is { } replica
        && await disk.SyncAsync(replica.Directory).ConfigureAwait(false) == ChunkStatus.Ok;

    /// <summary>Deletes a file. It may return after a power cut.</summary>
    public async ValueTask<ChunkStatus> UnlinkAsync(ShardId volume, ChunkId id) =>
        (await ClaimAsync(volume, id, (_, path) => DeleteAsync(path)).ConfigureAwait(false)).Status;

    /// <summary>Reads at least one verified block. Returns null if the first one cannot be had.</summary>
    public async Task<Window?> ReadAsync(ChunkRequest request, WindowPool pool, bool reportsDamage = true)
    {
        if (options.Volumes.ReplicaOf(request.Volume) is not { } replica) { return null; }
        Window? window = null;
        ChunkStatus status = await disk.ReadAsync(() =>
        {
            using IFile file = Files.Open(ChunkFile.PathOf(replica.Directory, request.Id), OpenMode.Read);
            if (ChunkFile.ReadHeader(file, request.Id) is not { } header) { return ChunkStatus.Damaged; }
            window = pool.Rent(request.Count);
            window.Header = header;
            window.Bytes = window.Bytes[..ChunkFile.ReadBlocks(file, header, request.Offset, window.Bytes)];
            return window.Bytes.Count > 0 ? ChunkStatus.Ok : ChunkStatus.Damaged;
        }).ConfigureAwait(false);

        if (status == ChunkStatus.Ok) { return window; }
        window?.Dispose();
        if (reportsDamage && status != ChunkStatus.Failed) { Damaged?.Invoke(request.Volume, request.Id); }
        return null;
    }

    /// <summary>
    /// Runs a job with an open file on a disk thread, unless the file is missing or its header is damaged. It verifies
    /// no block and reports no damage. A disk error ends the job.
    /// </summary>
    public Task UseAsync(ShardId volume, ChunkId id, Action<IFile, ChunkHeader> job)
    {
        if (options.Volumes.ReplicaOf(volume) is not { } replica) { return Task.CompletedTask; }
        return disk.ReadAsync(() =>
        {
            using IFile file = Files.Open(ChunkFile.PathOf(replica.Directory, id), OpenMode.Read);
            if (ChunkFile.ReadHeader(file, id) is not { } header) { return ChunkStatus.Damaged; }
            job(file, header);
            return ChunkStatus.Ok;
        });
    }

    /// <summary>Writes a file under the volume's current epoch, syncs it and its name, and returns a receipt.</summary>
    /// <param name="volume">The volume.</param>
    /// <param name="header">Describes the bytes.</param>
    /// <param name="source">Supplies the bytes. After a failure, the rest of them is not requested.</param>
    /// <param name="replaces">True if a file may exist. It stays until the new one is synced.</param>
    public async Task<ChunkReport> WriteAsync(
        ShardId volume, ChunkHeader header, ChunkSource source, bool replaces = false)
    {
        if (options.Volumes.IsDiskFull) { return new(ChunkStatus.Full); }
        if (await EpochAsync(volume).ConfigureAwait(false) is not { } epoch) { return new(ChunkStatus.NoReplica); }
        header = header with { Epoch = epoch };
        ChunkReport report = await ClaimAsync(volume, header.Id, async (directory, path) =>
        {
            string written = replaces ? path + ChunkFile.TemporarySuffix : path;
            if (replaces) { await DeleteAsync(written).ConfigureAwait(false); }
            ChunkStatus status = await CreateAsync(written, path, header, source).ConfigureAwait(false);
            return status == ChunkStatus.Ok ? await disk.SyncAsync(directory).ConfigureAwait(false) : status;
        }).ConfigureAwait(false);
        return report.Status == ChunkStatus.Ok ? report with { Header = header } : report;
    }

    // The writer may have heard of a new volume a moment before this member.
    private async ValueTask<uint?> EpochAsync(ShardId volume)
    {
        for (int polls = 0; ; polls++)
        {
            uint? epoch = await ledger.EpochAsync(volume).ConfigureAwait(false);
            bool isElsewhere =
                options.Volumes.PlacementsOf(volume) is { } map && map.DesiredOn(options.Node.Node) is null;
            if (epoch is not null || isElsewhere || polls == ReplicaPolls) { return epoch; }
            await Task.Delay(ReplicaPause, options.Scheduler).ConfigureAwait(false);
        }
    }

    // Runs the only operation on a file, apart from reads. The work gets the directory and the path.
    private async ValueTask<ChunkReport> ClaimAsync(
        ShardId volume, ChunkId id, Func<string, string, Task<ChunkStatus>> work)
    {
        VolumeReplica? replica = options.Volumes.ReplicaOf(volume);
        if (replica is null) { return new(ChunkStatus.NoReplica); }
        lock (_gate)
        {
            if (!_claimed.Add((volume, id))) { return new(ChunkStatus.Busy, replica.Id); }
        }

        try
        {
            string path = ChunkFile.PathOf(replica.Directory, id);
            ChunkStatus status = await work(replica.Directory, path).ConfigureAwait(false);

            // A replica that has left took its directory with it, and a successor has the same path.
            return options.Volumes.ReplicaOf(volume) == replica ? new(status, replica.Id) : new(ChunkStatus.NoReplica);
        }
        finally
        {
            lock (_gate) { _claimed.Remove((volume, id)); }
        }
    }

    private async Task<ChunkStatus> CreateAsync(string path, string finalPath, ChunkHeader header, ChunkSource source)
    {
        IFile? file = null;
        int written = 0;
        bool isSynced = false;
        try
        {
            ChunkStatus status = ChunkStatus.Ok;
            while (status == ChunkStatus.Ok && !isSynced)
            {
                List<ArraySegment<byte>> segments = await source().ConfigureAwait(false);
                status = await disk.RunAsync(() => Append(segments)).ConfigureAwait(false);
            }

            return status;
        }
        finally
        {
            if (file is not null && !isSynced)
            {
                file.Dispose();
                await DeleteAsync(path).ConfigureAwait(false);
            }
        }

        ChunkStatus Append(List<ArraySegment<byte>> segments)
        {
            if (file is null)
            {
                file = Files.Open(path, OpenMode.Create);
                ChunkFile.WriteHeader(file, header);
            }

            foreach (ArraySegment<byte> segment in segments)
            {
                file.Write(header.Bytes + written, segment);
                written += segment.Count;
            }

            if (written < header.Length) { return ChunkStatus.Ok; }
            file.Sync();
            file.Dispose();
            if (path != finalPath) { Files.Rename(path, finalPath); }
            isSynced = true;
            return ChunkStatus.Ok;
        }
    }

    private ChunkStatus Inspect(string path, ChunkId id, ChunkCheck check, out ChunkHeader? header)
    {
        using IFile file = Files.Open(path, check == ChunkCheck.Durable ? OpenMode.ReadWrite : OpenMode.Read);
        if (check == ChunkCheck.Durable) { file.Sync(); }
        if (check != ChunkCheck.Header) { file.DropPageCache(0, file.Length); }
        header = ChunkFile.ReadHeader(file, id);
        if (header is null || file.Length != header.Bytes + header.Length) { return ChunkStatus.Damaged; }
        if (check == ChunkCheck.Header) { return ChunkStatus.Ok; }
        using Window window = windows.Rent(header.Length);
        return ChunkFile.IsIntact(file, header, window.Bytes) ? ChunkStatus.Ok : ChunkStatus.Damaged;
    }

    private Task<ChunkStatus> DeleteAsync(string path) => disk.RunAsync(() =>
    {
        Files.Delete(path);
        return ChunkStatus.Ok;
    });
}
