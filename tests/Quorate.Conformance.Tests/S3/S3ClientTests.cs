using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Amazon.S3.Transfer;
using Xunit;

namespace Quorate.Conformance.Tests.S3;

/// <summary>
/// Unchanged clients do their work through HAProxy, with authentication on. As soon as a client has written a chunk,
/// the member that serves it is killed. That member also leads the index.
/// </summary>
[Trait("Category", "Long")]
public sealed class S3ClientTests(S3Cluster s3) : IClassFixture<S3Cluster>, IDisposable
{
    internal const string Clients = "/usr/local/lib/s3-clients/bin";

    private readonly string _home = Directory.CreateTempSubdirectory("quorate-s3-client-").FullName;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("aws")]
    [InlineData("boto3")]
    [InlineData("rclone")]
    [InlineData("restic")]
    [InlineData("pyarrow")]
    [InlineData("tofu")]
    [InlineData("quorate")]
    public Task A_client_finishes_its_work_while_its_member_is_killed(string client)
    {
        RequireClients();
        return WithKillAsync(client, (endpoint, survivors) => Task.Run(() => Tool.Run(
            Tool.Find("env"),
            [
                "-i", $"PATH={Clients}:/usr/local/bin:/usr/bin:/bin", $"HOME={_home}", "LANG=C.UTF-8",
                $"AWS_ENDPOINT_URL={endpoint}",
                $"AWS_ACCESS_KEY_ID={SignedCluster.KeyId}", $"AWS_SECRET_ACCESS_KEY={SignedCluster.Secret}",
                $"DOTNET_ROOT={Environment.GetEnvironmentVariable("DOTNET_ROOT")}", $"QUORATE={ServerProcess.Binary}",
                $"MEMBERS={survivors}", "bash", Script(), client, client,
            ],
            seconds: 300).Succeeded()));
    }

    // The gate leaves these to .ci/soak. s3fs needs FUSE.
    [Theory]
    [InlineData("s3cmd")]
    [InlineData("s3fs")]
    [InlineData("javascript")]
    public Task A_further_S3_client_finishes_its_work(string client) =>
        A_client_finishes_its_work_while_its_member_is_killed(client);

    [Fact]
    public Task The_dotnet_SDK_finishes_a_transfer_while_its_member_is_killed() => WithKillAsync(
        "dotnet", async (endpoint, _) =>
        {
            (string sent, string received) = (Path.Combine(_home, "sent"), Path.Combine(_home, "received"));
            byte[] bytes = RandomNumberGenerator.GetBytes(40_000_000);
            await File.WriteAllBytesAsync(sent, bytes, Stop);
            using AmazonS3Client client = Connect(endpoint);
            using var transfers = new TransferUtility(client);
            await transfers.UploadAsync(sent, "dotnet", "a b/ü", Stop);
            await client.CopyObjectAsync("dotnet", "a b/ü", "dotnet", "copy", Stop);
            await client.DeleteObjectAsync("dotnet", "a b/ü", Stop);
            await transfers.DownloadWithResponseAsync(received, "dotnet", "copy", Stop);
            Assert.Equal(SHA256.HashData(bytes), SHA256.HashData(await File.ReadAllBytesAsync(received, Stop)));
            ListObjectsV2Response listing = await client.ListObjectsV2Async(new() { BucketName = "dotnet" }, Stop);
            Assert.Equal("copy", Assert.Single(listing.S3Objects).Key);
        });

    [Fact]
    public void The_benchmark_signs_its_requests_and_reports_a_refusal()
    {
        Tool.Result Bench(string secret) => Tool.Run(
            Tool.Find("env"),
            [
                $"AWS_ACCESS_KEY_ID={SignedCluster.KeyId}", $"AWS_SECRET_ACCESS_KEY={secret}", "AWS_REGION=eu-west-1",
                ServerProcess.Binary, "s3", "bench", "get", "--clients", "2", "--duration", "100ms",
                "--endpoints", $"127.0.0.1:{s3.Ports[0]}",
            ]);

        Assert.Matches(@"^[\d,.]+ requests/s, [1-9]", Bench(SignedCluster.Secret).Succeeded());
        Assert.Contains("status 403", Bench("wrong").Error, StringComparison.Ordinal);
    }

    public void Dispose() => Directory.Delete(_home, recursive: true);

    internal static void RequireClients() =>
        Assert.SkipUnless(Directory.Exists(Clients), "the S3 clients are not installed; .ci/run installs them");

    private static string Script([CallerFilePath] string here = "") =>
        Path.GetFullPath("../../s3-clients/work.sh", Path.GetDirectoryName(here)!);

    private static AmazonS3Client Connect(string endpoint)
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        return new(
            new BasicAWSCredentials(SignedCluster.KeyId, SignedCluster.Secret),
            new AmazonS3Config { ServiceURL = endpoint, ForcePathStyle = true, HttpClientFactory = new NoContinue() });
    }

    private async Task WithKillAsync(string bucket, Func<string, string, Task> work)
    {
        ServerProcess victim = await s3.Cluster.LeaderOfAsync("s3");
        int port = ServerProcess.FreePorts(1)[0];
        using RunningTool proxy = await s3.StartProxyAsync(port, victim);
        string endpoint = $"http://127.0.0.1:{port}";
        using (AmazonS3Client client = Connect(endpoint)) { await client.PutBucketAsync(bucket, Stop); }

        HashSet<string> before = [.. s3.ChunkNames()];
        bool HasWritten() => !before.IsSupersetOf(s3.ChunkNames());
        IEnumerable<Uri> survivors = s3.Cluster.Servers.Remove(victim).Select(static server => server.Endpoint);
        Task working = work(endpoint, string.Join(',', survivors));
        await Eventually.TrueAsync(() => working.IsCompleted || HasWritten());
        victim.Kill();
        try
        {
            await working;
            Assert.True(HasWritten(), "the client wrote no chunk, so the member was killed only after its work");
        }
        finally
        {
            victim.Start();
            victim.WaitUntilReady();
        }
    }

    // With "Expect: 100-continue", HttpClient sends a body from a second task, which can outlive a reset connection.
    // That task then takes bytes from the stream that the SDK has rewound for its retry. The SDK keeps the checksum of
    // the short retry and sends it with the whole body, which every S3 server must refuse.
    private sealed class NoContinue : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(new Handler());

        private sealed class Handler() : DelegatingHandler(new SocketsHttpHandler())
        {
            protected override Task<HttpResponseMessage> SendAsync(
                HttpRequestMessage request, CancellationToken cancellationToken)
            {
                request.Headers.ExpectContinue = false;
                return base.SendAsync(request, cancellationToken);
            }
        }
    }
}
