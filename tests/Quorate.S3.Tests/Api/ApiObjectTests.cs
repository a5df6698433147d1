using System.Text;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

public sealed class ApiObjectTests : IAsyncDisposable
{
    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData(0, 0)]
    [InlineData(64, 0)]
    [InlineData(65, 2)]
    [InlineData(3000, 2)]
    public async Task An_object_is_stored_with_or_without_a_declared_length(int size, int bodiesInVolumes)
    {
        string text = ApiServer.Text(size);
        string etag = (await Client.OkAsync("PUT /box/known", text)).Headers["etag"];
        KindConnection chunked = _server.Connect();
        await chunked.SendAsync(Encoding.ASCII.GetBytes(
            "PUT /box/unknown HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
            + (size > 0 ? $"{size:x}\r\n{text}\r\n" : "") + "0\r\n\r\n"));
        Assert.Equal("HTTP/1.1 200 OK", await chunked.ReadLineAsync());
        Assert.Equal(text, await Client.TextAsync("/box/known"));
        Assert.Equal(text, await Client.TextAsync("/box/unknown", $"if-match: {etag}"));
        Assert.Equal(bodiesInVolumes, _server.Written.Count);
    }

    [Fact]
    public async Task Headers_tags_and_the_checksum_are_stored()
    {
        const string Mode = "x-amz-checksum-mode: enabled";
        await Client.OkAsync(
            "PUT /box/a", "123456789", "content-type: text/csv", "content-encoding: aws-chunked, gzip",
            "x-amz-meta-city: Oslo", "x-amz-tagging: z=a+b&k%2B", "x-amz-checksum-crc32: y/Q5Jg==");
        var headers = (await Client.OkAsync("HEAD /box/a?response-expires=soon", "", Mode)).Headers;
        string[] names =
            ["etag", "content-type", "content-encoding", "x-amz-meta-city", "x-amz-checksum-crc32", "expires"];
        Assert.Equal(
            ["\"25f9e794323b453885f5181f1b624d0b\"", "text/csv", "gzip", "Oslo", "y/Q5Jg==", "soon"],
            names.Select(name => headers[name]));
        RawS3Response range = await Client.ExpectAsync("206", "GET /box/a", "", Mode, "range: bytes=-2");
        Assert.Equal(("89", "bytes 7-8/9"), (range.Text, range.Headers["content-range"]));
        Assert.DoesNotContain("x-amz-checksum-crc32", range.Headers.Keys);
        Assert.Equal(["k+", "za b"], (await Client.OkAsync("GET /box/a?tagging")).All("Tag"));
        await Client.OkAsync("PUT /box/a?tagging", TagsOf("new", "1"));
        Assert.Equal(["new1"], (await Client.OkAsync("GET /box/a?tagging")).All("Tag"));
        await Client.OkAsync("DELETE /box/a?tagging");
        Assert.Empty((await Client.OkAsync("GET /box/a?tagging")).All("Tag"));
        await Client.ExpectAsync("MetadataTooLarge", "PUT /box/a", "", "x-amz-meta-a: " + new string('x', 2048));
    }

    [Fact]
    public async Task Reads_and_writes_honor_their_conditions()
    {
        const string Past = "Mon, 01 Jan 1968 00:00:00 GMT";
        await Client.ExpectAsync("NoSuchKey", "PUT /box/a", "one", "if-match: x");
        string etag = (await Client.OkAsync("PUT /box/a", "one", "if-none-match: *")).Headers["etag"];
        string time = (await Client.OkAsync("HEAD /box/a")).Headers["last-modified"];
        (string, string[])[] reads =
        [
            ("304", [$"if-none-match: \"x\", W/{etag}"]), ("304", [$"if-modified-since: {time}"]),
            ("200", ["if-none-match: x", $"if-modified-since: {time}"]), ("200", ["if-modified-since: never"]),
            ("412", [$"if-unmodified-since: {Past}"]), ("200", [$"if-match: {etag}", $"if-unmodified-since: {Past}"]),
            ("412", ["if-match: x", $"if-none-match: {etag}"]), ("416", ["range: bytes=3-"]),
            ("206", ["range: bytes=1-", $"if-range: {etag}"]), ("200", ["range: bytes=1-", "if-range: \"x\""]),
        ];
        foreach ((string status, string[] sent) in reads) { await Client.ExpectAsync(status, "HEAD /box/a", "", sent); }
        await Client.ExpectAsync("PreconditionFailed", "PUT /box/a", "two", "if-none-match: *");
        await Client.OkAsync("PUT /box/a", "three", $"if-match: {etag}");
        await Client.ExpectAsync("PreconditionFailed", "DELETE /box/a", "", $"if-match: {etag}");
        Assert.Equal("three", await Client.TextAsync("/box/a?v=2&x-id=GetObject"));
    }

    [Theory]
    [InlineData("NotImplemented", "PUT /box/a?renameObject")]
    [InlineData("NotImplemented", "DELETE /box/a?annotation&annotationName=n")]
    [InlineData("NotImplemented", "PUT /box/a?policy")]
    [InlineData("NotImplemented", "PUT /box/a?acl&tagging")]
    [InlineData("NotImplemented", "DELETE /box/a?uploads")]
    [InlineData("NotImplemented", "PUT /box?website")]
    [InlineData("NotImplemented", "PUT /box?encryption")]
    [InlineData("NotImplemented", "PUT /box/a?X-Amz-Server-Side-Encryption=AES256")]
    [InlineData("NotImplemented", "PUT /box/a", "x-amz-server-side-encryption: AES256")]
    [InlineData("NotImplemented", "PUT /box/a", "x-amz-write-offset-bytes: 3")]
    [InlineData("NotImplemented", "PUT /box/a", "x-amz-object-lock-event-hold: ON")]
    [InlineData("NotImplemented", "PUT /box?acl", "x-amz-acl: public-read")]
    [InlineData("NotImplemented", "PUT /box?acl", "x-amz-grant-read: id=bob")]
    [InlineData("InvalidStorageClass", "PUT /box/a", "x-amz-storage-class: COLD")]
    [InlineData("InvalidArgument", "PUT /box/a", "x-amz-acl: open")]
    [InlineData("InvalidArgument", "PUT /box/a?partNumber=1")]
    [InlineData("InvalidArgument", "PUT /box/a?versionId=null")]
    [InlineData("InvalidArgument", "DELETE /box/a?versionId=")]
    [InlineData("InvalidArgument", "PUT /box/a", "x-amz-copy-source: box")]
    [InlineData("InvalidArgument", "GET /box?list-type=2&continuation-token=%21")]
    [InlineData("InvalidTag", "PUT /box/a", "x-amz-tagging: a=%26")]
    [InlineData("NoSuchUpload", "DELETE /box/a?uploadId=")]
    [InlineData("InvalidBucketName", "PUT /a..b")]
    [InlineData("InvalidBucketName", "PUT /10.0.0.1")]
    [InlineData("BucketAlreadyOwnedByYou", "PUT /box", "x-amz-bucket-object-lock-enabled: true")]
    [InlineData("AccessDenied", "PUT /box/a", "x-amz-expected-bucket-owner: 123456789012")]
    [InlineData("BadDigest", "PUT /box/a", "x-amz-checksum-crc32: y/Q5Jg==")]
    public async Task A_refused_request_proposes_nothing(string code, string line, params string[] headers)
    {
        int before = _server.Node.Proposals;
        await Client.ExpectAsync(code, line, "", headers);
        Assert.Equal(before, _server.Node.Proposals);
    }

    [Fact]
    public async Task A_multipart_object_is_read_by_ranges_and_by_parts()
    {
        string text = ApiServer.Text(1710);
        string upload = await Client.BeginUploadAsync("/box/m", "x-amz-checksum-algorithm: CRC64NVME");
        await Client.ExpectAsync("EntityTooSmall", $"POST {upload}", await Client.PutPartsAsync(upload, "a", "b"));
        string completion = await Client.PutPartsAsync(upload, text[..1500], text[1500..1700], text[1700..]);
        RawS3Response page = await Client.OkAsync($"GET {upload}&part-number-marker=1&max-parts=1");
        Assert.Equal(("200", "true"), (page.All("Size").Single(), page.All("IsTruncated")[0]));
        await Client.ExpectAsync("InvalidPart", $"POST {upload}", Completion("wrong"));
        RawS3Response done = await Client.OkAsync($"POST {upload}", completion);
        Assert.Equal(done.Text, (await Client.OkAsync($"POST {upload}", completion)).Text);
        await Client.OkAsync("PUT /box/same", text, $"x-amz-checksum-crc64nvme: {done.All("ChecksumCRC64NVME")[0]}");

        int[] edges = [0, 1023, 1024, 1499, 1500, 1699, 1700, 1709];
        foreach ((int first, int last) in edges.SelectMany(a => edges.Where(b => b >= a).Select(b => (a, b))))
        {
            Assert.Equal(text[first..(last + 1)], await Client.TextAsync("/box/m", $"range: bytes={first}-{last}"));
        }

        Assert.Equal(text[1500..1700], await Client.TextAsync("/box/m?partNumber=2"));
        await Client.ExpectAsync("InvalidPartNumber", "GET /box/m?partNumber=4");
        RawS3Response parts = await Client.OkAsync("GET /box/m?attributes", "", "x-amz-object-attributes: ObjectParts");
        Assert.Equal(["3"], parts.All("PartsCount"));
        await Client.ExpectAsync("NoSuchUpload", $"DELETE {upload}");
    }

    [Fact]
    public async Task A_plus_sign_in_a_copy_source_is_a_space()
    {
        await Client.OkAsync("PUT /box/a%20b", "space");
        await Client.OkAsync("PUT /box/a%2Bb", "plus");
        await Client.OkAsync("PUT /box/copy", "", "x-amz-copy-source: box/a+b");
        Assert.Equal("space", await Client.TextAsync("/box/copy"));
    }

    [Fact]
    public async Task A_copy_shares_bytes_within_a_bucket_and_streams_them_otherwise()
    {
        const string Source = "x-amz-copy-source: /box/a%2B%3F";
        string text = ApiServer.Text(2500);
        await Client.OkAsync("PUT /other");
        RawS3Response put = await Client.OkAsync("PUT /box/a%2B%3F", text, "x-amz-meta-k: old", "x-amz-tagging: t=1");
        await Client.ExpectAsync("InvalidRequest", "PUT /box/a%2B%3F", "", Source);
        foreach ((string path, int bodies) in new[] { ("/box/b", 1), ("/other/b", 2) })
        {
            await Client.ExpectAsync("PreconditionFailed", $"PUT {path}", "", Source, "x-amz-copy-source-if-match: x");
            await Client.OkAsync($"PUT {path}", "", Source, "x-amz-meta-k: ignored");
            RawS3Response copy = await Client.OkAsync($"GET {path}", "", $"if-match: {put.Headers["etag"]}");
            Assert.Equal(
                (text, "old", "1", bodies),
                (copy.Text, copy.Headers["x-amz-meta-k"], copy.Headers["x-amz-tagging-count"], _server.Written.Count));
            await Client.OkAsync($"PUT {path}", "", Source, "x-amz-meta-k: new", "x-amz-metadata-directive: REPLACE");
            await Client.ExpectAsync("PreconditionFailed", $"PUT {path}", "", Source, "if-none-match: *");
            Assert.Equal("new", (await Client.OkAsync($"HEAD {path}")).Headers["x-amz-meta-k"]);
        }

        string upload = await Client.BeginUploadAsync("/other/m");
        string line = $"PUT {upload}&partNumber=1";
        await Client.ExpectAsync("InvalidArgument", line, "", Source, "x-amz-copy-source-range: bytes=0-2500");
        RawS3Response part = await Client.OkAsync(line, "", Source, "x-amz-copy-source-range: bytes=1000-2099");
        await Client.OkAsync($"POST {upload}", Completion(part.All("ETag")));
        Assert.Equal(text[1000..2100], await Client.TextAsync("/other/m"));
    }
}
