using System.Collections.Immutable;
using System.Text;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Payloads;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>CompleteMultipartUpload. The index validates the parts, and recognizes a repetition.</summary>
internal static class Completion
{
    private const string SizeHeader = "x-amz-mp-object-size";
    private const int MaxDigestLength = 88; // SHA-512 in base64. The limit keeps the command below 2 MiB.

    /// <summary>Serves CompleteMultipartUpload.</summary>
    public static async ValueTask ServeAsync(ApiCall call)
    {
        (HttpRequest request, UploadId id) = (call.Request, Uploads.IdOf(call));
        Upload? upload = ObjectQueries.FindUpload(call.View, call.Bucket, call.Key, id);
        if (upload is not null) { RequireNoConflict(call, upload); }
        call.Exchange.Body.IgnoreChecksumHeaders();
        var parts = ReadParts(call, await call.TryReadXmlAsync("CompleteMultipartUpload").ConfigureAwait(false));
        long minPartBytes = call.Exchange.Keyspace.Limits.MinPartBytes;
        var command = new CompleteUpload(call.Bucket.Ref, call.Key, id, parts, minPartBytes)
        {
            Conditions = ConditionHeaders.OfWrite(request),
            Checksum = StoredChecksums.Given(call, algorithm => request.Header(algorithm.Header)),
            Size = ApiCall.ParseNumber(request.Header(SizeHeader), SizeHeader),
        };
        if (upload is not null) { CheckChecksums(command, upload, request.Header(StoredChecksums.TypeHeader)); }
        IndexReply reply = await CommitAsync(call, command, upload).ConfigureAwait(false);
        ObjectWrites.Describe(call, reply, call.NewTags);
        await call.SendAsync(new XmlOutput("CompleteMultipartUploadResult")
            .Add("Location", $"{(call.Exchange.IsTls ? "https" : "http")}://{request.Header("host")}{request.RawPath}")
            .Add("Bucket", call.Bucket.Name).Add("Key", Uploads.Echo(call.Key))
            .Add("ETag", ObjectHeaders.Quoted(reply.ETag))
            .AddChecksum(reply.Checksum).Add("ChecksumType", StoredChecksums.TypeOf(reply.Checksum)))
            .ConfigureAwait(false);
    }

    // S3 refuses to replace an object that was written during the upload, even if its ETag matches. Nor does
    // a key count as free if its object was deleted during the upload.
    private static void RequireNoConflict(ApiCall call, Upload upload)
    {
        if (call.Request.Header("if-match") is { } etag
            && ObjectQueries.Current(call.View, call.Bucket, call.Key) is { } current
            && current.Sequence > upload.Id.Value && Conditions.Matches(etag, current.ETag))
        {
            throw new S3Exception(S3Error.ConditionalRequestConflict).With("Condition", "If-Match");
        }

        if (upload.HadObject && call.Request.Header("if-none-match") is not null
            && ObjectQueries.Current(call.View, call.Bucket, call.Key) is null)
        {
            throw new S3Exception(S3Error.ConditionalRequestConflict).With("Condition", "If-None-Match");
        }
    }

    private static ImmutableArray<ListedPart> ReadParts(ApiCall call, XmlInput? document) =>
        document is null ? throw ApiErrors.InvalidRequest("You must specify at least one part")
        : document.All("Part").Count() is > 0 and <= IndexLimits.Parts
            ? [.. document.All("Part").Select(part => ReadPart(call, part))]
            : throw XmlInput.Malformed($"The document must list from 1 to {IndexLimits.Parts} parts.");

    private static ListedPart ReadPart(ApiCall call, XmlInput part)
    {
        long number = part.Number("PartNumber") ?? throw XmlInput.Malformed("The element PartNumber is missing.");
        string etag = part.Required("ETag").Trim().Trim('"');
        ObjectChecksum checksum = StoredChecksums.Given(call, algorithm => part.Value(algorithm.Element));
        return number is >= 1 and <= IndexLimits.Parts && IsShort(etag) && IsShort(checksum.Value)
            ? new((int)number, etag, checksum)
            : throw new S3Exception(S3Error.InvalidPart);

        static bool IsShort(string? digest) => Encoding.UTF8.GetByteCount(digest ?? "") <= MaxDigestLength;
    }

    private static void CheckChecksums(CompleteUpload command, Upload upload, string? type)
    {
        ChecksumAlgorithm algorithm = upload.Algorithm;
        string mode = algorithm == ChecksumAlgorithm.None ? "null" : StoredChecksums.TypeName(upload.IsFullObject);
        if (type is not null && !type.Equals(mode, StringComparison.OrdinalIgnoreCase))
        {
            throw ApiErrors.InvalidRequest($"The upload was created using the {mode} checksum mode. "
                + "The complete request must use the same checksum mode.");
        }

        // Without a type, S3 takes the given checksum for a composite one, if its algorithm has such a form.
        if (upload.IsFullObject && type is null && !command.Checksum.IsNone && algorithm != ChecksumAlgorithm.Crc64Nvme)
        {
            throw PayloadClaims.Mismatch(algorithm.LowerName());
        }

        if (algorithm == ChecksumAlgorithm.None || upload.IsFullObject) { return; }
        foreach ((int number, _, ObjectChecksum checksum) in command.Parts)
        {
            if (checksum.Algorithm == algorithm) { continue; }
            throw checksum.IsNone
                ? ApiErrors.InvalidRequest($"The upload was created using a {algorithm.LowerName()} checksum. The "
                    + $"complete request must include the checksum for each part. It was missing for part {number} "
                    + "in the request.")
                : new S3Exception(S3Error.BadDigest, $"The {checksum.Algorithm.LowerName()} you specified for part "
                    + $"{number} did not match what we received.");
        }
    }

    private static async ValueTask<IndexReply> CommitAsync(ApiCall call, CompleteUpload command, Upload? upload)
    {
        try
        {
            return await call.CommitAsync(() => command with { Bucket = call.Bucket.Ref }).ConfigureAwait(false);
        }
        catch (S3Exception e) when (e.Error == S3Error.BadDigest && upload is { Algorithm: not ChecksumAlgorithm.None })
        {
            throw PayloadClaims.Mismatch(upload.Algorithm.LowerName());
        }
        catch (S3Exception e) when (
            e.Error == S3Error.InvalidPart || e.Error == S3Error.EntityTooSmall || e.Message == ApiErrors.WrongSize)
        {
            await call.RenewAsync().ConfigureAwait(false);
            throw WithCause(call, command, e);
        }
    }

    // The index gives only a status, so a new view shows which part has caused it.
    private static S3Exception WithCause(ApiCall call, CompleteUpload command, S3Exception refusal)
    {
        ContentRef content = ObjectQueries.ContentOf(call.Bucket, command.Upload);
        long size = 0;
        foreach ((int number, string etag, ObjectChecksum checksum) in command.Parts)
        {
            Part? part = ObjectQueries.PartsOf(call.View, content, after: number - 1, max: 1).FirstOrDefault();
            if (part?.Number != number || part.ETag != etag || !(checksum.IsNone || checksum == part.Checksum))
            {
                return refusal.Error == S3Error.InvalidPart
                    ? refusal.With("PartNumber", number).With("ETag", etag)
                    : refusal;
            }

            if (refusal.Error == S3Error.EntityTooSmall && part.Size < command.MinPartBytes)
            {
                return refusal.With("ProposedSize", part.Size).With("MinSizeAllowed", command.MinPartBytes)
                    .With("PartNumber", number).With("ETag", etag);
            }

            size += part.Size;
        }

        return refusal.Error != S3Error.InvalidRequest ? refusal : ApiErrors.InvalidRequest(
            $"The provided '{SizeHeader}' header value {command.Size} does not match what was computed: {size}");
    }
}
