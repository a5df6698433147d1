using System.Collections.Immutable;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>Rows in memory. Most drafts only look rows up, so it sorts them only once a cursor needs that.</summary>
/// <param name="seed">Keeps clients from choosing rows with equal hashes.</param>
internal sealed class RowSet(ulong seed)
{
    private static readonly Comparer<Row> ByKey =
        Comparer<Row>.Create(static (one, other) => one.Key.AsSpan().SequenceCompareTo(other.Key));

    private readonly Dictionary<byte[], Row>.AlternateLookup<ReadOnlySpan<byte>> _rows =
        new Dictionary<byte[], Row>(new KeyComparer(seed)).GetAlternateLookup<ReadOnlySpan<byte>>();

    private ImmutableSortedSet<Row>.Builder? _sorted;

    private ImmutableSortedSet<Row>.Builder Sorted =>
        _sorted ??= _rows.Dictionary.Values.ToImmutableSortedSet(ByKey).ToBuilder();

    /// <summary>Returns the row with a key, or null.</summary>
    public Row? Find(ReadOnlySpan<byte> key) => _rows.TryGetValue(key, out Row? row) ? row : null;

    /// <summary>Returns the first row at or after a key, or null.</summary>
    public Row? FirstFrom(ReadOnlySpan<byte> key) => At(CountBefore(key));

    /// <summary>Returns the last row before a key, or null.</summary>
    public Row? LastBefore(ReadOnlySpan<byte> key) => At(CountBefore(key) - 1);

    /// <summary>Adds a row. No other may have its key.</summary>
    public void Add(Row row)
    {
        _rows.Dictionary.Add(row.Key, row);
        _sorted?.Add(row);
    }

    /// <summary>Removes a row.</summary>
    public void Remove(Row row)
    {
        _rows.Dictionary.Remove(row.Key);
        _sorted?.Remove(row);
    }

    private Row? At(int index) => index >= 0 && index < Sorted.Count ? Sorted[index] : null;

    private int CountBefore(ReadOnlySpan<byte> key) =>
        Sorted.IndexOf(new(key.ToArray(), null)) is var index && index >= 0 ? index : ~index;

    private sealed class KeyComparer(ulong seed)
        : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => Equals(x.AsSpan(), y!);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate) => unchecked((int)SipHash.Compute(alternate, seed));

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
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
