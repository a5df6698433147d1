using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Xunit;
using static Quorate.Fixtures.ApiCalls;
using static Quorate.Fixtures.PipedDoor;

namespace Quorate.S3.Tests.Http;

/// <summary>The condition keys that describe how a request was signed and sent.</summary>
public sealed class S3SignatureKeyTests
{
    // The example of the Amazon S3 API Reference.
    private const string OldUrl = $"GET /johnsmith/photos/puppy.jpg?AWSAccessKeyId={KeyId}"
        + "&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D&Expires=1175139620";

    [Theory]
    [InlineData("'StringEquals':{'s3:authType':'REST-HEADER'}", "header")]
    [InlineData("'StringEquals':{'s3:authType':'REST-QUERY-STRING'}", "url old")]
    [InlineData("'StringEquals':{'s3:authType':'POST'}", "form")]
    [InlineData("'StringNotEquals':{'s3:signatureversion':'AWS4-HMAC-SHA256'}", "old")]
    [InlineData("'NumericGreaterThan':{'s3:signatureAge':600000}", "old")]
    [InlineData("'NumericGreaterThan':{'s3:signatureAge':599999}", "header url form old")]
    [InlineData("'StringEquals':{'s3:x-amz-content-sha256':'UNSIGNED-PAYLOAD'}", "url old")]
    public void A_policy_can_deny_a_way_of_signing(string condition, string denied)
    {
        using var door = new PipedDoor();
        door.Apply(new CreateBucket("examplebucket"));
        door.Apply(new CreateBucket("johnsmith"));
        string policy = PolicyOf(Statement("Deny", "*", "*Object", "", condition))
            .Replace("arn:aws:s3:::box", "*", StringComparison.Ordinal);
        foreach (string bucket in new[] { "box", "examplebucket", "johnsmith" })
        {
            Assert.Equal("204", Code(door.Call($"PUT /{bucket}?policy", policy)));
        }

        door.Protect().Now += TimeSpan.FromMinutes(10);
        List<(string Way, string Response)> responses =
        [
            ("header", door.Send(S3SignatureTests.Get)),
            ("url", door.Call(S3SignatureTests.Presigned, "", S3SignatureTests.Host)),
            ("form", door.Send(S3FormTests.Post(S3FormTests.Signed(S3FormTests.Policy)))),
        ];
        door.Now = new(2007, 3, 27, 19, 36, 0, TimeSpan.Zero);
        responses.Add(("old", door.Call(OldUrl)));
        Assert.Equal(
            denied.Split(' '),
            responses.Where(static one => Code(one.Response) == "AccessDenied").Select(static one => one.Way));
    }

    [Theory]
    [InlineData("1.3", "NoSuchKey")]
    [InlineData("1.2", "AccessDenied")]
    [InlineData(null, "AccessDenied")]
    public void A_policy_can_deny_a_version_of_tls(string? version, string code)
    {
        using var door = new PipedDoor("s3s", tls: version is null ? null : new TlsVersion(version));
        string old = Statement("Deny", "*", "GetObject", "/*", "'NumericLessThan':{'s3:TlsVersion':1.3}");
        Assert.Equal("204", Code(door.Call("PUT /box?policy", PolicyOf(old))));
        Assert.Equal(code, Code(door.Call("GET /box/k")));
    }
}
