using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>The operations on the tags of objects and buckets.</summary>
internal static class Tagging
{
    /// <summary>Serves GetObjectTagging.</summary>
    public static ValueTask GetObjectAsync(ApiCall call)
    {
        call.RefuseMarker();
        ObjectVersion version;
        try
        {
            version = call.FindObject();
        }
        catch (S3Exception e) when (e.Error == S3Error.NoSuchKey)
        {
            e.With("Key", $"{call.Bucket.Name}/{call.Key}"); // Amazon names the bucket only in this operation.
            throw;
        }

        ObjectHeaders.WriteVersion(call.Response, ObjectHeaders.IdOf(call.Bucket, version));
        return call.SendAsync(TagSets.ToXml(version.Tags));
    }

    /// <summary>Serves PutObjectTagging. A policy can ask about the new tags, so the check follows the body.</summary>
    public static async ValueTask PutObjectAsync(ApiCall call)
    {
        call.RefuseMarker();
        call.NewTags = TagSets.FromXml(await call.ReadXmlAsync("Tagging").ConfigureAwait(false), TagSets.MaxOfObject);
        if (call.Access.ReadsTags) { await call.RenewAsync().ConfigureAwait(false); }
        await call.CommitAndSendAsync(200, () =>
        {
            call.Require(S3Action.PutObjectTagging);
            return new SetTags(call.Bucket.Ref, call.Key, call.Version, call.NewTags);
        }).ConfigureAwait(false);
    }

    /// <summary>Serves DeleteObjectTagging.</summary>
    public static ValueTask DeleteObjectAsync(ApiCall call)
    {
        call.RefuseMarker();
        return call.CommitAndSendAsync(204, () => new SetTags(call.Bucket.Ref, call.Key, call.Version, []));
    }

    /// <summary>Serves GetBucketTagging. The stored document is the response.</summary>
    public static ValueTask GetBucketAsync(ApiCall call) =>
        call.Response.SendAsync(200, call.Document(BucketDocument.Tags, S3Error.NoSuchTagSet), "application/xml");

    /// <summary>Serves PutBucketTagging.</summary>
    public static async ValueTask PutBucketAsync(ApiCall call)
    {
        XmlInput document = await call.ReadXmlAsync("Tagging").ConfigureAwait(false);
        var tags = TagSets.FromXml(document, TagSets.MaxOfBucket);
        ReadOnlyMemory<byte> bytes = tags.IsEmpty ? default : TagSets.ToXml(tags).Finish();
        await call.CommitAndSendAsync(204, () => new SetDocument(call.Bucket.Ref, BucketDocument.Tags, bytes))
            .ConfigureAwait(false);
    }

    /// <summary>Serves DeleteBucketTagging.</summary>
    public static ValueTask DeleteBucketAsync(ApiCall call) => call.SetDocumentAsync(BucketDocument.Tags, default);
}
