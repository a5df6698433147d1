using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The version and the limits of encoded expressions.</summary>
public static class ExpressionFormat
{
    /// <summary>The most nodes of one tree. An expression of 4,096 bytes cannot have more.</summary>
    public const int MaxNodes = 4096;

    /// <summary>The most levels of one tree. An expression of 300 operators cannot have more.</summary>
    internal const int MaxLevels = 310;

    internal const byte Version = 1;

    /// <summary>Reads the version, and returns the budget of the tree that follows.</summary>
    internal static TreeBudget Begin(ref ByteReader from)
    {
        var budget = new TreeBudget();
        return from.U8() == Version ? budget : ValueFormat.Fail(ref from, budget);
    }
}

/// <summary>Reads one node of a tree.</summary>
internal delegate T NodeReader<out T>(ref ByteReader from, TreeBudget budget);

/// <summary>Bounds the size and depth of a tree while it is read, and so the work of evaluating it.</summary>
internal sealed class TreeBudget
{
    private int _nodes;
    private int _levels;

    public T Read<T>(ref ByteReader from, NodeReader<T> read)
    {
        // A failed reader yields the tag 0, which has no children.
        _levels++;
        if (++_nodes > ExpressionFormat.MaxNodes || _levels > ExpressionFormat.MaxLevels) { from.Raw(-1); }
        T node = read(ref from, this);
        _levels--;
        return node;
    }

    public ImmutableArray<T> ReadList<T>(ref ByteReader from, NodeReader<T> read)
    {
        ImmutableArray<T>.Builder nodes = ImmutableArray.CreateBuilder<T>();
        int count = from.ReadCount(ExpressionFormat.MaxNodes);
        while (nodes.Count < count && !from.Failed) { nodes.Add(Read(ref from, read)); }
        return nodes.DrainToImmutable();
    }
}
