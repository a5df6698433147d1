using Quorate.Core;
using Quorate.DynamoDb.Machine.Indexes;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine;

/// <summary>What a command works on: the store, the entry's time, and the parts of the machine.</summary>
internal sealed class TableState
{
    // The last millisecond of the year 9999, beyond which a door cannot format a date.
    public const long MaxWall = 253_402_300_799_999;

    private TableHead _storedHead;

    public TableState(TransactionBook transactions, Savepoint savepoint)
    {
        Savepoint = savepoint;
        Transactions = transactions;
        Catalogue = new(this);
        Items = new(this);
        Invocations = new(this);
        Indexes = new(this);
        Outbox = new(this);
        Backfill = new(this);
        Sites = new(this);
        Retention = new(this);
    }

    public TransactionBook Transactions { get; }

    public Savepoint Savepoint { get; }

    public Catalogue Catalogue { get; }

    public ItemBook Items { get; }

    public InvocationBook Invocations { get; }

    public IndexBook Indexes { get; }

    public Outbox Outbox { get; }

    public Backfill Backfill { get; }

    public SiteBook Sites { get; }

    public StreamRetention Retention { get; }

    public MarkingStore Marks { get; } = new();

    public IStoreWriter Store => Marks;

    /// <summary>It is written once for all commands that are published together.</summary>
    public TableHead Head { get; set; }

    /// <summary>The shard's epoch, in which its streams continue after a restore or a recovery.</summary>
    public HistoryEpoch History { get; private set; }

    /// <summary>The shard's clock.</summary>
    public long Clock { get; private set; }

    /// <summary>The entry's stamp. A timer has none.</summary>
    public HybridTime Stamp { get; private set; }

    /// <summary>The stamp in Unix milliseconds.</summary>
    public long Wall => Math.Min(Stamp.UnixMilliseconds, MaxWall);

    /// <summary>The feature level of the current command. A timer must not read it.</summary>
    public int Level { get; private set; }

    /// <summary>The bytes of items and index rows that the current command has written.</summary>
    public long WrittenBytes { get; set; }

    public void OpenHead(IStoreReader store, SlotRange slots)
    {
        TableHead head = TableHead.Read(store);
        Head = _storedHead = head.IsSharded ? head : head with { Slots = slots };
    }

    public void Open(IStoreReader store, SlotRange slots)
    {
        OpenHead(store, slots);
        History = HistoryEpoch.Read(store);
        Catalogue.Open();
        Outbox.Open(store);
        Backfill.Open(store);
        Sites.Open(store);
        Marks.Open(store);
        Retention.Open(store);
        Invocations.Open();
    }

    public void Begin(IStoreWriter store, long clock, HybridTime stamp) =>
        (Marks.Inner, Clock, Stamp, WrittenBytes) = (Savepoint.Over(store), clock, stamp, 0);

    public void Begin(IStoreWriter store, in CommittedCommand command)
    {
        Begin(store, command.Clock, command.StampedAt);
        Level = command.Level;
    }

    public void Finish(IStoreWriter store)
    {
        if (Head != _storedHead) { store.Put(TableHead.Row, Fields.Encode(Head.Write)); }
        _storedHead = Head;
        Sites.Finish(store);
        Outbox.Finish(store);
    }
}
