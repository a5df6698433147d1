using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.PipedDoor;

namespace Quorate.S3.Tests.Http;

public sealed class S3CorsTests
{
    internal const string Rules = $"<CORSConfiguration>{Rule}</CORSConfiguration>";

    private const string Origin = "Origin: https://app.example.com";
    private const string Rule =
        "<CORSRule><AllowedOrigin>https://*.example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
        + "<AllowedMethod>POST</AllowedMethod><AllowedHeader>x-amz-*</AllowedHeader><ExposeHeader>ETag</ExposeHeader>"
        + "<MaxAgeSeconds>60</MaxAgeSeconds></CORSRule>";

    [Fact]
    public void Rules_are_validated_stored_and_deleted()
    {
        using var door = new PipedDoor();
        Assert.Equal("200", Code(door.Call("PUT /box?cors", Rules)));
        string wrong = Rules.Replace("GET", "TRACE", StringComparison.Ordinal);
        Assert.Equal("InvalidRequest", Code(door.Call("PUT /box?cors", wrong)));
        Assert.Contains(Rule, door.Call("GET /box?cors"));
        door.Call("PUT /box/k", "x");
        Assert.Contains("Vary: Origin", door.Call("GET /box/k"));
        Assert.Equal("204", Code(door.Call("DELETE /box?cors")));
        Assert.Equal("NoSuchCORSConfiguration", Code(door.Call("GET /box?cors")));
    }

    [Theory]
    [InlineData(Origin, "GET", "X-Amz-Date, x-amz-acl", true)]
    [InlineData(Origin, "GET", "x-amz-date, range", false)]
    [InlineData(Origin, "PUT", "", false)]
    [InlineData(Origin + ".test", "GET", "", false)]
    public void A_preflight_needs_a_rule_but_no_signature(string origin, string method, string headers, bool isAllowed)
    {
        using var door = new PipedDoor();
        door.Call("PUT /box?cors", Rules);
        string response = door.Protect().Call(
            "OPTIONS /box/k", "", origin, $"Access-Control-Request-Method: {method}",
            $"Access-Control-Request-Headers: {headers}");
        Assert.Equal(isAllowed ? "200" : "AccessForbidden", Code(response));
        Assert.Equal(isAllowed, response.Contains($"Access-Control-Allow-{origin}", StringComparison.Ordinal));
    }

    [Fact]
    public void A_script_can_read_an_error()
    {
        using var door = new PipedDoor();
        door.Call("PUT /box?cors", Rules);
        string response = door.Protect().Call("GET /box/k", "", Origin);
        Assert.Equal("AccessDenied", Code(response));
        Assert.Contains($"Access-Control-Allow-{Origin}", response);
    }

    [Fact]
    public void A_web_page_needs_a_rule_to_post_to_an_open_keyspace()
    {
        using var door = new PipedDoor();
        string post = S3FormTests.Post(S3FormTests.Form("hi", "key=k"), Origin);
        Assert.Equal("AccessForbidden", Code(door.Send(post)));
        door.Call("PUT /box?cors", Rules);
        Assert.Equal("204", Code(door.Send(post)));
    }
}
