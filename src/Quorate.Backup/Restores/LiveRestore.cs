using System.Diagnostics;
using System.Security.Cryptography;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>The keyspace that a restore creates.</summary>
/// <param name="Name">Its name.</param>
internal sealed record RestoreTarget(string Name)
{
    /// <summary>Its replication factor; 0 means all members.</summary>
    public int Replicas { get; init; }

    /// <summary>The label that it is tied to; empty means none.</summary>
    public string Label { get; init; } = "";

    /// <summary>Its quota; 0 means none. The default keyspace has none of its own.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>Its limits and weight.</summary>
    public KeyspaceLimits Limits { get; init; } = KeyspaceLimits.None;

    /// <summary>True if it has a change topic.</summary>
    public bool Changes { get; init; }

    /// <summary>What protects it without the backup's credentials and rights. Null restores those too.</summary>
    public RestoredLogin? Login { get; init; }

    /// <summary>The number of revisions to skip.</summary>
    public long BumpRevision { get; init; }

    /// <summary>True if no earlier revision can be read or watched.</summary>
    public bool MarkCompacted { get; init; }

    /// <summary>True to restore even if the cluster's clock is earlier than the backup.</summary>
    public bool IgnoresClock { get; init; }

    /// <summary>True to refuse a cluster that would reuse the identifiers of lost writes.</summary>
    public bool RefusesReuse { get; init; }

    /// <summary>Identifies the backup. The list of keyspaces reports it afterwards.</summary>
    public ulong Source { get; init; }

    /// <summary>The id of the restore, if <see cref="LiveRestore.ReserveAsync"/> has begun it.</summary>
    public ulong? Id { get; init; }

    /// <summary>True if the keyspace default of the same cluster backup is restored too.</summary>
    public bool WithCluster { get; init; }

    /// <summary>Counts from the creation of the target, so the keyspaces of a cluster backup wait only once.</summary>
    public EpochSpacing Spacing { get; } = new(MemberClock.Real);
}

/// <summary>How far a restore has come.</summary>
/// <param name="Shard">The shard that is being filled, from 1.</param>
/// <param name="Shards">The number of shards.</param>
/// <param name="Records">The records that were read, of all shards.</param>
/// <param name="Bytes">The bytes that were sent, of all shards.</param>
/// <param name="IsFinishing">True once the shard has all its records.</param>
internal readonly record struct RestoreProgress(int Shard, int Shards, long Records, long Bytes, bool IsFinishing);

/// <summary>What a restore has made.</summary>
/// <param name="Records">As <see cref="KeyspaceImport.Versions"/>, of all shards.</param>
/// <param name="Revision">The keyspace's revision, if its kind has revisions.</param>
/// <param name="KeptUsers">True if default has kept its users, since those of the backup require no login.</param>
internal sealed record RestoreResult(long Records, long Revision, bool KeptUsers);

/// <summary>Fills a keyspace of a running cluster from a backup. It holds two batches in memory.</summary>
internal sealed class LiveRestore
{
    private static readonly TimeSpan AttemptTime = TimeSpan.FromSeconds(15); // A member gives a proposal 7 s.
    private static readonly TimeSpan CancelTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PlacementTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly ulong _id;
    private readonly RpcClient _client;
    private readonly RestorePlan _plan;
    private readonly RestoreTarget _target;
    private readonly TimeSpan _timeout;
    private readonly Action<RestoreProgress>? _report;
    private readonly CancellationToken _stop;
    private RestoreProgress _progress;
    private bool _hasReachedCluster;
    private int _knownLevel = FeatureLevel.LiveRestore;

    private LiveRestore(
        RpcClient client, RestorePlan plan, RestoreTarget target, TimeSpan timeout, Action<RestoreProgress>? report,
        CancellationToken stop)
    {
        (_client, _plan, _target, _timeout, _report, _stop) = (client, plan, target, timeout, report, stop);
        _id = target.Id ?? (BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)) | 1);
        _progress = new(Shard: 0, Math.Max(1, plan.Groups.Length), Records: 0, Bytes: 0, IsFinishing: false);
    }

    private long Revision => _plan.Revision + Math.Min(_target.BumpRevision, long.MaxValue - _plan.Revision);

    private string Unfinished =>
        "If 'quorate keyspace list' marks the keyspace as restoring, it refuses clients until you repeat this "
        + $"command, or cancel the restore with 'quorate keyspace delete {_target.Name} --yes'.";

    /// <summary>Throws what <see cref="RunAsync"/> would throw at its start, and changes nothing.</summary>
    public static async Task<RestoreResponse> CheckAsync(
        RpcClient client, RestorePlan plan, RestoreTarget target, TimeSpan timeout, CancellationToken stop)
    {
        var restore = new LiveRestore(client, plan, target, timeout, report: null, stop);
        try
        {
            // A member of an older release would ignore the label.
            if (target.Label.Length > 0
                && (await restore.CallAsync(Rpcs.PlacementStatus, new())).FeatureLevel < FeatureLevel.Labels)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"Keyspace {target.Name} is tied to the label {target.Label}, which needs feature level "
                    + $"{FeatureLevel.Labels}. Nothing was changed. Upgrade all members, or add --no-label.");
            }

            RestoreResponse answer = await restore.BeginAsync(checkOnly: true);
            if (target.Limits != KeyspaceLimits.None)
            {
                // An older member would ignore the limits. It refuses this call, which changes nothing.
                await restore.CallAsync(Rpcs.KeyspaceSetLimits, new() { Name = KeyspaceRules.DefaultName });
            }

            if (target.RefusesReuse && !plan.ContinuesHistory)
            {
                IdentifierReuse.RefuseRestore(target.Name, await restore.CallAsync(Rpcs.PlacementStatus, new()));
            }

            return answer;
        }
        catch (RpcFailure e)
        {
            throw restore.Explain(e, "Nothing was changed.");
        }
    }

    /// <summary>Closes a keyspace to clients, and returns the target with which its restore continues.</summary>
    public static async Task<RestoreTarget> ReserveAsync(
        RpcClient client, RestorePlan plan, RestoreTarget target, TimeSpan timeout, CancellationToken stop)
    {
        var restore = new LiveRestore(client, plan, target, timeout, report: null, stop) { _hasReachedCluster = true };
        try
        {
            await restore.BeginAsync(checkOnly: false);
            return target with { Id = restore._id };
        }
        catch (RpcFailure e)
        {
            throw restore.Explain(e, restore.Unfinished);
        }
    }

    /// <summary>
    /// Restores a keyspace. After a failure it tries to remove what it has written. A keyspace that clients could
    /// reach before stays closed to them.
    /// </summary>
    /// <param name="client">A client of the default keyspace, with the rights of its root user.</param>
    /// <param name="plan">The source.</param>
    /// <param name="target">The keyspace.</param>
    /// <param name="timeout">How long one step may take, with all its attempts.</param>
    /// <param name="progress">Called after each step, on any thread.</param>
    /// <param name="stop">Cancels the restore.</param>
    /// <exception cref="CliException">The cluster has refused, or cannot be reached.</exception>
    /// <exception cref="CorruptFileException">The source is damaged.</exception>
    public static async Task<RestoreResult> RunAsync(
        RpcClient client, RestorePlan plan, RestoreTarget target, TimeSpan timeout, Action<RestoreProgress>? progress,
        CancellationToken stop)
    {
        await CheckAsync(client, plan, target, timeout, stop);
        var restore = new LiveRestore(client, plan, target, timeout, progress, stop) { _hasReachedCluster = true };
        try
        {
            return await restore.RestoreAsync();
        }
        catch (RpcFailure e)
        {
            bool isCanceled = await restore.CancelAsync();
            throw restore.Explain(e, (isCanceled ? "The restored data was deleted. " : "") + restore.Unfinished);
        }
        catch
        {
            await restore.CancelAsync();
            throw;
        }
    }

    private async Task<RestoreResult> RestoreAsync()
    {
        RestoreResponse begun = await BeginAsync(checkOnly: false);

        // The shards of a sharded keyspace begin on all members. Members that do not keep one should not get its data.
        for (long since = Stopwatch.GetTimestamp();
            begun.SurplusReplicas > 0 && Stopwatch.GetElapsedTime(since) < PlacementTime;)
        {
            await Task.Delay(Pause, _stop);
            RestoreResponse again = await BeginAsync(checkOnly: false);
            if (again.SurplusReplicas < begun.SurplusReplicas) { since = Stopwatch.GetTimestamp(); }
            begun = again;
        }

        // Sources are read synchronously, so the reader waits for the cluster on a thread of its own.
        await Task.Factory.StartNew(
            () => Fill(begun.BatchBytes), _stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await _target.Spacing.WaitAsync(_stop);
        var finish = new RestoreFinishRequest { Name = _target.Name, Id = _id, Changes = _target.Changes };
        (finish.ContinuesHistory, finish.EpochReached) = (_plan.ContinuesHistory, (ulong)_plan.EpochReached);
        finish.SeedSteps = ByteString.CopyFrom(_plan.SeedStepsAs(_target.Name, _target.WithCluster));
        return new(_progress.Records, Revision, (await CallAsync(Rpcs.RestoreFinish, finish)).KeptUsers);
    }

    private Task<RestoreResponse> BeginAsync(bool checkOnly) => CallAsync(
        Rpcs.RestoreBegin,
        new RestoreBeginRequest
        {
            Name = _target.Name,
            Id = _id,
            Kind = _plan.Kind.Name,
            QuotaBytes = _target.QuotaBytes,
            Limits = LimitMessages.Of(_target.Limits),
            Copies = _plan.Sites is ["", ..] ? 1 : _target.Replicas,
            LastSlots = { _plan.Sites.IsEmpty ? _plan.Groups.Select(static shard => shard.Group.Slots.Last) : [] },
            Sites = _plan.Sites.IsEmpty ? null : Sites(_plan.Newest!),
            DumpedSites = _plan.Sites.IsEmpty ? 0 : _plan.Groups.Length - 1,
            Source = _target.Source,
            Label = _target.Label,
            AutoSplit = _plan.AutoSplit is { IsEnabled: true } policy
                ? new() { Bytes = policy.Bytes, BytesPerSecond = policy.BytesPerSecond }
                : null,
            DataFragments = _plan.Erasure.Data,
            ParityFragments = _plan.Erasure.Parity,
            NotBefore = _target.IgnoresClock ? 0 : _plan.NotBefore,
            CheckOnly = checkOnly,
        });

    private static SiteSettings Sites(DumpHeader header) => new()
    {
        Count = header.Sites.Length,
        Regions = { header.Sites.Where(static region => region.Length > 0) },
        Write = header.Quorums.Write,
        Read = header.Quorums.Read,
        AcceptWriteLoss = true,
    };

    private void Fill(int batchBytes)
    {
        if (_plan.Groups.IsEmpty)
        {
            var point = new RestorePoint(Revision, _target.MarkCompacted ? Revision : _plan.Compacted, _plan.Clock);
            FillShard(batchBytes, point, import => _plan.Fill(import, _stop.ThrowIfCancellationRequested));
            return;
        }

        using DumpFile source = _plan.OpenGroups();
        do
        {
            DumpHeader header = source.Dump.Header;
            FillShard(
                batchBytes, new(header.Revision, header.Compacted, header.Clock),
                import => import.AddDump(source.Dump, withState: true, _stop.ThrowIfCancellationRequested));
        }
        while (source.Dump.NextGroup());
    }

    // The next batch is read while the cluster writes the last one, and is sent only once that is acknowledged.
    private void FillShard(int batchBytes, RestorePoint point, Action<KeyspaceImport> read)
    {
        (int shard, long before) = (_progress.Shard, _progress.Records);
        _progress = _progress with { Shard = shard + 1, IsFinishing = false };
        Task sending = Task.CompletedTask;
        KeyspaceImport? import = null;
        var batches = new RecordBatches(_plan.Kind.Dumps, batchBytes, Send, RequireLevel);
        var upload = new ChunkUpload(_client, _target.Name, _id, batchBytes, _timeout, _stop);
        PutOnlyStore store = _target.Login is { } login ? new DataOnly(_plan.Kind.AccessRows, login, batches) : batches;
        import = _plan.Kind.Dumps.Chunks is { } layout
            ? new ChunkImport(store, layout, SendChunk)
            : _plan.Kind.Dumps.Import(store, _plan.Revision);
        read(import);
        if (shard == 0 && _target.Login == RestoredLogin.Closed)
        {
            _plan.Kind.AccessRows.Close(_plan.Access, batches);
        }

        var seal = new RestoreSealRequest
        {
            Name = _target.Name,
            Id = _id,
            Shard = shard,
            Batches = batches.End(),
            Revision = point.Revision,
            Compacted = point.Compacted,
            Clock = point.Clock,
        };
        sending.GetAwaiter().GetResult();
        _progress = _progress with { IsFinishing = true };
        do
        {
            _report?.Invoke(_progress);
        }
        while (CallAsync(Rpcs.RestoreSeal, seal).GetAwaiter().GetResult().More);

        Task<ExternalChunk> SendChunk(DumpReader dump, ExternalChunk chunk, int position)
        {
            _progress = _progress with { Bytes = _progress.Bytes + chunk.Length };
            _report?.Invoke(_progress);
            return upload.SendAsync(dump, chunk, position);
        }

        void Send(ulong number, ByteString records, bool isPartial)
        {
            sending.GetAwaiter().GetResult();
            _report?.Invoke(_progress);
            sending = CallAsync(Rpcs.RestoreWrite, new RestoreWriteRequest
            {
                Name = _target.Name,
                Id = _id,
                Shard = shard,
                Number = number,
                Records = records,
                Partial = isPartial,
            });
            long bytes = _progress.Bytes + records.Length;
            _progress = _progress with { Records = before + import!.Versions, Bytes = bytes };
        }
    }

    // Members of two releases would treat a newer record differently, so it must not reach the log.
    private void RequireLevel(int level)
    {
        if (level <= _knownLevel) { return; }
        _knownLevel = CallAsync(Rpcs.PlacementStatus, new()).GetAwaiter().GetResult().FeatureLevel;
        if (level <= _knownLevel) { return; }
        throw new CliException(
            ExitCode.Precondition,
            $"Keyspace {_target.Name} could not be restored: its data needs feature level {level}, but the cluster is "
            + $"at level {_knownLevel}. Upgrade all members, and then repeat this command.");
    }

    // The client's own retries end when it reaches no endpoint. A restore that has begun outlasts a restart.
    private async Task<TResponse> CallAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        for (long start = Stopwatch.GetTimestamp(); ; await Task.Delay(Pause, _stop))
        {
            try
            {
                return await _client.CallAsync(rpc, request, _timeout, AttemptTime, _stop);
            }
            catch (RpcFailure e) when (_stop.IsCancellationRequested)
            {
                throw new OperationCanceledException(e.Message, e, _stop);
            }
            catch (RpcFailure e) when (MayPass(e) && Stopwatch.GetElapsedTime(start) < _timeout)
            {
                // Try again.
            }
        }
    }

    private bool MayPass(RpcFailure failure) => failure.Kind == FailureKind.NotSent || failure.IsOtherProtocol
        ? _hasReachedCluster
        : failure.Kind is FailureKind.NotNow or FailureKind.Unknown;

    // Returns true if the cluster has confirmed it. A canceled restore of default would open that keyspace, empty.
    private async Task<bool> CancelAsync()
    {
        if (_target.Name == KeyspaceRules.DefaultName) { return false; }
        try
        {
            var request = new RestoreCancelRequest { Name = _target.Name, Id = _id };
            await _client.CallAsync(Rpcs.RestoreCancel, request, CancelTime, CancellationToken.None);
            return true;
        }
        catch (RpcFailure)
        {
            return false;
        }
    }

    private Exception Explain(RpcFailure failure, string outcome)
    {
        if (_stop.IsCancellationRequested) { return new OperationCanceledException(failure.Message, failure, _stop); }
        string reason = failure.Status == StatusCode.Unimplemented
            ? "this member cannot restore into a running cluster; upgrade all members first"
            : failure.Message == FailureClassifier.NoSpace ? "a member's disk is full, or a quota is exceeded"
            : failure.Message;
        return new CliException(
            CliException.CodeOf(failure, isWrite: _hasReachedCluster),
            $"Keyspace {_target.Name} could not be restored: {reason}. {outcome}",
            failure);
    }

    private sealed class DataOnly(AccessRows rows, RestoredLogin login, IStoreWriter next) : PutOnlyStore
    {
        public override void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => rows.Put(key, value, login, next);
    }
}
