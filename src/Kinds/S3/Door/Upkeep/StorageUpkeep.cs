using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Doors.Safety;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Repairs, scrubs and collects on one member, for all S3 keyspaces. See DESIGN.md. Thread-safe.</summary>
internal sealed class StorageUpkeep
{
    /// <summary>The health check that fails for a keyspace with lost chunks.</summary>
    public const string LostChunksCheck = "lost_chunks";

    private static readonly TimeSpan Tick = UpkeepContext.Tick;

    private readonly UpkeepContext _context;
    private readonly KeeperSet _keepers;
    private readonly LocalReplicas _own;
    private readonly ReplicaClient _replicas;
    private readonly Dictionary<ShardId, Task> _standbys = [];
    private volatile Selection _selection = new(KeyspaceList.Empty, []);

    public StorageUpkeep(
        INodeClient node, ChunkService chunks, DoorScheduler scheduler, S3Limits limits, INodeLog? log = null)
    {
        _context = new(node, chunks, scheduler, limits, log ?? NoLog.Instance);
        _keepers = new(_context);
        _own = new(_context, _keepers);
        _replicas = new(node, _own);
        chunks.Files.Damaged = (volume, id) => _keepers.Find(volume)?.Suspects.Add(id);
        node.AddHealthCheck(Problems);
    }

    // All S3 keyspaces, including those that a restore is filling.
    private Keyspace[] Keyspaces
    {
        get
        {
            (KeyspaceList list, Selection known) = (_context.Node.Keyspaces, _selection);
            if (known.List == list) { return known.Keyspaces; }
            Keyspace[] all = [.. list.All.Concat(list.Restoring).Where(static one => one.Machine == S3Kind.Machine.Id)];
            _selection = new(list, all);
            return all;
        }
    }

    /// <summary>Works until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (Keyspaces.Length == 0) { await _context.Scheduler.NextPassAsync(Tick, stop).ConfigureAwait(false); }
        _context.Node.Volumes.KeepReplicasWhile(volume =>
            UpkeepContext.WasRecovered(_context.Node) && _keepers.Find(volume)?.MayHaveUnrecordedFiles != false);
        _context.Node.Volumes.SetStandbyLagProvider(volume => _keepers.Find(volume)?.Standby.LagOnceCopied);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Func<CancellationToken, Task>[] loops =
            [FollowAsync, CompareAsync, CompareAsync, RepairAsync, RepairAsync, ScrubAsync];
        Task[] running = [.. loops.Select(loop => loop(ends.Token))];
        Task first = await Task.WhenAny(running).ConfigureAwait(false);

        // A simulated power cut is an exception, which must come out in the same step.
        if (_context.Scheduler.HasThreads)
        {
            await ends.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _keepers.Follow([]);
        }

        await first.ConfigureAwait(false);
    }

    /// <summary>How far this member has come with its files of a volume; null if it has no replica.</summary>
    public ReplicaProgress? ProgressOf(ShardId volume) => _keepers.Find(volume)?.Progress;

    /// <summary>False if this member has no reason to think that an index has lost chunks.</summary>
    public bool MayHaveLostChunks(ShardId index) =>
        UpkeepContext.WasRecovered(_context.Node) || _context.HadLostChunks.ContainsKey(index);

    /// <summary>Returns those of some chunks that their ledger counts as lost.</summary>
    public async Task<ChunkId[]> FindLostAsync(ShardId volume, IEnumerable<ChunkId> ids, CancellationToken stop)
    {
        var volumes = new VolumeClient(_context.Node, this);
        VolumeStatus? status = await volumes.StatusAsync(volume, stop).ConfigureAwait(false);
        if (status is null || status.Count(ChunkHealth.Lost) == 0) { return []; }
        List<LedgerRow> rows = await volumes.FindAsync(volume, ids, isFresh: false, stop).ConfigureAwait(false) ?? [];
        return [.. rows.Where(row => status.HealthOf(row.Set) == ChunkHealth.Lost).Select(static row => row.Id)];
    }

    /// <inheritdoc cref="IShardDoor.AnswerAsync"/>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ProposeResult result =
            await _context.Shards.AnswerAsync(S3Queries.Table, _own, shard, question, stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    /// <summary>
    /// False if a replica that is leaving must answer too. After a recovery it may have the only file of a chunk, so
    /// it cannot leave until the other members have asked it about its files.
    /// </summary>
    public bool NeedsReplica(ShardId shard, ReadOnlySpan<byte> question) =>
        question is not [(byte)ShardQuestion.Fragments or (byte)ShardQuestion.Progress, ..]
        || !UpkeepContext.WasRecovered(_context.Node) || _context.Node.IsStandby()
        || _keepers.Find(shard)?.Status is null;

    /// <inheritdoc cref="IChunkDoor.CountMissingAsync"/>
    public Task<List<MissingChunks>> CountMissingAsync(RecoveryPlan plan, CancellationToken stop) =>
        new ChunkCensus(_context, _replicas).CountAsync(Keyspaces, plan, stop);

    /// <inheritdoc cref="ISafetySource.Lags"/>
    public IEnumerable<(ShardId Shard, double Seconds)> Lags() =>
        _keepers.All.Select(static keeper => (keeper.Volume.Shard, keeper.LagSeconds));

    /// <inheritdoc cref="ISafetySource.ChunksAsync"/>
    public async ValueTask<HeldChunks[]?> ChunksAsync(ShardId volume, bool isFresh, CancellationToken stop)
    {
        if (_context.Node.Keyspaces.Find(volume)?.Machine != S3Kind.Machine.Id) { return null; }
        var client = new VolumeClient(_context.Node, this);
        return (await client.StatusAsync(volume, isFresh, stop).ConfigureAwait(false))?.ToFacts();
    }

    /// <inheritdoc cref="IFrontDoor.WriteMetrics"/>
    public void WriteMetrics(MetricsText page, string? keyspace) => StorageMetrics.Write(
        page, _context, _keepers, [.. Keyspaces.Where(one => keyspace is null || one.Name == keyspace)]);

    private IEnumerable<HealthProblem> Problems() => _keepers.All
        .Where(static keeper => keeper.Status?.Count(ChunkHealth.Lost) > 0)
        .Select(static keeper => keeper.Volume.Keyspace)
        .Distinct()
        .Select(static name => new HealthProblem(
            LostChunksCheck, $"the keyspace {name} has lost chunks; 'quorate s3 check' lists their objects", name));

    private async Task FollowAsync(CancellationToken stop)
    {
        LeaderJobs[] jobs =
        [
            IndexJobs("s3-collector", index => new Collector(_context, index), isSerial: false),
            IndexJobs("s3-collector", _ => new LedgerSweep(_context), isSerial: true),
            IndexJobs("s3-repair", _ => new LedgerRecovery(_context, _replicas), isSerial: false),
            IndexJobs("s3-lifecycle", _ => new LifecycleTask(_context), isSerial: true),
        ];
        while (true)
        {
            _keepers.Follow(Keyspaces);
            foreach (LeaderJobs each in jobs) { each.StartDue(stop); }
            await OpenGatesAsync(stop).ConfigureAwait(false);
            await _context.PauseAsync(Tick, stop).ConfigureAwait(false);
        }
    }

    // It waits for no index, so that one whose chunks are late delays no other.
    private async ValueTask OpenGatesAsync(CancellationToken stop)
    {
        foreach ((ShardId index, Task ended) in _standbys.Where(static one => one.Value.IsCompleted).ToArray())
        {
            _standbys.Remove(index);
            await ended.ConfigureAwait(false);
        }

        foreach (ShardId index in Keyspaces.Select(static one => one.Shard).Except(_standbys.Keys))
        {
            if (_context.Node.Volumes.ChunkGateOf(index) is not { IsWaiting: true } gate) { continue; }
            var standby = new StandbyIndex(_context, _keepers, _replicas, index, gate);
            _standbys[index] = _context.GuardAsync("s3-keeper", index, () => standby.RunAsync(stop), stop);
        }
    }

    // An index that a restore is filling has no jobs.
    private LeaderJobs IndexJobs(string task, Func<ShardId, IShardJob> create, bool isSerial) => new(
        _context.Node, _context.Scheduler, task,
        static list => from map in list.All where map.Machine == S3Kind.Machine.Id select map.Shard,
        map => [create(map.Shard)], isSerial: isSerial);

    private Task CompareAsync(CancellationToken stop) =>
        WorkAsync("s3-keeper", _keepers.TakeToCompare, keeper => keeper.CompareAsync(stop), Tick, stop);

    // With the same period as the comparisons, it could find a busy volume's keeper lent each time.
    private Task RepairAsync(CancellationToken stop) =>
        WorkAsync("s3-repair", _keepers.TakeToRepair, keeper => keeper.RepairAsync(stop), Tick * 0.7, stop);

    private async Task WorkAsync(
        string task, Func<VolumeKeeper?> take, Func<VolumeKeeper, Task> work, TimeSpan idle, CancellationToken stop)
    {
        while (true)
        {
            VolumeKeeper? keeper = take();
            if (keeper is not null)
            {
                ShardId shard = keeper.Volume.Shard;
                try { await _context.GuardAsync(task, shard, () => work(keeper), stop).ConfigureAwait(false); }
                finally { _keepers.GiveBack(keeper); }
            }

            await _context.PauseAsync(keeper is null ? idle : TimeSpan.Zero, stop).ConfigureAwait(false);
        }
    }

    private async Task ScrubAsync(CancellationToken stop)
    {
        var scrub = new ChunkScrub(_context);

        // Each run of the member begins at another volume, because a pass may take longer than a run.
        long offset = _context.Scheduler.GetUtcNow().UtcTicks / TimeSpan.TicksPerSecond;
        while (true)
        {
            await _context.PauseAsync(_context.WithinEpoch(Tick * 10), stop).ConfigureAwait(false);
            VolumeKeeper[] keepers = _context.Node.Volumes.ScrubBytesPerSecond > 0 ? _keepers.All : [];
            if (keepers.All(static keeper => keeper.Status is null)) { continue; }
            for (int i = 0; i < keepers.Length; i++)
            {
                VolumeKeeper keeper = keepers[(offset + i) % keepers.Length];
                await _context.GuardAsync("s3-scrub", keeper.Volume.Shard, () => scrub.RunAsync(keeper, stop), stop)
                    .ConfigureAwait(false);
            }

            await _context.PauseAsync(_context.WithinEpoch(_context.Node.Volumes.ScrubPause), stop)
                .ConfigureAwait(false);
        }
    }

    private sealed record Selection(KeyspaceList List, Keyspace[] Keyspaces);
}
