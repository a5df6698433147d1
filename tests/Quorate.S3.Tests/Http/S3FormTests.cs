using System.Text;
using Quorate.Doors.AccessKeys;
using Quorate.Fixtures;
using Quorate.S3.Door.Forms;
using Quorate.S3.Machine.Index;
using Xunit;
using static Quorate.Fixtures.PipedDoor;

namespace Quorate.S3.Tests.Http;

public sealed class S3FormTests
{
    internal const string Policy = """
        {"expiration": "2013-05-24T01:00:00.000Z", "conditions": [{"bucket": "box"}, ["starts-with", "$key", "up/"],
        ["content-length-range", 2, 5], ["starts-with", "$Content-Type", "image/"], ["starts-with", "$x-amz-date", ""],
        ["starts-with", "$x-amz-credential", ""], ["eq", "$x-amz-algorithm", "AWS4-HMAC-SHA256"]]}
        """;

    [Fact]
    public void A_form_stores_its_file_with_its_fields_and_not_with_the_headers_of_the_request()
    {
        using var door = new PipedDoor();
        string form = Form(
            "hello", "key=up/${filename}", "Content-Type=text/x", "x-amz-meta-a=b", "success_action_status=201",
            "tagging=<Tagging><TagSet><Tag><Key>a b</Key><Value>c+d</Value></Tag></TagSet></Tagging>");
        Assert.Matches("(?s)^HTTP/1.1 201 .*<Key>up/cat.png</Key>", door.Send(Post(form, "x-amz-meta-c: d")));
        string stored = door.Call("GET /box/up/cat.png");
        Assert.All([": text/x\r\n", "x-amz-meta-a: b", "\r\n\r\nhello"], part => Assert.Contains(part, stored));
        Assert.DoesNotContain("x-amz-meta-c", stored);
        Assert.Contains("<Key>a b</Key><Value>c+d</Value>", door.Call("GET /box/up/cat.png?tagging"));
    }

    [Fact]
    public void A_form_can_redirect()
    {
        using var door = new PipedDoor();
        string response = door.Send(Post(Form("", "key=a b", "success_action_redirect=http://localhost/done?x=1")));
        Assert.Equal("303", Code(response));
        Assert.Contains("Location: http://localhost/done?x=1&bucket=box&key=a%20b&etag=%22d41d8cd9", response);
    }

    // The policy has an expiration and no conditions. Its Base64 would end in "0=" if the unused bits were zero.
    [Fact]
    public void A_policy_may_have_unused_bits_as_in_earlier_releases() => Assert.Null(Record.Exception(
        static () => FormPolicy.Parse("eyJleHBpcmF0aW9uIjoiMjAzMC0wMS0wMVQwMDowMDowMFoiLCJjb25kaXRpb25zIjpbXX1=")));

    [Theory]
    [InlineData("DATA", "DATA5", "204")]
    [InlineData("DATA", "DATA56", "EntityTooLarge")]
    [InlineData("DATA", "D", "EntityTooSmall")]
    [InlineData("up/a", "down/a", "AccessDenied")]
    [InlineData("image/png", "image/png, text/html", "AccessDenied")]
    [InlineData("x-ignore-a", "x-amz-meta-a", "AccessDenied")]
    [InlineData("x-ignore-a", "key", "InvalidArgument")]
    [InlineData("us-east-1", "us-east-2", "SignatureDoesNotMatch")]
    [InlineData("\"policy\"", "\"x-ignore-policy\"", "InvalidArgument")]
    [InlineData("\r\n--edge--", "", "MalformedPOSTRequest")]
    public void A_signed_form_must_keep_its_policy(string old, string changed, string code)
    {
        using PipedDoor door = new PipedDoor().Protect();
        int before = door.Node.Proposals;
        Assert.Equal(code, Code(door.Send(Post(Signed(Policy).Replace(old, changed, StringComparison.Ordinal)))));
        Assert.Equal(code == "204", door.Node.Proposals > before);
    }

    [Theory]
    [InlineData("T01:", "T00:", "AccessDenied")]
    [InlineData(".000Z", ".123456789Z", "204")]
    [InlineData(".000Z", "+00:00", "204")]
    [InlineData(".000Z", "+01:00", "AccessDenied")]
    [InlineData("T01:", " 01:", "InvalidPolicyDocument")]
    [InlineData("box", "other", "AccessDenied")]
    [InlineData("{\"bucket\": \"box\"},", "", "AccessDenied")]
    [InlineData("\"eq\"", "\"ne\"", "InvalidPolicyDocument")]
    [InlineData("expiration", "other", "InvalidPolicyDocument")]
    public void A_policy_must_be_current_and_name_the_bucket(string old, string changed, string code)
    {
        using PipedDoor door = new PipedDoor().Protect();
        Assert.Equal(code, Code(door.Send(Post(Signed(Policy.Replace(old, changed, StringComparison.Ordinal))))));
    }

    [Fact]
    public void A_form_needs_a_key_that_exists_until_the_upload_ends()
    {
        using PipedDoor door = new PipedDoor().Protect();
        Assert.Equal("AccessDenied", Code(door.Send(Post(Form("hi", "key=k")))));
        string request = Post(Signed(Policy));
        Assert.Equal("", door.Send(request[..^14]));
        door.Apply(new DeleteAccessKey(KeyId));
        Assert.Equal("InvalidAccessKeyId", Code(door.Send(request[^14..])));
    }

    internal static string Post(string form, params string[] headers) => Head(
        "POST /box", ["Content-Type: multipart/form-data; boundary=edge", $"Content-Length: {form.Length}", .. headers])
        + form;

    internal static string Form(string file, params string[] fields)
    {
        const string Part = "--edge\r\nContent-Disposition: form-data; name=";
        return string.Concat(fields.Select(static field => field.Split('=', 2))
                .Select(static field => $"{Part}\"{field[0]}\"\r\n\r\n{field[1]}\r\n"))
            + $"{Part}\"file\"; filename=\"C:\\pets\\cat.png\"\r\n\r\n{file}\r\n--edge--\r\n";
    }

    internal static string Signed(string policy)
    {
        using var key = new SigningKey(Secret, S3SignatureTests.Scope);
        string encoded = Convert.ToBase64String(Encoding.Latin1.GetBytes(policy));
        return Form(
            "DATA", "key=up/a", "content-type=image/png", "x-ignore-a=b", "X-Amz-Algorithm=AWS4-HMAC-SHA256",
            $"x-amz-credential={KeyId}/{S3SignatureTests.Scope}", "x-amz-date=20130524T000000Z", $"policy={encoded}",
            $"x-amz-signature={key.Sign(encoded)}");
    }
}
