namespace Quorate.Core;

/// <summary>The position from which a restored shard continues.</summary>
/// <param name="Revision">Its revision, if the keyspace type has revisions, as etcd does.</param>
/// <param name="Compacted">The compacted revision, or -1 if the whole history is available.</param>
/// <param name="Clock">The monotonic clock of the dumped shard, to which the records' deadlines refer.</param>
public readonly record struct RestorePoint(long Revision, long Compacted, long Clock);

/// <summary>
/// A state machine's part in restoring a dump (a logical backup of one shard's records) into a shard of a running
/// cluster. Every replica calls these members at the same log position, and they keep their state in the store. They
/// throw <see cref="InvalidDataException"/> for a record that cannot occur in a dump of their keyspace type.
/// </summary>
public interface IRestoreRules
{
    /// <summary>
    /// True if the machine stays open during the restore: it hides the records until <see cref="Complete"/>, rejects
    /// writes, and keeps its clock. Otherwise the replica opens it on an empty store, and applies no commands until the
    /// restore is complete.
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

    /// <summary>
    /// Does a bounded part of the work that needs all records, and writes the derived data. Returns true when done.
    /// </summary>
    /// <param name="point">The position from which the shard continues.</param>
    /// <param name="clock">The clock of this shard.</param>
    /// <param name="store">The store.</param>
    bool BuildDerivedState(in RestorePoint point, long clock, IStoreWriter store) => true;

    /// <summary>Makes the records the machine's state. The replica then opens the machine again.</summary>
    /// <param name="point">The position from which the shard continues.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="store">The store.</param>
    /// <returns>False if the machine kept the current users, because the dump's would disable authentication.</returns>
    bool Complete(in RestorePoint point, ShardId shard, IStoreWriter store) => true;

    /// <summary>
    /// Removes all that was written since <see cref="Begin"/>. It is called only if <see cref="StaysOpen"/> is true.
    /// </summary>
    void Discard(IStoreWriter store)
    {
    }
}
