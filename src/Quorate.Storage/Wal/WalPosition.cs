namespace Quorate.Storage.Wal;

/// <summary>A byte position in the log. Positions grow in the order of writing, across restarts too.</summary>
/// <param name="Sequence">The segment's number; 0 is before the first segment.</param>
/// <param name="Offset">The byte offset in the segment's file.</param>
public readonly record struct WalPosition(ulong Sequence, uint Offset) : IComparable<WalPosition>
{
    /// <summary>The position before the first segment.</summary>
    public static readonly WalPosition Zero;

    /// <inheritdoc/>
    public int CompareTo(WalPosition other) =>
        Sequence != other.Sequence ? Sequence.CompareTo(other.Sequence) : Offset.CompareTo(other.Offset);

    /// <summary>Compares two positions.</summary>
    public static bool operator <(WalPosition left, WalPosition right) => left.CompareTo(right) < 0;

    /// <summary>Compares two positions.</summary>
    public static bool operator >(WalPosition left, WalPosition right) => left.CompareTo(right) > 0;

    /// <summary>Compares two positions.</summary>
    public static bool operator <=(WalPosition left, WalPosition right) => left.CompareTo(right) <= 0;

    /// <summary>Compares two positions.</summary>
    public static bool operator >=(WalPosition left, WalPosition right) => left.CompareTo(right) >= 0;

    /// <summary>Returns the later of two positions.</summary>
    public static WalPosition Max(WalPosition left, WalPosition right) => left > right ? left : right;

    /// <inheritdoc/>
    public override string ToString() => $"{Sequence}:{Offset}";
}
