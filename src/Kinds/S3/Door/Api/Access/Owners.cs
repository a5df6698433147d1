using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Access;

/// <summary>Names owners in responses. The creator of a bucket owns all its objects, which gives no rights.</summary>
internal static class Owners
{
    /// <summary>Returns the id of a user. Without a user, the owner is the administrator.</summary>
    public static string IdOf(string user) => user.Length == 0 ? "root" : user;

    /// <summary>Adds an element that names a user.</summary>
    public static XmlOutput AddUser(this XmlOutput xml, string element, string user, string attributes = "") =>
        xml.Open(element, attributes).Add("ID", IdOf(user)).Add("DisplayName", IdOf(user)).Close();

    /// <summary>Throws if the client expects another owner.</summary>
    public static void Check(Bucket bucket, string? expected)
    {
        if (!string.IsNullOrEmpty(expected) && expected != IdOf(bucket.Owner))
        {
            throw new S3Exception(S3Error.AccessDenied, "Access Denied because the bucket has another owner.");
        }
    }
}
