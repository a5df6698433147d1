using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine;

/// <summary>What a command works on: the store, the time, and what the machine keeps in memory of both.</summary>
/// <param name="users">Those of the keyspace.</param>
/// <param name="hasLocks">True while a transaction across keyspaces holds a lock in the shard.</param>
/// <param name="listener">Learns which partitions change.</param>
internal sealed class StreamState(AuthBook users, Func<bool> hasLocks, PartitionListener? listener)
{
    private bool _isEpochDue;

    /// <summary>Reads and writes.</summary>
    public IStoreWriter Store { get; private set; } = null!;

    /// <summary>The entry of the command.</summary>
    public LogIndex Index { get; set; }

    /// <summary>The shard's clock, in milliseconds: for all that ends.</summary>
    public long Clock { get; private set; }

    /// <summary>The leader's wall clock, in milliseconds since 1970: for times that people read. 0 if what is done was due by itself: its entry tells none.</summary>
    public long Time { get; private set; }

    /// <summary>The shard's epoch. Its number is the leader epoch of the partitions.</summary>
    public HistoryEpoch Epoch { get; private set; }

    /// <summary>The shard's clock at its keyspace's last restore or recovery; null if there was none.</summary>
    public long? HistoryLostAt { get; private set; }

    /// <summary>Numbers that are given once.</summary>
    public StreamHead Head { get; private set; } = new();

    /// <summary>Whether <see cref="Head"/> has to be written.</summary>
    public bool IsHeadChanged { get; set; }

    /// <summary>True while an alarm forbids commands that take more space.</summary>
    public bool IsFull { get; set; }

    /// <summary>The <see cref="FeatureLevel"/> of the current entry. Set it before <see cref="Begin"/>.</summary>
    public int Level { get; set; }

    /// <summary>Returns true while a transaction across keyspaces holds a lock in the shard.</summary>
    public Func<bool> HasLocks { get; } = hasLocks;

    /// <summary>Who sends the command, and what he may do.</summary>
    public CommandAccess Access { get; } = new(users);

    /// <summary>The topics.</summary>
    public TopicBook Topics { get; } = new();

    /// <summary>Their partitions.</summary>
    public PartitionBook Partitions { get; } = new(listener);

    /// <summary>Groups of consumers.</summary>
    public GroupBook Groups { get; } = new();

    /// <summary>What is to be done later.</summary>
    public Agenda Agenda { get; } = new(StreamRows.Agenda);

    /// <summary>Prepares an unsharded keyspace for its first split.</summary>
    public Conversion Conversion { get; } = new();

    /// <summary>True if the shard is the only one of its keyspace.</summary>
    public bool IsUnsharded => Slots.Last == 0;

    /// <summary>The slots that the shard was created with; the default in an unsharded keyspace.</summary>
    public SlotRange FirstSlots { get; set; }

    /// <summary>The slots that the shard has now.</summary>
    public SlotRange Slots { get; private set; }

    /// <summary>True in the first shard of a sharded keyspace, which has everything but the partitions.</summary>
    public bool IsFirstOfSeveral => Slots is { First: 0, Last: > 0 };

    /// <summary>True in the other shards of a sharded keyspace.</summary>
    public bool IsPartitionShard => Slots.First > 0;

    /// <summary>How far the shard is in the <see cref="TopicLog"/>.</summary>
    public TopicSync Sync { get; private set; }

    /// <summary>True if a partition, given its number, lies in the slots of this shard.</summary>
    public bool Holds(uint partition) => IsUnsharded || Slots.Contains(PartitionSlots.SlotOf(partition));

    /// <summary>Changes <see cref="Sync"/>.</summary>
    public void SetSync(TopicSync sync)
    {
        Sync = sync;
        Store.Put(StreamRows.TopicSync, sync.Encode());
    }

    /// <summary>Sets <see cref="HistoryLostAt"/>, because another shard may have lost entries.</summary>
    public void NoteResync()
    {
        if (Level < FeatureLevel.SequenceGaps) { return; }
        var row = new ByteWriter(10);
        row.VarInt(Clock);
        Store.Put(StreamRows.ResyncedAt, row.Written);
        HistoryLostAt = Math.Max(Epoch.Clock, Clock);
    }

    /// <summary>Forgets all that is in memory, and reads what has to be there.</summary>
    public void Open(IStoreReader store)
    {
        Head = StreamHead.Read(store);
        (Slots, Sync) = (ShardSlots.Read(store) ?? FirstSlots, TopicSync.Read(store));

        // Only the first shard knows which producer ids exist. The others assume that all do.
        if (IsPartitionShard) { Head.LastProducer = long.MaxValue; }
        Epoch = HistoryEpoch.Read(store);
        HistoryLostAt = store.TryGet(StreamRows.ResyncedAt, out ReadOnlySpan<byte> resynced)
            ? Math.Max(Epoch.Clock, new ByteReader(resynced).VarInt())
            : Epoch.IsFirst ? null : Epoch.Clock;
        _isEpochDue = !IsPartitionShard && EpochStart.IsNewEpoch(Head.TopicEpochs, Epoch.Number);
        IsHeadChanged = false;
        Access.Forget();
        Topics.Forget();
        Partitions.Open(store, Epoch.Number);
        Groups.Forget();
        Agenda.Open(store);
        Conversion.Open(store);
    }

    /// <summary>A command begins.</summary>
    public void Begin(IStoreWriter store, LogIndex index, long clock, long time)
    {
        (Store, Index, Clock, Time) = (Conversion.Mirror(store), index, clock, time);
        if (!_isEpochDue) { return; }
        _isEpochDue = false;
        NewEpoch.Enter(this);
    }

    /// <summary>Something is to be looked at after some time.</summary>
    public void Later(long milliseconds, byte kind, ReadOnlySpan<byte> rest) => Agenda.Add(Store, Clock + milliseconds, kind, rest);

    /// <summary>Writes what was kept back.</summary>
    public void Finish(IStoreWriter store)
    {
        if (Topics.TakeChanged()) { listener?.Invoke(Index, KafkaMachine.SomeTopic); }
        Partitions.Write(Conversion.Mirror(store), Index);
        Groups.Write(store);
        if (!IsHeadChanged) { return; }
        Head.Write(store);
        IsHeadChanged = false;
    }
}
