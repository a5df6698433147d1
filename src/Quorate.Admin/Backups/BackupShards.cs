using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;
using Quorate.StateMachines.Transactions;

namespace Quorate.Admin;

/// <summary>A shard that a backup reads.</summary>
/// <param name="Keyspace">The name of its keyspace.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Group">Its place in the dump of the keyspace.</param>
internal sealed record BackupShard(string Keyspace, ShardId Shard, DumpGroup Group)
{
    /// <summary>Why a view of it may lack acknowledged writes; null if a linearizable view has them all.</summary>
    public MomentObstacle? Obstacle { get; init; }

    /// <summary>Describes the obstacle; null if there is none.</summary>
    public RpcError? Error => Obstacle is not { } reason ? null : new(
        GrpcStatus.Unavailable,
        $"shard {Shard.Value} of keyspace {Keyspace} " + reason switch
        {
            MomentObstacle.NoAnswer => "did not answer in time; it may have no quorum, or is being split",
            MomentObstacle.PreparedPart => "has a transaction that does not end; 'quorate transaction list' shows it",
            _ => "resumed its writes after 2 s, before all other shards had paused",
        });
}

/// <summary>
/// The first step of every backup and snapshot. A transaction is acknowledged before its participants apply their
/// parts, and dumps omit prepared parts. This step therefore waits until the parts that are prepared now have ended.
/// </summary>
internal static class BackupShards
{
    // Recovery ends a part whose driver has died within about 3 s, if its coordinator has a leader.
    private const long StuckMilliseconds = 3 * TransactionLimits.StaleMilliseconds;

    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Finds a keyspace by its first shard; null if it was deleted.</summary>
    public static Keyspace? KeyspaceOf(INodeClient node, ShardId first) =>
        first == ShardId.First ? Catalog.DefaultKeyspace : node.Keyspaces.Find(first);

    /// <summary>Lists the shards to dump, once each of them has all acknowledged writes or an obstacle.</summary>
    /// <param name="node">This member.</param>
    /// <param name="inspector">Reads the shards; null if the server has no transactions.</param>
    /// <param name="scheduler">Measures the waits.</param>
    /// <param name="keyspaces">The keyspaces.</param>
    /// <param name="stop">Cancels the wait.</param>
    public static async Task<ImmutableArray<BackupShard>> AwaitAsync(
        INodeClient node, ShardInspector? inspector, DoorScheduler scheduler, ImmutableArray<Keyspace> keyspaces,
        CancellationToken stop)
    {
        ImmutableArray<BackupShard> shards = List(node, keyspaces, silent: []);
        if (inspector is null) { return shards; }

        // Members without transactions do not know the question.
        ImmutableArray<MomentObstacle?> found = await ShardInspector.ForEachAsync(
            shards,
            one => node.Level >= FeatureLevel.Transactions || node.CanServe(one.Shard)
                ? AwaitPartsAsync(inspector, scheduler, one.Shard, stop)
                : Task.FromResult<MomentObstacle?>(null)).ConfigureAwait(false);
        var obstacles = shards.Zip(found).ToDictionary(static one => one.First.Shard, static one => one.Second);
        HashSet<ShardId> silent = [.. obstacles.Keys.Where(shard => obstacles[shard] == MomentObstacle.NoAnswer)];
        return
        [
            .. List(node, keyspaces, silent)
                .Select(one => one with { Obstacle = obstacles.GetValueOrDefault(one.Shard) }),
        ];
    }

    private static ImmutableArray<BackupShard> List(
        INodeClient node, ImmutableArray<Keyspace> keyspaces, HashSet<ShardId> silent)
    {
        ImmutableArray<BackupShard>.Builder shards = ImmutableArray.CreateBuilder<BackupShard>();
        foreach (Keyspace keyspace in keyspaces)
        {
            ImmutableArray<KeyspaceGroup> groups = GroupsOf(node, keyspace, silent);
            if (groups.IsEmpty) { shards.Add(new(keyspace.Name, keyspace.Shard, default)); }
            foreach ((int place, KeyspaceGroup group) in groups.Index())
            {
                shards.Add(new(keyspace.Name, group.Shard, new(place, groups.Length, group.Slots)));
            }
        }

        return shards.DrainToImmutable();
    }

    // Unavailable sites are left out if they are fewer than W, because the other sites have their writes.
    private static ImmutableArray<KeyspaceGroup> GroupsOf(INodeClient node, Keyspace keyspace, HashSet<ShardId> silent)
    {
        if (!keyspace.DataRole.IsRedundant) { return keyspace.Groups; }
        ShardId[] ready =
        [
            .. keyspace.RedundantShards.Where(
                shard =>
                    !keyspace.RoleOf(shard).IsCatchingUp && node.ReachesQuorumOf(shard) && !silent.Contains(shard)),
        ];
        IEnumerable<ShardId> dumped =
            keyspace.ToleratesLossOf(one => !ready.Contains(one)) ? ready : keyspace.RedundantShards;

        // A site whose members were all removed has nothing more to offer.
        if (ready.Length > 0) { dumped = dumped.Where(shard => ready.Contains(shard) || !node.HasLostAllHosts(shard)); }
        return [.. dumped.Prepend(keyspace.Shard).Select(static one => new KeyspaceGroup(one, SlotRange.Part(0, 1)))];
    }

    // It does not wait for later parts, so it ends under any load without closing a gate.
    private static async Task<MomentObstacle?> AwaitPartsAsync(
        ShardInspector inspector, DoorScheduler scheduler, ShardId shard, CancellationToken stop)
    {
        var question = new ShardQuestion { Shard = shard.Value, Linearizable = true, WithDetails = true };
        using var overdue = new CancellationTokenSource(TimeSpan.FromMilliseconds(2 * StuckMilliseconds), scheduler);
        using var silence = new CancellationTokenSource(AnswerTime, scheduler);
        using CancellationTokenRegistration stopped = stop.Register(silence.Cancel);
        ulong? lastEntry = null;
        while (!silence.IsCancellationRequested)
        {
            ShardTransactions report = await inspector.InspectAsync(question, silence.Token).ConfigureAwait(false);
            if (report.Member != 0)
            {
                silence.CancelAfter(AnswerTime);
                if (report.Parts.Count == report.Prepared) // Otherwise it lists only the oldest parts.
                {
                    lastEntry ??= report.Parts.Select(static part => part.PreparedIndex).DefaultIfEmpty().Max();
                }

                long? age = report.Parts.Where(part => part.PreparedIndex <= (lastEntry ?? ulong.MaxValue))
                    .Max(static part => (long?)part.AgeMs);
                if (age is null) { return null; }
                if (age > StuckMilliseconds || overdue.IsCancellationRequested) { return MomentObstacle.PreparedPart; }
            }

            await scheduler.DelayAsync(PollInterval, stop).ConfigureAwait(false);
        }

        stop.ThrowIfCancellationRequested();
        return MomentObstacle.NoAnswer;
    }
}
