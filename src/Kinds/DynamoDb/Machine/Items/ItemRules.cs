using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>
/// Checks keys and items against a table. Each method returns the message of a ValidationException, or null. The door
/// checks before it routes a request, and the machine checks again with its own copy of the definition.
/// </summary>
public static class ItemRules
{
    private const string Invalid = "One or more parameter values were invalid: ";
    private const string NotValid = "One or more parameter values are not valid. ";
    private const string WrongKey = "The provided key element does not match the schema";

    /// <summary>Checks all of a write that does not depend on the stored item.</summary>
    public static string? CheckWrite(TableDefinition table, ItemWrite write) => write.Action == WriteAction.Put
        ? CheckItem(table, write.Item)
        : CheckKey(table, write.Item) ?? CheckUpdate(table, write.Update);

    /// <summary>Checks a primary key, which must have no other attributes.</summary>
    public static string? CheckKey(TableDefinition table, Item key)
    {
        if (key.Count != (table.Key.Sort is null ? 1 : 2)) { return WrongKey; }
        return table.Key.Accepts(key) ? null : CheckKeyTypes(table, key) ?? DescribeBadKey(table.Key, key);
    }

    /// <summary>Checks only that an item has the attributes of the primary key, with their types.</summary>
    public static string? CheckKeyTypes(TableDefinition table, Item item) =>
        table.Key.Accepts(item) || table.Key.Elements.All(element => item[element.Name]?.Type == element.Type)
            ? null
            : WrongKey;

    /// <summary>Checks a whole item.</summary>
    public static string? CheckItem(TableDefinition table, Item item)
    {
        if (!table.Key.Accepts(item)) { return DescribeBadKey(table.Key, item); }
        return item.Size > TableLimits.MaxItemBytes
            ? "Item size has exceeded the maximum allowed size"
            : CheckIndexKeys(table, item, old: null);
    }

    /// <summary>Checks the index keys that differ from the old item's, which may be older than an index.</summary>
    public static string? CheckIndexKeys(TableDefinition table, Item item, Item? old)
    {
        foreach (IndexDefinition index in table.Indexes)
        {
            foreach (KeyElement element in index.Key.Elements)
            {
                if (item[element.Name] is not { } value || value.Equals(old?[element.Name])) { continue; }
                if (CheckIndexKey(index, element, item) is { } problem) { return problem; }
            }
        }

        return null;
    }

    private static string? CheckUpdate(TableDefinition table, Update? update) =>
        update?.Paths.FirstOrDefault(path => table.Key.Contains(path.Root)) is { } target
            ? $"{Invalid}Cannot update attribute {target.Root}. This attribute is part of the key"
            : null;

    private static string? CheckIndexKey(IndexDefinition index, KeyElement element, Item item)
    {
        AttributeValue value = item[element.Name]!;
        (ImmutableArray<KeyElement> part, int max) = index.Key.Partitions.Contains(element)
            ? (index.Key.Partitions, TableLimits.MaxPartitionKeyBytes)
            : (index.Key.Sorts, TableLimits.MaxSortKeyBytes);
        int size = 0;
        foreach (KeyElement one in part) { size += item[one.Name]?.Size ?? 0; }
        if (element.Accepts(value) && size <= max) { return null; }
        if (value.Type != element.Type)
        {
            return $"{Invalid}Type mismatch for Index Key {element.Name} Expected: {element.Type} "
                + $"Actual: {value.Type} IndexName: {index.Name}";
        }

        return value.Size == 0
            ? $"{NotValid}A value specified for a secondary index key is not supported. {Empty(value)} "
                + $"IndexName: {index.Name}, IndexKey: {element.Name}"
            : $"{Invalid}Size limit exceeded for Index Key {element.Name} Actual Size: {size} bytes "
                + $"Max Size: {max} bytes IndexName: {index.Name}";
    }

    private static string DescribeBadKey(KeySchema key, Item item)
    {
        foreach ((string name, AttributeType type) in key.Elements)
        {
            if (item[name] is not { } value) { return $"{Invalid}Missing the key {name} in the item"; }
            if (value.Type != type)
            {
                return $"{Invalid}Type mismatch for key {name} expected: {type} actual: {value.Type}";
            }

            if (value.Size == 0) { return $"{NotValid}{Empty(value)} Key: {name}"; }
        }

        // DynamoDB's first message lacks a space.
        return item[key.Partition.Name]!.Size > TableLimits.MaxPartitionKeyBytes
            ? $"{Invalid}Size of hashkey has exceeded the maximum size limit of2048 bytes"
            : $"{Invalid}Aggregated size of all range keys has exceeded the size limit of 1024 bytes";
    }

    private static string Empty(AttributeValue value) => "The AttributeValue for a key attribute cannot contain an "
        + $"empty {(value.Type == AttributeType.S ? "string" : "binary")} value.";
}
