using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>A step into a map by name or, if the name is null, into a list by index.</summary>
public readonly record struct PathStep(string? Name, int Index = 0)
{
    /// <inheritdoc/>
    public override string ToString() => Name ?? $"[{Index}]";

    internal AttributeValue? Find(AttributeValue? parent) => parent?.Type switch
    {
        AttributeType.M when Name is not null => parent.AsMap().Search(Name),
        AttributeType.L when Name is null && Index < parent.Elements.Length => parent.Elements[Index],
        _ => null,
    };
}

/// <summary>The place of a value in an item, such as a.b[2]. The first step is a name.</summary>
public sealed class DocumentPath(ImmutableArray<PathStep> steps)
{
    /// <summary>The steps from the item to the value.</summary>
    public ImmutableArray<PathStep> Steps => steps;

    /// <summary>The name of the item's attribute that holds the value.</summary>
    public string Root => steps[0].Name!;

    /// <summary>Whether the path names a whole attribute.</summary>
    public bool IsTopLevel => steps.Length == 1;

    /// <summary>Returns the path of an attribute.</summary>
    public static DocumentPath Of(string name) => new([new(name)]);

    /// <summary>Reads a path. Malformed bytes make the reader fail.</summary>
    public static DocumentPath Read(ref ByteReader from)
    {
        var read = new PathStep[from.ReadCount(TableLimits.MaxDepth)];
        for (int i = 0; i < read.Length; i++)
        {
            read[i] = from.Bool() ? new(from.Text()) : new(null, from.ReadCount(int.MaxValue));
        }

        return read is [{ Name: not null }, ..] ? new([.. read]) : ValueFormat.Fail(ref from, Of(""));
    }

    /// <summary>Writes the steps.</summary>
    public void Write(ByteWriter to) => to.List(steps, static (step, writer) =>
    {
        writer.Bool(step.Name is not null);
        if (step.Name is null) { writer.VarUInt((ulong)step.Index); }
        else { writer.Text(step.Name); }
    });

    /// <summary>Returns the value at this place, or null if there is none.</summary>
    public AttributeValue? Find(Item item)
    {
        AttributeValue? value = item.Search(Root);
        for (int i = 1; i < steps.Length; i++) { value = steps[i].Find(value); }
        return value;
    }

    /// <summary>Returns the path as DynamoDB's error messages show it, such as [a, b, [2]].</summary>
    public override string ToString() => $"[{string.Join(", ", steps)}]";
}
