using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Machine.Index;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

/// <summary>Answers that were recorded from Amazon S3, with its wording and its further elements and headers.</summary>
public sealed class AmazonAnswerTests : IAsyncDisposable
{
    private const string Copy = "x-amz-copy-source: box/a";
    private const string Bypass = "x-amz-bypass-governance-retention: false";
    private const string Crc64 = "x-amz-checksum-crc64nvme";
    private const string Checksums = "x-amz-checksum-mode: ENABLED";
    private const string Versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";

    // A request with its body and a header, then the code or status, and a text in the body or the headers.
    private static readonly (string Line, string Body, string? Header, string Code, string Text)[] Answers =
    [
        ("GET /none", "", null, "NoSuchBucket", "does not exist</Message><BucketName>none<"),
        ("GET /box/none", "", null, "NoSuchKey", "<Key>none</Key><RequestId>"),
        ("GET /box/a", "", "if-match: x", "PreconditionFailed", "pre-conditions you specified did not hold<"),
        ("GET /box/a", "", "range: bytes=9-", "InvalidRange", "<ActualObjectSize>3<"),
        ("GET /box/a", "", "if-modified-since: Fri, 01 Jan 2100 00:00:00 GMT", "200", "x-amz-id-2"),
        ("GET /box/a", "", Checksums, "200", Crc64),
        ("GET /box/a?partNumber=2", "", null, "InvalidPartNumber", "<ActualPartCount>1<"),
        ("GET /box/a?versionId=00000000000000AB", "", null, "InvalidArgument", "<ArgumentName>versionId<"),
        ("GET /box/a?uploadId=x", "", null, "NoSuchUpload", "<UploadId>x<"),
        ("GET /box/a?response-expires=%E2%80%94", "", null, "InvalidArgument", "ISO-8859-1"),
        ("GET /box/a?AWSAccessKeyId=a&Signature=b&Expires=1", "", null, "AccessDenied", "1970-01-01T00:00:01Z"),
        ("GET /box/a?X-Amz-Credential=a", "", null, "AuthorizationQueryParametersError", "mal-formed"),
        ("GET /box/a", "", "x-amz-expected-bucket-owner: 000000000000", "200", "one"),
        ("GET /box/a", "", "x-amz-expected-bucket-owner: 000000000002", "AccessDenied", ">Access Denied<"),
        ("GET /box/a", "", "x-amz-expected-bucket-owner: 0", "InvalidBucketOwnerAWSAccountID", "[0]"),
        ("GET /box?tagging", "", null, "NoSuchTagSet", "The TagSet does not exist</Message><BucketName>box<"),
        ("GET /box?max-keys=1", "", null, "200", "<IsTruncated>true</IsTruncated><Contents>"),
        ("GET /box", "", null, "200", "<Owner><ID>root</ID></Owner>"),
        ("GET /box?list-type=2&continuation-token=", "", null, "InvalidArgument", "token provided is incorrect"),
        ("GET /box?list-type=2", "", null, "200", "x-amz-bucket-region"),
        ("GET /box?uploads", "", null, "200", "<Bucket>box</Bucket><MaxUploads>"),
        ("GET /?prefix=b", "", null, "200", ".000Z</CreationDate><BucketRegion>us-east-1</BucketRegion><BucketArn>"),
        ("GET /?bucket-region=eu-east-1", "", null, "InvalidArgument", "not a valid AWS Region"),
        ("HEAD /box", "", null, "200", "arn:aws:s3:::box"),
        ("DELETE /box", "", null, "BucketNotEmpty", "you tried to delete is not empty<"),
        ("DELETE /box/none", "", "if-match: x", "NoSuchKey", "<Key>none<"),
        ("OPTIONS /box/a", "", "origin: x", "AccessForbidden", "CORS is not enabled"),
        ("POST /box", "x", "content-type: text/html", "PreconditionFailed", "multipart/form-data"),
        ("POST /box/c?uploads", "", "x-amz-checksum-type: COMPOSITE", "InvalidRequest", "can only be used with"),
        ("PUT /box/a", "", "if-none-match: x", "NotImplemented", "<Header>If-None-Match<"),
        ("PUT /box/a", "", "if-match: *", "NotImplemented", "<Header>If-Match<"),
        ("PUT /box/a", "", Copy, "InvalidRequest", "This copy request is illegal"),
        ("PUT /box/c", "", "x-amz-copy-source: http://host/box/a", "200", ".000Z</LastModified>"),
        ("PUT /box/c", "", "content-md5: x", "InvalidDigest", "<Content-MD5>x<"),
        ("PUT /box/c", "x", "x-amz-checksum-crc32: x", "InvalidRequest", "crc32 header is invalid"),
        ("PUT /box/c", "x", "x-amz-checksum-crc32: AAAAAA==", "BadDigest", "The CRC32 you specified"),
        ("PUT /box/c", "", "x-amz-tagging: a=1&a=2", "InvalidArgument", "without tag name duplicates"),
        ("PUT /box/c", "", "x-amz-tagging: aws:a=1", "InvalidTag", "cannot be prefixed with aws:"),
        ("PUT /box/c", "", "x-amz-object-lock-mode: x", "InvalidArgument", "must both be supplied"),
        ("PUT /box?tagging", TagsOf("a", "1,2"), null, "InvalidTag", "<TagValue>1,2<"),
        ("PUT /box?tagging", "<Tagging/>", null, "204", ""),
        ("PUT /box?tagging", "<", null, "MalformedXML", "our published schema"),
        ("PUT /box?tagging", "<", null, "MalformedXML", "x-quorate-reason"),
        ("PUT /box?versioning", "<VersioningConfiguration/>", null, "IllegalVersioningConfigurationException", ""),
        ("PUT /box?object-lock", "", null, "MissingRequestBodyError", ""),
        ("PUT /box?policy", "", null, "MalformedPolicy", "the first byte must be"),
        ("PUT /box?lifecycle", Lifecycle(""), null, "MalformedXML", "needs a Filter"),
        ("PUT /box?lifecycle", Lifecycle("<Filter/>"),
            "x-amz-transition-default-minimum-object-size: varies_by_storage_class", "200", "varies_by"),
        ("GET /box?lifecycle", "", null, "200", "varies_by"),
        ("GET /box/none?tagging", "", null, "NoSuchKey", "<Key>box/none</Key><RequestId>"),
        ("GET /%2Fbox/a", "", null, "InvalidBucketName", ""),
        ("DELETE /box/a", "", Bypass, "InvalidArgument", "only applicable to Object Lock enabled buckets"),
        ("POST /box?delete", "<Delete><Object><Key>a</Key></Object></Delete>", Bypass, "InvalidArgument", ""),
        ("POST /box?delete", "<Delete><Object><Key>c</Key><VersionId>null</VersionId></Object></Delete>", Bypass,
            "200", "<Deleted>"),
        ("PUT /new", "<CreateBucketConfiguration><Tags><Tag><Key>aws:a</Key><Value/></Tag></Tags>"
            + "</CreateBucketConfiguration>", null, "InvalidTag", "User-defined tag keys"),
    ];

    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Requests_get_the_answers_of_Amazon()
    {
        await Client.OkAsync("PUT /box/a", "one");
        await Client.OkAsync("PUT /box/b", "two");
        KindConnection root = _server.Protect();
        foreach ((string line, string body, string? header, string code, string text) in Answers)
        {
            KindConnection client = line.Contains("Signature=", StringComparison.Ordinal) ? Client : root;
            RawS3Response response = await client.ExpectAsync(code, line, body, header is null ? [] : [header]);
            Assert.Contains(text, response.Text + string.Concat(response.Headers), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("us-east-1", null, "200", "us-east-1", "200")]
    [InlineData("us-east-1", "us-west-2", "200", "us-west-2", "BucketAlreadyOwnedByYou")]
    [InlineData("eu-west-1", "EU", "200", "eu-west-1", "BucketAlreadyOwnedByYou")]
    [InlineData("auto", "auto", "200", "auto", "BucketAlreadyOwnedByYou")]
    [InlineData("us-east-1", "us-east-1", "InvalidLocationConstraint")]
    [InlineData("us-east-1", "moon", "InvalidLocationConstraint")]
    [InlineData("auto", "a&amp;b", "InvalidLocationConstraint")]
    [InlineData("eu-west-1", null, "IllegalLocationConstraintException")]
    [InlineData("eu-west-1", "us-west-2", "IllegalLocationConstraintException")]
    public async Task A_bucket_keeps_its_region(
        string endpoint, string? constraint, string code, string? region = null, string? again = null)
    {
        string signed = $"authorization: AWS4-HMAC-SHA256 Credential=a/20260101/{endpoint}/s3/aws4_request";
        await Client.ExpectAsync(code, "PUT /new", Located(constraint), signed);
        if (again is null) { return; }
        await Client.OkAsync("PUT /new/kept", "x");
        await Client.ExpectAsync(again, "PUT /new", Located(constraint), signed);
        await Client.ExpectAsync(again, "PUT /new");
        await Client.ExpectAsync("BucketAlreadyOwnedByYou", "PUT /new", "", "x-amz-bucket-object-lock-enabled: true");
        Assert.Equal("x", await Client.TextAsync("/new/kept"));
        Assert.Equal(region, (await Client.OkAsync("HEAD /new")).Headers["x-amz-bucket-region"]);
        Assert.EndsWith(
            constraint is null ? "/>" : $">{constraint}</LocationConstraint>", await Client.TextAsync("/new?location"),
            StringComparison.Ordinal);
        Assert.Contains("new", (await Client.OkAsync($"GET /?bucket-region={region}", "", signed)).All("Name"));
        Assert.Empty((await Client.OkAsync("GET /?bucket-region=sa-east-1")).All("Name"));
    }

    [Fact]
    public async Task A_client_of_any_region_learns_that_a_bucket_exists()
    {
        const string Signed = "authorization: AWS4-HMAC-SHA256 Credential=a/20260101/eu-west-1/s3/aws4_request";
        await Client.ExpectAsync("BucketAlreadyOwnedByYou", "PUT /box", "", Signed);
    }

    [Fact]
    public async Task A_wrong_signature_shows_a_path_with_two_slashes()
    {
        _server.Protect();
        string time = $"{_server.GetUtcNow():yyyyMMddTHHmmss}Z";
        RawS3Response refusal = await Client.ExpectAsync(
            "SignatureDoesNotMatch",
            $"GET /%2Fbox/a?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date={time}&X-Amz-Expires=600"
            + $"&X-Amz-Credential=root/{time[..8]}/us-east-1/s3/aws4_request"
            + $"&X-Amz-SignedHeaders=host&X-Amz-Signature={new string('0', 64)}");
        Assert.StartsWith("GET\n//box/a", refusal.All("CanonicalRequest")[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2020-01-01T00:00:00Z", "Tue Dec 31 16:00:00 PST 2019")]
    [InlineData("2020-03-08T09:59:59Z", "Sun Mar 08 01:59:59 PST 2020")]
    [InlineData("2020-03-08T10:00:00Z", "Sun Mar 08 03:00:00 PDT 2020")]
    [InlineData("2020-11-01T09:00:00Z", "Sun Nov 01 01:00:00 PST 2020")]
    public async Task A_past_retention_is_shown_in_Pacific_time(string until, string shown) => Assert.Equal(
        [shown],
        (await Client.ExpectAsync(
            "InvalidArgument", "PUT /box/a", "", "x-amz-object-lock-mode: GOVERNANCE",
            $"x-amz-object-lock-retain-until-date: {until}")).All("ArgumentValue"));

    [Fact]
    public async Task A_configured_encryption_lets_an_object_be_copied_onto_itself()
    {
        _server.Node.RequiresEncryption = true;
        await Client.OkAsync("PUT /box/a", "one");
        await Client.OkAsync(
            "PUT /box?encryption", "<ServerSideEncryptionConfiguration><Rule/></ServerSideEncryptionConfiguration>");
        await Client.OkAsync("PUT /box/a", "", Copy);
        await Client.ExpectAsync("204", "DELETE /box?encryption");
        await Client.ExpectAsync("InvalidRequest", "PUT /box/a", "", Copy);
    }

    [Fact]
    public async Task A_delete_during_an_upload_conflicts_with_a_completion_that_needs_a_free_key()
    {
        await Client.OkAsync("PUT /box/a", "one");
        foreach (string code in (string[])["ConditionalRequestConflict", "200"])
        {
            string upload = await Client.BeginUploadAsync("/box/a");
            string parts = await Client.PutPartsAsync(upload, "two");
            await Client.OkAsync("DELETE /box/a");
            await Client.ExpectAsync(code, $"POST {upload}", parts, "if-none-match: *");
        }
    }

    [Fact]
    public async Task The_marker_of_a_listing_of_uploads_may_have_ended_but_not_belong_to_another_key()
    {
        string upload = await Client.BeginUploadAsync("/box/a");
        string page = $"GET /box?uploads&upload-id-marker={upload.Split('=')[^1]}&key-marker=";
        await Client.ExpectAsync("InvalidArgument", page + "b");
        await Client.OkAsync(page + "a");
        await Client.OkAsync($"DELETE {upload}");
        await Client.OkAsync(page + "a");
    }

    [Fact]
    public async Task Before_the_upgrade_the_earlier_rules_apply()
    {
        _server.Node.Level = FeatureLevel.BucketRegions - 1;
        await Client.OkAsync("PUT /new", Located("us-west-2"));
        Assert.Equal("us-east-1", (await Client.OkAsync("HEAD /new")).Headers["x-amz-bucket-region"]);

        var index = new IndexHarness { Level = FeatureLevel.SixthRelease - 1 };
        index.Ignores(new SetDocument(index.Ref, BucketDocument.Location, "EU"u8.ToArray()), IndexStatus.Malformed);
        IndexReply deleted = index.Ok(new DeleteObjects(index.Ref, [new("none", Conditions: new(IfMatch: "x"))]));
        Assert.Equal(IndexStatus.Ok, deleted.Deleted[0].Status);
        NewBody part = IndexHarness.Inline("x") with { Checksum = new(ChecksumAlgorithm.Crc64Nvme, "AAAAAAAAAAA=") };
        Assert.True(index.Ok(index.Upload(new(index.Ref, "a"), part)).Checksum.IsNone);
    }

    [Fact]
    public async Task A_multipart_object_has_the_default_checksum_and_its_copy_a_plain_ETag()
    {
        string[] parts = [ApiServer.Text(100), "end"];
        RawS3Response whole = await Client.OkAsync("PUT /box/whole", string.Concat(parts));
        string upload = await Client.BeginUploadAsync("/box/a");
        RawS3Response completed = await Client.OkAsync($"POST {upload}", await Client.PutPartsAsync(upload, parts));
        Assert.Equal([whole.Headers[Crc64]], completed.All("ChecksumCRC64NVME"));
        Assert.Contains(
            "<ObjectParts><PartsCount>2</PartsCount></ObjectParts>",
            await Client.TextAsync("/box/a?attributes", "x-amz-object-attributes: ObjectParts"),
            StringComparison.Ordinal);
        await Client.OkAsync("PUT /box/copy", "", Copy);
        Assert.Equal(whole.Headers["etag"], (await Client.OkAsync("HEAD /box/copy")).Headers["etag"]);
    }

    [Fact]
    public async Task A_refused_completion_names_its_cause()
    {
        string upload = await Client.BeginUploadAsync("/box/a");
        string parts = await Client.PutPartsAsync(upload, "one", "two");
        string line = $"POST {upload}";
        Assert.Equal(["3"], (await Client.ExpectAsync("EntityTooSmall", line, parts)).All("ProposedSize"));
        Assert.Equal(["x"], (await Client.ExpectAsync("InvalidPart", line, Completion("x"))).All("ETag"));
        await Client.ExpectAsync("InvalidRequest", line);
        await Client.ExpectAsync("InvalidRequest", line, parts, "x-amz-checksum-type: COMPOSITE");
        string etag = (await Client.OkAsync("PUT /box/a", "newer")).Headers["etag"];
        await Client.ExpectAsync("ConditionalRequestConflict", line, parts, $"if-match: {etag}");

        upload = await Client.BeginUploadAsync("/box/b", "x-amz-checksum-algorithm: SHA256");
        await Client.ExpectAsync("InvalidRequest", $"POST {upload}", await Client.PutPartsAsync(upload, "one"));
    }

    [Fact]
    public async Task A_delete_marker_allows_only_its_deletion()
    {
        await Client.OkAsync("PUT /box?versioning", Versioning);
        string marker = (await Client.OkAsync("DELETE /box/a")).Headers["x-amz-version-id"];
        RawS3Response refusal = await Client.ExpectAsync("MethodNotAllowed", $"GET /box/a?versionId={marker}");
        Assert.Equal("DELETE DeleteMarker", $"{refusal.Headers["allow"]} {refusal.All("ResourceType")[0]}");
        await Client.ExpectAsync("MethodNotAllowed", "PUT /box/a?acl", "", "x-amz-acl: private");
        await Client.ExpectAsync("MethodNotAllowed", "GET /box/a?tagging");
        await Client.ExpectAsync("MethodNotAllowed", "PUT /box/a?tagging", TagsOf("a", "1"));
        await Client.ExpectAsync("MethodNotAllowed", "DELETE /box/a?tagging");
    }

    [Theory]
    [InlineData("a b_=?", "a b_=?")]
    [InlineData("é _?", "=?UTF-8?Q?=C3=A9_=5F=3F?=")]
    [InlineData("=?utf-8?B?YWJj?=", "abc")]
    [InlineData("=?UTF-8?Q?=0D=0A?=", "=?UTF-8?B?DQo=?=")]
    [InlineData("=?UTF-8?Q?=F?=", "=?UTF-8?Q?=F?=")]
    public async Task Metadata_is_returned_in_ASCII(string sent, string returned)
    {
        await Client.OkAsync("PUT /box/a", "", $"x-amz-meta-m: {sent}");
        Assert.Equal(returned, (await Client.OkAsync("HEAD /box/a")).Headers["x-amz-meta-m"]);
    }

    [Fact]
    public async Task The_metadata_of_a_form_is_not_decoded()
    {
        const string Word = "=?UTF-8?B?YWJj?=";
        (string Name, string Value)[] fields = [("key", "a"), ("x-amz-meta-m", Word), ("file", "x")];
        string form = string.Concat(fields.Select(static one =>
            $"--b\r\nContent-Disposition: form-data; name=\"{one.Name}\"\r\n\r\n{one.Value}\r\n"));
        await Client.OkAsync("POST /box", form + "--b--\r\n", "content-type: multipart/form-data; boundary=b");
        Assert.Equal(Word, (await Client.OkAsync("HEAD /box/a")).Headers["x-amz-meta-m"]);
    }

    [Fact]
    public void Any_metadata_becomes_printable_and_survives_another_upload()
    {
        string[] pieces = ["=?UTF-8?Q?", "=?UTF-8?B?", "?=", "=", "C3", "=A9", "=0A", "_", "é", "😀", "YQ==", " "];
        var random = new Prng(1);
        for (int i = 0; i < 5000; i++)
        {
            string sent = string.Concat(Enumerable.Range(0, random.Below(6)).Select(_ => pieces[random.Below(12)]));
            string header = EncodedWords.Present(sent);
            Assert.False(header.AsSpan().ContainsAnyExceptInRange(' ', '~'), sent);
            Assert.Equal(header, EncodedWords.Present(header));
        }
    }

    private static string Located(string? constraint) => constraint is null ? "" : "<CreateBucketConfiguration>"
        + $"<LocationConstraint>{constraint}</LocationConstraint></CreateBucketConfiguration>";

    private static string Lifecycle(string filter) => $"<LifecycleConfiguration><Rule>{filter}<Status>Enabled</Status>"
        + "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>";
}
