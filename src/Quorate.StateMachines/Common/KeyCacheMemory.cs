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

    /// <summary>Bytes that may still be taken; less than 0 if many machines have taken their first.</summary>
    public long Left => Volatile.Read(ref _left);

    internal UInt128 Secret => secret;

    internal void Take(int count) => Interlocked.Add(ref _left, -count);

    internal bool TryTake(int count)
    {
        for (long left = Left; left >= count; left = Left)
        {
            if (Interlocked.CompareExchange(ref _left, left - count, left) == left) { return true; }
        }

        return false;
    }

    internal void Return(long count) => Interlocked.Add(ref _left, count);
}
