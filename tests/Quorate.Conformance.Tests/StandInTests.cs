using Quorate.Conformance.Tests.S3;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// Clients that know only an endpoint and a key use all AWS services of a locked cluster, through HAProxy. Meanwhile
/// the member that serves them is killed, and so is the leader of each keyspace.
/// </summary>
[Trait("Category", "Long")]
public sealed class StandInTests(StandInTests.Members members) : IClassFixture<StandInTests.Members>, IDisposable
{
    private const string NodeModules = "/usr/local/lib/stand-in/node_modules";

    private readonly string _home = Directory.CreateTempSubdirectory("quorate-stand-in-").FullName;
    private Task _working = Task.CompletedTask;

    private string Progress => File.ReadAllText(Path.Combine(_home, "progress"));

    [Theory]
    [InlineData("python", "boto3_work.py")]
    [InlineData("node", "javascript_work.cjs")]
    public async Task An_SDK_uses_all_services_while_their_leaders_are_killed(string program, string script)
    {
        using RunningTool proxy = await StartAsync(program, script);
        await TwoRoundsAsync();
        foreach (string keyspace in (string[])["amqp", "s3", "dynamodb"]) { await KillAsync(keyspace, TwoRoundsAsync); }
        File.Create(Path.Combine(_home, "done")).Dispose();
        await _working;

        Task TwoRoundsAsync() => ReachAsync($"\n{Progress.AsSpan().Count('\n') + 2}\n");
    }

    [Fact]
    public async Task OpenTofu_creates_and_destroys_resources_and_its_second_plan_is_empty()
    {
        using RunningTool proxy = await StartAsync("bash", "tofu_work.sh");
        await ReachAsync("aws_sqs_queue.jobs: Still creating");
        await KillAsync("amqp", () => ReachAsync("Apply complete! Resources: 5 added"));
        await KillAsync("s3", () => ReachAsync("No changes."));
        await KillAsync("dynamodb", () => _working);
        Assert.Contains("Resources: 5 destroyed", Progress, StringComparison.Ordinal);
    }

    public void Dispose() => Directory.Delete(_home, recursive: true);

    private static string Script(string name) => Path.Combine(Sources.Directory, "tests", "stand-in", name);

    private async Task<RunningTool> StartAsync(string program, string script)
    {
        S3ClientTests.RequireClients();
        Assert.SkipUnless(Directory.Exists(NodeModules), "the clients are not installed; .ci/soak installs them");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "only root can give the clients a network of their own");
        File.Create(Path.Combine(_home, "progress")).Dispose();
        string socket = Path.Combine(_home, "socket");
        RunningTool proxy = await members.StartProxyAsync(
            ServerProcess.FreePorts(1)[0], await members.Cluster.LeaderOfAsync("amqp", "password"), socket);
        _working = Task.Run(() => Tool.Run(
            Tool.Find("env"),
            [
                "-i", "-C", _home, $"HOME={_home}", $"NODE_PATH={NodeModules}",
                $"PATH={S3ClientTests.Clients}:{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin",
                $"AWS_ACCESS_KEY_ID={SignedCluster.KeyId}", $"AWS_SECRET_ACCESS_KEY={SignedCluster.Secret}",
                "AWS_REGION=eu-west-1", "AWS_DEFAULT_REGION=eu-west-1",
                Script("isolated.sh"), socket, program, Script(script),
            ],
            seconds: 600).Succeeded());
        return proxy;
    }

    private async Task ReachAsync(string text)
    {
        await Eventually.TrueAsync(() => _working.IsCompleted || Progress.Contains(text, StringComparison.Ordinal));
        if (_working.IsCompleted) { await _working; }
        Assert.Contains(text, Progress, StringComparison.Ordinal);
    }

    private async Task KillAsync(string keyspace, Func<Task> meanwhile)
    {
        ServerProcess victim = await members.Cluster.LeaderOfAsync(keyspace, "password");
        victim.Kill();
        try
        {
            await meanwhile();
        }
        finally
        {
            victim.Start();
            victim.WaitUntilReady();
        }
    }

    public sealed class Members() : SignedCluster("aws", "s3", isLocked: true);
}
