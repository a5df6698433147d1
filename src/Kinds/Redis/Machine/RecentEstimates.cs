namespace Quorate.Redis.Machine;

/// <summary>
/// Remembers the estimates of some dense HyperLogLog values, in at most 400 kB for the whole process. It compares all
/// bytes of a value, so no reply depends on it. Thread-safe.
/// </summary>
internal static class RecentEstimates
{
    private const int HashedBytes = 64;

    private static readonly Estimate?[] Known = new Estimate?[32];

    /// <summary>Returns the estimate of a dense value.</summary>
    public static long Of(ReadOnlySpan<byte> value)
    {
        ref Estimate? place = ref Known[MurmurHash.Compute(value[^HashedBytes..], 0) % (ulong)Known.Length];
        if (Volatile.Read(ref place) is { } known && value.SequenceEqual(known.Value)) { return known.Count; }
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        _ = HyperLogLog.TryMerge(value, registers); // Only a sparse value can be corrupt.
        long count = HyperLogLog.Count(registers);
        Volatile.Write(ref place, new(value.ToArray(), count));
        return count;
    }

    private sealed record Estimate(byte[] Value, long Count);
}
