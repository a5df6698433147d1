using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Reads buckets.</summary>
public static class BucketQueries
{
    /// <summary>Returns a bucket, or null.</summary>
    public static Bucket? Find(IStoreReader view, string name) =>
        view.TryGet(IndexRows.Bucket(name), out ReadOnlySpan<byte> value) ? Bucket.Read(name, value) : null;

    /// <summary>Returns all buckets in the order of their names.</summary>
    public static List<Bucket> All(IStoreReader view)
    {
        var buckets = new List<Bucket>();
        using ICursor rows = view.OpenPrefix(IndexRows.Bucket(""));
        for (bool has = rows.SeekFirst(); has; has = rows.Next())
        {
            buckets.Add(Bucket.Read(IndexRows.NameIn(rows.Key), rows.Value));
        }

        return buckets;
    }

    /// <summary>Returns a document of a bucket, or null.</summary>
    public static StoredDocument? Document(IStoreReader view, Bucket bucket, BucketDocument document) =>
        bucket.Has(document) && view.TryGet(IndexRows.Document(bucket, document), out ReadOnlySpan<byte> value)
            ? Fields.Whole(value, StoredDocument.Read)
            : null;

    /// <summary>Returns the counts of a bucket.</summary>
    public static BucketUsage Usage(IStoreReader view, Bucket bucket) =>
        view.TryGet(IndexRows.Usage(bucket), out var value) ? Fields.Whole(value, BucketUsage.Read) : default;
}
