using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>The operations on buckets themselves.</summary>
internal static class Buckets
{
    /// <summary>Explains <see cref="IsValidName"/>.</summary>
    public const string NameRules =
        "A bucket name is a DNS name of 3 to 63 lowercase letters, digits, dots and hyphens.";

    private const string ArnHeader = "x-amz-bucket-arn";

    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("-.0123456789abcdefghijklmnopqrstuvwxyz");

    /// <summary>Serves ListBuckets. It shows the buckets in which the caller's roles give some right.</summary>
    public static ValueTask ListAsync(ApiCall call) => call.SendPageAsync(List);

    /// <summary>Serves CreateBucket. Any ACL is accepted.</summary>
    public static async ValueTask CreateAsync(ApiCall call)
    {
        string name = call.Exchange.Bucket;
        if (!IsValidName(name)) { throw new S3Exception(S3Error.InvalidBucketName, NameRules); }
        string existingRegion = Regions.Of(call.View, call.Access.Bucket);
        XmlInput? settings = await call.TryReadXmlAsync("CreateBucketConfiguration").ConfigureAwait(false);
        string? endpoint = Regions.OfRequest(call);
        string? location = ChooseLocation(call, endpoint, settings);
        ImmutableArray<(BucketDocument Kind, byte[] Bytes)> documents = [.. FirstDocuments(call, settings, location)];
        if (!documents.IsEmpty) { call.RequireUpgrade("tags or ownership controls in CreateBucket"); }
        bool hasLock = ApiCall.IsTrue(call.Request.Header("x-amz-bucket-object-lock-enabled"));

        // Only us-east-1 lets a request repeat the creation. It must not claim a setting that the bucket may lack.
        bool mayRepeat = endpoint is null or Regions.Default && location is null
            && !documents.Any(static document => document.Kind == BucketDocument.Tags);

        // rclone creates the bucket before it uploads, also as a user who may write only some keys.
        if (call.Access.Bucket is null || !call.Allows(S3Action.HeadBucket))
        {
            try
            {
                await call.CommitAsync(Command).ConfigureAwait(false);
            }
            catch (S3Exception e) when (mayRepeat && e.Error == S3Error.BucketAlreadyOwnedByYou)
            {
                await call.RenewAsync().ConfigureAwait(false);
                RequireRepetition(Regions.Of(call.View, call.Access.Bucket));
            }
        }
        else { RequireRepetition(existingRegion); }

        string scheme = call.Exchange.IsTls ? "https" : "http";
        string url = $"{scheme}://{call.Request.Header("host")}{call.Request.RawPath.TrimEnd('/')}/";
        call.Response.Header("Location", location is null ? "/" + name : url);
        call.Response.Header(ArnHeader, Regions.ArnOf(name));
        await call.Response.SendAsync(200).ConfigureAwait(false);

        bool MayCreate() => BucketAccess.Has(call.Exchange.Caller, S3Action.CreateBucket.Right, name);

        IndexCommand Command()
        {
            var create = new CreateBucket(name, call.Exchange.Caller.Name, hasLock);
            return !MayCreate() ? throw ApiErrors.Denied(S3Action.CreateBucket)
                : documents.IsEmpty ? create
                : new CreateBucketWithDocuments(create, documents);
        }

        void RequireRepetition(string region)
        {
            bool fits = call.Access.Bucket is { } bucket && (bucket.HasObjectLock || !hasLock);
            if (mayRepeat && fits && region == Regions.Default && MayCreate()) { return; }
            throw new S3Exception(S3Error.BucketAlreadyOwnedByYou);
        }
    }

    /// <summary>Serves HeadBucket.</summary>
    public static ValueTask HeadAsync(ApiCall call)
    {
        Regions.Announce(call);
        call.Response.Header(ArnHeader, Regions.ArnOf(call.Bucket.Name));
        call.Response.Header("x-amz-access-point-alias", "false");
        return call.Response.SendAsync(200, default, "application/xml");
    }

    /// <summary>Serves DeleteBucket.</summary>
    public static async ValueTask DeleteAsync(ApiCall call)
    {
        try
        {
            await call.CommitAndSendAsync(204, () => new DeleteBucket(call.Bucket.Ref)).ConfigureAwait(false);
        }
        catch (S3Exception e) when (e.Error == S3Error.BucketNotEmpty && call.Bucket.Versioning != Versioning.Off)
        {
            throw new S3Exception(e.Error, $"{e.Message}. You must delete all versions in the bucket.");
        }
    }

    /// <summary>Serves GetBucketVersioning.</summary>
    public static ValueTask GetVersioningAsync(ApiCall call)
    {
        string? status = call.Bucket.Versioning == Versioning.Off ? null : call.Bucket.Versioning.ToString();
        return call.SendAsync(new XmlOutput("VersioningConfiguration").Add("Status", status));
    }

    /// <summary>Serves PutBucketVersioning.</summary>
    public static async ValueTask PutVersioningAsync(ApiCall call)
    {
        XmlInput settings = await call.ReadXmlAsync("VersioningConfiguration").ConfigureAwait(false);
        if (settings.Children.FirstOrDefault(static one => one.Name != "Status" && one.Text != "Disabled") is { } other)
        {
            throw ApiErrors.NotImplemented($"the versioning setting {other.Name}");
        }

        bool isEnabled = settings.Value("Status") switch
        {
            "Enabled" => true,
            "Suspended" => false,
            null => throw new S3Exception(S3Error.IllegalVersioningConfigurationException),
            _ => throw XmlInput.Malformed("The Status must be Enabled or Suspended."),
        };
        await call.CommitAndSendAsync(200, () => isEnabled || !call.Bucket.HasObjectLock
            ? new SetVersioning(call.Bucket.Ref, isEnabled)
            : throw new S3Exception(
                S3Error.InvalidBucketState,
                "An Object Lock configuration is present on this bucket, so the versioning state cannot be changed."))
            .ConfigureAwait(false);
    }

    // Tools create their bucket before each upload, and must reach one that an earlier release has let them create.
    private static string? ChooseLocation(ApiCall call, string? endpoint, XmlInput? settings)
    {
        try
        {
            return Regions.Choose(endpoint, settings?.Value("LocationConstraint") is [_, ..] one ? one : null);
        }
        catch (S3Exception) when (call.Access.Bucket is not null && call.Allows(S3Action.HeadBucket))
        {
            throw new S3Exception(S3Error.BucketAlreadyOwnedByYou);
        }
    }

    private static IEnumerable<(BucketDocument, byte[])> FirstDocuments(
        ApiCall call, XmlInput? settings, string? location)
    {
        // Until all members can store a region, it is ignored, as their release does.
        if (location is not null && call.Exchange.Keyspace.Node.Level >= FeatureLevel.BucketRegions)
        {
            yield return (BucketDocument.Location, Encoding.ASCII.GetBytes(location));
        }

        if (settings?.Child("Tags") is { } list && TagSets.OfNewBucket(list) is [_, ..] tags)
        {
            yield return (BucketDocument.Tags, TagSets.ToXml(tags).Finish().ToArray());
        }

        if (call.Request.Header("x-amz-object-ownership") is not { } ownership) { yield break; }
        byte[] document = InertSettings.OwnershipDocument(ownership) ?? throw ApiErrors
            .InvalidArgument($"Invalid x-amz-object-ownership header: {ownership}")
            .WithArgument("x-amz-object-ownership");
        if (document.Length > 0) { yield return (BucketDocument.Ownership, document); }
    }

    /// <summary>True if a bucket can have this name.</summary>
    public static bool IsValidName(string name) =>
        name.Length is >= 3 and <= 63 && !name.AsSpan().ContainsAnyExcept(NameCharacters)
        && name.Split('.') is var labels && !labels.Any(static label => label is [] or ['-', ..] or [.., '-'])
        && !(labels.Length == 4 && labels.All(static label => label.All(char.IsAsciiDigit)));

    private static XmlOutput List(ApiCall call)
    {
        (string? prefix, string after) = (call.Request.Query("prefix"), ContinuationTokens.BucketOf(call));
        int max = call.PageSize("max-buckets", IndexLimits.Buckets);
        if (max == 0) { throw ApiErrors.InvalidArgument("max-buckets must be at least 1."); }
        string? region = Regions.Filter(call);
        List<Bucket> buckets =
        [
            .. BucketQueries.From(call.View, (string.CompareOrdinal(after, prefix) > 0 ? after : prefix) ?? "")
                .TakeWhile(bucket => bucket.Name.StartsWith(prefix ?? "", StringComparison.Ordinal))
                .Where(bucket => bucket.Name != after && (region is null || region == Regions.Of(call.View, bucket))
                    && BucketAccess.Has(call.Exchange.Caller, Right.SomeKey, bucket.Name))
                .Take(max + 1),
        ];
        bool showsRegions = call.Request.Parameters.Exists(static parameter =>
            parameter.Name is "prefix" or "max-buckets" or "bucket-region" or "continuation-token");
        var xml = new XmlOutput("ListAllMyBucketsResult");
        xml.AddUser("Owner", call.Exchange.Caller.Name).Open("Buckets");
        foreach (Bucket bucket in buckets.Take(max))
        {
            xml.Open("Bucket").Add("Name", bucket.Name).AddSeconds("CreationDate", bucket.Created)
                .Add("BucketRegion", showsRegions ? Regions.Of(call.View, bucket) : null)
                .Add("BucketArn", Regions.ArnOf(bucket.Name)).Close();
        }

        string? next = buckets.Count > max ? ContinuationTokens.OfBucket(call, buckets[max - 1].Name) : null;
        return xml.Close().Add("ContinuationToken", next).Add("Prefix", prefix);
    }
}
