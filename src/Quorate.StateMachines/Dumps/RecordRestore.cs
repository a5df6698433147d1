using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines;

/// <summary>Fills a running shard with the unchanged records of a <see cref="RecordDumpContent"/>.</summary>
/// <param name="content">Checks the records.</param>
/// <param name="isHousekeeping">True for a row that servers write to a keyspace that no client has used.</param>
/// <param name="complete">Adapts the records to the new shard.</param>
internal sealed class RecordRestore(
    DumpContent content, Func<ReadOnlySpan<byte>, ReadOnlySpan<byte>, bool> isHousekeeping,
    Action<IStoreWriter> complete) : IRestoreRules
{
    /// <inheritdoc/>
    public bool IsUnused(IStoreReader store)
    {
        using ICursor rows = store.OpenCursor([1], default);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            // A keyspace that requires a login by itself has a user too.
            bool isCommon = CommonState.IsOfCluster(rows.Key) || AuthStore.IsSetting(rows.Key);
            if (!isCommon && !isHousekeeping(rows.Key, rows.Value)) { return false; }
        }

        return true;
    }

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IStoreWriter store)
    {
        if (!content.IsWellFormed(key, value)) { throw new InvalidDataException("A record is malformed."); }
        store.Put(key, value);
    }

    /// <inheritdoc/>
    public bool Complete(in RestorePoint point, ShardId shard, IStoreWriter store)
    {
        complete(store);
        return true;
    }
}
