using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>Changes of an item that happen at once: every operand and list index refers to the old item.</summary>
/// <param name="Actions">The changes, whose paths do not overlap.</param>
/// <param name="IsLegacy">Whether they come from AttributeUpdates, which has its own error for a wrong type.</param>
public sealed record Update(ImmutableArray<UpdateAction> Actions, bool IsLegacy = false)
{
    /// <summary>The update that changes nothing.</summary>
    public static Update Empty { get; } = new([]);

    /// <summary>The paths that the update changes.</summary>
    public IEnumerable<DocumentPath> Paths => Actions.Select(static action => action.Path);

    /// <summary>The projection on the changed paths, for UPDATED_OLD and UPDATED_NEW.</summary>
    public Projection Touched => new([.. Paths]);

    /// <summary>True if it creates a missing item. In DynamoDB, all do but those that only take away.</summary>
    public bool Creates =>
        Actions.IsEmpty || Actions.Any(static action => action.Kind is UpdateKind.Set or UpdateKind.Add);

    /// <summary>True if it uses a stored value as an operand. An overflow can reveal that value.</summary>
    public bool ReadsValues => Actions.Any(static action =>
        action is { Kind: UpdateKind.Add, Value.Type: AttributeType.N } || action.Operand?.Paths.Any() == true);

    /// <summary>Reads an update. Malformed bytes make the reader fail.</summary>
    public static Update Read(ref ByteReader from) =>
        new(ExpressionFormat.Begin(ref from).ReadList(ref from, UpdateAction.Read), from.Bool());

    /// <summary>Reads what <see cref="WriteOptional"/> wrote.</summary>
    public static Update? ReadOptional(ref ByteReader from) => from.Bool() ? Read(ref from) : null;

    /// <summary>Writes an update that may be absent.</summary>
    public static void WriteOptional(ByteWriter to, Update? update)
    {
        to.Bool(update is not null);
        update?.Write(to);
    }

    /// <summary>Writes the version and the actions.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(ExpressionFormat.Version);
        to.List(Actions, static (action, writer) => action.Write(writer));
        to.Bool(IsLegacy);
    }

    /// <summary>Returns the updated item.</summary>
    /// <param name="old">The item, or its key if it does not exist.</param>
    /// <exception cref="ValidationException">The update does not fit the item, or exceeds a limit.</exception>
    public Item Apply(Item old)
    {
        old = old.WorkingCopy();
        var edits = new List<Edit>(Actions.Length);
        int assignedBytes = 0;
        foreach (UpdateAction action in Actions)
        {
            AttributeValue? value = action.Evaluate(old, IsLegacy);

            // A short expression can copy a large attribute many times, so check before building the item.
            assignedBytes += value?.Size ?? 0;
            UpdateErrors.CheckSize(assignedBytes);
            edits.Add(new(action.Path.Steps, value));
        }

        Item updated = EditMap(old, edits, depth: 0);
        UpdateErrors.CheckSize(updated.Size);
        return Item.Decode(updated.Encoded) ?? throw UpdateErrors.TooDeep();
    }

    private static AttributeValue? EditValue(AttributeValue? value, List<Edit> edits, int depth)
    {
        if (edits is [var only] && only.Steps.Length == depth) { return only.Value; }
        return value?.Type switch
        {
            _ when edits.Exists(edit => edit.Steps.Length == depth) => throw UpdateErrors.InvalidPath(),
            AttributeType.M => AttributeValue.Map(EditMap(value.AsMap(), edits, depth)),
            AttributeType.L => EditList(value, edits, depth),
            _ => throw UpdateErrors.InvalidPath(),
        };
    }

    private static Item EditMap(Item map, List<Edit> edits, int depth)
    {
        var byName = edits.ToLookup(edit => edit.Steps[depth].Name ?? throw UpdateErrors.InvalidPath());
        List<(string, AttributeValue)> attributes = [.. map.Attributes.Where(one => !byName.Contains(one.Name))];
        foreach (IGrouping<string, Edit> group in byName)
        {
            AttributeValue? value = EditValue(map.Search(group.Key), [.. group], depth + 1);
            if (value is not null) { attributes.Add((group.Key, value)); }
        }

        return Item.Of(attributes);
    }

    private static AttributeValue EditList(AttributeValue list, List<Edit> edits, int depth)
    {
        List<AttributeValue?> elements = [.. list.Elements];
        foreach (var group in edits.GroupBy(edit => edit.Steps[depth]).OrderBy(static group => group.Key.Index))
        {
            if (group.Key.Name is not null) { throw UpdateErrors.InvalidPath(); }
            AttributeValue? value = EditValue(group.Key.Find(list), [.. group], depth + 1);
            if (group.Key.Index < list.Elements.Length) { elements[group.Key.Index] = value; }
            else { elements.Add(value); }
        }

        return AttributeValue.List(elements.OfType<AttributeValue>());
    }

    private sealed record Edit(ImmutableArray<PathStep> Steps, AttributeValue? Value);
}
