using System.Security.Cryptography;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>What a comparison of the records in one partition has found.</summary>
/// <param name="Equal">The number of records that both sides have.</param>
/// <param name="Conflict">An offset at which the sides have different records, or null.</param>
/// <param name="Missing">An offset whose record one side lacks although compaction cannot explain it, or null.</param>
internal readonly record struct RecordComparison(long Equal, long? Conflict, long? Missing)
{
    /// <summary>
    /// Compares offsets, timestamps, keys, values and headers. The sides compact independently, so a record of a
    /// compacted topic may be missing if it is a tombstone, or if a later record has its key.
    /// </summary>
    public static async Task<RecordComparison> RunAsync(
        IAsyncEnumerable<StreamRecord> source, IAsyncEnumerable<StreamRecord> destination, bool isCompacted,
        Action<StreamRecord>? foundEqual = null)
    {
        await using IAsyncEnumerator<StreamRecord> left = source.GetAsyncEnumerator();
        await using IAsyncEnumerator<StreamRecord> right = destination.GetAsyncEnumerator();
        var unmatched = new Dictionary<(bool IsLeft, UInt128 Key), long>();
        (long equal, long? missing) = (0, null);
        (bool hasLeft, bool hasRight) = (await left.MoveNextAsync(), await right.MoveNextAsync());
        while (hasLeft || hasRight)
        {
            int order = !hasRight ? -1 : !hasLeft ? 1 : left.Current.Offset.CompareTo(right.Current.Offset);
            StreamRecord record = order <= 0 ? left.Current : right.Current;
            UInt128? key = isCompacted && record.Key is { } bytes ? Hash(bytes.Span) : null;
            if (order == 0)
            {
                if (!AreEqual(record, right.Current)) { return new(equal, record.Offset, missing); }
                equal++;
                foundEqual?.Invoke(record);
                if (key is not null)
                {
                    unmatched.Remove((true, key.Value));
                    unmatched.Remove((false, key.Value));
                }
            }
            else if (key is null) { missing ??= record.Offset; }
            else if (record.Value is null) { unmatched.Remove((order < 0, key.Value)); }
            else { unmatched[(order < 0, key.Value)] = record.Offset; }

            if (order <= 0) { hasLeft = await left.MoveNextAsync(); }
            if (order >= 0) { hasRight = await right.MoveNextAsync(); }
        }

        return new(equal, null, missing ?? (unmatched.Count > 0 ? unmatched.Values.Min() : null));
    }

    private static UInt128 Hash(ReadOnlySpan<byte> key) => BitConverter.ToUInt128(SHA256.HashData(key));

    private static bool AreEqual(StreamRecord left, StreamRecord right) =>
        left.Time == right.Time && AreEqual(left.Key, right.Key) && AreEqual(left.Value, right.Value)
        && left.Headers.SequenceEqual(right.Headers, static (a, b) => a.Name == b.Name && AreEqual(a.Value, b.Value));

    private static bool AreEqual(ReadOnlyMemory<byte>? left, ReadOnlyMemory<byte>? right) =>
        left.HasValue == right.HasValue && left.GetValueOrDefault().Span.SequenceEqual(right.GetValueOrDefault().Span);
}
