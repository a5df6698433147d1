using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>RestoreObject, and what it means for reads. The bytes never move, so a restore finishes at once.</summary>
internal static class Restores
{
    private const int MaxDays = 36_500;

    /// <summary>Serves RestoreObject. As in S3, a restore ends at the first midnight UTC after its days.</summary>
    public static async ValueTask ServeAsync(ApiCall call)
    {
        long days = ReadDays(await call.ReadXmlAsync("RestoreRequest").ConfigureAwait(false));
        long today = call.Exchange.Now.ToUnixTimeMilliseconds() / TimeSpan.MillisecondsPerDay;
        await call.RenewAsync().ConfigureAwait(false);
        bool wasRestored = false;
        IndexReply reply = await call.CommitAsync(() =>
        {
            ObjectVersion version = call.FindObject();
            wasRestored = IsRestored(call, version);
            return ArchivedObjects.IsArchived(version.Headers)
                ? new RestoreObject(
                    call.Bucket.Ref, call.Key, call.Version, (today + days + 1) * TimeSpan.MillisecondsPerDay)
                : throw Refusal(version, "Restore is not allowed for the object's current storage class");
        }).ConfigureAwait(false);
        ObjectHeaders.WriteVersion(call.Response, reply.Version);
        await call.Response.SendAsync(wasRestored ? 200 : 202).ConfigureAwait(false);
    }

    /// <summary>Throws if a version is archived and not restored.</summary>
    public static void RequireReadable(ApiCall call, ObjectVersion version, string? message = null)
    {
        if (ArchivedObjects.IsArchived(version.Headers) && !IsRestored(call, version))
        {
            throw Refusal(version, message);
        }
    }

    /// <summary>Adds the header of a restored version.</summary>
    public static void Announce(ApiCall call, ObjectVersion version)
    {
        if (!IsRestored(call, version)) { return; }
        call.Response.Header("x-amz-restore", $"ongoing-request=\"false\", expiry-date=\"{EndOf(version):R}\"");
    }

    /// <summary>Adds the RestoreStatus to an entry of a listing, if the request asks for it.</summary>
    public static void Describe(ApiCall call, ObjectVersion entry, XmlOutput xml)
    {
        if (!ArchivedObjects.IsArchived(entry.Headers)
            || call.Request.Header("x-amz-optional-object-attributes") != "RestoreStatus"
            || ObjectQueries.Find(call.View, call.Bucket, entry.Key, entry.Version) is not { } version
            || !IsRestored(call, version))
        {
            return;
        }

        xml.Open("RestoreStatus").Add("IsRestoreInProgress", false)
            .AddTime("RestoreExpiryDate", ArchivedObjects.RestoredUntil(version)).Close();
    }

    private static long ReadDays(XmlInput request)
    {
        if (request.Child("Type") is not null) { throw ApiErrors.NotImplemented("select requests"); }
        request.Only("Days", "GlacierJobParameters", "Tier", "Description");
        if ((request.Child("GlacierJobParameters") ?? request).Value("Tier")
            is not (null or "Standard" or "Bulk" or "Expedited"))
        {
            throw XmlInput.Malformed("The Tier must be Standard, Bulk or Expedited.");
        }

        return request.Number("Days") is not { } days ? throw XmlInput.Malformed("The element Days is missing.")
            : days is >= 1 and <= MaxDays ? days
            : throw ApiErrors.InvalidArgument($"Days must be between 1 and {MaxDays}.");
    }

    private static bool IsRestored(ApiCall call, ObjectVersion version) =>
        ArchivedObjects.IsArchived(version.Headers) && call.Exchange.Now < EndOf(version);

    private static DateTimeOffset EndOf(ObjectVersion version) =>
        DateTimeOffset.FromUnixTimeMilliseconds(ArchivedObjects.RestoredUntil(version));

    private static S3Exception Refusal(ObjectVersion version, string? message) =>
        new S3Exception(S3Error.InvalidObjectState, message).With("StorageClass", StorageClasses.Of(version.Headers));
}
