using System.Text;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>
/// The bucket settings that have no effect here. They are stored because provisioning tools read back what they write.
/// </summary>
internal static class InertSettings
{
    private const string OwnershipRoot = "OwnershipControls";
    private const string AccelerationRoot = "AccelerateConfiguration";
    private const string Enforced = "BucketOwnerEnforced";
    private const string Deleted = "None";
    private const string Suspended = "Suspended";

    /// <summary>Serves GetBucketOwnershipControls.</summary>
    public static ValueTask GetOwnershipAsync(ApiCall call) => Stored(call, BucketDocument.Ownership) switch
    {
        Deleted => throw new S3Exception(S3Error.OwnershipControlsNotFoundError),
        var stored =>
            call.SendAsync(new XmlOutput(OwnershipRoot).Open("Rule").Add("ObjectOwnership", stored ?? Enforced)),
    };

    /// <summary>Serves PutBucketOwnershipControls. Owners have no rights of their own, so any value is safe.</summary>
    public static async ValueTask PutOwnershipAsync(ApiCall call)
    {
        XmlInput document = await call.ReadXmlAsync(OwnershipRoot).ConfigureAwait(false);
        byte[] stored = OwnershipDocument(document.Child("Rule")?.Value("ObjectOwnership"))
            ?? throw XmlInput.Malformed($"The ownership must be {Enforced}, BucketOwnerPreferred or ObjectWriter.");
        if (stored.Length > 0) { call.RequireUpgrade($"ownership controls other than {Enforced}"); }
        await StoreAsync(call, 200, BucketDocument.Ownership, stored).ConfigureAwait(false);
    }

    /// <summary>Serves DeleteBucketOwnershipControls.</summary>
    public static ValueTask DeleteOwnershipAsync(ApiCall call)
    {
        call.RequireUpgrade("deleting ownership controls");
        return StoreAsync(call, 204, BucketDocument.Ownership, Encoding.ASCII.GetBytes(Deleted));
    }

    /// <summary>Returns the document for an ObjectOwnership: empty for the default, and null if invalid.</summary>
    public static byte[]? OwnershipDocument(string? value) => value switch
    {
        Enforced => [],
        "BucketOwnerPreferred" or "ObjectWriter" => Encoding.ASCII.GetBytes(value),
        _ => null,
    };

    /// <summary>Serves GetBucketAccelerateConfiguration.</summary>
    public static ValueTask GetAccelerationAsync(ApiCall call) =>
        call.SendAsync(new XmlOutput(AccelerationRoot).Add("Status", Stored(call, BucketDocument.Acceleration)));

    /// <summary>Serves PutBucketAccelerateConfiguration.</summary>
    public static async ValueTask PutAccelerationAsync(ApiCall call)
    {
        byte[] stored = (await call.ReadXmlAsync(AccelerationRoot).ConfigureAwait(false)).Value("Status") switch
        {
            not (null or Suspended) when call.Bucket.Name.Contains('.') => throw ApiErrors.InvalidRequest(
                "S3 Transfer Acceleration is not supported for buckets with periods (.) in their names"),
            null => [],
            Suspended => Encoding.ASCII.GetBytes(Suspended),
            "Enabled" => throw ApiErrors.NotImplemented("transfer acceleration"),
            _ => throw XmlInput.Malformed("The Status must be Enabled or Suspended."),
        };
        await StoreAsync(call, 200, BucketDocument.Acceleration, stored).ConfigureAwait(false);
    }

    private static string? Stored(ApiCall call, BucketDocument kind) =>
        BucketQueries.Document(call.View, call.Bucket, kind) is { } document
            ? Encoding.ASCII.GetString(document.Bytes.Span)
            : null;

    // Before the upgrade, only the value that is in force gets here.
    private static ValueTask StoreAsync(ApiCall call, int status, BucketDocument kind, byte[] bytes) => call.IsUpgraded
        ? call.CommitAndSendAsync(status, () => new SetDocument(call.Bucket.Ref, kind, bytes))
        : call.Response.SendAsync(status);
}
