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
        if (exchange.Method != "HEAD") { Restores.RequireReadable(call, version); }
        ObjectHeaders.Write(call, version);
        Restores.Announce(call, version);
        if (!ConditionHeaders.Changed(exchange).AreMetBy(version))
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
        ByteRange? range = call.Request.Query("partNumber") is null ? ByteRange.OfRead(header, version.Size)
            : header is null ? new(0, version.Size)
            : throw ApiErrors.InvalidRequest("Cannot specify both Range header and partNumber query parameter");
        checksum = range?.Length < version.Size ? default : version.Checksum;
        if (call.Request.Query("partNumber") is null) { return range; }
        (int number, int count) = (Uploads.PartNumber(call), Math.Max(version.PartCount, 1));
        if (number > count)
        {
            throw new S3Exception(S3Error.InvalidPartNumber)
                .With("PartNumberRequested", number).With("ActualPartCount", count);
        }

        if (version.PartCount == 0) { return range; }
        Part part = ObjectQueries.PartByNumber(call.View, version.Content, number)!;
        call.Response.Header("x-amz-mp-parts-count", count);
        checksum = HasChecksumsOfParts(version) ? part.Checksum : count == 1 ? checksum : default;
        return new(part.Offset, part.Size);
    }

    private static bool HasChecksumsOfParts(ObjectVersion version) =>
        version.Checksum is { IsNone: false, IsComposite: true };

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
            // Unlike the header, the element omits the number of parts.
            ObjectChecksum checksum = version.Checksum with { Value = version.Checksum.Value.Split('-')[0] };
            xml.Open("Checksum").AddChecksum(checksum).Add("ChecksumType", type).Close();
        }

        if (wanted.Contains("ObjectParts") && version.PartCount > 0)
        {
            xml.Open("ObjectParts").Add("PartsCount", version.PartCount);
            List<Part> parts = HasChecksumsOfParts(version)
                ? Uploads.Page(call, version.Content, xml, name => call.Request.Header("x-amz-" + name))
                : [];
            foreach (Part part in parts)
            {
                xml.Open("Part").Add("PartNumber", part.Number).Add("Size", part.Size).AddChecksum(part.Checksum)
                    .Close();
            }

            xml.Close();
        }

        if (wanted.Contains("StorageClass")) { xml.Add("StorageClass", StorageClasses.Of(version.Headers)); }
        return wanted.Contains("ObjectSize") ? xml.Add("ObjectSize", version.Size) : xml;
    }
}
