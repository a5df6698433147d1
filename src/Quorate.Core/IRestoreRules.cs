namespace Quorate.Core;

/// <summary>The position from which a restored shard continues.</summary>
/// <param name="Revision">The shard's revision, if the keyspace type has revisions, as etcd does.</param>
/// <param name="Compacted">The compacted revision, or -1 if the whole history is available.</param>
/// <param name="Clock">The monotonic clock of the dumped shard, to which the records' deadlines refer.</param>
public readonly record struct RestorePoint(long Revision, long Compacted, long Clock);

/// <summary>
/// The operations that a state machine provides for restoring a dump (a logical backup of one shard's records) into a
/// shard of a running cluster. Every replica calls these methods at the same log position, and the methods keep their
/// state in the store. They throw <see cref="InvalidDataException"/> for a record that cannot occur in a dump of the
/// keyspace type.
/// </summary>
public interface IRestoreRules
{
    /// <summary>
    /// True if the machine stays open during the restore. The machine then hides the restored records until
    /// <see cref="Complete"/> is called, rejects writes, and keeps its clock. If false, the replica opens the machine
    /// on an empty store, and applies no commands until the restore is complete.
    /// </summary>
    bool StaysOpen => false;

    /// <summary>True if the store holds nothing that a client has written.</summary>
    bool IsUnused(IStoreReader store);

    /// <summary>Prepares an unused store for the restore.</summary>
    void Begin(IStoreWriter store)
    {
    }

    /// <summary>Adds one record of a dump.</summary>
    void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IStoreWriter store);

    /// <summary>
    /// Builds a bounded portion of the derived data, which can be computed only after all records have been added.
    /// Returns true when the derived data is complete.
    /// </summary>
    /// <param name="point">The position from which the shard continues.</param>
    /// <param name="clock">The clock of this shard.</param>
    /// <param name="store">The store.</param>
    bool BuildDerivedState(in RestorePoint point, long clock, IStoreWriter store) => true;

    /// <summary>Makes the restored records the machine's state. The replica then opens the machine again.</summary>
    /// <param name="point">The position from which the shard continues.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="store">The store.</param>
    /// <returns>
    /// False if the machine kept the current users, because restoring the users of the dump would disable
    /// authentication.
    /// </returns>
    bool Complete(in RestorePoint point, ShardId shard, IStoreWriter store) => true;

    /// <summary>
    /// Removes all data that was written since <see cref="Begin"/>. This method is called only if
    /// <see cref="StaysOpen"/> is true.
    /// </summary>
    void Discard(IStoreWriter store)
    {
    }
}
