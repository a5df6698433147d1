using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

/// <summary>The details of Amazon S3 and MinIO on which common clients rely.</summary>
public sealed class ApiClientTests : IAsyncDisposable
{
    private const string Class = "x-amz-storage-class";
    private const string Source = "x-amz-copy-source: box/a";

    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Only_a_known_subresource_selects_an_operation()
    {
        await Client.OkAsync("PUT /box/a?Content-Type=a%2Fb&response-content-type=a%2Fb&future", "one");
        Assert.Equal("one", await Client.TextAsync("/box/a?download&session=1&location=here"));
        await Client.OkAsync("PUT /box/a?tagging&future=1", TagsOf("k", "v"));
        await Client.OkAsync("DELETE /box/a?future");
        Assert.Empty((await Client.OkAsync("GET /box?list-type=2&future")).All("Key"));
    }

    [Fact]
    public async Task A_subresource_in_the_wrong_case_destroys_nothing()
    {
        await Client.ExpectAsync("InvalidArgument", "DELETE /box?publicaccessblock");
        await Client.OkAsync("PUT /box/a?ACL=private", "one");
        foreach (string query in new[] { "Tagging", "uploadid=1a", "versionID=1a", "partnumber=1" })
        {
            await Client.ExpectAsync("InvalidArgument", $"PUT /box/a?{query}", "two");
            await Client.ExpectAsync("InvalidArgument", $"DELETE /box/a?{query}");
        }

        Assert.Equal("one", await Client.TextAsync("/box/a"));
    }

    [Fact]
    public async Task Parameters_that_stand_for_headers_bind_the_request_and_the_policy()
    {
        await Client.OkAsync("PUT /box/a", "one");
        await Client.ExpectAsync("PreconditionFailed", "PUT /box/a?If-None-Match=%2A", "two", "if-none-match: x");
        await Client.ExpectAsync("BadDigest", "PUT /box/a?Content-MD5=ndTkYSaMgDT1yFZOFVxnpg%3D%3D", "two");
        await Client.OkAsync(
            "PUT /box?policy",
            PolicyOf(Statement("Deny", "*", "PutObject", "/*", "'StringEquals':{'s3:x-amz-acl':'public-read'}")));
        await Client.ExpectAsync("AccessDenied", "PUT /box/a?X-Amz-Acl=public-read");
        await Client.OkAsync("PUT /box/a?X-Amz-Acl=private");
    }

    [Fact]
    public async Task No_id_and_no_token_looks_like_a_number()
    {
        await Client.OkAsync(
            "PUT /box?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
        List<string> ids = [];
        for (int i = 0; i < 8; i++)
        {
            ids.Add((await Client.OkAsync("POST /box/a?uploads")).All("UploadId")[0]);
            ids.Add((await Client.OkAsync("PUT /box/%D7%9D", "x")).Headers["x-amz-version-id"]);
            ids.Add((await Client.OkAsync("DELETE /box/a")).Headers["x-amz-version-id"]);
        }

        await Client.OkAsync("PUT /box/%EF%BD%9E");
        await Client.OkAsync("PUT /007");
        ids.Add((await Client.ExpectAsync("NoSuchKey", "GET /box/a")).All("RequestId")[0]);
        ids.Add((await Client.OkAsync("GET /?max-buckets=1")).All("ContinuationToken")[0]);
        ids.Add((await Client.OkAsync("GET /box?list-type=2&max-keys=1")).All("NextContinuationToken")[0]);
        Assert.All(ids, static id => Assert.DoesNotMatch(@"^\d+([eE]\d+)?$", id));

        // Members of earlier releases give out tokens without the mark, and understand no others.
        _server.Node.Level = FeatureLevel.BucketSettings - 1;
        Assert.Equal(["150"], (await Client.OkAsync("GET /box?list-type=2&max-keys=1")).All("NextContinuationToken"));
        foreach ((string buckets, string keys) in new[] { (ids[^2], ids[^1]), ("007", "150") })
        {
            Assert.Equal(["box"], (await Client.OkAsync($"GET /?continuation-token={buckets}")).All("Name"));
            RawS3Response page = await Client.OkAsync($"GET /box?list-type=2&continuation-token={keys}");
            Assert.Equal(["\uFF5E"], page.All("Key"));
        }
    }

    [Theory]
    [InlineData("If-None-Match", "PUT /box/a", "if-none-match: *")]
    [InlineData("If-Match", "PUT /box/a", "if-match: x")]
    [InlineData("If-Match", "DELETE /box/a", "if-match: x")]
    [InlineData("If-Match", "GET /box/a", "if-match: x")]
    [InlineData("If-Unmodified-Since", "GET /box/a", "if-unmodified-since: Mon, 01 Jan 1968 00:00:00 GMT")]
    [InlineData("If-None-Match", "PUT /box/b", Source, "if-none-match: *", "x-amz-copy-source-if-match: *")]
    [InlineData(
        "x-amz-copy-source-If-Match", "PUT /box/c", Source, "if-none-match: *", "x-amz-copy-source-if-match: x")]
    public async Task A_failed_precondition_is_named(string condition, string line, params string[] headers)
    {
        await Client.OkAsync("PUT /box/a");
        await Client.OkAsync("PUT /box/b");
        Assert.Equal([condition], (await Client.ExpectAsync("PreconditionFailed", line, "", headers)).All("Condition"));
    }

    [Fact]
    public async Task A_suffix_of_an_empty_object_is_the_whole_object()
    {
        await Client.OkAsync("PUT /box/a");
        await Client.ExpectAsync("200", "GET /box/a", "", "range: bytes=-8");
        await Client.ExpectAsync("InvalidRange", "GET /box/a", "", "range: bytes=0-");
    }

    [Theory]
    [InlineData("x-amz-acl: public-read", "AccessDenied")]
    [InlineData("x-amz-grant-read: uri=http://acs.amazonaws.com/groups/global/AllUsers", "AccessDenied")]
    [InlineData("x-amz-grant-read: id=bob", "200")]
    public async Task The_acl_of_an_upload_is_accepted_and_grants_nothing(string acl, string whenBlocked)
    {
        KindConnection root = _server.Protect();
        await root.OkAsync("PUT /box/a", "", acl);
        await Client.ExpectAsync("AccessDenied", "GET /box/a");
        await root.OkAsync(
            "PUT /box?publicAccessBlock",
            "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>");
        await root.ExpectAsync(whenBlocked, "PUT /box/a", "", acl);
    }

    [Fact]
    public async Task A_storage_class_is_a_label_that_a_copy_does_not_inherit()
    {
        const string Redirect = "x-amz-website-redirect-location";
        await Client.OkAsync("PUT /other");
        await Client.OkAsync(
            "PUT /box/a", "", "x-amz-meta-k: v", "x-amz-tagging: t=1", $"{Class}: REDUCED_REDUNDANCY",
            $"{Redirect}: /b");
        var headers = (await Client.OkAsync("HEAD /box/a")).Headers;
        Assert.Equal(("REDUCED_REDUNDANCY", "/b"), (headers[Class], headers[Redirect]));
        foreach (string path in new[] { "/box/b", "/other/b" })
        {
            await Client.OkAsync($"PUT {path}", "", Source);
            Assert.Empty((await Client.OkAsync($"HEAD {path}")).Headers.Keys.Intersect([Class, Redirect]));
            await Client.OkAsync($"PUT {path}", "", Source, $"{Class}: STANDARD_IA");
            headers = (await Client.OkAsync($"HEAD {path}")).Headers;
            Assert.Equal(("STANDARD_IA", "v"), (headers[Class], headers["x-amz-meta-k"]));
        }

        await Client.OkAsync("PUT /box/c", "", $"{Class}: GLACIER");
        Assert.Equal(
            ["REDUCED_REDUNDANCY", "STANDARD_IA", "GLACIER"], (await Client.OkAsync("GET /box")).All("StorageClass"));
        await Client.BeginUploadAsync("/box/m", $"{Class}: ONEZONE_IA");
        Assert.Equal(["ONEZONE_IA"], (await Client.OkAsync("GET /box?uploads")).All("StorageClass"));
    }

    [Theory]
    [InlineData("sha512", "H0D8ktokFpR1CXnubPWC8tXX0o4YM13gWrxU0FYOD1MChgxlK/CNVgJSql50IQVG82n7u86MEs/HlXsmUv6adQ==")]
    [InlineData("md5", "DMF1ucDxtqgxw5niaXcmYQ==")]
    [InlineData("xxhash64", "0k7E8amMbls=")]
    [InlineData("xxhash3", "5sYyth6WTh8=")]
    [InlineData("xxhash128", "qW+vcFrxaDTmxjK2HpZOHw==")]
    public async Task A_checksum_is_verified_and_stored(string algorithm, string value)
    {
        string header = $"x-amz-checksum-{algorithm}";
        await Client.ExpectAsync("BadDigest", "PUT /box/a", "b", $"{header}: {value}");
        await Client.OkAsync("PUT /box/a", "a", $"{header}: {value}");
        Assert.Equal(value, (await Client.OkAsync("HEAD /box/a", "", "x-amz-checksum-mode: ENABLED")).Headers[header]);

        string upload = await Client.BeginUploadAsync("/box/m", $"x-amz-checksum-algorithm: {algorithm}");
        string element = $"Checksum{algorithm.ToUpperInvariant()}";
        string completion = (await Client.PutPartsAsync(upload, "a"))
            .Replace("</Part>", $"<{element}>{value}</{element}></Part>", StringComparison.Ordinal);
        Assert.EndsWith("-1", (await Client.OkAsync($"POST {upload}", completion)).All(element)[0]);
    }

    [Fact]
    public async Task Health_checks_need_no_credentials_and_only_liveness_needs_no_leader()
    {
        KindConnection root = _server.Protect();
        await Client.ExpectAsync("200", "GET /minio/health/cluster");
        await Client.ExpectAsync("NotImplemented", "GET /minio/health/cluster?maintenance=true");
        await root.ExpectAsync("NoSuchBucket", "GET /minio/health/live");
        _server.Node.LinearizableOutcome = RequestOutcome.NoLeader;
        await Client.ExpectAsync("503", "HEAD /minio/health/ready");
        await Client.ExpectAsync("200", "HEAD /minio/health/live");
    }

    [Fact]
    public async Task Data_usage_counts_the_buckets_that_the_caller_may_list()
    {
        const string Path = "/minio/admin/v3/datausageinfo?prefix=a";
        await Client.OkAsync("PUT /other");
        await Client.OkAsync("PUT /box/a", "one");
        await Client.OkAsync("PUT /box/b", "three");
        _server.Protect();
        KindConnection ann =
            _server.AddUser("ann", (KvPermissionType.Read, "box/"), (KvPermissionType.Read, "other/a"));
        Assert.EndsWith(
            """:{"box":{"size":8,"objectsCount":2,"versionsCount":2}}}""", await ann.TextAsync(Path));
        await Client.ExpectAsync("AccessDenied", $"GET {Path}");
    }
}
