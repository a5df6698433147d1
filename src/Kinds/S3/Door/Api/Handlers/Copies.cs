using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>CopyObject and UploadPartCopy.</summary>
internal static class Copies
{
    // S3 gives a copy of a multipart object the ETag of a single part. That is worth rewriting a small object.
    private const int MaxRewrittenParts = 12;

    /// <summary>Serves CopyObject.</summary>
    public static async ValueTask ObjectAsync(ApiCall call)
    {
        if (call.Request.Header(ByteRange.CopyHeader) is not null)
        {
            throw ApiErrors.InvalidArgument($"Only UploadPartCopy accepts {ByteRange.CopyHeader}.");
        }

        Source source = FindSource(call);
        ChecksumAlgorithm? chosen = StoredChecksums.Chosen(call);
        bool isInBucket = source.Name.Bucket == call.Bucket.Name;
        if (!CopySource.ReplacesHeaders(call.Request) && isInBucket && source.Name.Key == call.Key
            && source.Name.Version is null && chosen is null && !ObjectSettings.OwnHeaders.Any(HasHeader)
            && call.Request.Header(BucketEncryption.Header) != BucketEncryption.Algorithm
            && !call.Bucket.Has(BucketDocument.Encryption))
        {
            throw ApiErrors.InvalidRequest(
                "This copy request is illegal because it is trying to copy an object to itself without changing the "
                + "object's metadata, storage class, website redirect location or encryption attributes.");
        }

        bool isRewritten = source.Version.PartCount > 0
            && source.Version.Size <= MaxRewrittenParts * call.Exchange.Keyspace.Limits.MinPartBytes;
        IndexReply reply = isInBucket && chosen is null && !isRewritten && MayShare(call)
            ? await ShareAsync(call, source).ConfigureAwait(false)
            : await StreamAsync(call, source, chosen ?? source.Version.Checksum.Algorithm).ConfigureAwait(false);
        ObjectWrites.Describe(call, reply, source.GivesTags ? source.Version.Tags : call.NewTags);
        if (reply.Version is { IsNull: true }) { ObjectHeaders.WriteVersion(call.Response, reply.Version); }
        XmlOutput result = Result(call, "CopyObjectResult", reply);
        await call.SendAsync(result.Add("ChecksumType", StoredChecksums.TypeOf(reply.Checksum))).ConfigureAwait(false);

        bool HasHeader(string name) => call.Request.Header(name) is not null;
    }

    /// <summary>Serves UploadPartCopy.</summary>
    public static async ValueTask PartAsync(ApiCall call)
    {
        (int number, Upload upload, Source source) = (Uploads.PartNumber(call), Uploads.Find(call), FindSource(call));
        CheckConditions(call, source);
        var range = ByteRange.OfCopy(call.Request.Header(ByteRange.CopyHeader), source.Version.Size);
        using var copy = new StreamedCopy(call.Exchange, upload.Algorithm);
        NewBody body = await copy.RunAsync(source.Version, range, call.Bucket).ConfigureAwait(false);
        IndexReply reply = await call.CommitAsync(
            () => new PutPart(call.Bucket.Ref, call.Key, upload.Id, number, body), body.Stored).ConfigureAwait(false);
        if (upload.Algorithm == ChecksumAlgorithm.None) { reply = reply with { Checksum = default }; }
        await call.SendAsync(Result(call, "CopyPartResult", reply with { SourceVersion = source.Id }))
            .ConfigureAwait(false);
    }

    // The index copies the version that is current at the commit, whose tags the policy has not seen.
    private static bool MayShare(ApiCall call) => !call.Access.ReadsTags
        && (call.Access.Rules.Policy is not { ReadsNewTags: true } || CopySource.ReplacesTags(call.Request));

    private static async ValueTask<IndexReply> ShareAsync(ApiCall call, Source source)
    {
        try
        {
            return await call.CommitAsync(() => Share(call)).ConfigureAwait(false);
        }
        catch (S3Exception e) when (e.Error == S3Error.PreconditionFailed)
        {
            CheckConditions(call, source); // The index does not say whether the source or the target has failed.
            throw;
        }
    }

    // Each attempt has a view of its own, by which it authorizes the source.
    private static CopyObject Share(ApiCall call)
    {
        if (!MayShare(call)) { throw ApiErrors.Of(IndexStatus.AccessChanged); }
        Source source = FindSource(call);
        ObjectSettings settings = ObjectHeaders.Read(call);
        ObjectHeaders.Permitted(call, source.GivesTags ? settings with { Tags = source.Version.Tags } : settings);
        return new(call.Bucket.Ref, call.Key, source.Name.Key, source.Name.Version)
        {
            Settings = settings,
            ReplacesHeaders = CopySource.ReplacesHeaders(call.Request),
            ReplacesTags = !source.GivesTags || !call.Allows(S3Action.PutObjectTagging),
            Conditions = ConditionHeaders.OfWrite(call.Request),
            SourceConditions = ConditionHeaders.OfSource(call.Exchange),
        };
    }

    private static async ValueTask<IndexReply> StreamAsync(ApiCall call, Source source, ChecksumAlgorithm algorithm)
    {
        CheckConditions(call, source);
        ObjectSettings settings = ObjectHeaders.Read(call);
        bool keepsHeaders = !CopySource.ReplacesHeaders(call.Request);
        if (keepsHeaders) { settings = settings with { Headers = settings.HeadersOfCopy(source.Version) }; }
        if (source.GivesTags) { settings = settings with { Tags = source.Version.Tags }; }
        ObjectHeaders.Permitted(call, settings);
        Conditions conditions = ConditionHeaders.OfWrite(call.Request);
        using var copy = new StreamedCopy(call.Exchange, algorithm);
        var whole = new ByteRange(0, source.Version.Size);
        NewBody body = await copy.RunAsync(source.Version, whole, call.Bucket).ConfigureAwait(false);
        IndexReply reply = await call.CommitAsync(
            () => new PutObject(call.Bucket.Ref, call.Key, body, ObjectHeaders.Permitted(call, settings), conditions),
            body.Stored).ConfigureAwait(false);
        return reply with { SourceVersion = source.Id };
    }

    private static Source FindSource(ApiCall call)
    {
        CopySource name = CopySource.Of(call.Request)!;
        BucketAccess access = call.AccessTo(name.Bucket);
        AccessTarget target = access.TargetOf(call.View, name.Key, name.Version);
        access.Require(S3Action.GetObject, target);
        Bucket bucket = access.RequireBucket();
        Owners.Check(bucket, call.Request.Header("x-amz-source-expected-bucket-owner"));
        ObjectVersion? found = ObjectQueries.Find(call.View, bucket, name.Key, name.Version);
        if (found is not { IsMarker: false })
        {
            if (found is null || name.Version is null) { access.RequireSightOfAbsence(name.Key); }
            throw name.Version is not { } version ? new S3Exception(S3Error.NoSuchKey).With("Key", name.Key)
                : found is null
                    ? new S3Exception(S3Error.NoSuchVersion).With("Key", name.Key).With("VersionId", $"{version}")
                : ApiErrors.InvalidRequest(
                    "The source of a copy request may not specifically refer to a delete marker by version id.");
        }

        Restores.RequireReadable(call, found, "Operation is not valid for the source object's storage class");
        bool wantsTags = call.Request.Query("uploadId") is null && !CopySource.ReplacesTags(call.Request);
        bool givesTags = wantsTags && access.Allows(S3Action.GetObjectTagging, target);
        return wantsTags && !givesTags && !found.Tags.IsEmpty
            ? throw ApiErrors.Denied(S3Action.GetObjectTagging)
            : new(name, found, ObjectHeaders.IdOf(bucket, found), givesTags);
    }

    private static void CheckConditions(ApiCall call, Source source)
    {
        Conditions conditions = ConditionHeaders.OfSource(call.Exchange);
        if (!conditions.AreMetBy(source.Version))
        {
            throw ConditionHeaders.Failure(conditions, source.Version, CopySource.Header + "-");
        }
    }

    private static XmlOutput Result(ApiCall call, string root, IndexReply reply)
    {
        VersionId? source = reply.SourceVersion is { IsNull: false } id ? id : null;
        ObjectHeaders.WriteVersion(call.Response, source, "x-amz-copy-source-version-id");
        return new XmlOutput(root).AddSeconds("LastModified", reply.Time.Wall)
            .Add("ETag", ObjectHeaders.Quoted(reply.ETag)).AddChecksum(reply.Checksum);
    }

    private sealed record Source(CopySource Name, ObjectVersion Version, VersionId? Id, bool GivesTags);
}
