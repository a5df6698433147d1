using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// Records of any number of shards that the log writes together. An event loop fills the batch, and the log's sync
/// thread writes it. A batch can be reused after <see cref="Clear"/>.
/// </summary>
/// <remarks>
/// A batch is atomic: after a crash, either all its records survive or none. Adding a record copies its payload.
/// </remarks>
public sealed class WalBatch
{
    // Clear replaces the buffer if the batch was larger than this size.
    private const int MaxRetainedBytes = 8 * 1024 * 1024;

    // Each record is covered both by its own checksum and by the batch's checksum. For a record below this size,
    // reading the record twice is cheaper than deriving the batch's checksum from the record's checksum.
    private const int MinCrcCombineBytes = 4096;

    private ByteWriter _buffer = new(4096);
    private WalRecord[] _records = new WalRecord[16];
    private int _count;

    /// <summary>Creates an empty batch.</summary>
    public WalBatch() => Clear();

    /// <summary>True if the batch has no records.</summary>
    public bool IsEmpty => _count == 0;

    /// <summary>The encoded size of the records.</summary>
    public int Bytes => _buffer.Length - BatchHeader.Bytes;

    /// <summary>The size of the buffer, which is retained for reuse.</summary>
    public int Capacity => _buffer.Capacity;

    internal ReadOnlySpan<WalRecord> Records => _records.AsSpan(0, _count);

    internal ReadOnlySpan<byte> Body => _buffer.Written[BatchHeader.Bytes..];

    /// <summary>Adds a Raft entry, which replaces the shard's existing entries at and after its index.</summary>
    public void AddEntry(ShardId shard, in LogEntry entry) =>
        Add(new(WalRecordType.Entry, shard, entry.Index, entry.Term, (ulong)entry.Kind, 0), entry.Payload.Span);

    /// <summary>Adds a shard's hard state.</summary>
    public void AddHardState(ShardId shard, in HardState state) =>
        Add(new(WalRecordType.HardState, shard, state.Commit, state.Term, state.Vote.Value, 0));

    /// <summary>
    /// Discards the shard's entries up to this position (log compaction), because its storage engine has flushed their
    /// effects.
    /// </summary>
    public void AddRelease(ShardId shard, LogPosition upTo) =>
        Add(new(WalRecordType.Release, shard, upTo.Index, upTo.Term, 0, 0));

    /// <summary>
    /// Records that a snapshot replaced the shard's state. The record discards all the shard's entries, and the shard's
    /// log continues after the snapshot's position.
    /// </summary>
    public void AddReset(ShardId shard, LogPosition snapshot) =>
        Add(new(WalRecordType.Reset, shard, snapshot.Index, snapshot.Term, 0, 0));

    /// <summary>
    /// Records that the replica was removed, and that its id must never be used on this node again. The record discards
    /// the shard's entries, its hard state and the position up to which its log was compacted.
    /// </summary>
    public void AddTombstone(ShardId shard, ReplicaId replica) =>
        Add(new(WalRecordType.Tombstone, shard, LogIndex.Zero, Term.Zero, replica.Value, 0));

    /// <summary>
    /// Records that the shard was deleted. The record discards the shard's entries, its hard state, its tombstones and
    /// the position up to which its log was compacted. The caller must have recorded durably elsewhere that the shard
    /// must not be created again.
    /// </summary>
    public void AddForget(ShardId shard) => Add(new(WalRecordType.Forget, shard, LogIndex.Zero, Term.Zero, 0, 0));

    /// <summary>Empties the batch for reuse.</summary>
    public void Clear()
    {
        if (_buffer.Length > MaxRetainedBytes) { _buffer = new ByteWriter(4096); }
        _buffer.Clear();
        _buffer.Reserve(BatchHeader.Bytes);
        _count = 0;
    }

    internal void Add(in WalRecord record, ReadOnlySpan<byte> payload = default)
    {
        if (_count == _records.Length) { Array.Resize(ref _records, 2 * _count); }
        _records[_count++] = record.WriteTo(_buffer, payload);
    }

    /// <summary>Appends all records of another batch.</summary>
    internal void AddAll(WalBatch other)
    {
        _buffer.Raw(other._buffer.Written[BatchHeader.Bytes..]);
        if (_records.Length < _count + other._count) { Array.Resize(ref _records, 2 * (_count + other._count)); }
        other.Records.CopyTo(_records.AsSpan(_count));
        _count += other._count;
    }

    /// <summary>Fills in the checksum of each record, and returns the checksum of the batch's whole body.</summary>
    internal uint WriteChecksums()
    {
        int offset = BatchHeader.Bytes;
        int checksummedEnd = offset;
        uint crc = 0;
        foreach (ref readonly WalRecord record in Records)
        {
            Span<byte> bytes = _buffer.Patch(offset, record.Bytes);
            if (bytes.Length < MinCrcCombineBytes) { WalRecord.WriteChecksum(bytes); }
            else
            {
                crc = WalRecord.WriteChecksumAndExtendCrc(
                    Crc32C.Append(crc, _buffer.Written[checksummedEnd..offset]), bytes);
                checksummedEnd = offset + bytes.Length;
            }

            offset += record.Bytes;
        }

        return Crc32C.Append(crc, _buffer.Written[checksummedEnd..]);
    }

    /// <summary>Returns the header, the records and the padding, ready for a single write.</summary>
    internal ReadOnlySpan<byte> Encode(in BatchHeader header, int paddedBytes)
    {
        header.WriteTo(_buffer.Patch(0, BatchHeader.Bytes));
        int length = _buffer.Length;
        _buffer.Reserve(paddedBytes - length).Clear();
        ReadOnlySpan<byte> encoded = _buffer.Written;
        _buffer.Truncate(length);
        return encoded;
    }
}
