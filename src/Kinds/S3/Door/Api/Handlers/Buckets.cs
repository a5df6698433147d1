using System.Buffers;
using System.Collections.Immutable;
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

    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("-.0123456789abcdefghijklmnopqrstuvwxyz");

    /// <summary>Serves ListBuckets. It shows the buckets in which the caller's roles give some right.</summary>
    public static ValueTask ListAsync(ApiCall call) => call.SendPageAsync(List);

    /// <summary>Serves CreateBucket. Any region and any ACL are accepted.</summary>
    public static async ValueTask CreateAsync(ApiCall call)
    {
        string name = call.Exchange.Bucket;
        if (!IsValidName(name)) { throw new S3Exception(S3Error.InvalidBucketName, NameRules); }

        // rclone creates the bucket before it uploads, also as a user who may write only some keys.
        if (call.Access.Bucket is not null && call.Allows(S3Action.HeadBucket))
        {
            throw new S3Exception(S3Error.BucketAlreadyOwnedByYou);
        }

        XmlInput? settings = await call.TryReadXmlAsync("CreateBucketConfiguration").ConfigureAwait(false);
        ImmutableArray<(BucketDocument, byte[])> documents = [.. FirstDocuments(call, settings)];
        if (!documents.IsEmpty) { call.RequireUpgrade("tags or ownership controls in CreateBucket"); }
        bool hasLock = ApiCall.IsTrue(call.Request.Header("x-amz-bucket-object-lock-enabled"));
        call.Response.Header("Location", "/" + name);
        await call.CommitAndSendAsync(200, () =>
        {
            CreateBucket create = BucketAccess.Has(call.Exchange.Caller, S3Action.CreateBucket.Right, name)
                ? new(name, call.Exchange.Caller.Name, hasLock)
                : throw ApiErrors.Denied(S3Action.CreateBucket);
            return documents.IsEmpty ? create : new CreateBucketWithDocuments(create, documents);
        }).ConfigureAwait(false);
    }

    /// <summary>Serves HeadBucket.</summary>
    public static ValueTask HeadAsync(ApiCall call)
    {
        call.Response.Header("x-amz-bucket-region", FixedAnswers.Region);
        return call.Response.SendAsync(200);
    }

    /// <summary>Serves DeleteBucket.</summary>
    public static ValueTask DeleteAsync(ApiCall call) =>
        call.CommitAndSendAsync(204, () => new DeleteBucket(call.Bucket.Ref));

    /// <summary>Serves GetBucketVersioning.</summary>
    public static ValueTask GetVersioningAsync(ApiCall call)
    {
        var xml = new XmlOutput("VersioningConfiguration");
        return call.SendAsync(call.Bucket.Versioning == Versioning.Off
            ? xml
            : xml.Add("Status", call.Bucket.Versioning.ToString()).Add("MfaDelete", "Disabled"));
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
            _ => throw XmlInput.Malformed("The Status must be Enabled or Suspended."),
        };
        await call.CommitAndSendAsync(200, () => new SetVersioning(call.Bucket.Ref, isEnabled)).ConfigureAwait(false);
    }

    private static IEnumerable<(BucketDocument, byte[])> FirstDocuments(ApiCall call, XmlInput? settings)
    {
        if (settings?.Child("Tags") is { } list && TagSets.FromList(list, TagSets.MaxOfBucket) is [_, ..] tags)
        {
            yield return (BucketDocument.Tags, TagSets.ToXml(tags).Finish().ToArray());
        }

        if (call.Request.Header("x-amz-object-ownership") is [_, ..] ownership
            && InertSettings.OwnershipDocument(ownership, S3Error.InvalidArgument) is [_, ..] document)
        {
            yield return (BucketDocument.Ownership, document);
        }
    }

    /// <summary>True if a bucket can have this name.</summary>
    public static bool IsValidName(string name) =>
        name.Length is >= 3 and <= 63 && !name.AsSpan().ContainsAnyExcept(NameCharacters)
        && name.Split('.') is var labels && !labels.Any(static label => label is [] or ['-', ..] or [.., '-'])
        && !(labels.Length == 4 && labels.All(static label => label.All(char.IsAsciiDigit)));

    private static XmlOutput List(ApiCall call)
    {
        (string? prefix, string after) = (call.Request.Query("prefix"), ContinuationTokens.PositionOf(call));
        int max = call.PageSize("max-buckets", IndexLimits.Buckets);
        if (max == 0) { throw ApiErrors.InvalidArgument("max-buckets must be at least 1."); }
        List<Bucket> buckets =
        [
            .. BucketQueries.From(call.View, (string.CompareOrdinal(after, prefix) > 0 ? after : prefix) ?? "")
                .TakeWhile(bucket => bucket.Name.StartsWith(prefix ?? "", StringComparison.Ordinal))
                .Where(bucket => bucket.Name != after
                    && BucketAccess.Has(call.Exchange.Caller, Right.SomeKey, bucket.Name))
                .Take(max + 1),
        ];
        var xml = new XmlOutput("ListAllMyBucketsResult");
        xml.AddUser("Owner", call.Exchange.Caller.Name).Open("Buckets");
        foreach (Bucket bucket in buckets.Take(max))
        {
            xml.Open("Bucket").Add("Name", bucket.Name).AddTime("CreationDate", bucket.Created).Close();
        }

        string? next = buckets.Count > max ? ContinuationTokens.Of(call, buckets[max - 1].Name) : null;
        return xml.Close().Add("ContinuationToken", next).Add("Prefix", prefix);
    }
}
