using System.Collections.Immutable;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>Reads the keys and indexes of a request, whose types come from its AttributeDefinitions.</summary>
internal sealed class SchemaReader
{
    /// <summary>Bounds the lists whose real limits are lower and have their own messages.</summary>
    public const int MaxListLength = 1000;

    private const int MaxNameLength = 255;
    private const int MaxGlobalIndexes = 20;
    private const int MaxLocalIndexes = 5;
    private const int MaxIncludedPerIndex = 20;
    private const int MaxIncludedPerTable = 100;

    private readonly List<KeyElement> _attributes = [];

    /// <summary>Reads the AttributeDefinitions.</summary>
    public SchemaReader(Parameters request)
    {
        foreach (Parameters attribute in request.Objects("AttributeDefinitions", 0, MaxListLength))
        {
            string? name = ReadName(attribute);
            string? type = attribute.Require("AttributeType").Choice("AttributeType", "B", "N", "S");
            request.Check();
            if (Find(name!) is not null) { throw Invalid($"Duplicate AttributeName in AttributeDefinitions: {name}"); }
            _attributes.Add(new(name!, Enum.Parse<AttributeType>(type!)));
        }
    }

    /// <summary>The names of the projection types, in the order of their values.</summary>
    public static ImmutableArray<string> ProjectionTypes { get; } = ["ALL", "KEYS_ONLY", "INCLUDE"];

    /// <summary>Checks the rules that concern a table's indexes together.</summary>
    public static void CheckIndexes(TableDefinition table)
    {
        if (table.Indexes.Count(static index => index.IsGlobal) > MaxGlobalIndexes)
        {
            throw Invalid($"GlobalSecondaryIndex count exceeds the per-table limit of {MaxGlobalIndexes}");
        }

        if (table.Indexes.Count(static index => !index.IsGlobal) > MaxLocalIndexes)
        {
            throw Invalid($"Number of LocalSecondaryIndexes exceeds per-table limit of {MaxLocalIndexes}");
        }

        if (table.Indexes.Sum(static index => index.Included.Length) > MaxIncludedPerTable)
        {
            throw Invalid($"Number of projected attributes in all indexes exceeds limit of {MaxIncludedPerTable}");
        }

        HashSet<string> names = [];
        foreach (IndexDefinition index in table.Indexes)
        {
            if (!names.Add(index.Name)) { throw Invalid($"Duplicate index name: {index.Name}"); }
            if (!index.IsGlobal) { CheckLocalKey(table.Key, index); }
        }
    }

    /// <summary>Reads the KeySchema of a table or an index.</summary>
    public KeySchema ReadKey(Parameters owner, bool isOfTable, bool mayBeComposite = false)
    {
        (string Name, string Role)[] keys = ReadKeyElements(owner, mayBeComposite ? 2 * KeySchema.MaxAttributes : 2);
        int partitions = keys.Count(static key => key.Role == "HASH");
        if (isOfTable && keys.Length > _attributes.Count)
        {
            throw DynamoDbException.Validation("Invalid KeySchema: Some index key attribute have no definition");
        }

        string? problem = keys switch
        {
            [(_, not "HASH"), ..] => "Invalid KeySchema: The first KeySchemaElement is not a HASH key type",
            [_, (_, not "RANGE")] when !mayBeComposite =>
                "Invalid KeySchema: The second KeySchemaElement is not a RANGE key type",
            _ when keys.Skip(partitions).Any(static key => key.Role == "HASH") =>
                "Invalid KeySchema: All HASH key attributes must precede RANGE key attributes in the KeySchema",
            _ when Math.Max(partitions, keys.Length - partitions) > KeySchema.MaxAttributes =>
                "Invalid KeySchema: The KeySchema exceeds the maximum allowed number of "
                + $"{(partitions > KeySchema.MaxAttributes ? "HASH" : "RANGE")} key attributes",
            _ when keys.DistinctBy(static key => key.Name).Count() < keys.Length =>
                "Both the Hash Key and the Range Key element in the KeySchema have the same name",
            _ => null,
        };
        if (problem is not null) { throw DynamoDbException.Validation(problem); }

        KeyElement Defined(string name) => Find(name) ?? throw Invalid(
            "Some index key attributes are not defined in AttributeDefinitions. "
            + $"Keys: [{string.Join(", ", keys.Select(static key => key.Name))}], "
            + $"AttributeDefinitions: [{NamesOf(_attributes)}]");
        ImmutableArray<KeyElement> elements = [.. keys.Select(key => Defined(key.Name))];
        return new(elements[..partitions], elements[partitions..]);
    }

    /// <summary>Reads a new index.</summary>
    public IndexDefinition ReadIndex(Parameters index, bool isGlobal)
    {
        string? name = index.Require("IndexName", "Projection").Name("IndexName");
        Parameters? projection = index.Object("Projection");
        string? type = projection?.Choice("ProjectionType", "ALL", "INCLUDE", "KEYS_ONLY");
        string[] included = projection?.Strings("NonKeyAttributes", 1, MaxIncludedPerIndex, MaxNameLength) ?? [];
        Throughput throughput = isGlobal ? Billing.ReadThroughput(index) ?? default : default;
        index.Check();
        KeySchema key = ReadKey(index, isOfTable: false, mayBeComposite: isGlobal);

        string? problem = (type, included) switch
        {
            (null, _) => "Unknown ProjectionType: null",
            ("INCLUDE", []) => "ProjectionType is INCLUDE, but NonKeyAttributes is not specified",
            (not "INCLUDE", not []) => $"ProjectionType is {type}, but NonKeyAttributes is specified",
            _ when included.Distinct().Count() < included.Length => "Duplicate element in NonKeyAttributes",
            _ => null,
        };
        if (problem is not null) { throw Invalid(problem); }
        return new(name!, key, isGlobal)
        {
            Projection = (ProjectionType)ProjectionTypes.IndexOf(type!),
            Included = [.. included],
            Throughput = throughput,
        };
    }

    /// <summary>Throws if a new table has no use for one of the definitions.</summary>
    public void CheckAllUsed(TableDefinition table)
    {
        if (table.Attributes.Count() == _attributes.Count) { return; }
        throw Invalid(table.Indexes.IsEmpty
            ? "Number of attributes in KeySchema does not exactly match number of attributes defined in "
                + "AttributeDefinitions"
            : $"Some AttributeDefinitions are not used. AttributeDefinitions: [{NamesOf(_attributes)}], "
                + $"keys used: [{NamesOf(table.Attributes)}]");
    }

    private static ValidationException Invalid(string message) => ValidationException.InvalidParameter(message);

    private static string NamesOf(IEnumerable<KeyElement> keys) =>
        Parameters.Echo(string.Join(", ", keys.Select(static key => key.Name)));

    private static string? ReadName(Parameters element) =>
        element.Require("AttributeName").String("AttributeName", 1, MaxNameLength);

    private static (string Name, string Role)[] ReadKeyElements(Parameters owner, int max)
    {
        (string Name, string Role)[] keys =
        [
            .. owner.Require("KeySchema").Objects("KeySchema", 1, MaxListLength).Select(static key =>
                (ReadName(key)!, key.Require("KeyType").Choice("KeyType", "HASH", "RANGE")!)),
        ];
        if (Parameters.LengthRule(keys.Length, 0, max) is { } rule)
        {
            var elements = keys.Select(static key => $"KeySchemaElement(attributeName={key.Name}, keyType={key.Role})");
            owner.Violate("KeySchema", $"[{string.Join(", ", elements)}]", rule);
        }

        owner.Check();
        return keys;
    }

    private static void CheckLocalKey(KeySchema table, IndexDefinition index)
    {
        if (table.Sort is null)
        {
            throw Invalid(
                "Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex");
        }

        if (index.Key.Sort is null)
        {
            throw Invalid($"Index KeySchema does not have a range key for index: {index.Name}");
        }

        if (index.Key.Partition == table.Partition) { return; }
        throw Invalid("Index KeySchema does not have the same leading hash key as table KeySchema for index: "
            + $"{index.Name}. index hash key: {index.Key.Partition.Name}, table hash key: {table.Partition.Name}");
    }

    private KeyElement? Find(string name) => _attributes.Find(attribute => attribute.Name == name);
}
