namespace Quorate.StateMachines.Common;

/// <summary>What all machines of a node may take together to remember keys (<see cref="KeyCache"/>). For the thread that applies commands.</summary>
/// <param name="bytes">Most bytes. The first few KiB each machine takes in any case.</param>
/// <param name="secret">
/// Key of the hash that tells keys apart. Nobody who writes keys may know it: with it one could look for two that are taken for each other.
/// </param>
public sealed class KeyCacheMemory(long bytes, UInt128 secret)
{
    /// <summary>Bytes that may still be taken; less than 0 if many machines have taken their first.</summary>
    public long Left { get; private set; } = bytes;

    internal UInt128 Secret => secret;

    internal void Take(int count) => Left -= count;

    internal void Return(long count) => Left += count;
}
