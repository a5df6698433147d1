using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>The settings that have only one possible value here, and that clients ask for anyway.</summary>
internal static class FixedAnswers
{
    private const string FullControl = "FULL_CONTROL";
    private const string UserType =
        " xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\"";

    /// <summary>Serves GetBucketAcl and GetObjectAcl.</summary>
    public static ValueTask GetAclAsync(ApiCall call)
    {
        if (call.Key.Length > 0) { call.FindObject(); }
        string owner = call.Bucket.Owner;
        return call.SendAsync(new XmlOutput("AccessControlPolicy").AddUser("Owner", owner)
            .Open("AccessControlList").Open("Grant").AddUser("Grantee", owner, UserType)
            .Add("Permission", FullControl));
    }

    /// <summary>Serves PutBucketAcl and PutObjectAcl. It accepts only the ACL that is in force already.</summary>
    public static async ValueTask PutAclAsync(ApiCall call)
    {
        if (call.Key.Length > 0)
        {
            call.RefuseMarker();
            call.FindObject();
        }

        XmlInput? acl = await call.TryReadXmlAsync("AccessControlPolicy").ConfigureAwait(false);
        if (acl is null && !AclHeaders.AreIn(call.Request))
        {
            throw ApiErrors.InvalidRequest("The request needs an x-amz-acl header or an AccessControlPolicy document.");
        }

        bool isPrivate = acl is null || (acl.Child("AccessControlList")?.Children is [var grant]
            && grant.Value("Permission") == FullControl
            && grant.Child("Grantee")?.Value("ID") == Owners.IdOf(call.Bucket.Owner));
        if (!isPrivate || AclHeaders.AudienceOf(call.Request) > AclHeaders.Audience.Owner)
        {
            throw ApiErrors.NotImplemented("ACLs that grant access to others; use a bucket policy");
        }

        await call.Response.SendAsync(200).ConfigureAwait(false);
    }
}
