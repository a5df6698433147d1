using Quorate.StateMachines.Transactions;

namespace Quorate.Backup;

/// <summary>A running cluster. As an <see cref="IBackupSource"/> it reads the shards one after another.</summary>
internal interface IRunningCluster : IBackupSource
{
    /// <summary>Makes one attempt to pin views of the keyspaces as of one moment.</summary>
    /// <exception cref="BackupInterruptedException">Another attempt may succeed.</exception>
    /// <exception cref="MomentUnsupportedException">Some member is too old.</exception>
    Task<IMomentViews> PinAsync(ClusterContents contents, CancellationToken stop);

    /// <summary>Sends later calls to another member, if there is a choice.</summary>
    void UseNextEndpoint()
    {
    }
}

/// <summary>Views as of one moment, which stay pinned until this object is disposed of.</summary>
internal interface IMomentViews : IAsyncDisposable
{
    /// <summary>Works like <see cref="IBackupSource.DumpAsync"/>, but only once for each keyspace.</summary>
    Task DumpAsync(KeyspaceSettings keyspace, Stream to, CancellationToken stop);

    /// <inheritdoc cref="IBackupSource.Compare"/>
    IRowSource? Compare(KeyspaceSettings keyspace, CancellationToken stop) => null;
}

/// <summary>The cluster cannot pin a moment until all its members are upgraded.</summary>
internal sealed class MomentUnsupportedException(string message, Exception? inner = null) : IOException(message, inner);

/// <summary>When a backup that finds no moment reads the shards one after another, instead of failing.</summary>
internal enum MomentFallback
{
    /// <summary>It always fails.</summary>
    Never,

    /// <summary>Only if the members are too old for transactions, so that it cannot have half of one.</summary>
    WithoutTransactions,

    /// <summary>Whatever the reason, because such a backup is better than none.</summary>
    Always,
}

/// <summary>Supplies a cluster backup from views of one moment.</summary>
internal sealed class MomentSource : IBackupSource, IAsyncDisposable
{
    private readonly IRunningCluster _cluster;
    private readonly Dictionary<string, IChunkSource> _chunks = [];
    private IMomentViews? _views;

    private MomentSource(IRunningCluster cluster) => _cluster = cluster;

    /// <inheritdoc/>
    public bool IsOneMoment => true;

    /// <inheritdoc/>
    public bool StartsIncrements => _cluster.StartsIncrements;

    /// <inheritdoc/>
    public TimeProvider Clock => _cluster.Clock;

    /// <summary>
    /// Writes a backup as of one moment. After a failure it starts again from a new moment. If it falls back, the first
    /// note of the manifest gives the reason.
    /// </summary>
    public static async Task<BackupManifest> WriteAsync(
        IRunningCluster cluster, IBackupStore store, string id, string origin, MomentFallback fallback,
        IProgress<BackupProgress>? progress, CancellationToken stop)
    {
        string reason;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await using var source = new MomentSource(cluster);
                return await ClusterBackup.WriteAsync(source, store, id, origin, progress, firstNotes: [], stop);
            }
            catch (MomentUnsupportedException e) when (fallback != MomentFallback.Never)
            {
                reason = e.Message;
                break;
            }
            catch (BackupInterruptedException e) when (!e.IsFinal)
            {
                if (attempt == BackupMoment.MaxAttempts)
                {
                    reason = $"All {attempt} attempts at a backup as of one moment failed: {e.Message}";
                    if (fallback == MomentFallback.Always) { break; }
                    throw new BackupInterruptedException(reason, e);
                }
            }

            cluster.UseNextEndpoint();
            await Task.Delay(BackupMoment.PauseAfter(attempt), cluster.Clock, stop);
        }

        string note = $"{reason.TrimEnd('.')}. The shards were read one after another instead.";
        return await ClusterBackup.WriteAsync(cluster, store, id, origin, progress, [note], stop);
    }

    /// <summary>Lists the keyspaces. The first call also holds their chunks, and then pins their views.</summary>
    public async Task<ClusterContents> DescribeAsync(CancellationToken stop)
    {
        ClusterContents contents = await _cluster.DescribeAsync(stop);
        if (_views is not null) { return contents; }
        foreach (KeyspaceSettings keyspace in contents.Keyspaces)
        {
            if (_cluster.Begin(keyspace, attempt: 0, stop) is not { } chunks) { continue; }
            _chunks.Add(keyspace.Name, chunks);
            await chunks.HoldAsync(stop);
        }

        _views = await _cluster.PinAsync(contents, stop);
        return contents;
    }

    /// <inheritdoc/>
    public IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop) =>
        attempt > 0 ? _cluster.Begin(keyspace, attempt, stop)
        : _chunks.Remove(keyspace.Name, out IChunkSource? chunks) ? chunks
        : null;

    /// <inheritdoc/>
    public Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop) =>
        _views!.DumpAsync(keyspace, to, stop);

    /// <inheritdoc/>
    public IRowSource? Compare(KeyspaceSettings keyspace, CancellationToken stop) => _views!.Compare(keyspace, stop);

    /// <inheritdoc/>
    public IEnumerable<string> SkippedIn(KeyspaceSettings keyspace) => _cluster.SkippedIn(keyspace);

    /// <summary>Lets the cluster release the views and the chunks.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_views is not null) { await _views.DisposeAsync(); }
        foreach (IChunkSource chunks in _chunks.Values) { await chunks.DisposeAsync(); }
    }
}
