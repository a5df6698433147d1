using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// The initial state of a replica of the new shard (the child) of a split: hard links to the parent's files, and a few
/// records. The parent no longer writes to the hash slots that moved. This object is created on the event loop, and a
/// background job writes the files. See Splits.md.
/// </summary>
/// <param name="split">The parent's decision.</param>
/// <param name="checkpoint">The parent's files, as of the split's entry or a later entry.</param>
/// <param name="view">A view of the parent, from which the records that belong to no slot are copied.</param>
/// <param name="level">The highest feature level that the parent has applied.</param>
internal sealed class SplitChildState(ShardSplit split, EngineCheckpoint checkpoint, IReadView view, int level)
    : IDisposable
{
    private static byte[] SavedEpochKey => [.. HostRecords.SplitKey, .. HistoryEpoch.Key];

    /// <summary>
    /// Saves the parent's <see cref="HistoryEpoch"/> (which keeps ids unique after entries were lost) before a recovery
    /// begins a new epoch, so that all replicas of the child start with the same epoch whenever they are created. An
    /// empty record stands for the first epoch.
    /// </summary>
    public static void SaveEpoch(IStoreWriter store)
    {
        if (store.TryGet(SavedEpochKey, out _)) { return; }
        byte[] record = store.TryGet(HistoryEpoch.Key, out ReadOnlySpan<byte> value) ? value.ToArray() : [];
        store.Put(SavedEpochKey, record);
    }

    /// <summary>
    /// Durably creates an engine at the position of the split's entry, even if the parent has applied later entries.
    /// The engine is used only once the shard has a descriptor.
    /// </summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="config">The node's configuration.</param>
    /// <param name="descriptor">The new shard, with its initial voters.</param>
    /// <exception cref="CorruptFileException">The parent's files are corrupt.</exception>
    public void Write(IFileSystem disk, NodeConfig config, ShardDescriptor descriptor)
    {
        IStateMachine machine = config.Machines(descriptor.Shard, descriptor.Machine)!;
        var splitter = (ISplitMachine)machine;
        string shardDirectory = ReplicaStore.DirectoryOf(descriptor.Shard);

        // Deletes everything that a failed earlier attempt left, because that attempt's descriptor must not outlive its
        // files.
        ReplicaStore.DeleteShard(disk, descriptor.Shard);
        string directory = ReplicaStore.Generation(shardDirectory, 1);
        checkpoint.LinkTo(directory, splitter.SlotStartKey(split.FirstSlot).Span,
            splitter.SlotStartKey(SlotRange.Count).Span, split.Position);
        using StorageEngine engine = StorageEngine.Open(disk, directory, config.Engine, DataDirectorySeed.EngineKeysOf(machine));
        DataDirectorySeed.PutMembership(engine, descriptor.Voters);
        engine.Put(HostRecords.AppliedKey(split.Position.Index, stackalloc byte[16]), AppliedRecord.EncodeEmpty(split.Clock, split.Stamp));
        var levelRecord = new ByteWriter(16);
        levelRecord.VarUInt((ulong)level);
        engine.Put(HostRecords.LevelKey, levelRecord.Written);
        RestoreState.Read(view)?.Write(engine);
        if (HistoryEpoch.Read(view) is { IsFirst: false } epoch) { epoch.Write(engine); }
        using (ICursor rows = view.OpenCursor(HostRecords.SplitKey, HostRecords.SplitUpper))
        {
            for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
            {
                if (rows.Key.Length > HostRecords.SplitKey.Length) { engine.Put(rows.Key[HostRecords.SplitKey.Length..], rows.Value); }
            }
        }

        if (view.TryGet(SavedEpochKey, out ReadOnlySpan<byte> savedEpoch) && savedEpoch.IsEmpty)
        {
            engine.Delete(HistoryEpoch.Key);
        }

        DataDirectorySeed.Flush(engine, split.Position, runsCompactions: false);
        Invariant.Holds(engine.Flushed == split.Position && engine.UnflushedBytes == 0, $"{descriptor.Shard} begins at {engine.Flushed}, split at {split.Position}");
    }

    /// <summary>Releases the parent's files. It must be called on the loop.</summary>
    public void Dispose()
    {
        view.Dispose();
        checkpoint.Dispose();
    }
}
