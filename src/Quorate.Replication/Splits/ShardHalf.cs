using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// What a replica of a new group begins with: links to the files of the one that was split, in which nobody writes to the slots that were given away, and a few records. Made on the loop; files
/// are written by a job. Splits.md.
/// </summary>
/// <param name="split">What was decided.</param>
/// <param name="files">Of the replica that was split, as of that entry or a later one.</param>
/// <param name="view">The same state, for the rows that are kept beside the slots.</param>
/// <param name="level">The highest feature level of an entry that it has applied.</param>
internal sealed class ShardHalf(ShardSplit split, EngineCheckpoint files, IReadView view, int level) : IDisposable
{
    private static byte[] KeptEpochKey => [.. HostRecords.SplitKey, .. HistoryEpoch.Key];

    /// <summary>
    /// Keeps the epoch for the new shard before a recovery begins another, so that its replicas start alike whenever
    /// they are made. An empty record stands for the first epoch.
    /// </summary>
    public static void KeepEpoch(IStoreWriter store)
    {
        if (store.TryGet(KeptEpochKey, out _)) { return; }
        byte[] record = store.TryGet(HistoryEpoch.Key, out ReadOnlySpan<byte> value) ? value.ToArray() : [];
        store.Put(KeptEpochKey, record);
    }

    /// <summary>Makes an engine of it that stands at the entry of the split, whatever came later. Durable when this returns; it counts only once the shard has a descriptor.</summary>
    /// <param name="disk">The node's.</param>
    /// <param name="config">The node's.</param>
    /// <param name="descriptor">The new shard, with its first voters.</param>
    /// <exception cref="CorruptFileException">The files of the replica that was split are damaged.</exception>
    public void Write(IFileSystem disk, NodeConfig config, ShardDescriptor descriptor)
    {
        IStateMachine machine = config.Machines(descriptor.Shard, descriptor.Machine)!;
        var slots = (ISplitMachine)machine;
        string shard = ReplicaStore.DirectoryOf(descriptor.Shard);
        ReplicaStore.DeleteShard(disk, descriptor.Shard); // Of an attempt that came to nothing. It may have a descriptor: that must not outlive the rest.
        string directory = ReplicaStore.Generation(shard, 1);
        files.LinkTo(directory, slots.RowsOf(split.Slot).Span, slots.RowsOf(SlotRange.Count).Span, split.At);
        using StorageEngine engine = StorageEngine.Open(disk, directory, config.Engine, DataDirectorySeed.KeysOf(machine));
        DataDirectorySeed.PutMembership(engine, descriptor.Voters);
        engine.Put(HostRecords.AppliedKey(split.At.Index, stackalloc byte[16]), AppliedRecord.OfClock(split.Clock, split.Stamp));
        var highest = new ByteWriter(16);
        highest.VarUInt((ulong)level);
        engine.Put(HostRecords.LevelKey, highest.Written);
        RestoreState.Read(view)?.Write(engine);
        if (HistoryEpoch.Read(view) is { IsFirst: false } epoch) { epoch.Write(engine); }
        using (ICursor rows = view.OpenCursor(HostRecords.SplitKey, HostRecords.SplitUpper))
        {
            for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
            {
                if (rows.Key.Length > HostRecords.SplitKey.Length) { engine.Put(rows.Key[HostRecords.SplitKey.Length..], rows.Value); }
            }
        }

        if (view.TryGet(KeptEpochKey, out ReadOnlySpan<byte> kept) && kept.IsEmpty) { engine.Delete(HistoryEpoch.Key); }
        DataDirectorySeed.Flush(engine, split.At, merges: false);
        Invariant.Holds(engine.Flushed == split.At && engine.UnflushedBytes == 0, $"{descriptor.Shard} begins at {engine.Flushed}, split at {split.At}");
    }

    /// <summary>On the loop.</summary>
    public void Dispose()
    {
        view.Dispose();
        files.Dispose();
    }
}
