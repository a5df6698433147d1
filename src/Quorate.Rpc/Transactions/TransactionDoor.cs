using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Doors.Shards;
using Quorate.Doors.Transactions;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>
/// The door without a port that every member has for transactions. It proposes the commands of other members to the
/// shards that are here, and runs recovery.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="log">The server's log.</param>
/// <param name="meter">That of the doors' host. Default: one of its own.</param>
internal sealed class TransactionDoor(
    INodeClient node, DoorScheduler scheduler, INodeLog log, TransactionMeter? meter = null) : IShardDoor
{
    /// <summary>The name by which other members address it.</summary>
    public const string DoorName = DoorNames.Transactions;

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _polls = new();
    private readonly TransactionReconciler _recovery = new(node, scheduler, log);
    private Task _running = Task.CompletedTask;
    private long _inconsistentBackups;

    /// <summary>Commits the transactions that this member receives.</summary>
    public TransactionDriver Driver { get; } = new(node, scheduler) { Meter = meter ?? new() };

    /// <summary>The kinds of keyspace whose views it can pin. Default: etcd alone.</summary>
    public Catalog Catalog { get; init; } = Catalog.Base;

    /// <summary>The views that this member keeps for backups.</summary>
    public PinnedViews Pins { get; } = new(scheduler);

    /// <summary>Reads what any shard holds of transactions.</summary>
    public ShardInspector Inspector => new(node, Catalog, Pins);

    /// <summary>Plans the parts of clients' requests. Default: null, it serves no requests.</summary>
    public PartPlanning? Planning { get; init; }

    /// <summary>True if transactions that only read take the log too, as in the simulator's recorded runs.</summary>
    public bool LogsReads { get; init; }

    /// <summary>Serves the requests of clients; null without <see cref="Planning"/>.</summary>
    public TransactionApi? Api => field ??= Planning is null
        ? null
        : new(node, scheduler, Driver, Planning) { Reader = LogsReads ? null : Reader };

    /// <summary>Serves the requests of consumers; null without <see cref="Planning"/>.</summary>
    public MessageApi? Messages => field ??= Planning is null ? null : new(node, scheduler, this, _polls.Token);

    /// <inheritdoc/>
    public string Name => DoorName;

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports => [];

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls => [];

    private ShardReader Reader => field ??= new(node, scheduler, Catalog);

    /// <summary>Counts a cluster backup that has found no moment, and reads the shards one after another.</summary>
    public void CountInconsistentBackup() => Interlocked.Increment(ref _inconsistentBackups);

    /// <inheritdoc/>
    public void Start() => _running =
        node.Supervisor.RunAsync(TransactionReconciler.TaskName, () => _recovery.RunAsync(_stop.Token), _stop.Token);

    /// <inheritdoc/>
    public void EndStreams() => _polls.Cancel();

    /// <inheritdoc/>
    public Task ServeAsync(ConnectionContext connection, DoorPort port) =>
        throw new NotSupportedException("The door of transactions has no port.");

    /// <inheritdoc/>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        if (question.Span is [PlanQuestion.Mark, ..] && Planning is not null)
        {
            return await Planning.AnswerAsync(shard, question, stop).ConfigureAwait(false);
        }

        if (question.Span is [MessageQuestion.Mark, ..] && Messages is not null)
        {
            return await Messages.AnswerAsync(shard, question, stop).ConfigureAwait(false);
        }

        if (question.Span is [PlannerShards.Mark, ..] && node.Keyspaces.Find(shard) is { } keyspace
            && Planning?.PlannerOf(keyspace.Machine) is IShardPlanner planner)
        {
            ProposeResult answer =
                await new PlannerShards(node, planner, stop).AnswerAsync(shard, question).ConfigureAwait(false);
            return new(answer.Outcome, answer.Reply);
        }

        if (question.Span is [ShardReader.MarkQuestion or ShardReader.ReadQuestion, ..])
        {
            ProposeResult read = await Reader.AnswerAsync(shard, question.Span, stop).ConfigureAwait(false);
            return new(read.Outcome, read.Reply);
        }

        if (question.Span is [ShardInspector.Mark, ..])
        {
            ShardQuestion asked = ShardQuestion.Parser.ParseFrom(question.Span[1..]);
            return await Inspector.AnswerAsync(asked, stop).ConfigureAwait(false);
        }

        if (question.Span is [ShardAlarms.Mark, ..])
        {
            ProposeResult alarms = await ShardAlarms.AnswerAsync(node, shard, question, stop).ConfigureAwait(false);
            return new(alarms.Outcome, alarms.Reply);
        }

        if (question.Span is [HolderHealth.Mark])
        {
            ProposeResult problems = await HolderHealth.AnswerAsync(node, shard, stop).ConfigureAwait(false);
            return new(problems.Outcome, problems.Reply);
        }

        if (question.Span is not [ShardClient.Propose, .. var command] || !TransactionCommand.Is(command))
        {
            return new(RequestOutcome.NoShard, default);
        }

        ProposeResult result = await node.ProposeAsync(shard, question[1..], stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply);
    }

    /// <inheritdoc/>
    public void WriteMetrics(MetricsText page, string? keyspace)
    {
        TransactionMeter.WriteShards(page, node, keyspace);
        if (keyspace is not null) { return; }
        Driver.Meter.Write(page);
        page.One(
            "quorate_transaction_recovered_parts_total", "counter",
            "Prepared parts that this member has settled because their driver did not.", _recovery.Settled);
        page.One("quorate_backup_pinned_views", "gauge", "Views that wait for a backup to read them.", Pins.Count);
        page.One(
            "quorate_backup_inconsistent_total", "counter",
            "Manual and scheduled cluster backups that could not be taken as of one moment.",
            Volatile.Read(ref _inconsistentBackups));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested) { return; }
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        Pins.Dispose();
        _polls.Dispose();
        _stop.Dispose();
    }
}
