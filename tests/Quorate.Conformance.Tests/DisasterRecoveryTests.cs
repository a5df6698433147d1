using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// Runs the commands of the page "Disaster recovery" against a locked cluster with data of every kind, and compares
/// their output with the page. Free ports replace the usual ones, and the printed code replaces the page's.
/// </summary>
[Trait("Category", "Long")]
public sealed partial class DisasterRecoveryTests : IDisposable
{
    private const string Password = "a-password";
    private const string PageCode = "5c1e07aa";

    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly string[] PagePorts = ["2379", "22379", "32379", "2380", "22380", "32380"];

    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-disaster-").FullName;
    private readonly int[] _ports = ServerProcess.FreePorts(12); // For clients, peers, Redis and Kafka.
    private readonly Dictionary<string, ServerProcess> _servers = [];
    private readonly Dictionary<string, string> _variables = new() { ["QUORATE_PASSWORD"] = Password };
    private readonly ILookup<string, Page.Step> _sections =
        Page.Steps("docs/operations/disaster-recovery.md").ToLookup(static step => step.Heading);

    private readonly HashSet<string> _followed = [];
    private string _code = PageCode;

    public void Dispose()
    {
        foreach (ServerProcess server in _servers.Values) { server.Dispose(); }
        Directory.Delete(_directory, recursive: true);
    }

    // One cluster meets all three disasters, because most of the time goes into making one.
    [Fact]
    public void The_page_recovers_from_a_deleted_keyspace_from_quorum_loss_and_from_total_loss()
    {
        Tool.Find("kcat");
        CreateCluster();
        Write("backed-up");
        Follow("Prepare");

        Run("quorate keyspace delete orders --yes --timeout 60").Succeeded();
        Follow("Restore a deleted keyspace");
        AssertData("backed-up");

        Write("later");
        AssertData("backed-up", "later"); // These reads also prove that member a has the writes.
        Destroy("b", "c");
        Eventually.True(
            () => Run("quorate status --timeout 1").Error.Contains("quorate recover", StringComparison.Ordinal));
        Follow("Find out what is affected");
        Follow("Authentication without a quorum");
        Assert.Contains("user name is empty", Run("QUORATE_USER= quorate recover").Error, StringComparison.Ordinal);
        Assert.Contains(
            "authentication failed", Run("quorate recover --user root:wrong").Error, StringComparison.Ordinal);
        Follow("Read the plan");
        Follow("Carry out the plan");
        AssertData("backed-up", "later");
        Follow("Restore fault tolerance");
        Assert.Equal(3, JsonNode.Parse(Run("quorate cluster status -f json").Output)!["voters"]!.AsArray().Count);

        Destroy(Names);
        Follow("Restore the whole cluster");
        AssertData("backed-up");

        // ManualTests and IdentityInDoubtTests cover these two.
        Assert.Equal(
            ["Recover from the loss of a zone", "Clones, outdated copies and second clusters"],
            _sections.Select(static section => section.Key).Except(_followed));
    }

    // Times, IDs, numbers and column widths differ between runs, and so does the order in which keyspaces are created.
    private static string Masked(string line) =>
        Spaces().Replace(Numbers().Replace(Keyspaces().Replace(line, "(KEYSPACES)"), "#"), " ").Trim();

    private void CreateCluster()
    {
        for (int i = 0; i < Names.Length; i++)
        {
            File.WriteAllText(Path.Combine(_directory, $"{Names[i]}.json"), new JsonObject
            {
                ["name"] = Names[i],
                ["dataDir"] = $"{Names[i]}.data",
                ["listenClientUrls"] = $"127.0.0.1:{_ports[i]}",
                ["listenPeerUrls"] = $"127.0.0.1:{_ports[3 + i]}",
                ["redisListen"] = $"127.0.0.1:{_ports[6 + i]}",
                ["kafkaListen"] = $"127.0.0.1:{_ports[9 + i]}",
                ["bcryptCost"] = 4,
            }.ToJsonString());
        }

        string founders = string.Join(',', Names.Select((name, i) => $"{name}=127.0.0.1:{_ports[3 + i]}"));
        foreach (string name in Names) { Start($"quorate start --config {name}.json --initial-cluster {founders}"); }
        ServerProcess.StartAll(_servers.Values);
        _variables["QUORATE_ENDPOINTS"] = $"127.0.0.1:{_ports[0]}";
        string[] commands =
        [
            "keyspace create orders --replicas 3", $"user add root:{Password}", "user grant-role root root",
            "auth lock",
        ];
        foreach (string command in commands) { Run($"quorate {command} --timeout 60").Succeeded(); }
        _variables["QUORATE_USER"] = "root";
    }

    private void Write(string value)
    {
        Run($"""
            quorate kv put data/{value} {value} --timeout 60
            quorate kv put data/{value} {value} --timeout 60 --keyspace orders
            echo {value} | {Kcat()} -P
            """).Succeeded();
        using var redis = new RedisClient(_ports[6]);
        Assert.Equal("OK", redis.Do($"AUTH root {Password}"));
        Eventually.True(() => redis.Do($"SET {value} {value}") == "OK");
    }

    // Nothing writes lost data again, so the retries only wait for elections.
    private void AssertData(params string[] values)
    {
        string lines = string.Concat(values.Select(static value => value + "\n"));
        const string Get = "quorate kv get data/ --prefix --print-value-only --timeout 60";
        Assert.Equal(lines + lines, Run($"{Get}\n{Get} --keyspace orders").Succeeded());
        Assert.Equal(lines, Run($"{Kcat()} -C -e -q").Succeeded());
        using var redis = new RedisClient(_ports[6]);
        Assert.StartsWith("-NOAUTH", redis.Do("GET backed-up"), StringComparison.Ordinal);
        Eventually.True(() => redis.Do($"AUTH root {Password}") == "OK");
        string expected = $"[backed-up {(values.Length > 1 ? "later" : "nil")}]";
        Eventually.True(() => redis.Do("MGET backed-up later") == expected);
        Assert.Contains(
            "user name is empty", Run($"QUORATE_USER= {Get} --keyspace orders").Error, StringComparison.Ordinal);
    }

    private string Kcat() =>
        $"kcat -b 127.0.0.1:{_ports[9]} -t events -p 0 -m 60 -X security.protocol=SASL_PLAINTEXT "
        + $"-X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=root -X sasl.password={Password}";

    private void Destroy(params string[] names)
    {
        foreach (string name in names)
        {
            _servers.Remove(name, out ServerProcess? server);
            server!.Dispose();
            Directory.Delete(Path.Combine(_directory, $"{name}.data"), recursive: true);
        }
    }

    private void Follow(string heading)
    {
        Assert.NotEmpty(_sections[heading]);
        _followed.Add(heading);
        foreach (Page.Step step in _sections[heading])
        {
            string commands = Port().Replace(step.Commands, port => $"{_ports[Array.IndexOf(PagePorts, port.Value)]}");
            string printed = string.Concat(commands.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Type));
            ServerProcess.StartAll(_servers.Values);
            string[] lines = [.. printed.Split('\n').Select(Masked)];
            foreach (string line in step.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                Assert.True(lines.Contains(Masked(line)), $"'{line}' is not in the output of {commands}:\n{printed}");
            }
        }
    }

    // Returns what the command prints.
    private string Type(string command)
    {
        if (command.Split([' ', '='], 3) is ["export", var name, var value])
        {
            _variables[name] = value;
            return "";
        }

        if (command.StartsWith("quorate start ", StringComparison.Ordinal))
        {
            Start(command);
            return "";
        }

        if (command.EndsWith("# repeat until the exit code is 0", StringComparison.Ordinal))
        {
            Eventually.True(() => Run(command).ExitCode == 0);
            return "";
        }

        Tool.Result result = Run(command.Replace(PageCode, _code, StringComparison.Ordinal));
        int expected = command.EndsWith("# exit code 10", StringComparison.Ordinal) ? 10 : 0;
        Assert.True(result.ExitCode == expected, $"{command}: {result}\n{ServerProcess.RecentLogs()}");
        if (Code().Match(result.Output) is { Success: true } code) { _code = code.Value; }
        return result.Output + result.Error;
    }

    private void Start(string command)
    {
        string[] words = command.Split(' ')[1..];
        int i = Array.IndexOf(Names, Path.GetFileNameWithoutExtension(words[2]));
        _servers.Add(Names[i], new ServerProcess(Names[i], _ports[i], _ports[3 + i], words)
        {
            Launch = start =>
            {
                start.WorkingDirectory = _directory;
                foreach ((string name, string value) in _variables) { start.Environment[name] = value; }
                return Process.Start(start)!;
            },
        });
    }

    private Tool.Result Run(string commands) => Tool.Run("/bin/bash", ["-c", $$"""
        set -eo pipefail
        cd '{{_directory}}'
        export {{string.Join(' ', _variables.Select(static variable => $"{variable.Key}={variable.Value}"))}}
        quorate() { '{{ServerProcess.Binary}}' "$@"; }
        {{commands}}
        """]);

    [GeneratedRegex(@"(?<=127\.0\.0\.1:)\d+")]
    private static partial Regex Port();

    [GeneratedRegex("(?<=--yes )[0-9a-f]{8}")]
    private static partial Regex Code();

    [GeneratedRegex(@"\b[0-9a-f]{8}\b|\d{4}-[-\d]+T[:\d]+Z|(?<=revision |^\w+ +)\d+")]
    private static partial Regex Numbers();

    [GeneratedRegex(@"\(default, (redis, kafka|kafka, redis), orders\)")]
    private static partial Regex Keyspaces();

    [GeneratedRegex(" +")]
    private static partial Regex Spaces();
}
