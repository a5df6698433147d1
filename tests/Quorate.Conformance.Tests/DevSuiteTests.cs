using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary><c>dev</c> as one process for a test suite.</summary>
[Trait("Category", "Long")]
public sealed class DevSuiteTests : IDisposable
{
    private const string PutEncrypted = "curl -sfX PUT $AWS_ENDPOINT_URL/files && curl -sfX PUT -d text "
        + "-H 'x-amz-server-side-encryption: AES256' $AWS_ENDPOINT_URL/files/a";

    private readonly string _folder = Directory.CreateTempSubdirectory("suite-").FullName;

    private static string Binary => ServerProcess.Binary;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_reset_removes_subjects_and_keeps_their_schemas_readable()
    {
        string script = $$"""
            id=$(curl -sf -d '{"schema":"\"int\""}' $SCHEMA_REGISTRY_URL/subjects/s/versions | tr -cd 0-9)
            {{Binary}} reset && curl -sf $SCHEMA_REGISTRY_URL/subjects $SCHEMA_REGISTRY_URL/schemas/ids/$id/schema
            """;
        Assert.EndsWith(
            "[]\"int\"", Tool.Quorate("dev", "--", "sh", "-c", script).Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_command_gets_the_cluster_instead_of_real_accounts_and_decides_the_exit_code()
    {
        string[] own = ["AWS_PROFILE", "AWS_SESSION_TOKEN", "AWS_ENDPOINT_URL_S3", "AWS_SECRET_ACCESS_KEY"];
        string script = $"env | grep ^AWS; {PutEncrypted} && {Binary} reset && "
            + "curl -s $AWS_ENDPOINT_URL/files/a; exit 42";
        Tool.Result result = Tool.Run(
            "/usr/bin/env",
            [
                .. own.Select(static name => $"{name}=of-the-user"), "AWS_BUCKET=kept", $"TMPDIR={_folder}",
                Binary, "dev", "--", "sh", "-c", script,
            ]);
        Assert.Equal((42, ""), (result.ExitCode, result.Error));
        Assert.DoesNotContain("of-the-user", result.Output, StringComparison.Ordinal);
        Assert.Matches("(?s)AWS_BUCKET=kept.*was reset.*NoSuchBucket", result.Output);
        Assert.Empty(Directory.GetDirectories(_folder, "quorate-*"));
    }

    [Fact]
    public void The_command_reaches_the_cluster_without_the_proxy()
    {
        const string Script = "curl -sf $QUORATE_ENDPOINTS/readyz && printf $NO_PROXY";
        string[] command = ["http_proxy=unusable://", "no_proxy=own", Binary, "dev", "--", "sh", "-c", Script];
        Assert.EndsWith("own,127.0.0.1", Tool.Run("/usr/bin/env", command).Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_command_gets_a_signal_and_can_still_use_the_cluster()
    {
        const string Script = "trap 'curl -sf $QUORATE_ENDPOINTS/readyz && exit 7; exit 1' TERM; echo started; "
            + "while sleep 0.1; do :; done";
        using var dev = RunningTool.Quorate("dev", "--", "sh", "-c", Script);
        dev.WaitForLines(1);
        dev.Terminate();
        Assert.Equal(7, dev.WaitForExit());
    }

    [Fact]
    public void Clusters_start_together_on_free_ports_and_end_with_a_killed_parent()
    {
        string start = $"TMPDIR={_folder} {Binary} dev --exit-with-parent --print";
        using var parent = new RunningTool("/bin/sh", "-c", $"{start} json & {start} env & wait");
        string[] lines = [.. parent.WaitForLines(2)[..2].OrderBy(static line => line[0] != '{')];
        string first = $"{JsonNode.Parse(lines[0])!["AWS_ENDPOINT_URL"]}";
        Tool.Run("/bin/sh", ["-c", $"{lines[1]}; {PutEncrypted} && curl -sf {first} && ! curl -sf {first}/files/a"])
            .Succeeded();

        Assert.Equal(2, Directory.GetDirectories(_folder, "quorate-*").Length);
        parent.Kill();
        Eventually.True(() => Directory.GetDirectories(_folder, "quorate-*").Length == 0, "both clusters to end");
    }

    [Fact]
    public void A_kept_directory_restarts_and_its_copies_need_no_key()
    {
        string data = Directory.CreateDirectory(Path.Combine(_folder, "data")).FullName;
        ServerProcess.ChooseDevPorts(data, nodes: 1);
        Run($"{Binary} reset && {PutEncrypted} && {Tool.Find("etcdctl")} snapshot save {_folder}/snapshot");
        Assert.Equal("text", Run("curl -sf $AWS_ENDPOINT_URL/files/a"));
        Tool.Quorate("restore", Path.Combine(data, "n1"), "--data-dir", Path.Combine(_folder, "copy")).Succeeded();

        string Run(string script) => Tool.Quorate("dev", "--data-dir", data, "--", "sh", "-c", script).Succeeded();
    }
}
