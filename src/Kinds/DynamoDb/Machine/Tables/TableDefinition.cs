using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Tables;

/// <summary>One version of a table's definition.</summary>
/// <param name="Name">The table's name.</param>
/// <param name="Key">Its primary key.</param>
public sealed record TableDefinition(string Name, KeySchema Key)
{
    /// <summary>The id of the table of conflicts, which is not in the catalogue. All other ids are higher.</summary>
    public const long BuiltInId = 1;

    /// <summary>The maximum number of tables in a keyspace, which is DynamoDB's default quota.</summary>
    public const int MaxTables = 2500;

    /// <summary>The maximum number of indexes of a table: 20 global and 5 local ones.</summary>
    public const int MaxIndexes = 25;

    /// <summary>The maximum number of tags, and also of settings and counters.</summary>
    public const int MaxTags = 50;

    /// <summary>The first byte of a definition with a <see cref="Retirement"/>. It needs feature level 19.</summary>
    internal const byte RetiredFormat = 2;

    private const byte Format = 1;

    /// <summary>The machine assigns it, and never reuses it.</summary>
    public long Id { get; init; }

    /// <summary>The catalogue's revision at the table's last change.</summary>
    public long Version { get; init; }

    /// <summary>The key of the hash of partition keys. The door draws it at random.</summary>
    public ulong Seed { get; init; }

    /// <summary>The creation time in Unix milliseconds. The machine sets it.</summary>
    public long Created { get; init; }

    /// <summary>Says whether all shards have this definition. The machine sets it.</summary>
    public TableStatus Status { get; init; }

    /// <summary>The local and global indexes.</summary>
    public ImmutableArray<IndexDefinition> Indexes { get; init; } = [];

    /// <summary>The latest stream, or null if there is none.</summary>
    public StreamDefinition? Stream { get; init; }

    /// <summary>The TTL setting, or null if items do not expire.</summary>
    public ExpiryDefinition? Expiry { get; init; }

    /// <summary>The attributes that merge as counters between sites. They are fixed at creation.</summary>
    public ImmutableArray<string> Counters { get; init; } = [];

    /// <summary>The provisioned throughput.</summary>
    public Throughput Throughput { get; init; }

    /// <summary>True if the table cannot be deleted.</summary>
    public bool IsProtected { get; init; }

    /// <summary>The tags.</summary>
    public ImmutableArray<Tag> Tags { get; init; } = [];

    /// <summary>Settings that are only stored and described, such as the table class.</summary>
    public ImmutableArray<Tag> Settings { get; init; } = [];

    /// <summary>Set if this is a retired stream. It has the stream's id, and cannot be found by its name.</summary>
    public Retirement? Retirement { get; init; }

    /// <summary>The AttributeDefinitions: each attribute of any key.</summary>
    public IEnumerable<KeyElement> Attributes =>
        Key.Elements.Concat(Indexes.SelectMany(static index => index.Key.Elements)).DistinctBy(static key => key.Name);

    /// <summary>True if the definition needs <see cref="FeatureLevel.CompositeKeys"/>.</summary>
    public bool HasCompositeKeys => Indexes.Any(static index => index.Key.IsComposite);

    /// <summary>The ids under which the table has rows.</summary>
    public IEnumerable<long> Owners =>
        Indexes.Select(static index => index.Id).Concat([Id, Stream?.Id ?? 0, Expiry?.Id ?? 0]).Where(id => id != 0);

    /// <summary>Reads a definition.</summary>
    public static TableDefinition Read(ref ByteReader from)
    {
        byte format = from.U8();
        from.Require(format is Format or RetiredFormat);
        var table = new TableDefinition(from.Name(), KeySchema.Read(ref from))
        {
            Id = from.Natural(),
            Version = from.Natural(),
            Seed = from.U64(),
            Created = from.Natural(TableState.MaxWall),
            Status = (TableStatus)from.ReadCount((int)TableStatus.Updating),
            Indexes = from.List(MaxIndexes, IndexDefinition.Read),
            Stream = from.Optional(StreamDefinition.Read),
            Expiry = from.Optional(ExpiryDefinition.Read),
            Counters = from.List(MaxTags, Fields.Name),
            Throughput = Throughput.ReadFields(ref from),
            IsProtected = from.Bool(),
            Tags = from.List(MaxTags, Tag.Read),
            Settings = from.List(MaxTags, Tag.Read),
            Retirement = format == RetiredFormat ? Retirement.Read(ref from) : null,
        };
        from.Require(table.Retirement is null || table.Stream?.Id == table.Id);
        from.Require(!table.Key.IsComposite && table.Indexes.All(index =>
            index.IsGlobal || (index.Key.Partition == table.Key.Partition && !index.Key.IsComposite)));
        return table;
    }

    /// <summary>Returns the index with a name, or null.</summary>
    public IndexDefinition? FindIndex(string name) => Indexes.FirstOrDefault(index => index.Name == name);

    /// <summary>Returns the index with an id, or null.</summary>
    public IndexDefinition? FindIndex(long id) => Indexes.FirstOrDefault(index => index.Id == id);

    /// <summary>Appends the encoded definition.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(Retirement is null ? Format : RetiredFormat);
        to.Text(Name);
        Key.Write(to);
        to.Natural(Id);
        to.Natural(Version);
        to.U64(Seed);
        to.Natural(Created);
        to.U8((byte)Status);
        to.List(Indexes, static (index, writer) => index.Write(writer));
        to.Optional(Stream, StreamDefinition.Write);
        to.Optional(Expiry, ExpiryDefinition.Write);
        to.List(Counters, static (name, writer) => writer.Text(name));
        Throughput.WriteFields(to);
        to.Bool(IsProtected);
        to.List(Tags, Tag.Write);
        to.List(Settings, Tag.Write);
        Retirement?.Write(to);
    }
}
