using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Makes this node's replicas those of the <see cref="ShardMap"/>: creates what is new here, gives back what was deleted or has left. Keyspaces.md and Placements.md have the steps
/// and why a crash between any two of them does no harm.
/// </summary>
/// <remarks>Files are created and deleted by jobs, some shards at a time: a node that learns of many must not stand still for them.</remarks>
internal sealed class ReplicaReconciler(NodeCore node)
{
    private const int MostJobs = 8; // What they do is mostly to wait for the disk.

    private readonly SortedDictionary<ShardId, ReplicaId> _wanted = [];
    private readonly SortedDictionary<ShardId, (ShardId Keeper, LogIndex At)> _gone = []; // Whose log says so, and by which entry.
    private readonly SortedSet<ShardId> _noted = [];
    private readonly SortedSet<ShardId> _working = []; // A job is about to change their files, or does.
    private readonly SortedSet<ShardId> _rebuilt = []; // A takeover creates them from the old shard's half.
    private readonly List<Replica> _receiving = []; // Discarded, but a job would create the directory again.
    private Keyspace? _cluster; // The cluster's own group, as its first voters know it.
    private ShardMap? _seen;
    private long _retryTick;

    /// <summary>True if something was learnt that has not been acted on.</summary>
    public bool HasNews => _noted.Count > 0 || !ReferenceEquals(_seen, node.Map);

    /// <summary>True while files are being created, or are yet to be deleted.</summary>
    public bool IsBusy => _noted.Count + _gone.Count + _working.Count > 0;

    private bool IsRemovedStandby => node.View.Standby is StandbyState.CatchingUp or StandbyState.Consistent
        && node.Peek(ShardId.Cluster) is { IsTombstoned: true };

    /// <summary>Acts on what the map says. In a control turn.</summary>
    public void Look()
    {
        if (!HasNews) { return; }
        ShardMap map = node.Map;
        IEnumerable<ShardId> shards = (_seen is null ? null : map.ChangedSince(_seen)) ?? [.. node.Shards, .. map.Keyspaces.Shards, ShardId.First];
        _seen = map;
        ShardId[] looked = [.. _noted.Union(IsRemovedStandby ? node.Shards : shards)];
        _noted.Clear();
        foreach (ShardId shard in looked) { Compare(shard); }
        WorkNext();
    }

    /// <summary>Opening found the directory of a replica, and the map that is on disk is done with it: it is not opened, and its files go.</summary>
    public void FoundGone(ShardId shard) => _gone[shard] = (node.Map.Keeper, LogIndex.Zero);

    /// <summary>A shard is to be looked at again, though the map says the same of it.</summary>
    public void Note(ShardId shard) => _noted.Add(shard);

    /// <summary>This node is among the first voters of the cluster's own group. Nothing happens if it has its replica.</summary>
    public void Inherit(ImmutableArray<ReplicaPlace> voters, ReplicaId self)
    {
        _cluster ??= new("", ShardId.Cluster, node.Config.ClusterMachine, voters, QuotaBytes: 0);
        Begin(ShardId.Cluster, self);
    }

    /// <summary>
    /// A peer speaks to a replica that is not here: it was added to the group after the keyspace was made. Of a keyspace that this
    /// node has not heard of, or that is deleted, nothing is created: the sender says it again. Nor if the map says where replicas are: it might be one that has left.
    /// </summary>
    public void Asked(ShardId shard, ReplicaId self)
    {
        if (shard == ShardId.Cluster)
        {
            // A member of the first shard finds in its log with whom it begins, perhaps in this very turn. Whoever comes later begins with nobody, and learns.
            if (node.Config.ClusterMachine == 0 || MayInherit(node.Find(ShardId.First))) { return; }
            _cluster ??= new("", ShardId.Cluster, node.Config.ClusterMachine, [], QuotaBytes: 0);
        }

        if (node.Map.Places(shard) || Find(shard) is not { } keyspace || keyspace.Voters.Any(voter => voter.Node == node.Config.Node)) { return; }
        Begin(shard, self);
    }

    /// <summary>True if this standby member has no data of a split's new shard, but an older shard has it.</summary>
    public bool CanRebuild(ShardId shard) =>
        node.Keyspaces.Find(shard)?.SplitInto(shard) is { Voters.IsEmpty: false } split
        && node.Map.Wants(node.Config.Node, shard)
        && node.Peek(shard) is null or { KnowsNoMembers: true, IsBlank: false, IsTombstoned: false }
        && ((node.Peek(split.Parent) is { IsTombstoned: false } parent && parent.Splits.MayGiveHalfOf(shard))
            || CanRebuild(split.Parent));

    /// <summary>
    /// In a takeover, replaces a missing or empty replica with the old shard's half. It does nothing until the old
    /// shard has made the split. An empty learner has promised nothing, so its id stays. It needs a control turn.
    /// </summary>
    public void Rebuild(ShardId shard)
    {
        if (!CanRebuild(shard) || Find(shard)?.SplitInto(shard) is not { } split) { return; }
        if (node.Find(split.Parent)?.Splits.HasHalfOf(shard) != true) { return; }
        _rebuilt.Add(shard);
        if (node.Find(shard) is { } empty) { Discard(empty); }
        Compare(shard);
        WorkNext();
    }

    /// <summary>A tick has passed.</summary>
    public void Tick()
    {
        bool hasWork = _wanted.Count + _gone.Count > 0;
        if (hasWork && node.Now % node.Config.Raft.HeartbeatTicks == 0) { node.Control(WorkNext); }
    }

    private void Begin(ShardId shard, ReplicaId self) => node.Control(() =>
    {
        Want(shard, self);
        WorkNext();
    });

    // Who knows no members yet has joined later.
    private bool MayInherit(Replica? first) =>
        (first is { ClusterRecords.State: ClusterRecordsState.Kept } && first.Membership.All.Any()) || first?.ClusterRecords.Heirs.Any(heir => heir.Node == node.Config.Node) == true;

    private Keyspace? Find(ShardId shard) =>
        shard == ShardId.Cluster ? _cluster
        : shard == ShardId.First ? new("default", shard, node.Config.Bootstrap.First(static known => known.Shard == ShardId.First).Machine, [], QuotaBytes: 0)
        : node.Keyspaces.Find(shard);

    private void Compare(ShardId shard)
    {
        if (node.FindAny(shard) is { } here && node.Map.IsDoneWith(node.Config.Node, shard, here.Id, here.IsTombstoned)) { Discard(here); }
        if (IsRemovedStandby)
        {
            // No quorum needs its replicas, so it does not wait until each shard has told it of the removal.
            Replica? left = node.Map.Places(shard) ? node.FindAny(shard) : null;
            if (left is { IsVoter: false, Volume: null or { IsSpare: true } }) { Discard(left); }
            return;
        }

        if (node.Map.ReplicaOn(node.Config.Node, shard) is { IsNone: false } self) { Want(shard, self); }
    }

    // Not before the files of the last one are gone; then all is compared again.
    private void Want(ShardId shard, ReplicaId self)
    {
        if (!node.Has(shard) && !_working.Contains(shard) && !_gone.ContainsKey(shard) && HasBeginning(shard, self)) { _wanted[shard] = self; }
    }

    // Among the first voters of a group that a split makes, one begins with what the group had that was split: until that is here, it does not begin.
    private bool HasBeginning(ShardId shard, ReplicaId self) =>
        SplitFor(shard, self) is not { } split || node.Find(split.Parent)?.Splits.HasHalfOf(shard) == true;

    // Once most voters have it, who has lost the other group meanwhile learns like any that comes later.
    private GroupSplit? SplitFor(ShardId shard, ReplicaId self) => StandbySplitFor(shard) ?? VoterSplitFor(shard, self);

    // A standby member begins with the half too. If it waited for a snapshot, it would lack these slots meanwhile.
    private GroupSplit? StandbySplitFor(ShardId shard) =>
        node.View.Standby != StandbyState.None && Find(shard)?.SplitInto(shard) is { Voters.IsEmpty: false } split
        && node.Find(split.Parent) is { } parent && parent.Splits.MayGiveHalfOf(shard)
        && (_rebuilt.Contains(shard) || !SkipsSplit(parent, split))
            ? split
            : null;

    // The old shard's snapshot may be trimmed already, so it waits until the new shard has got its own.
    // After a takeover it may repeat the split, and that half differs from the data that another member may have.
    private bool SkipsSplit(Replica parent, GroupSplit split) => node.View.Standby == StandbyState.Sealed
        ? split.Stage != SplitStage.Begun
        : parent.Gate.DelaysSnapshot && !parent.Splits.HasSplitOff(split.Child.Shard) && split.Stage >= SplitStage.Held;

    private GroupSplit? VoterSplitFor(ShardId shard, ReplicaId self) =>
        Find(shard)?.SplitInto(shard) is { Stage: < SplitStage.Held } split
        && split.Voters.Contains(new(self, node.Config.Node))
        && (split.Stage == SplitStage.Begun || node.Find(split.Parent) is not null) ? split : null;

    // The map may have placed it elsewhere meanwhile.
    private bool IsWanted(ShardId shard, ReplicaId self) => !node.Map.Places(shard) || node.Map.ReplicaOn(node.Config.Node, shard) == self;

    private void WorkNext()
    {
        if (node.IsStopping || node.Now < _retryTick) { return; }
        if (_gone.Count > 0) { ForgetGone(); }

        // A map that is filled anew may be older than what this node had known: it could bring back a replica that has left.
        if (node.FindAny(node.Map.Keeper) is { IsMended: false }) { return; }
        while (_wanted.Count > 0 && _working.Count < MostJobs)
        {
            (ShardId shard, ReplicaId self) = _wanted.First();
            _wanted.Remove(shard);
            if (node.Has(shard)) { continue; }
            if (Find(shard) is { } keyspace && IsWanted(shard, self)) { Create(shard, keyspace, self); }
            else
            {
                // Gone before it was whole: what a full disk has left of it has promised nothing to anybody.
                Work(shard, "delete", () => ReplicaStore.DeleteShard(node.Files, shard), isDone =>
                {
                    if (!isDone) { _wanted.TryAdd(shard, self); }
                });
            }
        }
    }

    // The same descriptor on all nodes that are among the first voters. The others begin with no voters, and learn.
    private void Create(ShardId shard, Keyspace keyspace, ReplicaId self)
    {
        GroupSplit? split = SplitFor(shard, self);
        ImmutableArray<ReplicaPlace> voters =
            split?.Voters ?? (keyspace.SplitInto(shard) is null ? keyspace.VotersOf(shard) : []);
        bool isFirst = voters.Contains(new(self, node.Config.Node));
        if (!isFirst && split is null) { voters = []; }
        var descriptor = new ShardDescriptor(shard, keyspace.MachineOf(shard), voters)
        {
            Slots = keyspace.FirstSlotsOf(shard),
        };
        if (node.Config.Machines(descriptor.Shard, descriptor.Machine) is null)
        {
            node.Report(
                descriptor.Shard, "keyspace-refused",
                $"reason=\"this version does not support keyspaces of kind {descriptor.Machine}\"");
            return;
        }

        Prng random = node.SplitRandom(descriptor.Shard.Value);
        if (split is not null)
        {
            CreateHalf(split, descriptor, self, random);
            return;
        }

        ShardLoop loop = node.Assign(shard);
        UsedNumbers used = loop.UsedOf(shard);
        Replica? created = null;
        Work(
            descriptor.Shard,
            "create",
            () =>
            {
                if (keyspace.SplitInto(shard) is not null) { ReplicaStore.DeleteShard(node.Files, shard); } // An attempt to begin with a half may have left a part of one.
                ReplicaStore.Create(node.Files, descriptor, self);
                created = new Replica(loop, descriptor, self, recovered: null, life: 0, random, used);
            },
            isDone =>
            {
                if (!isDone)
                {
                    _wanted.TryAdd(descriptor.Shard, self);
                    return;
                }

                if (used.Requests is not null) { created!.ContinueAfter(used); } // Some may have been given out meanwhile: ShardLoop.TryGoOn.
                node.AddReplica(created!);
                if (isFirst) { loop.FirstElections.Add(created!, voters); }
                if (used.Generation > 0) { Probes.CameBack.Hit(); }
                node.Report(descriptor.Shard, "replica-created", $"replica={self} keyspace={keyspace.Name}");
            });
    }

    // Its descriptor comes last: without it the files count for nothing, and are made anew of what the group that was split still has.
    private void CreateHalf(GroupSplit split, ShardDescriptor descriptor, ReplicaId self, Prng random)
    {
        // The parent reports when its files have the half.
        if (node.Find(split.Parent)?.Splits.OpenHalf(descriptor.Shard) is not { } half) { return; }
        ShardLoop loop = node.Assign(descriptor.Shard);
        Replica? created = null;
        Exception? refusal = null;
        Work(
            descriptor.Shard,
            "create",
            () =>
            {
                try
                {
                    half.Write(node.Files, node.Config, descriptor);
                    created = new Replica(loop, descriptor, self, recovered: null, life: 0, random);
                    ReplicaStore.Create(node.Files, descriptor, self);
                }
                catch (Exception found) when (found is CorruptFileException or DiskException { Fault: DiskFault.NotFound })
                {
                    refusal = found; // Damage, or a snapshot has taken the place of the files.
                }
            },
            isDone =>
            {
                half.Dispose();
                if (!isDone || refusal is not null)
                {
                    created?.Discard();
                    if (isDone) { _retryTick = node.Now + node.Config.Raft.ElectionTicks; }
                    if (refusal is not CorruptFileException) { return; }
                    Probes.HalfDamaged.Hit();
                    node.Find(split.Parent)?.Loop.Scrubber.ScrubNow(split.Parent); // It finds the damage.
                    return;
                }

                if (loop.UsedOf(descriptor.Shard) is { Requests: not null } used) { created!.ContinueAfter(used); }
                created!.Gate.BeginWithHalf();
                node.AddReplica(created!);
                node.Report(descriptor.Shard, "replica-created", $"replica={self} from={split.Parent.Value}");
            });
    }

    // From now on this node has no such replica. Its files stay until it is durable that the map is done with it: otherwise the node might
    // create it anew after a restart, without knowing what the old replica had promised.
    private void Discard(Replica replica)
    {
        ShardId shard = replica.Shard;
        bool isDeleted = node.Keyspaces.IsDeleted(shard);
        node.RemoveReplica(replica);
        if (replica.ReceivingJobs > 0) { _receiving.Add(replica); }
        _gone[shard] = (node.Map.Keeper, node.Map.AsOf);
        if (!isDeleted) { replica.Loop.KeepNumbers(replica); }
        if (Find(shard)?.Splitting is { } split && split.Parent == shard) { Note(split.Child.Shard); } // It has nothing more to wait for.
        node.Report(
            shard, isDeleted ? "keyspace-deleted" : "replica-left",
            $"replica={replica.Id} files=\"deleted once the placement map is on disk\"");
    }

    // Those that the map on disk is done with; for the others it is asked to be written.
    private void ForgetGone()
    {
        _receiving.RemoveAll(static replica => replica.ReceivingJobs == 0);
        foreach ((ShardId shard, (ShardId, LogIndex) goneAt) in _gone
            .Where(gone => IsOnDisk(gone.Value) && !_receiving.Exists(replica => replica.Shard == gone.Key))
            .Take(MostJobs - _working.Count).ToArray())
        {
            _gone.Remove(shard);
            _working.Add(shard);

            // The record takes the shard's own lane, so it follows all records of the replica that has left.
            ShardLoop loop = node.LoopOf(shard) ?? node.SystemLoop;
            LogBatch batch = loop.LogOf(shard).Open;
            batch.Records.AddForget(shard);
            batch.Then(() => loop.Note(() => Work(
                shard, "delete", () => ReplicaStore.DeleteShard(node.Files, shard), isDone =>
                {
                    if (!isDone) { _gone[shard] = goneAt; }
                    else if (node.Keyspaces.IsDeleted(shard)) { node.Unassign(shard); }
                })));
        }

        foreach ((_, (ShardId Keeper, LogIndex) goneAt) in _gone)
        {
            if (!IsOnDisk(goneAt)) { node.FindAny(goneAt.Keeper)?.RequestFlush(); }
        }
    }

    private bool IsOnDisk((ShardId Keeper, LogIndex At) entry) => entry.At <= (node.FindAny(entry.Keeper)?.Engine.Flushed.Index ?? LogIndex.Zero);

    private void Work(ShardId shard, string what, Action run, Action<bool> done)
    {
        _working.Add(shard);
        string name = $"{shard} {what}";
        node.SystemLoop.Run(new FileJob(name, run, failure => node.Control(() =>
        {
            _working.Remove(shard);
            if (failure is not null && !FileJob.IsSurvivable(failure)) { throw failure; }
            if (failure is not null)
            {
                Probes.KeyspaceJobFailed.Hit();
                node.Report(default, "keyspace-job-refused", $"job=\"{name}\" reason=\"{failure.Message}\"");
                _retryTick = node.Now + node.Config.Raft.ElectionTicks;
            }

            done(failure is null);
            Compare(shard); // The map may say something else by now.
            WorkNext();
        })));
    }
}
