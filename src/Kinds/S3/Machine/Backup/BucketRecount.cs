using Quorate.Core;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Machine.Backup;

/// <summary>Counts the buckets of a dump that lacks damaged rows. A count that is too high prevents deletion.</summary>
internal static class BucketRecount
{
    /// <inheritdoc cref="StateMachines.DumpContent.Recount"/>
    public static IEnumerable<(byte[] Row, byte[] Value)> Of(IStoreReader store, Func<byte[], bool> isLeftOut)
    {
        foreach (Bucket bucket in Read(IndexRows.Bucket(""), BucketOf))
        {
            BucketUsage usage = RowsOf(bucket, RowKind.Current, static (_, value) => Version(value, objects: 1))
                .Concat(RowsOf(bucket, RowKind.Version, static (_, value) => Version(value, objects: 0)))
                .Concat(RowsOf(bucket, RowKind.Upload, static (_, _) => new(0, 0, 0, Uploads: 1)))
                .Aggregate(default(BucketUsage), static (sum, one) => sum.Plus(one));
            var counts = new ByteWriter();
            usage.Write(counts);
            yield return (IndexRows.Usage(bucket), counts.ToArray());
        }

        IEnumerable<BucketUsage> RowsOf(
            Bucket bucket, RowKind kind, Func<byte[], ReadOnlySpan<byte>, BucketUsage> count) =>
            Read(IndexRows.Keyed(bucket, kind, ""), count);

        IEnumerable<T> Read<T>(byte[] prefix, Func<byte[], ReadOnlySpan<byte>, T> read)
        {
            using ICursor rows = store.OpenPrefix(prefix);
            for (bool has = rows.SeekFirst(); has; has = rows.Next())
            {
                byte[] row = rows.Key.ToArray();
                if (!isLeftOut(row)) { yield return read(row, rows.Value); }
            }
        }
    }

    private static Bucket BucketOf(byte[] row, ReadOnlySpan<byte> value) => Bucket.Read(IndexRows.NameIn(row), value);

    private static BucketUsage Version(ReadOnlySpan<byte> value, int objects) =>
        new(objects, Versions: 1, ObjectVersion.Read("", value, isBrief: true).Size, Uploads: 0);
}
