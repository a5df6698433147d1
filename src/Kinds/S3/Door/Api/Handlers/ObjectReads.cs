using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>GetObject, HeadObject and GetObjectAttributes.</summary>
internal static class ObjectReads
{
    private const int MaxAttempts = 16;

    private static readonly string[] Attributes = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"];

    /// <summary>Serves GetObject and HeadObject.</summary>
    public static async ValueTask GetAsync(ApiCall call)
    {
        for (int attempt = 1; ; attempt++)
        {
            ObjectVersion version = FindUnchanged(call);
            try
            {
                await SendAsync(call, version).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (!call.Response.HasStarted && attempt < MaxAttempts
                && (e is BodyStoreException || (e as S3Exception)?.Error == S3Error.ServiceUnavailable))
            {
                // When space is scarce, the bytes of a replaced object are freed at once.
                await call.RenewAsync().ConfigureAwait(false);
                if (call.FindObject().Content == version.Content) { throw; }
                call.Response.Clear();
            }
        }
    }

    /// <summary>Serves GetObjectAttributes.</summary>
    public static ValueTask AttributesAsync(ApiCall call) => call.SendPageAsync(DescribeAttributes);

    private static async ValueTask SendAsync(ApiCall call, ObjectVersion version)
    {
        (S3Exchange exchange, HttpResponse response) = (call.Exchange, call.Response);
        ObjectHeaders.Write(call, version);
        if (!ConditionHeaders.Changed(call.Request).AreMetBy(version))
        {
            response.Begin(304, 0);
            return;
        }

        ByteRange? selected = Select(call, version, out ObjectChecksum checksum);
        if (HttpSyntax.Lists(exchange.Header("x-amz-checksum-mode"), "ENABLED"))
        {
            StoredChecksums.Write(response, checksum, StoredChecksums.TypeOf(version.Checksum));
        }

        ByteRange range = selected ?? new(0, version.Size);
        bool isPartial = selected is { Length: > 0 };
        if (isPartial) { response.Header("Content-Range", $"bytes {range.Offset}-{range.End - 1}/{version.Size}"); }
        response.Begin(isPartial ? 206 : 200, range.Length);
        if (exchange.Method == "HEAD") { return; }

        using var reader = new ObjectReader(exchange.Keyspace, exchange.Shard, exchange.Gone);
        reader.Open(call.View, version, range);
        exchange.ReleaseView();
        using S3Exchange.ChunkTimer timer =
            exchange.TimeChunks(version.Content.Kind is ContentKind.Chunks or ContentKind.Parts);
        await reader.ReadAsync(range.Length, response.WriteAsync).ConfigureAwait(false);
    }

    private static ObjectVersion FindUnchanged(ApiCall call)
    {
        ObjectVersion version = call.FindObject();
        Conditions conditions = ConditionHeaders.Unchanged(call.Request);
        return conditions.AreMetBy(version) ? version : throw ConditionHeaders.Failure(conditions, version);
    }

    // Returns null for the whole object. A range has no checksum, because clients would compare it with their bytes.
    private static ByteRange? Select(ApiCall call, ObjectVersion version, out ObjectChecksum checksum)
    {
        string? header = ConditionHeaders.Range(call.Request, version);
        checksum = header is null ? version.Checksum : default;
        if (call.Request.Query("partNumber") is null) { return ByteRange.OfRead(header, version.Size); }
        if (header is not null) { throw ApiErrors.InvalidRequest("A read cannot have both a Range and a partNumber."); }
        int number = Uploads.PartNumber(call);
        if (version.PartCount == 0 && number == 1) { return new(0, version.Size); }
        if (number > version.PartCount) { throw new S3Exception(S3Error.InvalidPartNumber); }
        Part part = ObjectQueries.PartByNumber(call.View, version.Content, number)!;
        call.Response.Header("x-amz-mp-parts-count", version.PartCount);
        checksum = checksum.IsNone ? default : part.Checksum;
        return new(part.Offset, part.Size);
    }

    private static XmlOutput DescribeAttributes(ApiCall call)
    {
        const string Header = "x-amz-object-attributes";
        call.Require(S3Action.GetObject);
        string[] wanted = (call.Request.Header(Header) ?? "").Split(',', StringSplitOptions.TrimEntries);
        if (wanted.Except(Attributes).Any())
        {
            throw ApiErrors.InvalidArgument($"{Header} must list some of {string.Join(", ", Attributes)}.");
        }

        ObjectVersion version = FindUnchanged(call);
        ObjectHeaders.WriteIdentity(call, version);
        var xml = new XmlOutput("GetObjectAttributesResponse");
        if (wanted.Contains("ETag")) { xml.Add("ETag", version.ETag); }
        if (wanted.Contains("Checksum") && StoredChecksums.TypeOf(version.Checksum) is { } type)
        {
            xml.Open("Checksum").AddChecksum(version.Checksum).Add("ChecksumType", type).Close();
        }

        if (wanted.Contains("ObjectParts") && version.PartCount > 0)
        {
            xml.Open("ObjectParts").Add("PartsCount", version.PartCount);
            foreach (Part part in Uploads.Page(call, version.Content, xml, arg => call.Request.Header("x-amz-" + arg)))
            {
                xml.Open("Part").Add("PartNumber", part.Number).Add("Size", part.Size)
                    .AddChecksum(version.Checksum.IsNone ? default : part.Checksum).Close();
            }

            xml.Close();
        }

        if (wanted.Contains("StorageClass")) { xml.Add("StorageClass", StorageClasses.Of(version.Headers)); }
        return wanted.Contains("ObjectSize") ? xml.Add("ObjectSize", version.Size) : xml;
    }
}
