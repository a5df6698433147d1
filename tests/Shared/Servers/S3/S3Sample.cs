using System.Security.Cryptography;
using System.Text;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.S3.Door.Api;
using Quorate.S3.Machine;
using Quorate.S3.Simulation;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Drives an S3 keyspace through one bucket. Each value is an object, and later ones sort last.</summary>
internal sealed class S3Sample : KindSample
{
    // No request reads several objects. A client that never reads asks for a copy of the last large one, many times.
    private const string Large = "/list/large";
    private const int LargeBytes = 1_000_000;
    private const int ReadsPerList = 8;

    private const string Form =
        "--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nother\r\n"
        + "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\nv\r\n--b--\r\n";

    private long _count;

    public override string Name => "s3";

    public override bool KeepsOrder => false;

    // Browsers never sign a CORS preflight request.
    public override IEnumerable<KindVerb> Verbs => S3Operations.All.Select(
        static one => new KindVerb(one.Name, $"| {one.Name} |", IsBeforeLogin: one.Method == "OPTIONS"));

    public override IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard)
    {
        cluster.DoorOf(ShardId.Cluster, static () => S3Limits.Default); // The door would otherwise draw tiny limits.
        return cluster.S3Of(shard).Servers;
    }

    public override async Task<bool> PrepareAsync(KindConnection connection) =>
        (await connection.CallAsync("PUT /list")).Status is 200 or 409;

    public override async IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values)
    {
        foreach (string value in values)
        {
            string path = $"/list/value-{Interlocked.Increment(ref _count):D12}";
            int status = (await connection.CallAsync($"PUT {path}", Encoding.UTF8.GetBytes(value))).Status;
            if (status == 200 && value.Length >= LargeBytes)
            {
                await connection.SucceedAsync($"PUT {Large}", null, ("x-amz-copy-source", path));
            }

            yield return status switch { 200 => Answer.Done, 500 => Answer.Unknown, _ => Answer.Refused };
        }
    }

    public override async Task<string[]?> ReadAsync(KindConnection connection)
    {
        if (await ListAsync(connection, "value-") is not { } keys) { return null; }
        List<string> values = [];
        foreach (string key in keys)
        {
            if (await connection.CallAsync($"GET /list/{key}") is not { Status: 200 } found) { return null; }
            values.Add(found.Text);
        }

        return [.. values];
    }

    public override IEnumerable<Removal> Removals() => S3Removals.All();

    public override async Task DeleteAsync(KindConnection connection)
    {
        List<string>? keys = await ListAsync(connection, prefix: "");
        Assert.NotNull(keys);
        foreach (string key in keys) { Assert.Equal(204, (await connection.CallAsync($"DELETE /list/{key}")).Status); }
    }

    public override byte[] Reads(int count) =>
        [.. Enumerable.Repeat(RawS3.Request($"GET {Large}"), count * ReadsPerList).SelectMany(static bytes => bytes)];

    public override byte[] Frame(byte[] noise, Prng random)
    {
        S3Operation operation = S3Operations.All[random.Below(S3Operations.All.Length)];
        (string, string)[] framing = random.Chance(1, 4)
            ? [("x-amz-content-sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"), ("x-amz-decoded-content-length", "9")]
            : [];
        return RawS3.Request(LineOf(operation), noise, key: null, [.. HeadersOf(operation, noise), .. framing]);
    }

    // DeleteObjects may report the denial for each key, with the status 200.
    public override async Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb)
    {
        S3Operation operation = S3Operations.All.Single(one => one.Name == verb.Name);
        byte[] body = Encoding.UTF8.GetBytes(operation.Route switch
        {
            "POST /bucket" => Form,
            "POST /bucket?delete" => "<Delete><Object><Key>other</Key></Object></Delete>",
            "PUT /bucket/key?tagging" => "<Tagging><TagSet/></Tagging>",
            _ => "",
        });
        RawS3Response response = await connection.InsistAsync(LineOf(operation), body, HeadersOf(operation, body));
        return response is { Status: 403, Body: [] }
            || response.Text.Contains("<Code>AccessDenied</Code>", StringComparison.Ordinal);
    }

    public override Task<bool> LoginAsync(KindConnection connection, UserLogin user) =>
        CreateAccessKeyAsync(connection, user);

    private static async Task<List<string>?> ListAsync(KindConnection connection, string prefix)
    {
        List<string> keys = [];
        while (await connection.CallAsync($"GET /list?prefix={prefix}&marker={keys.LastOrDefault()}")
            is { Status: 200 } page)
        {
            keys.AddRange(page.All("Key"));
            if (page.All("IsTruncated") is ["false"]) { return keys; }
        }

        return null;
    }

    private static string LineOf(S3Operation operation) => operation.Route
        .Replace("/bucket", "/list", StringComparison.Ordinal).Replace("/key", "/other", StringComparison.Ordinal)
        + operation switch
        {
            { Subresource: "list-type" } => "=2",
            { Subresource: "uploadId", Method: "PUT" } => "=1&partNumber=1",
            { Subresource: "uploadId" } => "=1",
            _ => "",
        };

    private static (string, string)[] HeadersOf(S3Operation operation, byte[] body) => operation switch
    {
        { IsCopy: true } => [("x-amz-copy-source", Large)],
        { Method: "OPTIONS" } => [("origin", "http://localhost"), ("access-control-request-method", "GET")],
        { Route: "POST /bucket" } => [("content-type", "multipart/form-data; boundary=b")],
        _ when body.Length > 0 => [("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(body)))],
        _ => [],
    };
}
