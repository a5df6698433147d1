using System.Buffers;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>The operations on buckets themselves.</summary>
internal static class Buckets
{
    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("-.0123456789abcdefghijklmnopqrstuvwxyz");

    /// <summary>Serves ListBuckets. It shows the buckets in which the caller's roles give some right.</summary>
    public static ValueTask ListAsync(ApiCall call) => call.SendPageAsync(List);

    /// <summary>Serves CreateBucket. Any region is accepted.</summary>
    public static async ValueTask CreateAsync(ApiCall call)
    {
        string name = call.Exchange.Bucket;
        if (!IsValidName(name))
        {
            throw new S3Exception(
                S3Error.InvalidBucketName,
                "A bucket name is a DNS name of 3 to 63 lowercase letters, digits, dots and hyphens.");
        }

        // rclone creates the bucket before it uploads, also as a user who may write only some keys.
        if (call.Access.Bucket is not null && call.Allows(S3Action.HeadBucket))
        {
            throw new S3Exception(S3Error.BucketAlreadyOwnedByYou);
        }

        XmlInput? settings = await call.TryReadXmlAsync("CreateBucketConfiguration").ConfigureAwait(false);
        if (settings?.Children.FirstOrDefault(static one => one.Children.Count > 0) is { } other)
        {
            throw ApiErrors.NotImplemented($"the element {other.Name} in CreateBucket");
        }

        bool hasLock = ApiCall.IsTrue(call.Request.Header("x-amz-bucket-object-lock-enabled"));
        call.Response.Header("Location", "/" + name);
        await call.CommitAndSendAsync(200, () =>
            BucketAccess.Has(call.Exchange.Caller, S3Action.CreateBucket.Right, name)
                ? new CreateBucket(name, call.Exchange.Caller.Name, hasLock)
                : throw ApiErrors.Denied(S3Action.CreateBucket)).ConfigureAwait(false);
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
    public static ValueTask GetVersioningAsync(ApiCall call) => call.SendAsync(new XmlOutput("VersioningConfiguration")
        .Add("Status", call.Bucket.Versioning == Versioning.Off ? null : call.Bucket.Versioning.ToString()));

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

    private static bool IsValidName(string name) =>
        name.Length is >= 3 and <= 63 && !name.AsSpan().ContainsAnyExcept(NameCharacters)
        && name.Split('.') is var labels && !labels.Any(static label => label is [] or ['-', ..] or [.., '-'])
        && !(labels.Length == 4 && labels.All(static label => label.All(char.IsAsciiDigit)));

    private static XmlOutput List(ApiCall call)
    {
        (string? prefix, string? after) = (call.Request.Query("prefix"), call.Request.Query("continuation-token"));
        int max = call.PageSize("max-buckets", IndexLimits.Buckets);
        if (max == 0) { throw ApiErrors.InvalidArgument("max-buckets must be at least 1."); }
        List<Bucket> buckets = BucketQueries.All(call.View).FindAll(bucket =>
            bucket.Name.StartsWith(prefix ?? "", StringComparison.Ordinal)
            && string.CompareOrdinal(bucket.Name, after) > 0
            && BucketAccess.Has(call.Exchange.Caller, Right.SomeKey, bucket.Name));
        var xml = new XmlOutput("ListAllMyBucketsResult");
        xml.AddUser("Owner", call.Exchange.Caller.Name).Open("Buckets");
        foreach (Bucket bucket in buckets.Take(max))
        {
            xml.Open("Bucket").Add("Name", bucket.Name).AddTime("CreationDate", bucket.Created).Close();
        }

        string? next = buckets.Count > max ? buckets[max - 1].Name : null;
        return xml.Close().Add("ContinuationToken", next).Add("Prefix", prefix);
    }
}
