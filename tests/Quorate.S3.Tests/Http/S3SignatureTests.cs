using System.Xml.Linq;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.S3.Door.Api;
using Quorate.S3.Door.Keys;
using Quorate.S3.Machine.Index;
using Xunit;
using static Quorate.Fixtures.PipedDoor;

namespace Quorate.S3.Tests.Http;

/// <summary>The signatures are the examples of the Amazon S3 API Reference, "Authenticating Requests".</summary>
public sealed class S3SignatureTests
{
    internal const string Scope = "20130524/us-east-1/s3/aws4_request";
    internal const string Host = "Host: examplebucket.s3.amazonaws.com";
    internal const string Presigned =
        $"GET /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential={KeyId}/{Scope}&X-Amz-Date=20130524T000000Z"
        + "&X-Amz-Expires=86400&X-Amz-SignedHeaders=host"
        + "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404";

    private const string Usual = "x-amz-content-sha256;x-amz-date";

    // These are not from the reference. They sign a presigned upload with and without the header x-amz-meta-owner.
    private const string WithOwner = "0fd97cef84c3e130706b1565f6852fdec3f0f9cfa68f307acae9b37462ca0caa";
    private const string WithoutOwner = "97261ef18f5f07d74380e8f66faba75a6b296a670f0b8434f9eb68a785c8132c";

    internal static readonly string Get = Signed(
        "GET /test.txt", $"host;range;{Usual}", "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
        SignatureV4.EmptyHash, "Range: bytes=0-9");

    [Fact]
    public void The_examples_of_version_4_are_accepted()
    {
        using PipedDoor door = Open();
        Assert.Equal("206", Code(door.Send(Get)));
        Assert.Equal("200", Code(door.Call(Presigned, "", Host)));
        Assert.Equal("200", Code(door.Send(Signed(
            "GET /?prefix=J&max-keys=2", $"host;{Usual}",
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7", SignatureV4.EmptyHash))));
        Assert.Equal("NoSuchLifecycleConfiguration", Code(door.Send(Signed(
            "GET /?lifecycle", $"host;{Usual}",
            "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543", SignatureV4.EmptyHash))));
    }

    [Fact]
    public void A_path_is_verified_in_its_canonical_form()
    {
        using PipedDoor door = new PipedDoor().Protect();
        Assert.Equal("NoSuchBucket", Code(door.Send(Signed(
            "PUT /test$file.text", $"date;host;{Usual};x-amz-storage-class",
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd",
            "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072",
            "Date: Fri, 24 May 2013 00:00:00 GMT", "x-amz-storage-class: REDUCED_REDUNDANCY"))));
    }

    [Theory]
    [InlineData("GET", "DELETE", "SignatureDoesNotMatch")]
    [InlineData("test.txt", "test.txt?acl", "SignatureDoesNotMatch")]
    [InlineData("test.txt", "./test.txt", "SignatureDoesNotMatch")]
    [InlineData("examplebucket", "box", "SignatureDoesNotMatch")]
    [InlineData("0-9", "0-8", "SignatureDoesNotMatch")]
    [InlineData(SignatureV4.EmptyHash, "UNSIGNED-PAYLOAD", "SignatureDoesNotMatch")]
    [InlineData("Range:", "x-amz-copy-source: box/k\r\nRange:", "AccessDenied")]
    [InlineData("=host;", "=", "AccessDenied")]
    [InlineData("Authorization", "Other", "AccessDenied")]
    [InlineData("T000000Z", "T001501Z", "RequestTimeTooSkewed")]
    [InlineData("/20130524/", "/20130523/", "AuthorizationHeaderMalformed")]
    [InlineData("/s3/", "/sts/", "AuthorizationHeaderMalformed")]
    [InlineData(KeyId, "OTHER", "InvalidAccessKeyId")]
    public void A_changed_request_is_refused_even_after_a_valid_one(string old, string changed, string code)
    {
        using PipedDoor door = Open();
        Assert.Equal("206", Code(door.Send(Get)));
        Assert.Equal(code, Code(door.Send(Get.Replace(old, changed, StringComparison.Ordinal))));
    }

    [Fact]
    public void A_mismatch_shows_the_text_that_the_server_signed()
    {
        const string Signature = "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41";
        using PipedDoor door = Open();
        string response = door.Send(Get.Replace(Signature, "0", StringComparison.Ordinal));
        var error = XElement.Parse(response.Split("\r\n\r\n")[1]);
        Assert.Equal(
            $"AWS4-HMAC-SHA256\n20130524T000000Z\n{Scope}\n"
            + "7344ae5b7ee6c3e7e6b0fe0640412a37625d1fbfff95c48bbb2dc43964946972",
            error.Element("StringToSign")!.Value);
        Assert.StartsWith("GET\n/test.txt\n\nhost:examplebucket.s3", error.Element("CanonicalRequest")!.Value);
        Assert.DoesNotContain(Signature, response);
        Assert.Contains(
            "<StringToSign>GET\n\n\n2000000000\n/box/k<",
            door.Call($"GET /box/k?AWSAccessKeyId={KeyId}&Signature=0&Expires=2000000000"));
    }

    [Theory]
    [InlineData(-901, "AccessDenied")]
    [InlineData(86_399, "200")]
    [InlineData(86_400, "AccessDenied")]
    public void A_presigned_url_is_valid_for_its_period(int seconds, string code)
    {
        using PipedDoor door = Open();
        door.Now = door.Now.AddSeconds(seconds);
        Assert.Equal(code, Code(door.Call(Presigned, "", Host)));
    }

    [Fact]
    public void The_examples_of_version_2_are_accepted_and_cannot_be_extended()
    {
        const string Line = "GET /johnsmith/photos/puppy.jpg";
        const string Url =
            $"{Line}?AWSAccessKeyId={KeyId}&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D&Expires=1175139620";
        using PipedDoor door = new PipedDoor { Now = new(2007, 3, 27, 19, 36, 0, TimeSpan.Zero) }.Protect();
        door.Apply(new CreateBucket("johnsmith"));
        Assert.Equal("NoSuchKey", Code(door.Call(
            "GET /photos/puppy.jpg", "", "Host: johnsmith.s3.amazonaws.com", "Date: Tue, 27 Mar 2007 19:36:42 +0000",
            $"Authorization: AWS {KeyId}:bWq2s1WEIj+Ydj0vQ697zp+IXMU=")));
        Assert.Equal("NoSuchKey", Code(door.Call(Url)));
        Assert.Equal("SignatureDoesNotMatch", Code(door.Call(Url + "&tagging")));
        Assert.Equal("SignatureDoesNotMatch", Code(door.Call(Url + "&x-amz-copy-source=box/k")));
        door.Now = door.Now.AddDays(2);
        Assert.Equal("AccessDenied", Code(door.Call(Url)));
    }

    // The JavaScript SDK 2 names the header as signed, but a browser sends only the URL.
    [Theory]
    [InlineData("200", "host;x-amz-meta-owner", WithOwner)]
    [InlineData("SignatureDoesNotMatch", "host;x-amz-meta-owner", WithOwner, "x-amz-meta-owner: bob")]
    [InlineData("200", "host", WithoutOwner, "x-amz-meta-owner: ann")]
    [InlineData("AccessDenied", "host", WithoutOwner, "x-amz-meta-owner: bob")]
    public void A_parameter_of_a_presigned_url_counts_as_its_header(
        string code, string names, string signature, params string[] headers)
    {
        using PipedDoor door = Open();
        string url = $"PUT /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential={KeyId}/{Scope}"
            + $"&X-Amz-Date=20130524T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders={names}&x-amz-meta-owner=ann";
        Assert.Equal(code, Code(door.Call($"{url}&X-Amz-Signature={signature}", "x", [Host, .. headers])));
        Assert.Equal(code == "200", door.Call(Presigned, "", Host).Contains("owner: ann", StringComparison.Ordinal));
    }

    // Both versions of the listing return the same keys.
    [Fact]
    public void Version_2_covers_each_parameter_that_selects_an_operation() => Assert.All(
        S3Operations.All.Select(static operation => operation.Subresource).Except(["", "list-type"]),
        static name => Assert.True(SignatureV2.Covers(name)));

    [Fact]
    public async Task Only_the_console_may_log_in_with_a_password()
    {
        byte[] hash = PasswordForm.Hash.Make("pw", 4);
        string right = "Authorization: Basic " + Convert.ToBase64String("root:pw"u8);
        using PipedDoor port = new PipedDoor().Protect(hash);
        Assert.Equal("InvalidArgument", Code(port.Call("GET /", "", right)));
        Assert.Equal("200", await LogInAsync(right));
        Assert.Equal("InvalidAccessKeyId", await LogInAsync(right.Replace("dw==", "eA==", StringComparison.Ordinal)));

        async Task<string> LogInAsync(string header)
        {
            using PipedDoor console = new PipedDoor("dashboard").Protect(hash);
            console.Send(Head("GET /", header, "Connection: close"), reads: false);
            await console.Serving.WaitAsync(Eventually.Deadline);
            return Code(console.Send(""));
        }
    }

    private static PipedDoor Open()
    {
        var door = new PipedDoor();
        door.Call("PUT /examplebucket");
        door.Call("PUT /examplebucket/test.txt", "Welcome to Amazon S3.");
        return door.Protect();
    }

    private static string Signed(string line, string names, string signature, string hash, params string[] more) =>
        Head(line, [
            Host, $"x-amz-content-sha256: {hash}", "x-amz-date: 20130524T000000Z", .. more,
            $"Authorization: AWS4-HMAC-SHA256 Credential={KeyId}/{Scope},SignedHeaders={names},Signature={signature}",
        ]);
}
