using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>
/// Carries <see cref="AutoCompaction"/> out for all keyspaces, by the clock. There may be thousands, most of them idle: one whose log has not got on costs no look into its store, and none has a door
/// before there is something to compact.
/// </summary>
internal sealed class AutoCompactor : IAsyncDisposable
{
    private const string TaskName = "auto-compaction";

    private readonly long _start;
    private readonly RpcServerOptions _options;
    private readonly Func<string, RpcService?> _serviceOf;
    private readonly INodeLog _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly SortedDictionary<ShardId, Watched> _watched = [];
    private readonly Task _running;

    /// <param name="options">Of the default keyspace; with a retention.</param>
    /// <param name="serviceOf">The API of a keyspace; null if there is none now.</param>
    /// <param name="log">Gets a line for each compaction.</param>
    public AutoCompactor(RpcServerOptions options, Func<string, RpcService?> serviceOf, INodeLog log)
    {
        _options = options;
        _serviceOf = serviceOf;
        _log = log;
        _start = options.Node.Time.GetTimestamp();
        _running = options.Node.Supervisor.RunAsync(TaskName, RunAsync, _stop.Token);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }

    private AutoCompaction NewRule() => new(_options.RetentionTime, _options.RetentionRevisions);

    private async Task RunAsync()
    {
        await Task.Yield();
        using var looks = new PeriodicTimer(NewRule().Interval, _options.Node.Time);
        do
        {
            await LookAtAll(_start).ConfigureAwait(false);
        }
        while (await looks.WaitForNextTickAsync(_stop.Token).ConfigureAwait(false));
    }

    private async ValueTask LookAtAll(long start)
    {
        KeyspaceList list = _options.Node.Keyspaces;
        foreach (ShardId gone in _watched.Keys.Where(shard => shard != _options.Shard && list.Find(shard) is null).ToArray()) { _watched.Remove(gone); }
        await Look(KeyspaceRules.DefaultName, _options.Shard, start).ConfigureAwait(false);
        foreach (Keyspace keyspace in list.All.Where(static keyspace => keyspace.Machine == Catalog.KeyValue.Id))
        {
            await Look(keyspace.Name, keyspace.Shard, start).ConfigureAwait(false);
        }
    }

    private async ValueTask Look(string keyspace, ShardId shard, long start)
    {
        try
        {
            if (!_watched.TryGetValue(shard, out Watched? watched)) { _watched.Add(shard, watched = new(NewRule())); }
            if (_options.Node.StatusOf(shard) is not { } status || (status.Applied != watched.Applied && !await Read(shard, watched).ConfigureAwait(false))) { return; }
            TimeSpan now = _options.Node.Time.GetElapsedTime(start);
            long? due = watched.Rule.Look(now, watched.Revision, status.Role == Role.Leader, watched.Gaps);
            if (due is not { } revision || _serviceOf(keyspace)?.Keys is not EtcdService service) { return; }
            RpcError? error = await service.CompactTo(revision, _stop.Token).ConfigureAwait(false);
            if (error is null) { watched.Rule.Done(now, revision); }
            _log.Write(
                error is null ? LogSeverity.Info : LogSeverity.Warning, error is null ? "auto-compacted" : "auto-compaction-failed",
                new("revision", revision), new("keyspace", keyspace), new("reason", error?.Message ?? "-"));
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // A disk that does not read, or a bug: it is in the log, and the next look may go well.
            _serviceOf(keyspace)?.Failed(TaskName, e);
            _options.Node.Supervisor.Report(TaskName, e, keyspace);
        }
    }

    // False: this member has nothing to show of it now.
    private async ValueTask<bool> Read(ShardId shard, Watched watched)
    {
        ReadResult read = await _options.Node.ReadAsync(shard, ReadLevel.Local, _stop.Token).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view)
        {
            (watched.Applied, watched.Revision, watched.Gaps) =
                (view.AppliedIndex, KvQueries.CurrentRevision(view), RevisionGaps.Read(view));
        }

        return true;
    }

    private sealed class Watched(AutoCompaction rule)
    {
        public AutoCompaction Rule => rule;

        /// <summary>The entry as of which <see cref="Revision"/> was current; 0: it was not read yet.</summary>
        public LogIndex Applied { get; set; }

        public long Revision { get; set; }

        public RevisionGaps? Gaps { get; set; }
    }
}
