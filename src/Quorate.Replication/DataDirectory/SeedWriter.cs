using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Writes the records of a restored shard, and tracks the highest feature level that they need.</summary>
internal sealed class SeedWriter(IStoreWriter store, ShardSeed seed) : IStoreWriter
{
    // Members are restored at different times, so a new HistoryEpoch (a fresh range of identifiers) takes its start
    // time from the first log entry. The feature level prevents older releases from opening the shard, because they
    // would apply that entry without beginning the epoch.
    private int _level = seed.BeginsEpoch ? FeatureLevel.HistoryEpochs : FeatureLevel.First;

    /// <summary>Stores the required feature level. Call this method after all records are written.</summary>
    public void PutLevel()
    {
        if (_level == FeatureLevel.First) { return; }
        var record = new ByteWriter(8);
        record.VarUInt((ulong)_level);
        store.Put(HostRecords.LevelKey, record.Written);
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (seed.LevelOf is { } levelOf) { _level = Math.Max(_level, FeatureLevel.FloorOf(levelOf(key, value))); }
        store.Put(key, value);
    }

    public void Delete(ReadOnlySpan<byte> key) => store.Delete(key);

    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.DeleteRange(lower, upper);

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => store.TryGet(key, out value);

    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        store.TryGetFirst(prefix, from, out key, out value);

    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);
}
