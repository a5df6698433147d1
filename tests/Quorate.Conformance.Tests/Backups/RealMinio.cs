using System.Diagnostics;
using Amazon.Runtime;
using Amazon.S3;
using Quorate.Backup;
using Xunit;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>A real MinIO on loopback with one empty bucket. The test is skipped if MinIO is not installed.</summary>
internal sealed class RealMinio : IDisposable
{
    public const string Bucket = "backups";
    public const string AccessKey = "test-access-key";
    public const string SecretKey = "test-secret-key";

    private readonly RunningTool _server;
    private readonly string _home;

    private RealMinio()
    {
        string minio = Tool.Find("minio");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        _home = Directory.CreateTempSubdirectory("quorate-minio-").FullName;
        _server = new(
            Tool.Find("env"), $"HOME={_home}", $"MINIO_ROOT_USER={AccessKey}", $"MINIO_ROOT_PASSWORD={SecretKey}",
            "MINIO_BROWSER=off", "MINIO_UPDATE=off", minio, "server", "--quiet", "--address", $"127.0.0.1:{Port}",
            "--certs-dir", Path.Combine(_home, "certs"), Path.Combine(_home, "data"));
        Client = ClientOf(Endpoint);
    }

    public int Port { get; } = ServerProcess.FreePorts(1)[0];

    public string Endpoint => $"http://127.0.0.1:{Port}";

    /// <summary>For looking into the bucket without the code under test.</summary>
    public AmazonS3Client Client { get; }

    public static async Task<RealMinio> StartAsync()
    {
        var minio = new RealMinio();
        try
        {
            using var http = new HttpClient();
            await Eventually.TrueAsync(IsReadyAsync, "MinIO to serve", () => minio._server.Error);
            await minio.Client.PutBucketAsync(Bucket, TestContext.Current.CancellationToken);
            return minio;

            async Task<bool> IsReadyAsync()
            {
                try
                {
                    using HttpResponseMessage health = await http.GetAsync($"{minio.Endpoint}/minio/health/cluster");
                    return health.IsSuccessStatusCode;
                }
                catch (HttpRequestException)
                {
                    return false;
                }
            }
        }
        catch
        {
            minio.Dispose();
            throw;
        }
    }

    public static AmazonS3Client ClientOf(string endpoint) => new(
        new BasicAWSCredentials(AccessKey, SecretKey), S3Bucket.Compatible(new() { ServiceURL = endpoint }));

    /// <summary>Makes a process use an endpoint, and none of the machine's own AWS settings.</summary>
    public ProcessStartInfo Configure(ProcessStartInfo start, string endpoint)
    {
        foreach (string name in Inherited()) { start.Environment.Remove(name); }
        foreach (string[] pair in Variables(endpoint).Select(static variable => variable.Split('=', 2)))
        {
            start.Environment[pair[0]] = pair[1];
        }

        return start;
    }

    /// <summary>Runs our binary with this server's settings. Leading arguments NAME=VALUE replace variables.</summary>
    public Tool.Result Quorate(params string[] arguments)
    {
        string[] changed = [.. arguments.TakeWhile(static word => word.StartsWith("AWS_", StringComparison.Ordinal))];
        return Tool.Run(
            Tool.Find("env"),
            [
                .. Inherited().Select(static name => $"--unset={name}"), .. Variables(Endpoint), .. changed,
                ServerProcess.Binary, .. arguments[changed.Length..],
            ]);
    }

    /// <summary>The keys of all objects, in order.</summary>
    public async Task<string[]> KeysAsync() =>
    [
        .. ((await Client.ListObjectsV2Async(new() { BucketName = Bucket })).S3Objects ?? [])
            .Select(static file => file.Key),
    ];

    public void Dispose()
    {
        Client.Dispose();
        _server.Dispose();
        Directory.Delete(_home, recursive: true);
    }

    private static IEnumerable<string> Inherited() => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(static name => name.StartsWith("AWS_", StringComparison.Ordinal));

    private string[] Variables(string endpoint) =>
    [
        $"AWS_ENDPOINT_URL={endpoint}", $"AWS_ACCESS_KEY_ID={AccessKey}", $"AWS_SECRET_ACCESS_KEY={SecretKey}",
        "AWS_EC2_METADATA_DISABLED=true", $"HOME={_home}",
    ];
}
