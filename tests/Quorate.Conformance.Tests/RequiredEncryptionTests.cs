using System.Net;
using System.Security.Cryptography;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A cluster serves SSE once all its members encrypt at rest, and then admits no other member.</summary>
[Trait("Category", "Long")]
public sealed class RequiredEncryptionTests : IDisposable
{
    private const string Required = "the cluster requires encryption at rest";

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-required-").FullName;
    private readonly List<ServerProcess> _servers = [];
    private readonly int[] _ports = ServerProcess.FreePorts(2);
    private readonly AmazonS3Client _s3;
    private readonly AmazonDynamoDBClient _tables;

    public RequiredEncryptionTests()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        File.WriteAllText(Path.Combine(_path, "key"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        var credentials = new BasicAWSCredentials("any", "any");
        _s3 = new(credentials, new AmazonS3Config { ServiceURL = Url(_ports[0]), ForcePathStyle = true });
        _tables = new(credentials, new AmazonDynamoDBConfig { ServiceURL = Url(_ports[1]) });
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Key => $"--encryption-key-file={Path.Combine(_path, "key")}";

    public void Dispose()
    {
        _s3.Dispose();
        _tables.Dispose();
        foreach (ServerProcess server in _servers) { server.Dispose(); }
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    public async Task SSE_is_served_after_the_last_unencrypted_member_has_left_and_no_other_can_join()
    {
        ServerProcess plain = Member("plain");
        ServerProcess.StartAll([plain]);
        ServerProcess first = Member(
            "first", Key, $"--join={Url(plain.ClientPort)}", $"--s3-listen={_ports[0]}",
            $"--dynamodb-listen={_ports[1]}");
        ServerProcess.StartAll([first]);
        string endpoints = $"--endpoints={first.Endpoint}";
        await _s3.PutBucketAsync("box", Stop);
        await RefusedAsync(PutAsync(ServerSideEncryptionMethod.AES256));
        await RefusedAsync(EncryptBucketAsync(ServerSideEncryptionMethod.AES256));
        Assert.Null((await PutAsync(method: null)).ServerSideEncryptionMethod);
        await RefusedAsync(CreateAsync("orders", new() { Enabled = true }), "unless all members encrypt");

        string id = Tool.Quorate("member", "list", endpoints).Succeeded().Split('\n')
            .Single(static line => line.Contains("plain", StringComparison.Ordinal)).Split(',', ' ')[0];
        await Eventually.HoldsAsync(() => Tool.Quorate("member", "remove", id, endpoints).Succeeded());
        await WaitForSseAsync();
        await DemandObjectsAsync();
        await DemandTablesAsync();

        // The requirement survives a crash. Neither way to join admits a member without a key.
        first.Kill();
        ServerProcess.StartAll([first]);
        await DemandObjectsAsync();
        (int code, string log) = Member("joins", $"--join={Url(first.ClientPort)}").StartAndFail();
        Assert.True(code == 3 && log.Contains(Required, StringComparison.Ordinal), log);
        Assert.DoesNotContain("unstarted", Tool.Quorate("member", "list", endpoints).Succeeded());

        int[] ports = ServerProcess.FreePorts(2);
        Tool.Quorate("member", "add", "added", $"--peer-urls={Url(ports[1])}", "--learner", endpoints).Succeeded();
        string[] existing =
        [
            "--initial-cluster-state=existing", $"--initial-cluster=first={Url(first.PeerPort)},added={Url(ports[1])}",
        ];
        (code, log) = Member("added", ports, existing).StartAndFail();
        Assert.True(code == 3 && log.Contains(Required, StringComparison.Ordinal), log);
        await DemandObjectsAsync();
        ServerProcess.StartAll([Member("added", ports, [Key, .. existing])]);
    }

    // The manual's steps for an existing cluster.
    [Fact]
    public async Task A_plaintext_cluster_is_converted_by_replacing_one_member_after_another()
    {
        int[][] ports = [.. Enumerable.Range(0, 3).Select(static _ => ServerProcess.FreePorts(2))];
        string all = $"--initial-cluster={string.Join(',', ports.Select(static (own, i) => $"n{i}={Url(own[1])}"))}";
        ServerProcess[] members = [.. ports.Select((own, i) => Member($"n{i}", own, [all]))];
        ServerProcess.StartAll(members);
        using (var before = new KeyValues(members[0])) { await before.PutAsync("a", "marmalade"); }

        for (int i = 0; i < members.Length; i++)
        {
            string name = $"n{i}";
            string endpoints = $"--endpoints={members[(i + 1) % members.Length].Endpoint}";
            await Eventually.TrueAsync(() => Tool.Quorate("cluster", "status", endpoints).ExitCode == 0);
            members[i].Stop();
            if (i == 0) { Assert.True(HasMark(Path.Combine(_path, name))); }
            Directory.Delete(Path.Combine(_path, name), recursive: true);
            Task<Tool.Result> replacing = Task.Run(() => Tool.Quorate("member", "replace", name, endpoints), Stop);
            await Eventually.TrueAsync(() => replacing.IsCompleted
                || Tool.Quorate("member", "list", endpoints).Output.Contains("unstarted", StringComparison.Ordinal));
            if (replacing.IsCompleted) { (await replacing).Succeeded(); }
            string[] s3 = i == 0 ? [$"--s3-listen={_ports[0]}"] : [];
            members[i] = Member(name, ports[i], [Key, all, "--initial-cluster-state=existing", .. s3]);
            ServerProcess.StartAll([members[i]]);
            (await replacing).Succeeded();
        }

        using var after = new KeyValues(members[2]);
        await Eventually.HoldsAsync(async () => Assert.Equal("marmalade", await after.GetAsync("a")));
        await _s3.PutBucketAsync("box", Stop);
        await WaitForSseAsync();
        foreach (ServerProcess member in members) { member.Kill(); }
        Assert.False(HasMark(_path));
    }

    // No other member runs when it starts, so nobody can refuse it then.
    [Fact]
    public async Task A_founder_that_returns_without_its_disk_and_its_key_stops()
    {
        int[][] ports = [.. Enumerable.Range(0, 3).Select(static _ => ServerProcess.FreePorts(2))];
        string all = $"--initial-cluster={string.Join(',', ports.Select(static (own, i) => $"n{i}={Url(own[1])}"))}";
        ServerProcess[] founders =
        [
            Member("n0", ports[0], [Key, all, $"--s3-listen={_ports[0]}"]), Member("n1", ports[1], [Key, all]),
            Member("n2", ports[2], [Key, all]),
        ];
        ServerProcess.StartAll(founders);
        await _s3.PutBucketAsync("box", Stop);
        await WaitForSseAsync();
        foreach (ServerProcess founder in founders) { founder.Kill(); }

        Directory.Delete(Path.Combine(_path, "n2"), recursive: true);
        ServerProcess plain = Member("n2", ports[2], [all]);
        plain.Start();
        plain.WaitForLog("event=listening");
        ServerProcess.StartAll(founders[..2]);
        Assert.Equal(3, plain.WaitForExit());
        Assert.False(HasMark(Path.Combine(_path, "n2")));
    }

    private static bool HasMark(string directory) => Directory.GetFiles(directory, "*", SearchOption.AllDirectories)
        .Any(static file => File.ReadAllBytes(file).AsSpan().IndexOf("marmalade"u8) >= 0);

    private static string Url(int port) => $"http://127.0.0.1:{port}";

    private static async Task RefusedAsync(Task request) => Assert.Equal(
        HttpStatusCode.NotImplemented, (await Assert.ThrowsAsync<AmazonS3Exception>(() => request)).StatusCode);

    private static async Task RefusedAsync(Task request, string words) =>
        Assert.Contains(words, (await Assert.ThrowsAsync<AmazonDynamoDBException>(() => request)).Message);

    private ServerProcess Member(string name, params string[] flags) => Member(name, ServerProcess.FreePorts(2), flags);

    private ServerProcess Member(string name, int[] ports, string[] flags)
    {
        _servers.Add(new(
            name, ports[0], ports[1],
            [
                "start", $"--name={name}", $"--data-dir={Path.Combine(_path, name)}",
                $"--listen-client-urls={Url(ports[0])}", $"--listen-peer-urls={Url(ports[1])}", .. flags,
            ]));
        return _servers[^1];
    }

    private Task WaitForSseAsync() => Eventually.HoldsAsync(
        async () => Assert.Null(await Record.ExceptionAsync(() => PutAsync(ServerSideEncryptionMethod.AES256))));

    private async Task DemandObjectsAsync()
    {
        ServerSideEncryptionMethod aes = ServerSideEncryptionMethod.AES256;
        Assert.Equal(aes, (await PutAsync(aes)).ServerSideEncryptionMethod);
        Assert.Equal(aes, (await _s3.GetObjectMetadataAsync("box", "a", Stop)).ServerSideEncryptionMethod);
        Assert.Equal(aes, (await _s3.CopyObjectAsync("box", "a", "box", "b", Stop)).ServerSideEncryptionMethod);
        Assert.Equal(aes, (await _s3.InitiateMultipartUploadAsync("box", "c", Stop)).ServerSideEncryptionMethod);
        var inPlace = new CopyObjectRequest
        {
            SourceBucket = "box",
            SourceKey = "a",
            DestinationBucket = "box",
            DestinationKey = "a",
            ServerSideEncryptionMethod = aes,
        };
        Assert.Equal(aes, (await _s3.CopyObjectAsync(inPlace, Stop)).ServerSideEncryptionMethod);
        await DemandPolicyAsync();
        await EncryptBucketAsync(aes);
        await _s3.DeleteBucketEncryptionAsync(new() { BucketName = "box" }, Stop);
        GetBucketEncryptionResponse bucket = await _s3.GetBucketEncryptionAsync(new() { BucketName = "box" }, Stop);
        Assert.Equal(
            aes,
            Assert.Single(bucket.ServerSideEncryptionConfiguration.ServerSideEncryptionRules)
                .ServerSideEncryptionByDefault.ServerSideEncryptionAlgorithm);

        await RefusedAsync(PutAsync(ServerSideEncryptionMethod.AWSKMS));
        await RefusedAsync(EncryptBucketAsync(ServerSideEncryptionMethod.AWSKMS));
        await RefusedAsync(_s3.GetObjectAsync(
            new()
            {
                BucketName = "box",
                Key = "a",
                ServerSideEncryptionCustomerMethod = ServerSideEncryptionCustomerMethod.AES256,
                ServerSideEncryptionCustomerProvidedKey = Convert.ToBase64String(new byte[32]),
            },
            Stop));
    }

    // Only the first request of a multipart upload has the header.
    private async Task DemandPolicyAsync()
    {
        const string Policy = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject",
            "Resource":"arn:aws:s3:::box/*",
            "Condition":{"StringNotEquals":{"s3:x-amz-server-side-encryption":"AES256"}}}]}
            """;
        await _s3.PutBucketPolicyAsync("box", Policy, Stop);
        AmazonS3Exception denied =
            await Assert.ThrowsAnyAsync<AmazonS3Exception>(() => _s3.InitiateMultipartUploadAsync("box", "d", Stop));
        Assert.Equal(HttpStatusCode.Forbidden, denied.StatusCode);
        InitiateMultipartUploadResponse upload = await _s3.InitiateMultipartUploadAsync(
            new() { BucketName = "box", Key = "d", ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256 },
            Stop);
        using var body = new MemoryStream(new byte[10]);
        UploadPartResponse part = await _s3.UploadPartAsync(
            new() { BucketName = "box", Key = "d", UploadId = upload.UploadId, PartNumber = 1, InputStream = body },
            Stop);
        await _s3.CompleteMultipartUploadAsync(
            new() { BucketName = "box", Key = "d", UploadId = upload.UploadId, PartETags = [new(1, part.ETag)] }, Stop);
        await _s3.DeleteBucketPolicyAsync("box", Stop);
    }

    private async Task DemandTablesAsync()
    {
        await CreateAsync("orders", new() { Enabled = true });
        SSEDescription described = (await _tables.DescribeTableAsync("orders", Stop)).Table.SSEDescription;
        Assert.Equal((SSEStatus.ENABLED, SSEType.AES256), (described.Status, described.SSEType));
        UpdateTableResponse updated = await _tables.UpdateTableAsync(
            new() { TableName = "orders", SSESpecification = new() { Enabled = false } }, Stop);
        Assert.Null(updated.TableDescription.SSEDescription);
        await RefusedAsync(CreateAsync("other", new() { Enabled = true, SSEType = SSEType.KMS }), "KMS");
        await RefusedAsync(CreateAsync("other", new() { Enabled = true, KMSMasterKeyId = "mine" }), "KMS");
    }

    private Task<PutObjectResponse> PutAsync(ServerSideEncryptionMethod? method) => _s3.PutObjectAsync(
        new() { BucketName = "box", Key = "a", ContentBody = "marmalade", ServerSideEncryptionMethod = method }, Stop);

    private Task<PutBucketEncryptionResponse> EncryptBucketAsync(ServerSideEncryptionMethod method)
    {
        var rule = new ServerSideEncryptionRule
        {
            ServerSideEncryptionByDefault = new() { ServerSideEncryptionAlgorithm = method },
        };
        return _s3.PutBucketEncryptionAsync(
            new()
            {
                BucketName = "box",
                ServerSideEncryptionConfiguration = new() { ServerSideEncryptionRules = [rule] },
            },
            Stop);
    }

    private Task<CreateTableResponse> CreateAsync(string name, SSESpecification encryption) => _tables.CreateTableAsync(
        new()
        {
            TableName = name,
            BillingMode = BillingMode.PAY_PER_REQUEST,
            KeySchema = [new("k", KeyType.HASH)],
            AttributeDefinitions = [new("k", ScalarAttributeType.S)],
            SSESpecification = encryption,
        },
        Stop);
}
