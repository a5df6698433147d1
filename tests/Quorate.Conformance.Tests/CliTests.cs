using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>health, doctor and completions as an operator runs them.</summary>
public sealed class CliTests
{
    private const int CannotConnect = 4;
    private const int Unhealthy = 10;

    // Goal: from well over one member lost to nobody there, the exit code and the JSON follow; --watch ends with the last look.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Health_follows_a_cluster_down()
    {
        using ClusterProcesses cluster = ClusterProcesses.StartReady(3);
        JsonNode well = JsonNode.Parse(Look(0, "\"leader\"", "--endpoints", cluster.Endpoints, "--format", "json"))!;
        Assert.True(well["healthy"]!.GetValue<bool>());
        Assert.Equal(["follower", "follower", "leader"], well["endpoints"]!.AsArray().Select(e => e!["role"]!.GetValue<string>()).Order());
        Look(
            0, "3 of 3 endpoints are healthy.", "--cluster", "--endpoints",
            $"127.0.0.1:{cluster.Servers[0].ClientPort}");
        Assert.Equal(3, Look(0, "", "--watch", "--count", "3", "--interval", "0.1", "--format", "json", "--endpoints", cluster.Endpoints)
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);

        (await cluster.FindLeaderAsync()).Kill();
        Look(Unhealthy, "2 of 3 endpoints are healthy.", "--endpoints", cluster.Endpoints);

        foreach (ServerProcess server in cluster.Servers.Where(s => s.IsRunning)) { server.Kill(); }
        Assert.Equal(CannotConnect, Tool.Quorate("health", "--endpoints", cluster.Endpoints).ExitCode);

        // Until it tells that: a member may not have heard yet who leads.
        static string Look(int code, string words, params string[] arguments)
        {
            Tool.Result told = null!;
            Eventually.True(
                () => (told = Tool.Quorate(["health", .. arguments])).ExitCode == code
                    && told.Output.Contains(words, StringComparison.Ordinal),
                $"exit code {code} and '{words}'",
                () => $"{told}");
            return told.Output;
        }
    }

    // Goal: beside a running server, its own ports and directory are no findings; on a free machine nothing else is wrong either.
    [Fact]
    public void Doctor_knows_a_running_server()
    {
        using ClusterProcesses cluster = ClusterProcesses.StartReady(1);
        ServerProcess server = cluster.Servers[0];
        string[] arguments =
        [
            "doctor", "--name", "n0", "--data-dir", cluster.DataDirectoryOf(0), "--listen-client-urls", $"http://127.0.0.1:{server.ClientPort}",
            "--listen-peer-urls", $"http://127.0.0.1:{server.PeerPort}", "--format", "json",
        ];
        JsonArray findings = JsonNode.Parse(Tool.Quorate(arguments).Output)!.AsArray();
        string Of(string check) => string.Join(' ', findings.Where(f => f!["check"]!.GetValue<string>() == check).Select(f => f!.ToJsonString()));
        Assert.Contains("is in use by process", Of("data-directory"), StringComparison.Ordinal);
        Assert.DoesNotContain("problem", Of("ports-and-files"), StringComparison.Ordinal);
        Assert.Contains("write and fsync latency", Of("fsync"), StringComparison.Ordinal);
        server.Stop();
        server.Start();
        server.WaitUntilReady(); // What the doctor did in its directory does not keep it from starting.
    }

    // Goal: JSON has the API's names, which are found by reflection: a native binary must have kept them.
    [Fact]
    public void Json_names_what_is_enumerated()
    {
        using ClusterProcesses cluster = ClusterProcesses.StartReady(1);
        Tool.Quorate("role", "add", "r", "--endpoints", cluster.Endpoints).Succeeded();
        Tool.Quorate("role", "grant-permission", "r", "readwrite", "k", "--endpoints", cluster.Endpoints).Succeeded();
        Assert.Contains(
            "\"permType\": \"READWRITE\"", Tool.Quorate("role", "get", "r", "--format", "json", "--endpoints", cluster.Endpoints).Succeeded(), StringComparison.Ordinal);
    }

    // Goal: bash, with the script sourced, completes verbs, sub-verbs and options of this very binary.
    [Theory]
    [InlineData("quorate hea", "health")]
    [InlineData("quorate kv ge", "get")]
    [InlineData("quorate lease ", "keep-alive")]
    [InlineData("quorate health --wa", "--watch")]
    [InlineData("quorate kv get --format ", "json")]
    public void Bash_completes(string line, string expected)
    {
        string bash = Tool.Find("bash");
        string script = $$"""
            export PATH="$1:$PATH"
            source <(quorate completions bash)
            COMP_LINE="$2"; COMP_POINT=${#COMP_LINE}
            read -ra COMP_WORDS <<< "$2"; [[ "$2" == *' ' ]] && COMP_WORDS+=("")
            COMP_CWORD=$(( ${#COMP_WORDS[@]} - 1 ))
            _quorate
            printf '%s\n' "${COMPREPLY[@]}"
            complete -p quorate
            """;
        string output = Tool.Run(bash, ["-c", script, "bash", Path.GetDirectoryName(ServerProcess.Binary)!, line]).Succeeded();
        Assert.Contains(expected, output.Split('\n'));
        Assert.Contains("complete -o default -F _quorate quorate", output, StringComparison.Ordinal);
    }
}
