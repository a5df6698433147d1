using Quorate.Fixtures;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

public sealed class ApiAccessTests : IAsyncDisposable
{
    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Roles_limit_keys_listings_copy_sources_and_batches()
    {
        KindConnection alice = _server.AddUser(
            "alice", (KvPermissionType.ReadWrite, "box/mine/"), (KvPermissionType.Read, "box/shared/"));
        KindConnection root = _server.Protect();
        await AllowedAsync(root, "PUT /box2", "PUT /box2/a", "PUT /box/secret", "PUT /box/shared/a");
        await AllowedAsync(alice, "PUT /box/mine/a", "GET /box/shared/a", "GET /box?prefix=mine%2F", "HEAD /box");
        await DeniedAsync(
            alice, "GET /box/secret", "GET /box/missing", "PUT /box/shared/a", "DELETE /box/shared/a", "GET /box",
            "GET /box?prefix=mine", "GET /box?versions", "GET /box?policy&prefix=mine%2F", "PUT /box?versioning",
            "DELETE /box", "PUT /new", "GET /box2?location", "GET /missing");
        await DeniedAsync(Client, "GET /", "GET /box/mine/a", "POST /box?delete");
        await alice.ExpectAsync("AccessDenied", "PUT /box/shared/a?tagging", TagsOf("a", "b"));
        await alice.ExpectAsync("BucketAlreadyOwnedByYou", "PUT /box");
        Assert.Equal(["box"], (await alice.OkAsync("GET /")).All("Name"));

        string upload = await alice.BeginUploadAsync("/box/mine/m");
        foreach (string line in new[] { "PUT /box/mine/b", $"PUT {upload}&partNumber=1" })
        {
            await alice.ExpectAsync("AccessDenied", line, "", "x-amz-copy-source: box/secret");
            await alice.ExpectAsync("AccessDenied", line, "", "x-amz-copy-source: box2/a");
            await alice.OkAsync(line, "", "x-amz-copy-source: box/shared/a");
        }

        string foreign = (await root.BeginUploadAsync("/box/secret")).Split('?')[1];
        await alice.ExpectAsync("NoSuchUpload", $"GET /box/mine/m?{foreign}");
        RawS3Response batch = await alice.OkAsync("POST /box?delete", Deletion("secret", "mine/a", "shared/a"));
        Assert.Equal(["mine/a"], batch.All("Deleted"));
        Assert.Equal(["AccessDenied", "AccessDenied"], batch.All("Code"));
        Assert.Equal(["mine/b", "secret", "shared/a"], (await root.OkAsync("GET /box")).All("Key"));
    }

    [Fact]
    public async Task A_deny_binds_everyone_and_only_an_administrator_removes_it()
    {
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.ReadWrite, "box/"));
        KindConnection root = _server.Protect();
        await root.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "alice", "DeleteObject", "/*")));
        await AllowedAsync(alice, "PUT /box/a");
        await DeniedAsync(alice, "DELETE /box/a", "DELETE /box?policy", "DELETE /box?publicAccessBlock");

        // Without versioning, the null version is the object itself.
        await DeniedAsync(alice, "DELETE /box/a?versionId=null");
        await root.OkAsync(
            "PUT /box?policy", PolicyOf(Statement("Deny", "*", "*", "*"), Statement("Allow", "root", "*", "*")));
        await DeniedAsync(root, "GET /box/a");
        await AllowedAsync(root, "GET /box?policy", "DELETE /box?policy", "GET /box/a");
    }

    [Fact]
    public async Task A_public_policy_admits_anonymous_clients_unless_it_is_blocked_or_the_cluster_is_locked()
    {
        KindConnection root = _server.Protect();
        string policy = PolicyOf(Statement("Allow", "*", "GetObject", "/public/*"));
        await AllowedAsync(root, "PUT /box/public/a", "PUT /box/secret");
        await root.OkAsync("PUT /box?policy", policy);
        await AllowedAsync(Client, "GET /box/public/a");
        await DeniedAsync(Client, "GET /box/secret", "PUT /box/public/a", "GET /box/public/a?versionId=null");
        await Client.ExpectAsync("InvalidRequest", "GET /box/public/a?response-content-type=text/html");
        int proposals = _server.Node.Proposals;
        Assert.Equal(["AccessDenied"], (await Client.OkAsync("POST /box?delete", Deletion("public/a"))).All("Code"));
        Assert.Equal(proposals, _server.Node.Proposals);

        await root.OkAsync(
            "PUT /box?publicAccessBlock",
            "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy>"
            + "<RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>");
        Assert.Contains(_server.Node.Records, static row => row is [_, _, .., 1, 0x0C]); // The stored form.
        await DeniedAsync(Client, "GET /box/public/a");
        await root.ExpectAsync("AccessDenied", "PUT /box?policy", policy);
        await root.OkAsync("DELETE /box?publicAccessBlock");
        await AllowedAsync(Client, "GET /box/public/a");

        _server.Apply(new KvCommand.UsersCopy(new(1, 1, IsLocked: true), default, ulong.MaxValue, [], []));
        await DeniedAsync(Client, "GET /box/public/a");
    }

    [Fact]
    public async Task Conditions_see_stored_tags_new_tags_and_the_prefix()
    {
        (KindConnection bob, KindConnection root) = (_server.AddUser("bob"), _server.Protect());
        await root.OkAsync("PUT /box/secret", "", "x-amz-tagging: of=root");
        await root.OkAsync("PUT /box?policy", PolicyOf(
            Statement("Allow", "bob", "GetObject*", "/*", "'StringEquals':{'s3:ExistingObjectTag/of':'bob'}"),
            Statement("Allow", "bob", "DeleteObject", "/*", "'StringEquals':{'s3:ExistingObjectTag/of':'bob'}"),
            Statement("Allow", "bob", "PutObject*", "/*", "'StringEquals':{'s3:RequestObjectTag/of':'bob'}"),
            Statement("Allow", "*", "ListBucket", "", "'StringLike':{'s3:prefix':'${aws:username}/*'}")));
        string upload = await bob.BeginUploadAsync("/box/a", "x-amz-tagging: of=bob");
        await bob.OkAsync($"POST {upload}", await bob.PutPartsAsync(upload, "text"));
        await AllowedAsync(bob, "GET /box/a", "GET /box?prefix=bob%2F");
        await DeniedAsync(bob, "GET /box/secret", "PUT /box/b", "GET /box");
        await DeniedAsync(Client, "GET /box?prefix=%2F");
        string[] tags = ["x-amz-tagging: of=bob", "x-amz-tagging-directive: REPLACE"];
        await bob.ExpectAsync("AccessDenied", "PUT /box/b", "", ["x-amz-copy-source: box/secret", .. tags]);
        await bob.OkAsync("PUT /box/b", "", ["x-amz-copy-source: box/a", .. tags]);
        Assert.Equal(["b"], (await bob.OkAsync("POST /box?delete", Deletion("secret", "b"))).All("Deleted"));
    }

    [Theory]
    [InlineData("PutObjectTagging", "x-amz-tagging: scan=clean")]
    [InlineData("PutObjectAcl", "x-amz-acl: bucket-owner-full-control")]
    public async Task An_upload_needs_the_permission_for_what_it_sets(string action, string header)
    {
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.ReadWrite, "box"));
        KindConnection root = _server.Protect();
        await AllowedAsync(root, "PUT /box2", "PUT /box2/a", "PUT /box/a");
        await root.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "alice", action, "/*")));
        const string Replace = "x-amz-tagging-directive: REPLACE";
        (string Line, string[] Headers)[] uploads =
        [
            ("PUT /box/b", []), ("POST /box/b?uploads", []), ("PUT /box/b", ["x-amz-copy-source: box/a", Replace]),
            ("PUT /box/b", ["x-amz-copy-source: box2/a", Replace]),
        ];
        foreach ((string line, string[] headers) in uploads)
        {
            await alice.ExpectAsync("AccessDenied", line, "", [header, .. headers]);
            await alice.OkAsync(line, "", headers);
            await root.OkAsync(line, "", [header, .. headers]);
        }
    }

    [Theory]
    [InlineData("PutObjectTagging", "")]
    [InlineData("PutObjectTagging", "'StringEquals':{'s3:RequestObjectTag/scan':'clean'}")]
    [InlineData("PutObject", "'StringEquals':{'s3:RequestObjectTag/scan':'clean'}")]
    public async Task A_copy_cannot_inherit_tags_that_the_policy_denies(string action, string condition)
    {
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.ReadWrite, "box"));
        KindConnection root = _server.Protect();
        await root.OkAsync("PUT /box2");
        await root.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "alice", action, "/*", condition)));
        foreach (string bucket in new[] { "box", "box2" })
        {
            await root.OkAsync($"PUT /{bucket}/tagged", "", "x-amz-tagging: scan=clean");
            await root.OkAsync($"PUT /{bucket}/plain");
            await alice.ExpectAsync("AccessDenied", "PUT /box/b", "", $"x-amz-copy-source: {bucket}/tagged");
            await alice.OkAsync("PUT /box/b", "", $"x-amz-copy-source: {bucket}/plain");
        }
    }

    [Fact]
    public async Task A_write_that_tests_an_ETag_needs_the_permission_to_read()
    {
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.ReadWrite, "box"));
        KindConnection root = _server.Protect();
        await root.OkAsync("PUT /box/a");
        await root.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "alice", "GetObject", "/a")));
        string upload = await alice.BeginUploadAsync("/box/a");
        (string Line, string Body)[] writes =
            [("PUT /box/a", ""), ("DELETE /box/a", ""), ($"POST {upload}", await alice.PutPartsAsync(upload, "text"))];
        foreach ((string line, string body) in writes)
        {
            await alice.ExpectAsync("AccessDenied", line, body, "if-match: \"0123\"");
            await root.ExpectAsync("PreconditionFailed", line, body, "if-match: \"0123\"");
        }

        const string Many = "<Delete><Object><Key>a</Key><ETag>0123</ETag></Object></Delete>";
        Assert.Equal(["AccessDenied"], (await alice.OkAsync("POST /box?delete", Many)).All("Code"));
        await alice.OkAsync("DELETE /box/a", "", "if-match: *");
    }

    [Fact]
    public async Task Only_a_client_that_may_list_learns_that_a_key_is_missing()
    {
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.Read, "box/shared/"));
        (KindConnection bob, KindConnection root) = (_server.AddUser("bob"), _server.Protect());
        await root.OkAsync("PUT /box?policy", PolicyOf(
            Statement("Allow", "bob", "*Object*", "/*"),
            Statement("Allow", "bob", "ListBucket", "", "'StringLike':{'s3:prefix':'bob/*'}")));
        await DeniedAsync(bob, "GET /box/a", "GET /box/a?prefix=bob%2F", "GET /box/a?tagging");
        await bob.ExpectAsync("AccessDenied", "GET /box/a?attributes", "", "x-amz-object-attributes: ETag");
        await bob.ExpectAsync("AccessDenied", "PUT /box/b", "", "x-amz-copy-source: box/a");
        await bob.ExpectAsync("NoSuchKey", "GET /box/bob/a");
        await alice.ExpectAsync("NoSuchKey", "GET /box/shared/a");
        await root.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "alice", "ListBucket", "")));
        await DeniedAsync(alice, "GET /box/shared/a");
    }

    [Fact]
    public async Task A_deny_of_deleting_versions_protects_objects_that_have_none()
    {
        KindConnection root = _server.Protect();
        await root.OkAsync("PUT /box/a");
        await root.OkAsync("PUT /box?policy", PolicyOf(Statement("Deny", "*", "DeleteObjectVersion", "/*")));
        await DeniedAsync(root, "DELETE /box/a");
        Assert.Equal(["AccessDenied"], (await root.OkAsync("POST /box?delete", Deletion("a"))).All("Code"));
        await root.OkAsync(
            "PUT /box?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
        await AllowedAsync(root, "DELETE /box/a");
    }

    [Fact]
    public async Task A_role_that_is_revoked_during_an_upload_stops_it()
    {
        KindConnection alice = _server.AddUser("alice", (KvPermissionType.Write, "box/"));
        KindConnection root = _server.Protect();
        _server.BeforeTransfer = () => _server.Apply(new KvCommand.UserRevokeRole("alice", "alice"));
        await alice.ExpectAsync("AccessDenied", "PUT /box/a", ApiServer.Text(100));
        Assert.Single(_server.Abandoned);
        await root.ExpectAsync("NoSuchKey", "GET /box/a");
    }

    private static async Task AllowedAsync(KindConnection client, params string[] lines)
    {
        foreach (string line in lines) { await client.OkAsync(line); }
    }

    private static async Task DeniedAsync(KindConnection client, params string[] lines)
    {
        foreach (string line in lines) { await client.ExpectAsync("AccessDenied", line); }
    }
}
