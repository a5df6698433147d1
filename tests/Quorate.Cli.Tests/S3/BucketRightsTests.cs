using System.Text;
using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.S3;

/// <summary>Which right of the cluster's users each S3 operation needs.</summary>
[Trait("Category", "Long")]
public sealed class BucketRightsTests
{
    private static readonly KindSample Kind = RightsCluster.Sample("s3");

    [Fact]
    public async Task Writing_changes_only_objects_and_managing_only_the_bucket()
    {
        await using RightsCluster rights = await RightsCluster.StartAsync([Kind]);
        string[] byReader = await AllowedAsync("read");
        string[] byWriter = await AllowedAsync("write");
        string[] byManager = await AllowedAsync("manage");
        string[] byAll = [.. byReader.Intersect(byWriter).Intersect(byManager)];

        // CreateBucket tells any user of the bucket that it exists. The two others check rights after their body.
        Assert.Equal(
            ["ListBuckets", "CreateBucket", "HeadBucket", "PutObjectRetention", "PutObjectLegalHold"],
            byAll.Where(static name => !name.StartsWith("Get", StringComparison.Ordinal) && name != "Preflight"));
        Assert.DoesNotContain(byAll, static name => name is "GetObject" or "GetObjectAttributes" or "GetObjectTagging");
        Assert.All(byReader.Except(byAll), static name => Assert.Matches("^(Get|Head|List)", name));

        // PostObject is missing because the sample does not sign its form.
        Assert.Equal(
            [
                "PutObject", "RestoreObject", "DeleteObject", "DeleteObjects", "CreateMultipartUpload", "UploadPart",
                "CompleteMultipartUpload", "AbortMultipartUpload", "ListParts", "PutObjectTagging",
                "DeleteObjectTagging", "PutObjectAcl",
            ],
            byWriter.Except(byAll).Except(["UploadPartCopy"])); // It looks for its upload before its source.
        Assert.All(
            byManager.Except(byAll),
            static name => Assert.Matches("^(Get|Put|Delete)(Bucket|PublicAccess|ObjectLockConfiguration)", name));
        Assert.Contains("DeleteBucket", byManager);
        Assert.Contains("PutBucketLifecycleConfiguration", byManager);
        Assert.Contains("GetBucketLifecycleConfiguration", byManager);
        Assert.DoesNotContain("PutBucketPolicy", byManager);
        Assert.DoesNotContain("PutBucketNotificationConfiguration", byManager);
        Assert.Contains("PutBucketNotificationConfiguration", await AllowedAsync("read,manage"));
        Assert.Equal(
            ["PutObject", "CreateMultipartUpload", "UploadPart", "CompleteMultipartUpload", "AbortMultipartUpload",
                "ListParts"],
            (await AllowedAsync("add")).Except(byAll).Except(["UploadPartCopy"]));

        async Task<string[]> AllowedAsync(string right)
        {
            using KindConnection client = await LoginAsync(rights, $"{right} s3 --exact list");
            List<string> names = [];
            foreach (KindVerb verb in Kind.Verbs)
            {
                if (!await Kind.IsDeniedAsync(client, verb)) { names.Add(verb.Name); }
            }

            return [.. names];
        }
    }

    [Fact]
    public async Task A_writer_can_neither_lift_a_legal_hold_nor_test_an_object_nor_reach_a_longer_name()
    {
        await using RightsCluster rights = await RightsCluster.StartAsync([Kind]);
        using KindConnection root = await rights.LoginAsync(Kind, RightsCluster.Root);
        using KindConnection manager = await LoginAsync(rights, "manage s3 --exact held");
        using KindConnection writer = await LoginAsync(rights, "write s3 --exact held");
        using KindConnection single = await LoginAsync(rights, "read s3 --exact held/k");
        await manager.SucceedAsync("PUT /held", null, ("x-amz-bucket-object-lock-enabled", "true"));
        await root.SucceedAsync("PUT /held-secret");
        string version = (await writer.SucceedAsync("PUT /held/k", [1])).Headers["x-amz-version-id"];
        await writer.SucceedAsync("PUT /held/k2", [1], ("if-none-match", "*"));
        await manager.SucceedAsync("PUT /held/k?legal-hold", Hold("ON"));
        await single.SucceedAsync("GET /held/k");
        Assert.Equal(["held"], (await writer.SucceedAsync("GET /")).All("Name"));

        await DeniedAsync(single, "GET /held/k2");
        await DeniedAsync(manager, "GET /held/k");
        await DeniedAsync(manager, "PUT /held-other");
        await DeniedAsync(writer, "PUT /held-secret/k");
        await DeniedAsync(writer, "PUT /held/k?legal-hold", Hold("OFF"));
        await DeniedAsync(writer, "PUT /held/k?retention", [.. "<Retention/>"u8]);
        await DeniedAsync(writer, "PUT /held/k", null, ("if-match", "\"0\""));
        await DeniedAsync(writer, "PUT /held/copy", null, ("x-amz-copy-source", "/held/k"));
        using KindConnection editor = await LoginAsync(rights, "read,write s3 --exact held");
        await DeniedAsync(editor, $"DELETE /held/k?versionId={version}");
        await manager.SucceedAsync("PUT /held/k?legal-hold", Hold("OFF"));
        await DeniedAsync(writer, $"DELETE /held/k?versionId={version}");
        byte[] batch =
            Encoding.UTF8.GetBytes($"<Delete><Object><Key>k</Key><VersionId>{version}</VersionId></Object></Delete>");
        Assert.Equal(["AccessDenied"], (await writer.SucceedAsync("POST /held?delete", batch)).All("Code"));
        await writer.SucceedAsync("DELETE /held/k");
        await editor.SucceedAsync($"DELETE /held/k?versionId={version}");

        // A writer can lock a new version, but cannot unlock it.
        await writer.SucceedAsync(
            "PUT /held/locked", [], ("content-md5", "1B2M2Y8AsgTpgAmY7PhCfg=="), ("x-amz-object-lock-legal-hold", "ON"),
            ("x-amz-object-lock-mode", "GOVERNANCE"), ("x-amz-object-lock-retain-until-date", "2099-01-01T00:00:00Z"));
        await DeniedAsync(writer, "PUT /held/locked?legal-hold", Hold("OFF"));
        Assert.Equal("ON", (await root.SucceedAsync("GET /held/locked")).Headers["x-amz-object-lock-legal-hold"]);

        static byte[] Hold(string status) =>
            Encoding.UTF8.GetBytes($"<LegalHold><Status>{status}</Status></LegalHold>");
    }

    [Fact]
    public async Task A_writer_can_neither_replace_a_default_retention_nor_use_the_upload_of_another_user()
    {
        const string Rule =
            "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
            + "<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";
        (string, string)[] locked =
        [
            ("x-amz-object-lock-mode", "GOVERNANCE"), ("x-amz-object-lock-retain-until-date", "2099-01-01T00:00:00Z"),
        ];
        await using RightsCluster rights = await RightsCluster.StartAsync([Kind]);
        using KindConnection owner = await LoginAsync(rights, "readwrite s3 --prefix held/");
        using KindConnection writer = await LoginAsync(rights, "write s3 --exact held");
        await owner.SucceedAsync("PUT /held", null, ("x-amz-bucket-object-lock-enabled", "true"));
        await owner.SucceedAsync("PUT /held?object-lock", Encoding.UTF8.GetBytes(Rule));
        await DeniedAsync(writer, "PUT /held/k", [], [("content-md5", "1B2M2Y8AsgTpgAmY7PhCfg=="), .. locked]);
        await DeniedAsync(writer, "POST /held/k?uploads", null, locked);

        string other = (await owner.SucceedAsync("POST /held/k?uploads", null, locked)).All("UploadId")[0];
        foreach (string method in "GET PUT POST DELETE".Split(' '))
        {
            await DeniedAsync(writer, $"{method} /held/k?{(method == "PUT" ? "partNumber=1&" : "")}uploadId={other}");
        }

        string own = (await writer.SucceedAsync("POST /held/k?uploads")).All("UploadId")[0];
        await owner.SucceedAsync($"GET /held/k?uploadId={own}");
        await writer.SucceedAsync($"GET /held/k?uploadId={own}");
        await writer.SucceedAsync($"DELETE /held/k?uploadId={own}");
        await DeniedAsync(writer, "GET /held?uploads");
        Assert.Contains(
            "s3:DeleteObjectVersion", (await writer.InsistAsync("DELETE /other/k?versionId=null")).Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_right_to_add_replaces_no_object_by_any_kind_of_upload()
    {
        await using RightsCluster rights = await RightsCluster.StartAsync([Kind]);
        using KindConnection root = await rights.LoginAsync(Kind, RightsCluster.Root);
        using KindConnection adder = await LoginAsync(rights, "read,add s3 --prefix list/k");
        await adder.SucceedAsync("PUT /list/k", [1], ("x-amz-tagging", "a=b"));
        await adder.SucceedAsync("PUT /list/k2", null, ("x-amz-copy-source", "/list/k"));
        await DeniedAsync(adder, "PUT /list/other");
        await DeniedAsync(adder, "PUT /list/k", [2]);
        await DeniedAsync(adder, "PUT /list/k", [2], ("if-match", "\"0\""));
        await DeniedAsync(adder, "PUT /list/k", null, ("x-amz-copy-source", "/list/k2"));
        Assert.Equal(412, (await adder.InsistAsync("PUT /list/k", [2], ("if-none-match", "*"))).Status);
        foreach (int status in (int[])[200, 403])
        {
            string upload =
                $"/list/k3?uploadId={(await adder.SucceedAsync("POST /list/k3?uploads")).All("UploadId")[0]}";
            string etag = (await adder.SucceedAsync($"PUT {upload}&partNumber=1", [3])).Headers["etag"];
            byte[] parts = Encoding.UTF8.GetBytes(
                $"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
                + "</CompleteMultipartUpload>");
            Assert.Equal(status, (await adder.InsistAsync($"POST {upload}", parts)).Status);
        }

        await root.SucceedAsync("PUT /list?versioning", Versioning("Enabled"));
        await root.SucceedAsync("DELETE /list/k");
        await root.SucceedAsync("PUT /list?versioning", Versioning("Suspended"));
        await DeniedAsync(adder, "PUT /list/k", [2]);
        Assert.Equal([1], (await adder.SucceedAsync("GET /list/k?versionId=null")).Body);

        static byte[] Versioning(string status) =>
            Encoding.UTF8.GetBytes($"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>");
    }

    [Fact]
    public async Task A_writer_of_the_keyspace_itself_cannot_test_an_ETag()
    {
        const string Where = "--keyspace s3";
        await using var cluster = new KindCluster([Kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(Kind, "a");
        await client.SucceedAsync("PUT /box");
        await cluster.RunAsync(
            $"user add root:pw {Where}", $"user grant-role root root {Where}", $"role add writers {Where}",
            $"role grant-permission writers write --prefix box/ {Where}", $"user add alice:pw {Where}",
            $"user grant-role alice writers {Where}", $"auth enable {Where}");
        Assert.True(await Kind.CreateAccessKeyAsync(client, new("alice", "pw")));
        await client.SucceedAsync("PUT /box/k", [1], ("if-none-match", "*"));
        Assert.Equal(403, (await client.InsistAsync("PUT /box/k", [1], ("if-match", "\"0\""))).Status);
    }

    private static async Task DeniedAsync(
        KindConnection client, string line, byte[]? body = null, params (string, string)[] headers) =>
        Assert.Equal((line, 403), (line, (await client.InsistAsync(line, body, headers)).Status));

    private static async Task<KindConnection> LoginAsync(RightsCluster rights, string grant) =>
        await rights.LoginAsync(Kind, await rights.AddUserAsync(grant));
}
