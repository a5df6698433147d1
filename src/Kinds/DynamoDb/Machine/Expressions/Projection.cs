using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The parts of an item that a read returns.</summary>
public sealed record Projection(ImmutableArray<DocumentPath> Paths)
{
    private readonly Branch _root = Branch.Of(Paths, depth: 0);

    /// <summary>The paths of the parts.</summary>
    public ImmutableArray<DocumentPath> Paths { get; } = Paths;

    /// <summary>Reads a projection. Malformed bytes make the reader fail.</summary>
    public static Projection Read(ref ByteReader from) => new(ExpressionFormat.Begin(ref from)
        .ReadList(ref from, static (ref ByteReader one, TreeBudget _) => DocumentPath.Read(ref one)));

    /// <summary>Reads what <see cref="WriteOptional"/> wrote.</summary>
    public static Projection? ReadOptional(ref ByteReader from) => from.Bool() ? Read(ref from) : null;

    /// <summary>Writes a projection that may be absent.</summary>
    public static void WriteOptional(ByteWriter to, Projection? projection)
    {
        to.Bool(projection is not null);
        projection?.Write(to);
    }

    /// <summary>Writes the version and the paths.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(ExpressionFormat.Version);
        to.List(Paths, static (path, writer) => path.Write(writer));
    }

    /// <summary>Returns the parts that exist. List elements keep their order, without gaps.</summary>
    public Item Apply(Item item) => _root.Select(AttributeValue.Map(item))?.AsMap() ?? Item.Empty;

    // The paths as a tree, built once for all items of a page. Where a path ends, the children are null.
    private sealed class Branch((PathStep Step, Branch Branch)[]? children)
    {
        public static Branch Of(IEnumerable<DocumentPath> paths, int depth)
        {
            if (paths.Any(path => path.Steps.Length == depth)) { return new(null); }
            var groups = paths.GroupBy(path => path.Steps[depth]).OrderBy(static group => group.Key.Index);
            return new([.. groups.Select(group => (group.Key, Of(group, depth + 1)))]);
        }

        public AttributeValue? Select(AttributeValue? value)
        {
            if (children is null || value is null) { return value; }
            List<(string Name, AttributeValue Value)> parts = [];
            foreach ((PathStep step, Branch branch) in children)
            {
                if (branch.Select(step.Find(value)) is { } part) { parts.Add((step.Name ?? "", part)); }
            }

            if (parts.Count == 0) { return null; }
            return value.Type == AttributeType.M
                ? AttributeValue.Map(Item.Of(parts))
                : AttributeValue.List(parts.Select(static part => part.Value));
        }
    }
}
