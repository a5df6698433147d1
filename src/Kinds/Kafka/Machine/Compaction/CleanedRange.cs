namespace Quorate.Kafka.Machine.Compaction;

/// <summary>Consecutive batches that a pass has cleaned. A range begins where the one before it ends.</summary>
/// <param name="End">The offset after its last batch.</param>
/// <param name="Keys">32 bits of the hash of each key that is left; null if the keys are not known.</param>
/// <param name="HasTombstones">Whether tombstones or abort markers are left.</param>
internal readonly record struct CleanedRange(long End, uint[]? Keys, bool HasTombstones);
