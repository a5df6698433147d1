using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>The operations of a multipart upload.</summary>
internal static class Uploads
{
    /// <summary>Serves CreateMultipartUpload.</summary>
    public static async ValueTask CreateAsync(ApiCall call)
    {
        ObjectSettings settings = ObjectHeaders.Read(call);
        ChecksumAlgorithm algorithm = StoredChecksums.Chosen(call) ?? ChecksumAlgorithm.None;
        bool isFullObject = call.Request.Header(StoredChecksums.TypeHeader)?.ToUpperInvariant() switch
        {
            null => algorithm == ChecksumAlgorithm.Crc64Nvme,
            "FULL_OBJECT" when algorithm.Implementation() is { IsCrc: true } => true,
            "COMPOSITE" when algorithm is not (ChecksumAlgorithm.None or ChecksumAlgorithm.Crc64Nvme) => false,
            _ when algorithm == ChecksumAlgorithm.None => throw ApiErrors.InvalidRequest(
                $"The {StoredChecksums.TypeHeader} header can only be used with the "
                + $"{StoredChecksums.AlgorithmHeader} header."),
            var type => throw ApiErrors.InvalidRequest(
                $"The {type} checksum type cannot be used with the {algorithm.LowerName()} checksum algorithm."),
        };
        IndexReply reply = await call.CommitAsync(() => new CreateUpload(
            call.Bucket.Ref, call.Key, ObjectHeaders.Permitted(call, settings), algorithm, isFullObject,
            call.Exchange.Caller.Name)).ConfigureAwait(false);
        LifecycleHandlers.AnnounceAbort(call, reply.Time);
        if (algorithm.Implementation() is { } chosen)
        {
            call.Response.Header(StoredChecksums.AlgorithmHeader, chosen.Name);
            call.Response.Header(StoredChecksums.TypeHeader, StoredChecksums.TypeName(isFullObject));
        }

        await call.SendAsync(new XmlOutput("InitiateMultipartUploadResult").Add("Bucket", call.Bucket.Name)
            .Add("Key", Echo(call.Key)).Add("UploadId", reply.Upload.ToString())).ConfigureAwait(false);
    }

    /// <summary>Serves UploadPart.</summary>
    public static async ValueTask PutPartAsync(ApiCall call)
    {
        ObjectWrites.RequireLength(call);
        (int number, Upload upload) = (PartNumber(call), Find(call));
        RequestBody sent = call.Exchange.Body;
        var chosen = upload.Algorithm.Implementation();
        if (chosen is not null && sent.Algorithm is { } given && given != chosen)
        {
            throw ApiErrors.InvalidRequest(
                $"Checksum Type mismatch occurred, expected checksum Type: {upload.Algorithm.LowerName()}, "
                + $"actual checksum Type: {given.Name.ToLowerInvariant()}");
        }

        sent.Compute(chosen ?? StoredChecksums.Default);
        IndexReply reply = await ObjectWrites.ReceiveAsync(
            call, body => new PutPart(call.Bucket.Ref, call.Key, upload.Id, number, body)).ConfigureAwait(false);
        call.Response.Header("ETag", ObjectHeaders.Quoted(reply.ETag));
        StoredChecksums.Write(call.Response, chosen is null ? StoredChecksums.Of(sent.Checksum) : reply.Checksum, null);
        await call.Response.SendAsync(200).ConfigureAwait(false);
    }

    /// <summary>Serves AbortMultipartUpload.</summary>
    public static ValueTask AbortAsync(ApiCall call) =>
        call.CommitAndSendAsync(204, () => new AbortUpload(call.Bucket.Ref, call.Key, IdOf(call)));

    /// <summary>Serves ListParts.</summary>
    public static ValueTask ListPartsAsync(ApiCall call) => call.SendPageAsync(ListParts);

    /// <summary>Returns the request's upload from the view, or throws.</summary>
    public static Upload Find(ApiCall call) => ObjectQueries.FindUpload(call.View, call.Bucket, call.Key, IdOf(call))
        ?? throw new S3Exception(S3Error.NoSuchUpload);

    /// <summary>Returns the request's part number, or throws.</summary>
    public static int PartNumber(ApiCall call) =>
        HttpSyntax.Number(call.Request.Query("partNumber")) is long number and >= 1 and <= IndexLimits.Parts
            ? (int)number
            : throw ApiErrors.InvalidArgument(
                $"Part number must be an integer between 1 and {IndexLimits.Parts}, inclusive")
                .WithArgument("partNumber", call.Request.Query("partNumber"));

    /// <summary>Adds the elements that describe an upload in listings.</summary>
    public static XmlOutput Describe(XmlOutput xml, Upload upload)
    {
        xml.Add("UploadId", upload.Id.ToString()).AddUser("Owner", upload.Owner)
            .Open("Initiator").Add("ID", Owners.IdOf(upload.Owner)).Add("DisplayName", Owners.IdOf(upload.Owner))
            .Close().Add("StorageClass", StorageClasses.Of(upload.Settings.Headers));
        return upload.Algorithm.Implementation() is { Name: var name }
            ? xml.Add("ChecksumAlgorithm", name).Add("ChecksumType", StoredChecksums.TypeName(upload.IsFullObject))
            : xml;
    }

    /// <summary>Returns the parts that the request's arguments select, and adds the page's markers.</summary>
    public static List<Part> Page(ApiCall call, ContentRef content, XmlOutput xml, Func<string, string?> argument)
    {
        int after = (int)Math.Min(Number("part-number-marker") ?? 0, IndexLimits.Parts);
        int max = (int)Math.Min(Number("max-parts") ?? IndexLimits.Batch, IndexLimits.Batch);
        List<Part> parts = max == 0 ? [] : ObjectQueries.PartsOf(call.View, content, after, max + 1);
        xml.Add("PartNumberMarker", after).Add("MaxParts", max).Add("IsTruncated", parts.Count > max);
        if (parts.Count > max) { parts.RemoveAt(max); }
        xml.Add("NextPartNumberMarker", parts is [.., var last] ? last.Number : 0);
        return parts;

        long? Number(string name) => ApiCall.ParseNumber(argument(name), name);
    }

    /// <summary>Returns null for a key that XML 1.0 cannot hold, since a strict client would refuse it.</summary>
    public static string? Echo(string key) =>
        key.All(static c => System.Xml.XmlConvert.IsXmlChar(c) || char.IsSurrogate(c)) ? key : null;

    /// <summary>Returns the id of the request's upload, or throws.</summary>
    public static UploadId IdOf(ApiCall call) => UploadId.TryParse(call.Request.Query("uploadId"), out UploadId id)
        ? id
        : throw new S3Exception(S3Error.NoSuchUpload);

    private static XmlOutput ListParts(ApiCall call)
    {
        Upload upload = Find(call);
        XmlOutput xml = new XmlOutput("ListPartsResult").Add("Bucket", call.Bucket.Name).Add("Key", Echo(call.Key));
        Describe(xml, upload);
        LifecycleHandlers.AnnounceAbort(call, upload.Created);
        foreach (Part part in Page(call, ObjectQueries.ContentOf(call.Bucket, upload.Id), xml, call.Request.Query))
        {
            xml.Open("Part").Add("PartNumber", part.Number).AddSeconds("LastModified", part.Modified)
                .Add("ETag", ObjectHeaders.Quoted(part.ETag)).Add("Size", part.Size)
                .AddChecksum(upload.Algorithm == ChecksumAlgorithm.None ? default : part.Checksum).Close();
        }

        return xml;
    }
}
