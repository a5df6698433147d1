using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>The sizes and thresholds of one shard's storage engine, an LSM tree.</summary>
public sealed record EngineOptions
{
    /// <summary>The size at which the memtable is flushed. Default: 16 MiB.</summary>
    public int MemTableBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The number of full memtables awaiting a flush at which writes should be refused. Default: 4.</summary>
    public int MaxWaitingMemTables { get; init; } = 4;

    /// <summary>
    /// The uncompressed size of a block. Default: 4 KiB, as in LevelDB, so that an uncached point read costs little
    /// more than one disk access.
    /// </summary>
    public int BlockBytes { get; init; } = 4 * 1024;

    /// <summary>The size at which a compaction starts its next output file. Default: 16 MiB.</summary>
    public int FileBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// The number of sorted runs in level 0 that triggers a compaction. At four times as many runs, writes should be
    /// refused. Default: 4, as in LevelDB.
    /// </summary>
    public int Level0Files { get; init; } = 4;

    /// <summary>
    /// The target size of the base level, which receives the output of level 0. The levels below it grow by a common
    /// factor of at most ten. Default: 64 MiB.
    /// </summary>
    public long Level1Bytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The first level whose tables are compressed. Default: 2, because the tables of levels 0 and 1 are soon
    /// rewritten. Large values (<see cref="LargeValueBytes"/>) are compressed at every level. The value 7 disables the
    /// compression of both tables and large values.
    /// </summary>
    public int CompressFromLevel { get; init; } = 2;

    /// <summary>
    /// The compaction debt (RocksDB's pending compaction bytes) at which writes should be refused. Default: 4 GiB,
    /// about a minute of disk work.
    /// </summary>
    public long MaxDebtBytes { get; init; } = 4L * 1024 * 1024 * 1024;

    /// <summary>
    /// The minimum size at which a value is stored in a value file (a blob file) instead of a table, if
    /// <see cref="IStateMachine.UsesValueFile"/> is true for its key. Default: 256, because a pointer saves little for
    /// smaller values.
    /// </summary>
    public int BulkBytes { get; init; } = 256;

    /// <summary>
    /// The minimum size at which a value is stored in a value file, if <see cref="IStateMachine.HeadLength"/> is not
    /// null for that value. The table then keeps a pointer and the value's first bytes, called its head. Default: 512,
    /// because smaller values would slow down scans more than they speed up compactions.
    /// </summary>
    public int LargeValueBytes { get; init; } = 512;

    /// <summary>
    /// True if new value files store a hash of each value (once the feature level allows it), so that backups need not
    /// read the values. Default: true.
    /// </summary>
    public bool HashesValues { get; init; } = true;

    /// <summary>Bits of Bloom filter per key. Default: 10, which gives about 1 % false positives.</summary>
    public int BloomBitsPerKey { get; init; } = 10;

    /// <summary>
    /// The size at which the manifest is rewritten as a single edit. Default: 1 MiB, about 250 edits.
    /// </summary>
    public int ManifestBytes { get; init; } = 1024 * 1024;

    /// <summary>True if jobs check the order of every key that they write, as in simulations. Default: false.</summary>
    internal bool ChecksKeyOrder { get; init; }

    /// <summary>Counts the rows that are read. Default: null, so reads are not counted.</summary>
    internal ReadCounter? Counter { get; init; }

    /// <summary>The minimum garbage that justifies a flush or the rewrite of a table. Default: 128 KiB.</summary>
    internal long MinGarbageBytes => Math.Max(256, FileBytes / 128);

    /// <summary>
    /// A compaction of level 0 skips the files of its target level that it would not change. Such a file normally needs
    /// at least this many records. Default: 16,384. A lower number rewrites fewer records around the changed keys, but
    /// needs more files and fsyncs.
    /// </summary>
    internal int MinSkippableRecords { get; init; } = 16 * 1024;

    /// <summary>
    /// If a compaction's inputs point into more value files than this, it rewrites the values of the least referenced
    /// value files into fewer files.
    /// </summary>
    internal int MaxScatteredFiles { get; init; } = 1024;

    /// <summary>True if the table has at least <see cref="MinSkippableRecords"/> records.</summary>
    internal bool IsSkippable(TableFile table) => table.Info.Records >= (ulong)MinSkippableRecords;

    /// <summary>Returns a message for the operator about each invalid option.</summary>
    public IEnumerable<string> Problems()
    {
        if (MemTableBytes < 4096) { yield return $"engine.memTableBytes is {MemTableBytes}; the least is 4096."; }
        if (MaxWaitingMemTables < 1) { yield return $"engine.maxWaitingMemTables is {MaxWaitingMemTables}; the least is 1."; }
        if (BlockBytes is < 64 or > 1024 * 1024) { yield return $"engine.blockBytes is {BlockBytes}; it must be 64 to 1048576."; }
        if (FileBytes < 1024) { yield return $"engine.fileBytes is {FileBytes}; the least is 1024."; }
        if (Level0Files < 1) { yield return $"engine.level0Files is {Level0Files}; the least is 1."; }
        if (Level1Bytes < 1024) { yield return $"engine.level1Bytes is {Level1Bytes}; the least is 1024."; }
        if (CompressFromLevel is < 0 or > TableSet.LevelCount) { yield return $"engine.compressFromLevel is {CompressFromLevel}; it must be 0 to {TableSet.LevelCount}."; }
        if (MaxDebtBytes < Level1Bytes) { yield return $"engine.maxDebtBytes is {MaxDebtBytes}; the least is engine.level1Bytes, {Level1Bytes}."; }
        if (BulkBytes < 1) { yield return $"engine.bulkBytes is {BulkBytes}; the least is 1."; }
        if (LargeValueBytes < 1) { yield return $"engine.largeValueBytes is {LargeValueBytes}; the least is 1."; }
        if (BloomBitsPerKey is < 0 or > 32) { yield return $"engine.bloomBitsPerKey is {BloomBitsPerKey}; it must be 0 to 32."; }
        if (ManifestBytes < 4096) { yield return $"engine.manifestBytes is {ManifestBytes}; the least is 4096."; }
    }
}

/// <summary>The state machine's description of its keys.</summary>
/// <param name="FilterPrefixLength">
/// See <see cref="IStateMachine.FilterPrefixLength"/>. The function may be called on any thread, so it must depend only
/// on the key. The result is clamped to the length of the key.
/// </param>
/// <param name="CreateFilter">
/// See <see cref="IStateMachine.CreateCompactionFilter"/>. The engine calls it with the flushed state when a compaction
/// starts: rows dropped because of later entries would be missing when those entries are replayed after a crash.
/// Garbage collection jobs call it on other threads, so it must depend only on the store that it is given.
/// </param>
/// <param name="SortsNewestFirst">See <see cref="IStateMachine.SortsNewestFirst"/>.</param>
/// <param name="WrittenAt">
/// See <see cref="IStateMachine.WriteSequenceOf"/>; null if keys do not record when they were written. The function may
/// be called on any thread.
/// </param>
/// <param name="IsBulk">
/// See <see cref="IStateMachine.UsesValueFile"/>; null if it is false for all keys. Background jobs call it.
/// </param>
public sealed record EngineKeys(
    FilterPrefixLength FilterPrefixLength, Func<IStoreReader, ICompactionFilter?> CreateFilter, bool SortsNewestFirst = false, KeyTime? WrittenAt = null,
    KeyPredicate? IsBulk = null)
{
    /// <summary>
    /// True if the <see cref="BlockCache"/> protects this engine's blocks from eviction, as long as the protected
    /// blocks fill at most an eighth of the cache. Default: false.
    /// </summary>
    public bool HasCacheReserve { get; init; }

    /// <summary>See <see cref="IStateMachine.HeadLength"/>. Default: null, so no value has a head.</summary>
    public HeadLength? HeadLength { get; init; }
}

/// <summary>
/// Returns how many leading bytes of a large value (its head) stay in the table when the value moves to a value file,
/// or null if the whole value stays in the table.
/// </summary>
public delegate int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

/// <summary>Returns the length of the key prefix that goes into Bloom filters.</summary>
public delegate int FilterPrefixLength(ReadOnlySpan<byte> key);

/// <summary>A predicate on keys.</summary>
public delegate bool KeyPredicate(ReadOnlySpan<byte> key);

/// <summary>Returns the logical time at which a key was written, or 0 if the key does not record it.</summary>
public delegate ulong KeyTime(ReadOnlySpan<byte> key);
