using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Redis.Machine;

/// <summary>Describes Redis keyspaces to shared code.</summary>
public static class RedisKind
{
    private const string ShardingNote = """
        In a sharded keyspace, these things change for clients. The conversion cannot be undone.
          - A command, script or transaction with keys in several slots takes up to three fsyncs, and writes at most
            20 MiB. A redis+cluster:// port refuses it with CROSSSLOT.
          - MULTI refuses CONFIG SET and ACL. A script cannot read INFO keyspace.
          - After EVAL, SCRIPT EXISTS and EVALSHA may not find the script at another member or in the transaction
            API. Use SCRIPT LOAD.
          - A request of the transaction API uses at most 128 shards. Its messages and keyspace events keep their
            order only if all its keys share a slot.
          - A flush, DBSIZE and KEYS briefly hold back all writes. INFO does not see all shards at one moment.
          - READONLY has no effect, and there is no change topic.
          - A running SCAN may repeat keys, and tracking clients drop their caches.
        See 'Commands in a sharded keyspace' in docs/protocols/redis.md.
        """;

    /// <summary>The kind, with machines that have no listener.</summary>
    public static MachineKind Machine { get; } = WithListeners(static _ => null);

    /// <summary>The kind, with machines that report what they apply to the listener of their shard.</summary>
    public static MachineKind WithListeners(Func<ShardId, IChangeListener?> listeners) =>
        WithListeners(listeners, RedisBudgets.Default);

    /// <summary>The same, with the budgets of a simulation.</summary>
    public static MachineKind WithListeners(Func<ShardId, IChangeListener?> listeners, RedisBudgets budgets) => new(
        3, "redis", FeatureLevel.RedisKeyspaces,
        (shard, shared) => new RedisMachine(shared.KeyCache, listeners(shard)) { Budgets = budgets })
    {
        AccessRows = new AclRows(),
        Dumps = new RecordDumpContent(
            new SlotLayout(), DumpedRows.IsWellFormed, levelOf: DumpedRows.LevelOf, describeLoss: LostRows.Describe),
        Slots = new SlotLayout(),
        ShardingNote = ShardingNote,
        Journal = new Journal(),
        PartReader = new RedisPartReader(),
        LimitMemory = MemoryLimit.Command,
        EvictionPolicies = [.. Enum.GetValues<EvictionPolicy>().Select(MemoryLimit.NameOf)],
        ProtocolUsers = new RedisUsers(),
    };

    private sealed class SlotLayout : ISlotLayout
    {
        public ReadOnlySpan<byte> EndOfSlots => StoreRows.Upper;

        public int? SlotOf(ReadOnlySpan<byte> row) => row[0] == StoreRows.Lower[0] ? StoreRows.SlotIn(row) : null;

        public SlotRange? SlotsOf(IStoreReader shard) => StructureReader.SlotsOf(shard);

        public bool MaySplit(IStoreReader shard) => MemoryLimit.Read(shard) is not { IsSet: true };
    }

    private sealed class Journal : IChangeJournal
    {
        public byte[] Command(bool isRecording) => ChangeJournal.Command(isRecording);

        public (ulong From, ulong Last, uint Count) Extent(IStoreReader store) => ChangeJournal.Extent(store);

        public ImmutableArray<EpochStart> EpochStarts(IStoreReader store) => ChangeJournal.EpochStarts(store);

        public IEnumerable<JournalChange> Read(IStoreReader store, ulong entry, uint number)
        {
            using var changes = new ChangeJournal.Reader(store, entry, number);
            while (changes.MoveNext())
            {
                byte[] database = Encoding.ASCII.GetBytes(changes.Database.ToString(CultureInfo.InvariantCulture));
                yield return new(
                    changes.Entry, changes.Number, changes.Time, changes.Key, changes.Value,
                    [("event", changes.Event), ("database", database)]);
            }
        }
    }
}
