using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.Cli.Tests.S3;

public sealed class PublicBucketTests
{
    private const string AsRoot = " --user root:pw";
    private const string Allow = "auth allow-public s3 box";

    private static readonly string Policy = PolicyOf(Statement("Allow", "*", "GetObject", "/public/*"));

    private readonly S3Sample _kind = new();

    [Fact]
    public async Task A_locked_cluster_serves_a_public_bucket_only_while_root_exempts_it()
    {
        await using var cluster = new KindCluster([_kind], "a");
        await cluster.CreateAsync();
        using KindConnection anyone = cluster.Connect(_kind, "a");
        using KindConnection root = cluster.Connect(_kind, "a");
        foreach (string bucket in new[] { "box", "box2" })
        {
            await anyone.SucceedAsync($"PUT /{bucket}");
            await anyone.OkAsync($"PUT /{bucket}?policy", Policy.Replace("box", bucket, StringComparison.Ordinal));
            await anyone.OkAsync($"PUT /{bucket}/public/a");
        }

        await cluster.RunAsync(
            "user add root:pw", "user grant-role root root", "user add ann:pw", "role add owner",
            "user grant-role ann owner", "role grant-keyspace owner admin s3");
        Assert.Contains($"  quorate {Allow} --user root", await cluster.RunAsync("auth lock"));
        string[] printed = (await cluster.RunAsync("s3 key create" + AsRoot)).Split('=', '\n');
        root.User = new(printed[1], printed[3]);
        await IsClosedAsync();

        Assert.NotEqual(0, (await cluster.TryRunAsync(Allow + " --user ann:pw")).Code);
        Assert.NotEqual(0, (await cluster.TryRunAsync(Allow + " --keyspace s3 --user ann:pw")).Code);
        Assert.NotEqual(0, (await cluster.TryRunAsync("auth allow-public * box" + AsRoot)).Code);
        await cluster.RunAsync("auth allow-public other box" + AsRoot);
        await IsClosedAsync();

        await cluster.RunAsync(Allow + AsRoot);
        await root.OkAsync("PUT /box?policy", Policy);
        await anyone.OkAsync("GET /box/public/a");
        foreach (string line in new[] { "GET /box/b", "PUT /box/public/a", "GET /box", "GET /box2/public/a", "GET /" })
        {
            await anyone.ExpectAsync("AccessDenied", line);
        }

        Assert.Equal(["true"], (await root.OkAsync("GET /box?policyStatus")).All("IsPublic"));
        Assert.Matches("open +bucket s3/box\\b", await cluster.RunAsync("auth status" + AsRoot));
        string again = await cluster.RunAsync("auth lock" + AsRoot);
        Assert.Contains("exempt from the lock: other/box, s3/box", again);
        Assert.DoesNotContain($"{Allow} ", again);

        await cluster.RunAsync("auth disallow-public s3 box" + AsRoot);
        await IsClosedAsync();
        Assert.DoesNotContain("s3/box", await cluster.RunAsync("auth status" + AsRoot));
        Assert.Equal(3, (await cluster.TryRunAsync("auth disallow-public s3 box" + AsRoot)).Code);

        async Task IsClosedAsync()
        {
            Assert.Contains("is locked", (await anyone.ExpectAsync("AccessDenied", "GET /box/public/a")).Text);
            Assert.Contains(Allow, (await root.ExpectAsync("AccessDenied", "PUT /box?policy", Policy)).Text);
            Assert.Equal(["false"], (await root.OkAsync("GET /box?policyStatus")).All("IsPublic"));
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_lock_lists_the_buckets_of_another_member_and_a_recovery_keeps_an_exemption()
    {
        await using var cluster = new KindCluster([_kind], "a", "b");
        await cluster.CreateAsync(replicas: 1);
        var shard = new ShardId(await cluster.ShardOfAsync(_kind));
        await cluster.PlaceAsync((shard, "b"));
        using (KindConnection client = cluster.Connect(_kind, "a"))
        {
            await client.SucceedAsync("PUT /box");
            await client.SucceedAsync("PUT /box?policy", Encoding.UTF8.GetBytes(Policy));
            await client.SucceedAsync("PUT /box/public/a");
        }

        Assert.Contains(Allow, await cluster.RunAsync("user add root:pw", "user grant-role root root", "auth lock"));
        await cluster.RunAsync(Allow + AsRoot);
        await cluster.StopAsync("a");
        string plan = "";
        await Eventually.HoldsAsync(async () =>
        {
            plan = await RecoverAsync("--dry-run");
            Assert.Contains("--yes", plan);
        });
        await RecoverAsync($"--yes {plan.TrimEnd()[^8..]}");

        using KindConnection anyone = cluster.Connect(_kind, "b");
        Assert.Equal(200, (await anyone.InsistAsync("GET /box/public/a")).Status);
        Assert.Equal(403, (await anyone.InsistAsync("GET /minio/admin/v3/datausageinfo")).Status);

        async Task<string> RecoverAsync(string options)
        {
            using var output = new StringWriter();
            string line = $"recover {options} --endpoints {cluster.ClientUrl("b")}{AsRoot}";
            Assert.True(await CommandLine.RunAsync(line.Split(' '), output, output) == 0, output.ToString());
            return output.ToString();
        }
    }

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 403)]
    [Trait("Category", "Slow")]
    public async Task An_exemption_is_restored_with_the_lock_and_not_with_the_keyspace(bool hasDefault, int status)
    {
        await using var old = new KindCluster([_kind], "a");
        await old.CreateAsync();
        using KindConnection client = old.Connect(_kind, "a");
        await client.SucceedAsync("PUT /box");
        await client.SucceedAsync("PUT /box?policy", Encoding.UTF8.GetBytes(Policy));
        await client.SucceedAsync("PUT /box/public/a");
        string place = old.PathOf("all");
        await old.RunAsync(
            "user add root:pw", "user grant-role root root", Allow, "auth lock", $"backup --all --to {place}{AsRoot}");

        await using var cluster = new KindCluster([_kind], "r");
        if (hasDefault)
        {
            await cluster.RestoreAsync([], place);
            await cluster.StartAsync(["r"]);
        }
        else
        {
            await cluster.CreateAsync();
            await cluster.RunAsync(
                "user add root:pw", "user grant-role root root", "auth lock",
                $"restore {place} --keyspace s3 --with-credentials{AsRoot}");
        }

        using KindConnection anyone = cluster.Connect(_kind, "r");
        Assert.Equal(status, (await anyone.InsistAsync("GET /box/public/a")).Status);
    }
}
