using System.Collections.Immutable;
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
            _ => throw ApiErrors.InvalidRequest("The checksum type does not fit the checksum algorithm."),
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
        if (upload.Algorithm.Implementation() is { } algorithm)
        {
            call.Exchange.Body.Compute(algorithm);
            if (call.Exchange.Body.Algorithm != algorithm)
            {
                throw ApiErrors.InvalidRequest($"The parts of this upload need the checksum {algorithm.Name}.");
            }
        }

        IndexReply reply = await ObjectWrites.ReceiveAsync(
            call, body => new PutPart(call.Bucket.Ref, call.Key, upload.Id, number, body)).ConfigureAwait(false);
        call.Response.Header("ETag", ObjectHeaders.Quoted(reply.ETag));
        StoredChecksums.Write(call.Response, reply.Checksum, type: null);
        await call.Response.SendAsync(200).ConfigureAwait(false);
    }

    /// <summary>Serves CompleteMultipartUpload. The index validates the parts, and recognizes a repetition.</summary>
    public static async ValueTask CompleteAsync(ApiCall call)
    {
        const string SizeHeader = "x-amz-mp-object-size";
        (HttpRequest request, UploadId id) = (call.Request, IdOf(call));
        call.Exchange.Body.IgnoreChecksumHeaders();
        var parts = ReadParts(call, await call.ReadXmlAsync("CompleteMultipartUpload").ConfigureAwait(false));
        IndexReply reply = await call.CommitAsync(() =>
            new CompleteUpload(call.Bucket.Ref, call.Key, id, parts, call.Exchange.Keyspace.Limits.MinPartBytes)
            {
                Conditions = ConditionHeaders.OfWrite(request),
                Checksum = StoredChecksums.Given(call, algorithm => request.Header(algorithm.Header)),
                Size = ApiCall.ParseNumber(request.Header(SizeHeader), SizeHeader),
            }).ConfigureAwait(false);
        ObjectWrites.Describe(call, reply, call.NewTags);
        await call.SendAsync(new XmlOutput("CompleteMultipartUploadResult")
            .Add("Location", $"{(call.Exchange.IsTls ? "https" : "http")}://{request.Header("host")}{request.RawPath}")
            .Add("Bucket", call.Bucket.Name).Add("Key", Echo(call.Key)).Add("ETag", ObjectHeaders.Quoted(reply.ETag))
            .AddChecksum(reply.Checksum).Add("ChecksumType", StoredChecksums.TypeOf(reply.Checksum)))
            .ConfigureAwait(false);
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
            : throw ApiErrors.InvalidArgument($"partNumber must be a number from 1 to {IndexLimits.Parts}.");

    /// <summary>Adds the elements that describe an upload in listings.</summary>
    public static XmlOutput Describe(XmlOutput xml, Upload upload)
    {
        xml.Add("UploadId", upload.Id.ToString()).AddUser("Initiator", upload.Owner).AddUser("Owner", upload.Owner)
            .Add("StorageClass", StorageClasses.Of(upload.Settings.Headers));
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

    // XML 1.0 has no form for these characters, and a strict client would refuse the whole response.
    private static string? Echo(string key) =>
        key.All(static c => System.Xml.XmlConvert.IsXmlChar(c) || char.IsSurrogate(c)) ? key : null;

    private static UploadId IdOf(ApiCall call) => UploadId.TryParse(call.Request.Query("uploadId"), out UploadId id)
        ? id
        : throw new S3Exception(S3Error.NoSuchUpload);

    private static ImmutableArray<ListedPart> ReadParts(ApiCall call, XmlInput document) =>
        document.All("Part").Count() is > 0 and <= IndexLimits.Parts
            ? [.. document.All("Part").Select(part => ReadPart(call, part))]
            : throw XmlInput.Malformed($"The document must list from 1 to {IndexLimits.Parts} parts.");

    private static ListedPart ReadPart(ApiCall call, XmlInput part)
    {
        const int MaxDigestLength = 88; // SHA-512 in base64. The limit keeps the command below 2 MiB.
        long number = part.Number("PartNumber") ?? throw XmlInput.Malformed("The element PartNumber is missing.");
        string etag = part.Required("ETag").Trim().Trim('"');
        ObjectChecksum checksum = StoredChecksums.Given(call, algorithm => part.Value(algorithm.Element));
        return number is >= 1 and <= IndexLimits.Parts && IsShort(etag) && IsShort(checksum.Value)
            ? new((int)number, etag, checksum)
            : throw new S3Exception(S3Error.InvalidPart);

        static bool IsShort(string? digest) => System.Text.Encoding.UTF8.GetByteCount(digest ?? "") <= MaxDigestLength;
    }

    private static XmlOutput ListParts(ApiCall call)
    {
        Upload upload = Find(call);
        XmlOutput xml = new XmlOutput("ListPartsResult").Add("Bucket", call.Bucket.Name).Add("Key", Echo(call.Key));
        Describe(xml, upload);
        LifecycleHandlers.AnnounceAbort(call, upload.Created);
        foreach (Part part in Page(call, ObjectQueries.ContentOf(call.Bucket, upload.Id), xml, call.Request.Query))
        {
            xml.Open("Part").Add("PartNumber", part.Number).AddTime("LastModified", part.Modified)
                .Add("ETag", ObjectHeaders.Quoted(part.ETag)).Add("Size", part.Size).AddChecksum(part.Checksum).Close();
        }

        return xml;
    }
}
