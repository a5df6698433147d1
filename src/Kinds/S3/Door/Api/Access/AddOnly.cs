using Quorate.Core;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Access;

/// <summary>Keeps a user who may only add objects from replacing one.</summary>
internal static class AddOnly
{
    /// <summary>Returns the error for a key that has an object.</summary>
    public static S3Exception Denial() =>
        new(S3Error.AccessDenied, "Access Denied. The object exists, and replacing it needs the right to write.");

    /// <summary>Throws if an upload would replace a null version that a delete marker hides.</summary>
    public static void RequireNoHiddenVersion(IStoreReader view, Bucket? bucket, string key)
    {
        if (bucket is { Versioning: Versioning.Suspended }
            && ObjectQueries.Find(view, bucket, key, null) is { IsMarker: true }
            && ObjectQueries.Find(view, bucket, key, VersionId.Null) is { IsMarker: false })
        {
            throw Denial();
        }
    }

    /// <summary>Makes the index refuse a command if its key has an object, so only one of two uploads wins.</summary>
    public static IndexCommand Restrict(IndexCommand command) => command switch
    {
        PutObject put => put with { Conditions = IfAbsent(put.Conditions) },
        CopyObject copy => copy with { Conditions = IfAbsent(copy.Conditions) },
        CompleteUpload upload => upload with { Conditions = IfAbsent(upload.Conditions) },
        _ => command,
    };

    private static Conditions IfAbsent(Conditions conditions) => conditions with { IfNoneMatch = "*" };
}
