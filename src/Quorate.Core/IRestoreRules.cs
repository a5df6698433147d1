namespace Quorate.Core;

/// <summary>Where a restored shard continues.</summary>
/// <param name="Revision">Its revision, if its kind has revisions.</param>
/// <param name="Compacted">The revision before which it has no history; -1 if it has all.</param>
/// <param name="Clock">The clock of the shard that was dumped, by which the records have their deadlines.</param>
public readonly record struct RestorePoint(long Revision, long Compacted, long Clock);

/// <summary>
/// A state machine's part in filling a shard of a running cluster from a dump. Every replica calls these members at
/// the same place of the log, and they keep their state in the store. They throw <see cref="InvalidDataException"/> for
/// records that no dump of their kind has.
/// </summary>
public interface IRestoreRules
{
    /// <summary>
    /// True if the machine stays open meanwhile: it hides the records until <see cref="Complete"/>, refuses writes, and
    /// keeps its clock. Otherwise the host shows it an empty store and gives it no commands until then.
    /// </summary>
    bool StaysOpen => false;

    /// <summary>True if the store holds nothing that a client has written.</summary>
    bool IsUnused(IStoreReader store);

    /// <summary>Prepares an unused store.</summary>
    void Begin(IStoreWriter store)
    {
    }

    /// <summary>Adds one record of a dump.</summary>
    void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IStoreWriter store);

    /// <summary>Writes a bounded part of what follows from all records together. Returns true when done.</summary>
    /// <param name="point">Where the shard continues.</param>
    /// <param name="clock">The clock of this shard.</param>
    /// <param name="store">The store.</param>
    bool Derive(in RestorePoint point, long clock, IStoreWriter store) => true;

    /// <summary>Makes the records the machine's state. The host then opens the machine again.</summary>
    /// <param name="point">Where the shard continues.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="store">The store.</param>
    /// <returns>False if it has kept the present users, because those of the dump would require no login.</returns>
    bool Complete(in RestorePoint point, ShardId shard, IStoreWriter store) => true;

    /// <summary>Removes all that was written since <see cref="Begin"/>. Only if <see cref="StaysOpen"/>.</summary>
    void Discard(IStoreWriter store)
    {
    }
}
