using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Drives one table machine. All commands, reads and results pass through their encodings.</summary>
internal sealed class TableHarness
{
    private readonly SlotRange _slots;
    private ulong _index;

    public TableHarness(SlotRange slots = default, CheckedStore? store = null)
    {
        (_slots, Store) = (slots, store ?? new(Machine));
        Restart();
    }

    /// <summary>A table with the string p and the number c as its key.</summary>
    public static TableDefinition Plain { get; } = new("t", new(new("p", AttributeType.S), new("c", AttributeType.N)));

    /// <summary>A global index on the string g and the number n, with all attributes.</summary>
    public static IndexDefinition Global { get; } =
        new("global", new(new("g", AttributeType.S), new("n", AttributeType.N)), IsGlobal: true);

    /// <summary>A local index on the number n, with only the keys.</summary>
    public static IndexDefinition Local { get; } =
        new("local", new(Plain.Key.Partition, Global.Key.Sort), false) { Projection = ProjectionType.KeysOnly };

    public TableMachine Machine { get; private set; } = new();

    public CheckedStore Store { get; }

    public long Clock { get; set; } = 1000;

    /// <summary>The wall clock. It starts at 2023-11-14T22:13:20Z.</summary>
    public long Wall { get; set; } = 1_700_000_000_000;

    public int Level { get; set; } = FeatureLevel.Newest;

    public static AttributeValue S(string text) => AttributeValue.String(text);

    public static AttributeValue N(long number) => AttributeValue.From(Number.From(number));

    public static Item ItemOf(string p, long c, params (string, AttributeValue)[] others) =>
        Item.Of([("p", S(p)), ("c", N(c)), .. others]);

    public byte[] Apply(byte[] command)
    {
        var reply = new ByteWriter();
        var stamp = HybridTime.FromUnixMilliseconds(Wall);
        Machine.Apply(new(new(++_index), stamp, command, Clock) { Level = Level }, Store, reply);
        Machine.FlushBufferedWrites(Store);
        return reply.ToArray();
    }

    public TableReply Do(TableCommand command) => Fields.Whole(Apply(command.ToBytes()), TableReply.Read);

    public TableReply Ok(TableCommand command)
    {
        TableReply reply = Do(command);
        Assert.Equal((ReplyStatus.Ok, ""), (reply.Status, reply.Message));
        return reply;
    }

    /// <summary>Checks that a command gets a status and changes no row.</summary>
    public TableReply Ignores(TableCommand command, ReplyStatus status)
    {
        List<string> before = HexRows();
        TableReply reply = Do(command);
        Assert.Equal(status, reply.Status);
        Assert.Equal(before, HexRows());
        return reply;
    }

    public TableDefinition Create(TableDefinition table) => Ok(new CreateTable(table)).Table!;

    public TableReply Put(TableDefinition table, Item item) => Ok(new WriteItem(new(table.Id, WriteAction.Put, item)));

    public Item? Get(TableDefinition table, Item key) => Assert.Single(Read(new GetItems([table.RowOf(key)])).Items);

    public ReadResult Read(TableRead read) =>
        ReadResult.Decode(Fields.Encode(TableRead.Decode(read.ToBytes())!.Run(Store).Write));

    /// <summary>Returns the items of all pages.</summary>
    public List<Item> All(PageRead read)
    {
        var items = new List<Item>();
        do
        {
            ReadResult page = Read(read);
            Assert.Equal(ReplyStatus.Ok, page.Status);
            Assert.InRange(page.Scanned, 0, read.Limit);
            items.AddRange(page.Items.Cast<Item>());
            read = read with { StartKey = page.LastKey };
        }
        while (read.StartKey is not null);
        return items;
    }

    /// <summary>Applies one timer. Returns false if none was due.</summary>
    public bool Step()
    {
        if (!(Machine.NextDeadline <= Clock)) { return false; }
        Machine.ApplyTimer(new(++_index), Clock, Store);
        Machine.FlushBufferedWrites(Store);
        return true;
    }

    public void Restart()
    {
        Machine = new();
        Machine.SetInitialSlots(_slots);
        Machine.Open(Store);
    }

    public int Count(RowKind kind) => Store.Records.Count(row => TableRows.KindOf(row.Key) == kind);

    public List<string> HexRows() =>
        [.. Store.Records.Select(static row => $"{Convert.ToHexString(row.Key)} {Convert.ToHexString(row.Value)}")];
}
