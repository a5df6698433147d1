using System.Text;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>
/// The regions of buckets. A region is only a label: every member serves every bucket, for any signature's region.
/// </summary>
internal static class Regions
{
    /// <summary>The region of a bucket without a LocationConstraint.</summary>
    public const string Default = "us-east-1";

    private const string Ireland = "eu-west-1";
    private const string OldNameOfIreland = "EU";
    private const int MaxLength = 64;

    /// <summary>Serves GetBucketLocation.</summary>
    public static ValueTask LocationAsync(ApiCall call)
    {
        string rest = ConstraintOf(call.View, call.Bucket) is { } name ? $">{name}</LocationConstraint>" : "/>";
        string document = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
            + $"<LocationConstraint xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"{rest}";
        return call.Response.SendAsync(200, Encoding.ASCII.GetBytes(document), "application/xml");
    }

    /// <summary>Returns the region of a bucket.</summary>
    public static string Of(IStoreReader view, Bucket? bucket) =>
        bucket is not null && ConstraintOf(view, bucket) is { } constraint ? RegionOf(constraint) : Default;

    /// <summary>Names the region of the request's bucket in the response.</summary>
    public static void Announce(ApiCall call) =>
        call.Response.Header("x-amz-bucket-region", Of(call.View, call.Bucket));

    /// <summary>Returns the ARN of a bucket.</summary>
    public static string ArnOf(string bucket) => $"arn:aws:s3:::{bucket}";

    /// <summary>Returns the region in the request's signature of version 4, verified or not, or null.</summary>
    public static string? OfRequest(ApiCall call)
    {
        string? scope = call.Exchange.Session.Authenticator.Signature?.V4?.Scope
            ?? call.Request.Header("authorization")?.Split(',')[0];
        return scope?.Split('/') is [.., var region, _, "aws4_request"] ? region : null;
    }

    /// <summary>
    /// Returns the LocationConstraint to store for a new bucket, or null. Amazon's rules apply to a request for one of
    /// Amazon's regions. Other clients, which may use a region such as <c>auto</c>, can choose any name.
    /// </summary>
    public static string? Choose(string? endpoint, string? constraint)
    {
        if (endpoint is null || !AmazonRegions.Contains(endpoint))
        {
            bool isName = constraint is null || (constraint.Length <= MaxLength
                && constraint.All(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_' or '.' or ':'));
            return !isName ? throw Invalid() : constraint == Default ? null : constraint;
        }

        if (endpoint == Default)
        {
            return constraint is null || (constraint != Default && AmazonRegions.Contains(RegionOf(constraint)))
                ? constraint
                : throw Invalid();
        }

        return constraint is not null && RegionOf(constraint) == endpoint ? constraint : throw new S3Exception(
            S3Error.IllegalLocationConstraintException,
            $"The {constraint ?? "unspecified"} location constraint is incompatible for the region specific endpoint "
            + "this request was sent to.");

        S3Exception Invalid() =>
            new S3Exception(S3Error.InvalidLocationConstraint).With("LocationConstraint", constraint!);
    }

    /// <summary>Returns the region by which ListBuckets filters, or null.</summary>
    public static string? Filter(ApiCall call) =>
        call.Request.Query("bucket-region") is not { } region ? null
        : AmazonRegions.Contains(region) || region == OfRequest(call) ? region
        : throw ApiErrors.InvalidArgument($"Argument value {region} is not a valid AWS Region")
            .WithArgument("bucket-region");

    private static string RegionOf(string constraint) => constraint == OldNameOfIreland ? Ireland : constraint;

    private static string? ConstraintOf(IStoreReader view, Bucket bucket) =>
        BucketQueries.Document(view, bucket, BucketDocument.Location) is { } document
            ? Encoding.ASCII.GetString(document.Bytes.Span)
            : null;
}
