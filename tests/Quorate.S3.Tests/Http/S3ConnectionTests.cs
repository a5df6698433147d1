using System.Text;
using System.Xml.Linq;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;
using static Quorate.Fixtures.PipedDoor;

namespace Quorate.S3.Tests.Http;

public sealed class S3ConnectionTests
{
    [Theory]
    [InlineData("PUT /box/k", "Content-Length: 1\r\nContent-Length: 1", "BadRequest")]
    [InlineData("PUT /box/k", "Content-Length: +1", "BadRequest")]
    [InlineData("PUT /box/k", "Content-Length : 1", "BadRequest")]
    [InlineData("PUT /box/k", "Content-Length: 1\r\nTransfer-Encoding: chunked", "BadRequest")]
    [InlineData("PUT /box/k", "Transfer-Encoding: gzip, chunked", "NotImplemented")]
    [InlineData("PUT /box/k", "A: b\nContent-Length: 1", "BadRequest")]
    [InlineData("PUT /box/k", "A: b\r\n c: d", "BadRequest")]
    [InlineData("PUT /box/k", "Host: a\r\nHost: b", "BadRequest")]
    [InlineData("PUT /box/a b", "A: b", "BadRequest")]
    [InlineData("PUT /box/%ff", "A: b", "InvalidURI")]
    [InlineData("PUT /box/%4", "A: b", "InvalidURI")]
    public void A_malformed_head_is_refused_and_nothing_after_it_is_served(string line, string headers, string code)
    {
        using var door = new PipedDoor();
        string response = door.Send(Head(line, headers));
        Assert.Equal(code, Code(response));
        Assert.Contains("Connection: close", response);
        Assert.Equal("", door.Call("GET /"));
    }

    [Fact]
    public void A_head_has_a_size_limit()
    {
        using var door = new PipedDoor();
        Assert.Equal("RequestHeaderSectionTooLarge", Code(door.Send("GET /" + new string('a', 40_000))));
    }

    [Fact]
    public void Pipelined_requests_are_answered_in_order_and_an_unread_body_is_not_a_request()
    {
        using var door = new PipedDoor();
        string hidden = Head("DELETE /box/k");
        string responses = door.Send(
            Head("PUT /box/k", "Content-Length: 2") + "hi"
            + Head("PUT /none/k", $"Content-Length: {hidden.Length}") + hidden
            + Head("HEAD /box/other") + Head("GET /box/k"));
        Assert.Equal(
            ["200", "NoSuchBucket", "404", "200"],
            responses.Split("HTTP/1.1 ").Skip(1).Select(static rest => Code("HTTP/1.1 " + rest)));
        Assert.EndsWith("\r\n\r\nhi", responses);
    }

    [Fact]
    public void Only_a_request_that_can_succeed_is_told_to_continue()
    {
        using var door = new PipedDoor();
        string[] headers = ["Content-Length: 2", "Expect: 100-continue"];
        Assert.Equal("HTTP/1.1 100 Continue\r\n\r\n", door.Send(Head("PUT /box/k", headers)));
        Assert.Equal(0, door.Node.OpenViews);
        Assert.Equal("200", Code(door.Send("hi")));

        string refusal = door.Send(Head("PUT /none/k", headers));
        Assert.StartsWith("HTTP/1.1 404 ", refusal);
        Assert.Contains("Connection: close", refusal);
        Assert.False(door.Serving.IsCompleted); // The client may send the body anyway.
        Assert.Equal("", door.Send("hi"));
        Assert.True(door.Serving.IsCompleted);
    }

    [Theory]
    [InlineData("", "", 60)]
    [InlineData("GET /", "a", 30)]
    [InlineData("PUT /box/k HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nabc", "", 60)]
    [InlineData("PUT /none/k HTTP/1.1\r\nHost: h\r\nContent-Length: 999\r\n\r\n", "a", 30)]
    [InlineData("GET / HTTP/1.1\r\nHost: h\r\n\r\n", "", 600)]
    public void A_slow_client_is_disconnected(string first, string eachSecond, int seconds)
    {
        using var door = new PipedDoor();
        door.Send(first);
        for (int i = 0; i < seconds; i++)
        {
            Assert.False(door.Serving.IsCompleted);
            door.Send(eachSecond);
            door.Pass(1);
        }

        Assert.True(door.Serving.IsCompleted);
    }

    [Fact]
    public void A_client_that_does_not_read_holds_no_view_and_is_reset()
    {
        using var door = new PipedDoor();
        door.Call("PUT /box/k", new string('a', 20_000));
        door.Send(Head("GET /box/k"), reads: false);
        Assert.Equal(0, door.Node.OpenViews);
        door.Pass(60);
        Assert.True(door.IsAborted);
    }

    [Fact]
    public void A_stop_closes_idle_connections_and_lets_requests_finish()
    {
        using PipedDoor idle = new(), busy = new();
        busy.Send(Head("PUT /box/k", "Content-Length: 2"));
        idle.Stop();
        busy.Stop();
        Assert.True(idle.Serving.IsCompleted);
        Assert.Matches("(?s)^HTTP/1.1 200 .*Connection: close", busy.Send("hi"));
        Assert.True(busy.Serving.IsCompleted);
    }

    [Fact]
    public void A_request_that_began_on_another_member_is_served()
    {
        using var door = new PipedDoor(known: Encoding.ASCII.GetBytes("\u0001HEAD /b"));
        Assert.Equal("200", Code(door.Send("ox HTTP/1.1\r\nHost: h\r\n\r\n")));
    }

    [Fact]
    public void The_text_of_a_client_stays_text()
    {
        using var door = new PipedDoor();
        door.Call("PUT /box/k", "hi", "x-amz-meta-utf: \u00c3\u00a9", "x-amz-meta-latin: \u00e9");
        string response = door.Call("GET /box/k");
        Assert.Contains("x-amz-meta-utf: =?UTF-8?Q?=C3=A9?=\r\n", response);
        Assert.Contains("x-amz-meta-latin: =?UTF-8?Q?=C3=A9?=\r\n", response);
        Assert.DoesNotContain("\nSet-Cookie", door.Call("GET /box/k?response-content-type=a%0D%0ASet-Cookie:b"));
        Assert.Equal("InvalidArgument", Code(door.Call("PUT /box/k?x-amz-meta-a%0D%0Ab=c")));
        var error = XElement.Parse(door.Call("GET /box/<&%01").Split("\r\n\r\n")[1]);
        Assert.Equal("<&\u00ef\u00bf\u00bd", error.Element("Key")!.Value); // U+FFFD in UTF-8
    }

    [Theory]
    [InlineData("box.localhost:9000", "/a/../b", "200")]
    [InlineData("BOX.s3.localhost", "/a%2F..%2Fb", "200")]
    [InlineData("s3.localhost", "/box/a/../b", "200")]
    [InlineData("[::1]:9000", "/box/a/../b", "200")]
    [InlineData("localhost", "/box/b", "NoSuchKey")]
    [InlineData("notlocalhost", "/box/a/../b", "MisdirectedRequest")]
    public void The_host_or_the_path_names_the_bucket(string host, string path, string code)
    {
        using var door = new PipedDoor(hosts: ["h", "localhost", "s3.localhost", "::1"]);
        door.Call("PUT /box/a/../b");
        Assert.Equal(code, Code(door.Call($"GET {path}", "", $"Host: {host}")));
    }

    [Theory]
    [InlineData("s3.localhost", "/box/k")]
    [InlineData("MinIO.localhost:80", "/box/k")]
    [InlineData("minio.app.localhost", "/box/k")]
    [InlineData("box.s3.localhost", "/k")]
    [InlineData("box.localhost", "/k")]
    public void The_usual_names_of_a_local_server_are_not_buckets(string host, string path)
    {
        using var door = new PipedDoor(domains: ["localhost"], hosts: ["h", "localhost"]);
        Assert.Equal("200", Code(door.Call($"PUT {path}", "hi", $"Host: {host}")));
        Assert.EndsWith("hi", door.Call("GET /box/k"));
        Assert.Matches("(?s)--s3-domain.*NoSuchBucket", door.Call("DELETE /box/k", "", "Host: files.localhost"));
    }

    [Theory]
    [InlineData("minio")]
    [InlineData("box.minio.old")]
    [InlineData("box.s3.old")]
    public void Every_bucket_has_a_name_below_s3_localhost(string bucket)
    {
        using var door = new PipedDoor(domains: ["localhost"], hosts: ["h", "localhost"]);
        string response = door.Call("PUT /box/k", "hi", $"Host: {bucket}.s3.localhost");
        Assert.Contains($"<BucketName>{bucket}</BucketName>", response);
    }

    [Fact]
    public void A_read_takes_one_linearizable_view_and_fails_without_it()
    {
        using var door = new PipedDoor();
        door.Call("PUT /box/k", "hi");
        int reads = 0;
        door.Node.BeforeRead = () => reads++;
        Assert.EndsWith("hi", door.Call("GET /box/k"));
        Assert.Equal(1, reads);
        door.Node.LinearizableOutcome = RequestOutcome.NoLeader;
        Assert.Equal("ServiceUnavailable", Code(door.Call("GET /box/k")));
    }
}
