using Quorate.Conformance.Tests.Transactions;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>Real clients of SNS.</summary>
[Trait("Category", "Long")]
public sealed class SnsClientTests
{
    private const string Python = "/usr/local/lib/sns-clients/bin/python";

    [Fact]
    public Task The_dotnet_SDK_loses_no_message_when_the_leader_is_killed() =>
        AmqpClientTests.RunAsync([("SNS", IsOnLeader: true)]);

    [Fact]
    public async Task Each_difference_from_moto_has_a_reason()
    {
        Assert.SkipUnless(File.Exists(Python), "moto is not installed; .ci/soak installs it");
        int port = ServerProcess.FreePorts(1)[0];
        using ClusterProcesses cluster = TransactionHttp.Start(1, "--amqp-listen", $"127.0.0.1:{port}");
        await cluster.LeaderOfAsync("amqp");
        string script = Path.Combine(Sources.Directory, "tests", "sns-clients", "compare.py");
        Tool.Run(Tool.Find("env"), ["-i", Python, "-B", script, $"{port}"], seconds: 300).Succeeded();
    }
}
