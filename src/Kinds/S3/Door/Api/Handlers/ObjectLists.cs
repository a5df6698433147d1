using System.Buffers.Text;
using System.Text;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Cluster;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>Writes one page of objects, versions or uploads.</summary>
internal sealed class ObjectLists
{
    private readonly ApiCall _call;
    private readonly XmlOutput _xml;
    private readonly bool _isEncoded;

    private ObjectLists(ApiCall call, string root)
    {
        _isEncoded = call.Request.Query("encoding-type") switch
        {
            null => false,
            "url" => true,
            var other => throw ApiErrors.InvalidArgument("Invalid Encoding Method specified in Request")
                .WithArgument("encoding-type", other),
        };
        (_call, _xml) = (call, new(root));
        Regions.Announce(call);
    }

    /// <summary>Serves ListObjects.</summary>
    public static ValueTask ListV1Async(ApiCall call) =>
        call.SendPageAsync(static one => new ObjectLists(one, "ListBucketResult").ListV1());

    /// <summary>Serves ListObjectsV2. It names the cluster, so that a backup can tell its own storage.</summary>
    public static ValueTask ListV2Async(ApiCall call)
    {
        call.Response.Header(S3Folder.HostHeader, $"{call.Exchange.Keyspace.Node.Cluster.Value:x16}");
        return call.SendPageAsync(static one => new ObjectLists(one, "ListBucketResult").ListV2());
    }

    /// <summary>Serves ListObjectVersions.</summary>
    public static ValueTask VersionsAsync(ApiCall call) =>
        call.SendPageAsync(static one => new ObjectLists(one, "ListVersionsResult").ListVersions());

    /// <summary>Serves ListMultipartUploads.</summary>
    public static ValueTask UploadsAsync(ApiCall call) =>
        call.SendPageAsync(static one => new ObjectLists(one, "ListMultipartUploadsResult").ListUploads());

    private static string KeyIn(string token) =>
        token != "" && Base64Url.IsValid(token) && Base64Url.DecodeFromChars(token) is var key
        && System.Text.Unicode.Utf8.IsValid(key)
            ? Encoding.UTF8.GetString(key)
            : throw ApiErrors.InvalidArgument("The continuation token provided is incorrect")
                .WithArgument("continuation-token");

    private XmlOutput ListV1()
    {
        ListPage<ObjectVersion> page = Listings.Objects(_call.View, _call.Bucket, Begin(Text("marker")));
        AddKey("Marker", Text("marker")).Add("IsTruncated", page.IsTruncated);
        if (page.IsTruncated && Text("delimiter") != "") { AddKey("NextMarker", page.LastKey); }
        foreach (ObjectVersion entry in page.Entries) { OpenEntry("Contents", entry, showsOwner: true).Close(); }
        return End(page.Prefixes);
    }

    private XmlOutput ListV2()
    {
        if (Text("list-type") != "2") { throw ApiErrors.InvalidArgument("list-type must be 2."); }
        string? token = _call.Request.Query("continuation-token");
        ListQuery query = Begin(token is null ? Text("start-after") : KeyIn(ContinuationTokens.PositionOf(_call)));
        ListPage<ObjectVersion> page = Listings.Objects(_call.View, _call.Bucket, query);
        AddKey("StartAfter", token is null ? _call.Request.Query("start-after") : null).Add("ContinuationToken", token)
            .Add("KeyCount", page.Entries.Count + page.Prefixes.Count).Add("IsTruncated", page.IsTruncated);
        if (page.IsTruncated)
        {
            string position = Base64Url.EncodeToString(Encoding.UTF8.GetBytes(page.LastKey));
            _xml.Add("NextContinuationToken", ContinuationTokens.Of(_call, position));
        }

        bool showsOwner = ApiCall.IsTrue(Text("fetch-owner"));
        foreach (ObjectVersion entry in page.Entries) { OpenEntry("Contents", entry, showsOwner).Close(); }
        return End(page.Prefixes);
    }

    private XmlOutput ListVersions()
    {
        (string key, string id) = (Text("key-marker"), Text("version-id-marker"));
        if (key == "" && id != "")
        {
            throw ApiErrors.InvalidArgument("A version-id marker cannot be specified without a key marker.")
                .WithArgument("version-id-marker", id);
        }

        ListPage<ListedVersion> page =
            Listings.Versions(_call.View, _call.Bucket, Begin(key), id == "" ? null : ApiCall.ParseVersion(id));
        AddKey("KeyMarker", key).Add("VersionIdMarker", id).Add("IsTruncated", page.IsTruncated);
        if (page.IsTruncated)
        {
            AddKey("NextKeyMarker", page.LastKey)
                .Add("NextVersionIdMarker", page.LastId is { } last ? new VersionId(last).ToString() : null);
        }

        foreach ((ObjectVersion entry, bool isLatest) in page.Entries)
        {
            OpenEntry(entry.IsMarker ? "DeleteMarker" : "Version", entry, showsOwner: true)
                .Add("VersionId", entry.Version.ToString()).Add("IsLatest", isLatest).Close();
        }

        return End(page.Prefixes);
    }

    private XmlOutput ListUploads()
    {
        (string key, string id) = (Text("key-marker"), Text("upload-id-marker"));
        UploadId? after = key == "" || id == "" ? null
            : UploadId.TryParse(id, out UploadId parsed) && !IsOfAnotherKey(key, parsed) ? parsed
            : throw ApiErrors.InvalidArgument("Invalid uploadId marker").WithArgument("upload-id-marker", id);
        ListPage<Upload> page = Listings.Uploads(_call.View, _call.Bucket, Begin(key, isOfUploads: true), after);
        AddKey("KeyMarker", key).Add("UploadIdMarker", key == "" ? "" : id).Add("IsTruncated", page.IsTruncated);
        AddKey("NextKeyMarker", page.IsTruncated || page.LastId is not null ? page.LastKey : "")
            .Add("NextUploadIdMarker", page.LastId is { } last ? new UploadId(last).ToString() : "");
        foreach (Upload upload in page.Entries)
        {
            _xml.Open("Upload");
            Uploads.Describe(AddKey("Key", upload.Key), upload).AddSeconds("Initiated", upload.Created.Wall).Close();
        }

        return End(page.Prefixes);
    }

    // The marker's upload may have ended since the last page, so only one that exists elsewhere is wrong.
    private bool IsOfAnotherKey(string key, UploadId id) =>
        Listings.Uploads(_call.View, _call.Bucket, new("", "", "", IndexLimits.Batch)).Entries
            .Exists(upload => upload.Id == id && upload.Key != key);

    private ListQuery Begin(string after, bool isOfUploads = false)
    {
        int max = _call.PageSize(isOfUploads ? "max-uploads" : "max-keys");
        var query = new ListQuery(Text("prefix"), Text("delimiter"), after, max);
        _xml.Add(isOfUploads ? "Bucket" : "Name", _call.Bucket.Name);
        AddKey("Prefix", isOfUploads && query.Prefix == "" ? null : query.Prefix)
            .Add(isOfUploads ? "MaxUploads" : "MaxKeys", max);
        if (query.Delimiter != "") { AddKey("Delimiter", query.Delimiter); }
        if (_isEncoded) { _xml.Add("EncodingType", "url"); }
        return query;
    }

    private XmlOutput OpenEntry(string element, ObjectVersion entry, bool showsOwner)
    {
        _xml.Open(element);
        AddKey("Key", entry.Key).AddSeconds("LastModified", entry.Modified.Wall);
        if (!entry.IsMarker)
        {
            _xml.Add("ETag", ObjectHeaders.Quoted(entry.ETag))
                .Add("ChecksumAlgorithm", entry.Checksum.Algorithm.Implementation()?.Name)
                .Add("ChecksumType", StoredChecksums.TypeOf(entry.Checksum))
                .Add("Size", entry.Size).Add("StorageClass", StorageClasses.Of(entry.Headers));
            Restores.Describe(_call, entry, _xml);
        }

        return showsOwner ? _xml.AddUser("Owner", _call.Bucket.Owner) : _xml;
    }

    private XmlOutput End(List<string> prefixes)
    {
        foreach (string prefix in prefixes)
        {
            _xml.Open("CommonPrefixes");
            AddKey("Prefix", prefix).Close();
        }

        return _xml;
    }

    private string Text(string parameter) => _call.Request.Query(parameter) ?? "";

    private XmlOutput AddKey(string element, string? key) =>
        _xml.Add(element, _isEncoded && key is not null ? PercentEncoding.Encode(key, keepsSlash: true) : key);
}
