using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Reads buckets.</summary>
public static class BucketQueries
{
    /// <summary>Returns a bucket, or null.</summary>
    public static Bucket? Find(IStoreReader view, string name) =>
        view.TryGet(IndexRows.Bucket(name), out ReadOnlySpan<byte> value) ? Bucket.Read(name, value) : null;

    /// <summary>Returns all buckets in the order of their names.</summary>
    public static List<Bucket> All(IStoreReader view) => [.. From(view, "")];

    /// <summary>Returns the buckets from a name on, while the view is open.</summary>
    public static IEnumerable<Bucket> From(IStoreReader view, string name)
    {
        using ICursor rows = view.OpenPrefix(IndexRows.Bucket(""));
        for (bool has = rows.Seek(IndexRows.Bucket(name)); has; has = rows.Next())
        {
            yield return Bucket.Read(IndexRows.NameIn(rows.Key), rows.Value);
        }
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
