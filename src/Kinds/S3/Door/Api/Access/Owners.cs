using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Access;

/// <summary>Names owners in responses. The creator of a bucket owns all its objects, which gives no rights.</summary>
internal static class Owners
{
    private const string Account = "000000000000";

    /// <summary>Returns the id of a user. Without a user, the owner is the administrator.</summary>
    public static string IdOf(string user) => user.Length == 0 ? "root" : user;

    /// <summary>Adds an element that names a user.</summary>
    public static XmlOutput AddUser(this XmlOutput xml, string element, string user, string attributes = "") =>
        xml.Open(element, attributes).Add("ID", IdOf(user)).Close();

    /// <summary>Throws if the client expects another owner than the only account or the bucket's creator.</summary>
    public static void Check(Bucket bucket, string? expected)
    {
        if (expected is null or "" or Account || expected == IdOf(bucket.Owner)) { return; }
        throw expected.Length == Account.Length && expected.All(char.IsAsciiDigit)
            ? new S3Exception(S3Error.AccessDenied, "The bucket has another owner.") { Wording = "Access Denied" }
            : new S3Exception(
                S3Error.InvalidBucketOwnerAWSAccountID,
                $"The value of the expected bucket owner parameter must be an AWS Account ID... [{expected}]");
    }
}
