using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>Rows in memory, in the order of their keys.</summary>
internal sealed class RowSet
{
    private static readonly Comparer<Row> ByKey =
        Comparer<Row>.Create(static (one, other) => one.Key.AsSpan().SequenceCompareTo(other.Key));

    private readonly ImmutableSortedSet<Row>.Builder _rows = ImmutableSortedSet.CreateBuilder(ByKey);

    /// <summary>True if it has no row.</summary>
    public bool IsEmpty => _rows.Count == 0;

    /// <summary>Returns the row with a key, or null.</summary>
    public Row? Find(ReadOnlySpan<byte> key) =>
        !IsEmpty && _rows.TryGetValue(new(key.ToArray(), null), out Row? row) ? row : null;

    /// <summary>Returns the first row at or after a key, or null.</summary>
    public Row? FirstFrom(ReadOnlySpan<byte> key) => IsEmpty ? null : At(CountBefore(key));

    /// <summary>Returns the last row before a key, or null.</summary>
    public Row? LastBefore(ReadOnlySpan<byte> key) => IsEmpty ? null : At(CountBefore(key) - 1);

    /// <summary>Adds a row, unless one has its key.</summary>
    public void Add(Row row) => _rows.Add(row);

    /// <summary>Removes a row.</summary>
    public void Remove(Row row) => _rows.Remove(row);

    private Row? At(int index) => index >= 0 && index < _rows.Count ? _rows[index] : null;

    private int CountBefore(ReadOnlySpan<byte> key) =>
        _rows.IndexOf(new(key.ToArray(), null)) is var index && index >= 0 ? index : ~index;
}

/// <summary>A row of a <see cref="RowSet"/>.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Value">Its value; null for a row that a draft has deleted.</param>
/// <param name="Effect">The effect that a later write of the row cancels, or null.</param>
internal sealed record Row(byte[] Key, byte[]? Value, Effect? Effect = null)
{
    /// <summary>True if one key sorts before another.</summary>
    public static bool IsBefore(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => one.SequenceCompareTo(other) < 0;
}
