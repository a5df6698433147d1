namespace Quorate.Redis.Machine;

/// <summary>
/// Remembers the estimates of a few dense HyperLogLog values, in at most 50 kB. It compares all bytes of a value, so
/// no reply depends on it.
/// </summary>
internal sealed class RecentEstimates
{
    private readonly (byte[]? Value, long Count)[] _known = new (byte[]?, long)[4];
    private int _next;

    /// <summary>Returns the estimate of a dense value.</summary>
    public long Of(ReadOnlySpan<byte> value)
    {
        foreach ((byte[]? known, long estimate) in _known)
        {
            if (value.SequenceEqual(known)) { return estimate; }
        }

        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        _ = HyperLogLog.TryMerge(value, registers); // Only a sparse value can be corrupt.
        long count = HyperLogLog.Count(registers);
        byte[] copy = _known[_next].Value ?? new byte[value.Length];
        value.CopyTo(copy);
        _known[_next] = (copy, count);
        _next = (_next + 1) % _known.Length;
        return count;
    }
}
