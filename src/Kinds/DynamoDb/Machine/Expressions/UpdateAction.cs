using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The clauses of an update. The numbers are stored.</summary>
public enum UpdateKind : byte
{
    /// <summary>Assigns a value.</summary>
    Set = 1,

    /// <summary>Removes a value.</summary>
    Remove = 2,

    /// <summary>Adds to a number or a set. With AttributeUpdates it also appends to a list.</summary>
    Add = 3,

    /// <summary>Removes elements from a set.</summary>
    Delete = 4,
}

/// <summary>The change of one path. Only a removal has no operand.</summary>
public sealed record UpdateAction(UpdateKind Kind, DocumentPath Path, Operand? Operand)
{
    /// <summary>The operand's value if it is a constant.</summary>
    public AttributeValue? Value => (Operand as Operand.Constant)?.Value;

    /// <summary>Returns the action that assigns an attribute.</summary>
    public static UpdateAction Set(string name, AttributeValue value) =>
        new(UpdateKind.Set, DocumentPath.Of(name), new Operand.Constant(value));

    /// <summary>Returns the action that adds to an attribute.</summary>
    public static UpdateAction Add(string name, AttributeValue value) =>
        new(UpdateKind.Add, DocumentPath.Of(name), new Operand.Constant(value));

    /// <summary>Returns the action that removes an attribute.</summary>
    public static UpdateAction Remove(string name) => new(UpdateKind.Remove, DocumentPath.Of(name), null);

    internal static UpdateAction Read(ref ByteReader from, TreeBudget budget)
    {
        var kind = (UpdateKind)from.U8();
        if (kind is < UpdateKind.Set or > UpdateKind.Delete) { return ValueFormat.Fail(ref from, Remove("")); }
        var path = DocumentPath.Read(ref from);
        return new(kind, path, kind == UpdateKind.Remove ? null : budget.Read(ref from, Operand.ReadForUpdate));
    }

    internal void Write(ByteWriter to)
    {
        to.U8((byte)Kind);
        Path.Write(to);
        Operand?.Write(to);
    }

    /// <summary>Returns the path's new value, or null if it has none.</summary>
    internal AttributeValue? Evaluate(Item old, bool isLegacy)
    {
        AttributeValue? operand = Operand?.Demand(old);
        if (operand is null || Kind == UpdateKind.Set) { return operand; }
        if (Path.Find(old) is not { } current) { return Kind == UpdateKind.Add ? operand : null; }
        return (Kind, current) switch
        {
            _ when current.Type != operand.Type =>
                throw (isLegacy ? UpdateErrors.Mismatch() : UpdateErrors.WrongType()),
            (UpdateKind.Add, { Type: AttributeType.N }) => AttributeValue.From(current.AsNumber() + operand.AsNumber()),
            (UpdateKind.Add, { Type: AttributeType.L }) => current.Append(operand),
            (UpdateKind.Add, { IsSet: true }) =>
                AttributeValue.Set(current.Type, current.Elements.Concat(operand.Elements)),
            (UpdateKind.Delete, { IsSet: true }) => Difference(current, operand),
            _ => throw UpdateErrors.WrongType(),
        };
    }

    private static AttributeValue? Difference(AttributeValue set, AttributeValue removed)
    {
        AttributeValue[] kept = [.. set.Elements.Where(element => !Comparisons.Contains(removed, element))];
        return kept.Length == 0 ? null : AttributeValue.Set(set.Type, kept);
    }
}
