#pragma warning disable RS0030 // Machines on several threads share one counter, which decides no result.
namespace Quorate.StateMachines.Common;

/// <summary>The memory that all machines of a node may use for their <see cref="KeyCache"/>. Thread-safe.</summary>
/// <param name="bytes">Most bytes. The first few KiB each machine takes in any case.</param>
/// <param name="secret">
/// Key of the hash that tells keys apart. Nobody who writes keys may know it: with it one could look for two that are taken for each other.
/// </param>
public sealed class KeyCacheMemory(long bytes, UInt128 secret)
{
    private long _left = bytes;
    private KeyCacheMemory? _whole;
    private long _reserve;

    /// <summary>Bytes that may still be taken; less than 0 if many machines have taken their first.</summary>
    public long Left => Volatile.Read(ref Counter) - _reserve;

    internal UInt128 Secret => secret;

    private ref long Counter => ref (_whole ?? this)._left;

    /// <summary>Returns the same memory for machines that must leave so many bytes of it to the others.</summary>
    public KeyCacheMemory Leaving(long reserve) => new(0, secret) { _whole = _whole ?? this, _reserve = reserve };

    internal void Take(int count) => Interlocked.Add(ref Counter, -count);

    internal bool TryTake(int count)
    {
        for (long left = Left; left >= count; left = Left)
        {
            long seen = left + _reserve;
            if (Interlocked.CompareExchange(ref Counter, seen - count, seen) == seen) { return true; }
        }

        return false;
    }

    internal void Return(long count) => Interlocked.Add(ref Counter, count);
}
