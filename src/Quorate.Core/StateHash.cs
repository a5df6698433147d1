using System.Buffers.Binary;
using System.Numerics;

namespace Quorate.Core;

/// <summary>
/// Hashes a state in steps, so that hashing a large state does not block other work. Each instance computes one hash.
/// </summary>
public interface IStateHasher
{
    /// <summary>
    /// The version of the hash; see <see cref="StateCheck.Format"/>. The version must change whenever the input or the
    /// algorithm changes, so that hashes from incompatible builds are not compared.
    /// </summary>
    int Format { get; }

    /// <summary>The hash, which is valid once <see cref="Step"/> has returned true.</summary>
    ulong Value { get; }

    /// <summary>Hashes the next portion of the state. Successive steps may run on different threads.</summary>
    /// <param name="store">The state, which must be the same for every step.</param>
    /// <param name="bytes">The approximate number of bytes to read.</param>
    /// <returns>True if the hash is complete.</returns>
    bool Step(IStoreReader store, long bytes);
}

/// <summary>
/// The hash of a sequence of records. Members compare these hashes, so the algorithm must never change.
/// </summary>
public struct StateHash
{
    /// <summary>The hash of everything added so far.</summary>
    public ulong Value { get; private set; }

    /// <summary>Hashes a machine's whole state in one step.</summary>
    public static ulong Of(IStateMachine machine, IStoreReader store)
    {
        IStateHasher hasher = machine.NewHasher();
        bool isDone = hasher.Step(store, long.MaxValue);
        Invariant.Holds(isDone, $"a step without an end has ended");
        return hasher.Value;
    }

    /// <summary>Adds bytes and their length.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        Add((ulong)bytes.Length);
        for (; bytes.Length >= 8; bytes = bytes[8..]) { Add(BinaryPrimitives.ReadUInt64LittleEndian(bytes)); }
        ulong tail = 0;
        foreach (byte b in bytes) { tail = (tail << 8) | b; }
        Add(tail);
    }

    /// <summary>
    /// Adds a number: one round of a multiply-and-rotate hash. The odd constant is 2^64 divided by the golden ratio.
    /// </summary>
    public void Add(ulong word) =>
        Value = unchecked(BitOperations.RotateLeft((Value ^ word) * 0x9E3779B97F4A7C15, 29) + 0x2545F4914F6CDD1D);
}

/// <summary>
/// Hashes a machine's records, except those that a compaction may drop. The hash therefore does not depend on which
/// compactions have run.
/// </summary>
/// <param name="newFilter">
/// Creates the compaction filter; see <see cref="IStateMachine.CreateCompactionFilter"/>.
/// </param>
public sealed class RecordHasher(Func<IStoreReader, ICompactionFilter?> newFilter) : IStateHasher
{
    private ICompactionFilter? _filter;
    private StateHash _hash;

    // The first key of the next step. Keys that begin with byte 0 belong to the replica, not to the state machine.
    private byte[] _resumeKey = [1];
    private bool _hasBegun;

    /// <inheritdoc/>
    public int Format => 1;

    /// <inheritdoc/>
    public ulong Value => _hash.Value;

    /// <inheritdoc/>
    public bool Step(IStoreReader store, long bytes)
    {
        if (!_hasBegun) { (_hasBegun, _filter) = (true, newFilter(store)); }
        using ICursor records = store.OpenCursor(_resumeKey, default);
        for (bool isValid = records.SeekFirst(); isValid; isValid = records.Next())
        {
            if (bytes <= 0)
            {
                _resumeKey = records.Key.ToArray();
                return false;
            }

            bytes -= records.Key.Length + records.Value.Length + 1;
            if (_filter?.Keep(records.Key, records.Value, isBottommost: true) == false) { continue; }
            _hash.Add(records.Key);
            _hash.Add(records.Value);
        }

        return true;
    }
}
