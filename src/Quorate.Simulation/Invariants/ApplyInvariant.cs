using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>What all replicas of all shards have applied, entry by entry: the same everywhere, over the whole run and across crashes.</summary>
internal sealed class ApplyInvariant(SimCluster cluster)
{
    private const ulong HashStart = 14695981039346656037;

    private SilentRecords Changes => cluster.Changes;

    private PlacementInvariant Placements => cluster.Placements;

    private FeatureLevelInvariant Levels => cluster.Levels;

    private ImmutableArray<IKindInvariant> Kinds => cluster.Invariants;

    private ImmutableArray<SimNode> Nodes => cluster.Nodes;

    private TransactionInvariant? Transactions => cluster.Transactions?.Invariant;

    private readonly Dictionary<(ShardId, LogIndex), (ulong Commands, LogIndex Before, int Node)> _applied = [];

    /// <summary>A machine that tells of what it is given.</summary>
    public IStateMachine Watched(IStateMachine machine, ShardId shard, int node) => machine is IVolumeMachine volume
        ? new Volume(this, volume, shard, node)
        : machine is IChunkIndexMachine index ? new ChunkIndex(this, index, shard, node)
        : new Machine(this, machine, shard, node);

    /// <summary>Forgets the entries that a quorum loss may replace.</summary>
    public void Forget(Func<ShardId, LogIndex, bool> isLost)
    {
        foreach ((ShardId shard, LogIndex index) in _applied.Keys)
        {
            if (isLost(shard, index)) { _applied.Remove((shard, index)); }
        }
    }

    // An entry whose commands were all done before applies none, so the one before counts too, if it is known.
    private void Applied(ShardId shard, LogIndex index, ulong commands, LogIndex before, int node)
    {
        if (!_applied.TryGetValue((shard, index), out (ulong Commands, LogIndex Before, int Node) known))
        {
            _applied.Add((shard, index), (commands, before, node));
            return;
        }

        bool isSame = commands == known.Commands && (before == known.Before || before == LogIndex.Zero || known.Before == LogIndex.Zero);
        cluster.Demand(
            isSame, SimCheck.Logs,
            $"{shard}: members {known.Node + 1} and {node + 1} applied different commands at entry {index} (after {known.Before} and {before})");
        if (known.Before == LogIndex.Zero) { _applied[(shard, index)] = (commands, before, node); }
    }

    private sealed class ChunkIndex(ApplyInvariant watch, IChunkIndexMachine machine, ShardId shard, int node)
        : Machine(watch, machine, shard, node), IChunkIndexMachine
    {
        private readonly IChunkIndexMachine _index = machine;

        public void WriteChunkReferences(ReadOnlySpan<byte> command, ByteWriter chunks) =>
            _index.WriteChunkReferences(command, chunks);
    }

    private sealed class Volume(ApplyInvariant watch, IVolumeMachine machine, ShardId shard, int node)
        : Machine(watch, machine, shard, node), IVolumeMachine
    {
        private readonly IVolumeMachine _volume = machine;

        public long ContentBytes => _volume.ContentBytes;

        public long ReplicaBytes => _volume.ReplicaBytes;

        public long ChunkCount => _volume.ChunkCount;

        public bool CanRemoveReplica(
            ReplicaId leaving, ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> isReachable) =>
            _volume.CanRemoveReplica(leaving, voters, isReachable);
    }

    private class Machine(ApplyInvariant watch, IStateMachine machine, ShardId shard, int node)
        : IStateMachine, IClusterMachine, ISplitMachine, ISiteMachine
    {
        private LogIndex _before; // 0 if not known.
        private LogIndex _index;
        private ulong _commands;
        private int _position; // Of the current command in its entry.

        public bool IsCaughtUp => machine is ISiteMachine { IsCaughtUp: true };

        public void SetInitialSlots(SlotRange slots) => machine.SetInitialSlots(slots);

        public void Open(IStoreReader store)
        {
            _before = _index = LogIndex.Zero;
            machine.Open(store);
        }

        public void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
        {
            if (!machine.IsUnfinished) { Add(command.Index, Crc32C.Compute(command.Payload) ^ (command.StampedAt.Value << 8) ^ ((ulong)command.Clock << 32)); }
            watch.Nodes[node].Applies(shard);

            // A membership entry has no stamp and no level.
            if (command.StampedAt != default) { watch.Levels.Applied(shard, command.Index, command.Level); }
            int start = reply.Length;
            machine.Apply(command, store, reply);
            watch.Transactions?.Applied(shard, machine, (command.Index, _position), command.Payload, reply, start);
            watch.Changes.Applied(shard, node, store);
        }

        public bool IsUnfinished => machine.IsUnfinished;

        public long ReplyBytes => machine.ReplyBytes;

        public bool NeedsOwnEntry(ReadOnlySpan<byte> command) => machine.NeedsOwnEntry(command);

        public CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) => machine.UrgencyOf(command);

        public AccessVersion Access => machine.Access;

        public bool ChangesAccess(ReadOnlySpan<byte> command) => machine.ChangesAccess(command);

        public bool HasQuotaAlarm => machine.HasQuotaAlarm;

        public bool NeedsQuota(ReadOnlySpan<byte> command) => machine.NeedsQuota(command);

        public long GarbageCount => machine.GarbageCount;

        public OperationCounts Operations => machine.Operations;

        public long Revision => machine.Revision;

        public IShardTransactions? Transactions => machine.Transactions;

        public bool AreDependenciesMet(ReadOnlySpan<byte> command, IStandbyShards others) =>
            machine.AreDependenciesMet(command, others);

        public void TrimMemory() => machine.TrimMemory();

        public void PrefetchFor(ReadOnlySpan<byte> command, IStoreWriter store) => machine.PrefetchFor(command, store);

        public bool SortsNewestFirst => machine.SortsNewestFirst;

        public ulong WriteSequenceOf(ReadOnlySpan<byte> key) => machine.WriteSequenceOf(key);

        public bool UsesValueFile(ReadOnlySpan<byte> key) => machine.UsesValueFile(key);

        public int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => machine.HeadLength(key, value);

        public bool ChangesMembers(ReadOnlySpan<byte> command) => machine.ChangesMembers(command);

        public bool AffectsMemberChanges(ReadOnlySpan<byte> command) =>
            machine is IClusterMachine cluster && cluster.AffectsMemberChanges(command);

        public MemberVerdict? ValidateMemberChange(
            ReadOnlySpan<byte> command, ImmutableArray<MemberHealth> members, NodeId newMemberId, IStoreReader store) =>
            machine.ValidateMemberChange(command, members, newMemberId, store);

        public MemberVerdict ForceRemove(NodeId member) => ((IClusterMachine)machine).ForceRemove(member);

        public KeyspaceList Keyspaces => machine.Keyspaces;

        public PlacementTable? Placements => (machine as IClusterMachine)?.Placements;

        public void ChangePlacements(PlacementChange change, LogIndex at, IStoreWriter store)
        {
            ((IClusterMachine)machine).ChangePlacements(change, at, store);
            if (Placements is { } table) { watch.Placements.Placed(table, change, at); }
        }

        public bool IsClusterCommand(ReadOnlySpan<byte> command) => machine is IClusterMachine cluster && cluster.IsClusterCommand(command);

        public void RejectClusterCommand(ByteWriter reply) => ((IClusterMachine)machine).RejectClusterCommand(reply);

        public (ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper) ClusterRecords => ((IClusterMachine)machine).ClusterRecords;

        public int ConvertedPercent => ((ISplitMachine)machine).ConvertedPercent;

        public void ConvertRows(in CommittedCommand command, IStoreWriter store) =>
            ((ISplitMachine)machine).ConvertRows(command, store);

        public ReadOnlyMemory<byte> SlotStartKey(int slot) => ((ISplitMachine)machine).SlotStartKey(slot);

        public void PrepareSplit(int slot, in CommittedCommand command, IStoreWriter store) => ((ISplitMachine)machine).PrepareSplit(slot, command, store);

        public bool IsPreparing(int slot) => ((ISplitMachine)machine).IsPreparing(slot);

        public bool IsReadyToSplit(int slot) => ((ISplitMachine)machine).IsReadyToSplit(slot);

        public bool IsSplittable(IStoreReader store) => ((ISplitMachine)machine).IsSplittable(store);

        public ImmutableArray<(byte[] Key, byte[] Value)> Split(int slot, IStoreWriter store) =>
            Split(slot, command: default, store);

        public ImmutableArray<(byte[] Key, byte[] Value)> Split(
            int slot, in CommittedCommand command, IStoreWriter store)
        {
            watch.Transactions?.Splits(shard, machine);
            watch.Levels.Split(shard, command);
            return ((ISplitMachine)machine).Split(slot, command, store);
        }

        public long? NextDeadline => machine.NextDeadline;

        public ImmutableArray<Cleanup> Cleanups => machine.Cleanups;

        public bool TracksReachability => machine.TracksReachability;

        public ReadOnlyMemory<byte> EncodeReachability(IEnumerable<NodeId> reachable) =>
            machine.EncodeReachability(reachable);

        public bool CountsOutages => machine.CountsOutages;

        public void OnOutage(long clock, long now, long maxMilliseconds, IStoreWriter store) =>
            machine.OnOutage(clock, now, maxMilliseconds, store);

        public void OnEntryTime(long clock, HybridTime stamp, int level, IStoreWriter store) =>
            machine.OnEntryTime(clock, stamp, level, store);

        public void OnPublished(LogIndex index, IStoreReader store) => machine.OnPublished(index, store);

        public void ApplyTimer(LogIndex index, long due, int level, IStoreWriter store)
        {
            Add(index, (ulong)due);
            watch.Levels.Applied(shard, index, level);
            machine.ApplyTimer(index, due, level, store);
        }

        public void FlushBufferedWrites(IStoreWriter store)
        {
            EndEntry();
            machine.FlushBufferedWrites(store);
        }

        public int FilterPrefixLength(ReadOnlySpan<byte> key) => machine.FilterPrefixLength(key);

        public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => machine.CreateCompactionFilter(store);

        public IStateHasher NewHasher() => machine.NewHasher();

        public void MarkDiverged(IStoreWriter store) => machine.MarkDiverged(store);

        public IRestoreRules? Restore => machine.Restore;

        public ILegacyChecks? LegacyChecks => machine.LegacyChecks;

        private void Add(LogIndex index, ulong hash)
        {
            foreach (IKindInvariant invariant in watch.Kinds) { invariant.Applies(node, shard, index); }
            if (index != _index)
            {
                EndEntry();
                (_index, _commands, _position) = (index, HashStart, 0);
            }

            _position++;
            _commands = unchecked((_commands ^ hash) * 1099511628211);
        }

        private void EndEntry()
        {
            if (_index == LogIndex.Zero) { return; }
            watch.Applied(shard, _index, _commands, _before, node);
            (_before, _index) = (_index, LogIndex.Zero);
        }
    }
}
