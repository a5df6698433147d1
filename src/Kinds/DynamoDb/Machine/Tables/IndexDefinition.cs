using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Tables;

/// <summary>The attributes that an index holds.</summary>
public enum ProjectionType : byte
{
    /// <summary>The whole item.</summary>
    All,

    /// <summary>The keys of the index and of the table.</summary>
    KeysOnly,

    /// <summary>The keys, and <see cref="IndexDefinition.Included"/>.</summary>
    Include,
}

/// <summary>A secondary index.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Key">Its key. A local index has the table's partition key.</param>
/// <param name="IsGlobal">False for a local index.</param>
public sealed record IndexDefinition(string Name, KeySchema Key, bool IsGlobal)
{
    private const int MaxIncluded = 100;

    /// <summary>The machine assigns it to an index that comes with 0.</summary>
    public long Id { get; init; }

    /// <summary>The attributes that it holds.</summary>
    public ProjectionType Projection { get; init; }

    /// <summary>The NonKeyAttributes.</summary>
    public ImmutableArray<string> Included { get; init; } = [];

    /// <summary>Its provisioned throughput.</summary>
    public Throughput Throughput { get; init; }

    /// <summary>True until it covers the items that existed before it. The machine sets it.</summary>
    public bool IsBackfilling { get; init; }

    /// <summary>Returns the names of the attributes that it holds, unless it holds all.</summary>
    public IEnumerable<string> ProjectedNames(TableDefinition table) =>
        table.Key.Names.Union(Key.Names).Union(Included);

    /// <summary>Returns the part of an item that it holds.</summary>
    public Item Project(TableDefinition table, Item item) =>
        Projection == ProjectionType.All ? item : item.Only(ProjectedNames(table));

    internal static IndexDefinition Read(ref ByteReader from) => new(from.Name(), KeySchema.Read(ref from), from.Bool())
    {
        Id = from.Natural(),
        Projection = (ProjectionType)from.ReadCount((int)ProjectionType.Include),
        Included = from.List(MaxIncluded, Fields.Name),
        Throughput = Throughput.ReadFields(ref from),
        IsBackfilling = from.Bool(),
    };

    internal void Write(ByteWriter to)
    {
        to.Text(Name);
        Key.Write(to);
        to.Bool(IsGlobal);
        to.Natural(Id);
        to.U8((byte)Projection);
        to.List(Included, static (name, writer) => writer.Text(name));
        Throughput.WriteFields(to);
        to.Bool(IsBackfilling);
    }
}
