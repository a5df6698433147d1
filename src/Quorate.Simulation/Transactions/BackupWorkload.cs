using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;

namespace Quorate.Simulation;

/// <summary>
/// An operator takes backups of all keyspaces through any node. Each shard of a backup must have every entry that some
/// replica had applied before the backup began, and the backup must have each transfer of the bank whole or not at all.
/// </summary>
internal sealed record BackupWorkload : SimWorkload
{
    /// <summary>From this seed on, value files have hashes, and backups are stored and read back.</summary>
    public const ulong FirstStoringSeed = 100_000_000;

    private const long LongestPauseMicros = 1_400_000;
    private const long LongestReadDelayMicros = 100_000;

    private readonly Dictionary<ShardId, LogIndex> _applied = [];
    private SimBackupPlace? _place;
    private bool _isWatching;
    private int _busy;

    /// <summary>The clients whose transactions the backups must keep whole.</summary>
    public required ISimLedger Bank { get; init; }

    /// <summary>False to read each keyspace at its own moment, which the check must reject. Default: true.</summary>
    public bool IsOneMoment { get; init; } = true;

    /// <inheritdoc/>
    public override string Name => "backups";

    /// <inheritdoc/>
    public override History History { get; } = new();

    /// <inheritdoc/>
    public override int Operations => Acknowledged;

    /// <summary>The backups that were completed and checked.</summary>
    public override int Acknowledged => History.Operations.Count(static one => one.Outcome == HistoryOutcome.Ok);

    /// <inheritdoc/>
    public override bool IsIdle => _busy == 0;

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        if (!_isWatching)
        {
            _isWatching = true;
            cluster.Applied += (shard, index) =>
                _applied[shard] = LogIndex.Max(_applied.GetValueOrDefault(shard), index);
        }

        Prng random = cluster.StreamFor($"{Name} at {cluster.Now}");
        for (int i = 0; i < Clients; i++) { Continue(cluster, random.Split((ulong)i), end); }
    }

    /// <summary>Does nothing, because each backup is checked when it is complete.</summary>
    public override void Finish(SimCluster cluster)
    {
    }

    /// <inheritdoc cref="Finish"/>
    public override void Check()
    {
    }

    private void Continue(SimCluster cluster, Prng random, long end) =>
        cluster.After(random.Between(LongestPauseMicros / 4, LongestPauseMicros), () =>
        {
            if (cluster.Now >= end) { return; }
            _busy++;
            HistoryOperation operation = History.Invoke(History.Operations.Count, "backup", cluster.Now);
            var required = new Dictionary<ShardId, LogIndex>(_applied);
            var backup = new SimBackup(cluster, random.Below(cluster.Nodes.Length), IsOneMoment);

            // Writes go on before the views are read, and the members that keep them may die.
            backup.Pin(() =>
                cluster.After(random.Between(0, LongestReadDelayMicros), () =>
                {
                    bool isComplete = backup.TryRead(() => Judge(cluster, backup, required, operation.Invoked));
                    cluster.Trace(-1, "backup", isComplete ? 1u : 0u, $"{(isComplete ? "complete" : "failed")}");
                    History.Complete(operation, isComplete ? HistoryEventType.Ok : HistoryEventType.Fail, cluster.Now);
                    _busy--;
                    Continue(cluster, random, end);
                }));
        });

    private void Judge(SimCluster cluster, SimBackup backup, Dictionary<ShardId, LogIndex> required, long began)
    {
        foreach ((ShardId shard, IReadView view) in backup.Views)
        {
            LogIndex applied = required.GetValueOrDefault(shard);
            cluster.Demand(
                view.AppliedIndex >= applied, SimCheck.Histories,
                $"a backup has {shard} as of entry {view.AppliedIndex}, but {applied} was applied before it began");
        }

        Bank.CheckState(cluster, backup, "in a backup", began);
        if (cluster.Seed < FirstStoringSeed) { return; }

        // Segments have 1 to 16 rows, so that many are unchanged.
        _place ??= new(new(), DumpComparer.RowWeight << (int)(1 + (cluster.Seed % 4)));
        foreach ((string name, List<PinnedView> views) in backup.Keyspaces)
        {
            string? defect = _place.BackUp(name, new(views, SimKinds.Catalog.Find(views[0].Header.Machine)!.Dumps));
            cluster.Demand(defect is null, SimCheck.Histories, $"the stored backup of {name} is wrong: {defect}");
        }
    }
}
