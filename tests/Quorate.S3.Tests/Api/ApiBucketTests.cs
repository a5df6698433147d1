using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

public sealed class ApiBucketTests : IAsyncDisposable
{
    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("fetch-owner=true", "marker=NextMarker")]
    [InlineData("list-type=2", "continuation-token=NextContinuationToken")]
    [InlineData("versions", "key-marker=NextKeyMarker", "version-id-marker=NextVersionIdMarker")]
    [InlineData("uploads", "key-marker=NextKeyMarker", "upload-id-marker=NextUploadIdMarker")]
    public async Task Pages_return_each_key_and_common_prefix_once(string listing, params string[] markers)
    {
        foreach (string key in new[] { "a", "a/1", "a/2", "b%20%2B%3C%01", "c//d", "%EF%BD%9E", "%F0%9F%98%80" })
        {
            await Client.OkAsync($"PUT /box/{key}");
            await Client.BeginUploadAsync($"/box/{key}");
        }

        List<string> seen = [];
        for (string next = ""; seen.Count < 10;)
        {
            RawS3Response page = await Client.OkAsync(
                $"GET /box?{listing}&delimiter=/&encoding-type=url&max-keys=1&max-uploads=1{next}");
            seen.Add(page.All("Key").Concat(page.All("CommonPrefixes")).Single());
            if (page.All("IsTruncated") is ["false"]) { break; }
            next = string.Concat(markers.Select(static one => one.Split('='))
                .SelectMany(pair => page.All(pair[1]).Select(value => $"&{pair[0]}={value}")));
        }

        Assert.Equal(["a", "a/", "b%20%2B%3C%01", "c/", "%EF%BD%9E", "%F0%9F%98%80"], seen);
    }

    [Fact]
    public async Task A_delete_marker_hides_older_versions_until_it_is_removed()
    {
        const string Id = "x-amz-version-id";
        Assert.DoesNotContain(Id, (await Client.OkAsync("PUT /box/a", "first")).Headers.Keys);
        await Client.OkAsync(
            "PUT /box?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
        Assert.Equal(["Enabled"], (await Client.OkAsync("GET /box?versioning")).All("Status"));
        string second = (await Client.OkAsync("PUT /box/a", "second")).Headers[Id];
        string marker = (await Client.OkAsync("DELETE /box/a")).Headers[Id];
        Assert.Equal([marker, second, "null"], (await Client.OkAsync("GET /box?versions")).All("VersionId"));
        Assert.Equal("true", (await Client.ExpectAsync("NoSuchKey", "GET /box/a")).Headers["x-amz-delete-marker"]);
        await Client.ExpectAsync("MethodNotAllowed", $"GET /box/a?versionId={marker}");
        await Client.ExpectAsync("BucketNotEmpty", "DELETE /box");
        await Client.OkAsync($"DELETE /box/a?versionId={marker}");
        await Client.ExpectAsync("NoSuchVersion", $"GET /box/a?versionId={marker}");
        Assert.Equal("second", await Client.TextAsync("/box/a"));
        await Client.OkAsync("PUT /box/a", "", "x-amz-copy-source: box/a?versionId=null");
        Assert.Equal("first", await Client.TextAsync("/box/a"));
    }

    [Fact]
    public async Task A_batch_deletes_exactly_the_named_keys()
    {
        foreach (string key in new[] { "a", "%20a", "%20", "%26%0D" }) { await Client.OkAsync($"PUT /box/{key}"); }
        await Client.ExpectAsync("MalformedXML", "POST /box?delete", Deletion([.. Enumerable.Repeat("a", 1001)]));
        RawS3Response result = await Client.OkAsync(
            "POST /box?delete", Deletion(" a", " ", new string('k', 1025), "&amp;&#13;", "missing"));
        Assert.Equal((4, "KeyTooLongError"), (result.All("Deleted").Length, result.All("Code").Single()));
        Assert.Equal(["a"], (await Client.OkAsync("GET /box")).All("Key"));
    }

    [Fact]
    public async Task A_bucket_that_is_created_again_has_no_old_settings()
    {
        await Client.OkAsync("PUT /box?tagging", TagsOf("team", "a"));
        Assert.Equal(["teama"], (await Client.OkAsync("GET /box?tagging")).All("Tag"));
        await Client.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "*", "PutObject", "/*")));
        await Client.ExpectAsync("AccessDenied", "PUT /box/a");
        await Client.OkAsync("DELETE /box");
        await Client.ExpectAsync("NoSuchBucket", "PUT /box/a");
        await Client.OkAsync("PUT /box");
        await Client.ExpectAsync("NoSuchTagSet", "GET /box?tagging");
        await Client.OkAsync("PUT /box/a");
    }

    [Fact]
    public async Task Only_the_private_acl_is_accepted()
    {
        string acl = await Client.TextAsync("/box?acl");
        await Client.OkAsync("PUT /box?acl", acl);
        await Client.ExpectAsync("NotImplemented", "PUT /box?acl", acl.Replace("root", "x", StringComparison.Ordinal));
        await Client.ExpectAsync("NoSuchKey", "PUT /box/a?acl", "", "x-amz-acl: private");
    }
}
