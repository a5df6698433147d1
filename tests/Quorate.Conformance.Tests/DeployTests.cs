using System.Text.Json;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The files of deploy/: rules and dashboard ask for what servers really tell.</summary>
[Trait("Category", "Long")]
public sealed partial class DeployTests
{
    private static readonly string Rules = Path.Combine(Sources.Directory, "deploy", "prometheus", "quorate.rules.yml");
    private static readonly string Dashboard = Path.Combine(Sources.Directory, "deploy", "grafana", "quorate.json");

    // Goal: no panel stays empty and no rule sleeps because a series, or a label that it selects or sums by, has another name.
    [Fact]
    public async Task Every_series_asked_for_is_on_the_page_of_a_running_cluster()
    {
        int[] ports = ServerProcess.FreePorts(9);
        string[] first =
        [
            "--redis-listen", $"127.0.0.1:{ports[3]}", "--s3-listen", $"127.0.0.1:{ports[5]}",
            "--keyspace-listen", $"default=https://127.0.0.1:{ports[4]}", "--auto-tls",
        ];
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-deploy-").FullName,
            i =>
            [
                "--kafka-listen", $"127.0.0.1:{ports[i]}", "--amqp-listen", $"127.0.0.1:{ports[6 + i]}",
                .. i == 0 ? first : [],
            ]);
        cluster.StartAll();
        Tool.Quorate("kv", "put", "a", "1", "--endpoints", cluster.Servers[0].Endpoint.ToString()).Succeeded();
        string broker = $"127.0.0.1:{ports[0]}";
        Kcat("a\nb\n", "-P", "-t", "orders");
        Kcat("c\n", "-P", "-t", "orders.dead-letters");
        Kcat(null, "-G", "billing", "-X", "auto.offset.reset=earliest", "-c", "1", "orders");
        using var http = new HttpClient();
        string page = "";
        await Eventually.HoldsAsync(async () =>
        {
            // Creation is refused until two members have reported, and again once the keyspace exists.
            Tool.Result created = Tool.Quorate(
                "keyspace", "create", "carts", "--kind", "dynamodb", "--sites", "2", "--endpoints", cluster.Endpoints);
            Tool.Quorate(
                "keyspace", "create", "items", "--kind", "dynamodb", "--shards", "2", "--endpoints", cluster.Endpoints);
            page = string.Concat(await Task.WhenAll(cluster.Servers.Select(server =>
                http.GetStringAsync(new Uri(server.Endpoint, "/metrics"), TestContext.Current.CancellationToken))));
            Assert.True(page.Contains("quorate_dynamodb_site_lag_seconds{", StringComparison.Ordinal), $"{created}");
            Assert.Contains("quorate_dynamodb_outbox_bytes{", page, StringComparison.Ordinal);
            Assert.Contains("quorate_queue_messages_ready{", page, StringComparison.Ordinal);
        });

        page += await StandbyPageAsync(cluster, http);
        string[] expressions = [.. await Expressions()];
        Assert.True(expressions.Length > 30, $"{expressions.Length} expressions were found");
        foreach (string expression in expressions)
        {
            string[] labels = [.. ByLabels().Matches(expression).SelectMany(static match => match.Groups[1].Value.Split(',', StringSplitOptions.TrimEntries)).Except(["job", "instance"])];
            foreach (string series in Series().Matches(expression).Select(static match => match.Value))
            {
                string? sample = page.Split('\n').FirstOrDefault(line => line.StartsWith(series + "{", StringComparison.Ordinal) || line.StartsWith(series + " ", StringComparison.Ordinal));
                Assert.True(sample is not null, $"{series} is not served, but asked for by {expression}");
                Assert.All(labels, label => Assert.Matches($"[{{,]{label}=\"", sample));
            }
        }

        // It gives up if all that it knows is not there yet, as right after the start.
        void Kcat(string? input, params string[] arguments)
        {
            Tool.Result told = new(1, "", "");
            Eventually.True(
                () => (told = Tool.Run(Tool.Find("kcat"), ["-b", broker, .. arguments], input)).ExitCode == 0,
                detail: () => $"{told}");
        }
    }

    private static async Task<string> StandbyPageAsync(ClusterProcesses cluster, HttpClient http)
    {
        int[] ports = ServerProcess.FreePorts(3);
        (string client, string peer) = ($"http://127.0.0.1:{ports[0]}", $"http://127.0.0.1:{ports[1]}");
        DirectoryInfo directory = Directory.CreateTempSubdirectory("quorate-standby-");
        string page = "";
        using (var standby = new ServerProcess(
            "standby", ports[0], ports[1], "start", "--name", "standby", "--data-dir", directory.FullName, "--standby",
            "--join", cluster.Endpoints, "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--s3-listen", $"127.0.0.1:{ports[2]}"))
        {
            ServerProcess.StartAll([standby]);
            await Eventually.HoldsAsync(async () =>
            {
                page = await http.GetStringAsync(new Uri($"{client}/metrics"), TestContext.Current.CancellationToken);
                Assert.Contains("quorate_standby_lag_seconds", page, StringComparison.Ordinal);
            });
        }

        directory.Delete(recursive: true);
        return page;
    }

    // Goal: Prometheus takes the rules, and they fire when they should.
    [Fact]
    public void Prometheus_takes_the_rules()
    {
        string promtool = Tool.Find("promtool");
        Tool.Run(promtool, ["check", "rules", Rules]).Succeeded();
        Tool.Run(promtool, ["test", "rules", Rules.Replace(".yml", ".test.yml", StringComparison.Ordinal)]).Succeeded();
        Tool.Run(promtool, ["check", "config", Path.Combine(Path.GetDirectoryName(Rules)!, "prometheus.yml")]).Succeeded();
    }

    // Goal: a setting that is named in a unit, an image or a chart is one that the server has; it refuses others.
    [Fact]
    public void Every_variable_set_is_one_that_is_known()
    {
        string[] known = [.. File.ReadLines(Path.Combine(Sources.Directory, "tests", "Quorate.Conformance.Tests", "Surface.txt")).Where(static line => line.StartsWith("variable ", StringComparison.Ordinal)).Select(static line => line[9..])];
        string[] used = [.. Directory.EnumerateFiles(Path.Combine(Sources.Directory, "deploy"), "*", SearchOption.AllDirectories)
            .SelectMany(static path => Variables().Matches(File.ReadAllText(path)).Select(static match => match.Value)).Distinct()];
        Assert.Contains("QUORATE_DATA_DIR", used);
        Assert.Empty(used.Except(known).Except(Settings.SettingsBuilder.OtherVariables));
    }

    // Goal: systemd understands every line of the unit, whose program is replaced by one that is there.
    [Fact]
    public void Systemd_takes_the_unit()
    {
        string verify = Tool.Find("systemd-analyze");
        DirectoryInfo directory = Directory.CreateTempSubdirectory("quorate-unit-");
        string unit = Path.Combine(directory.FullName, "quorate.service");
        File.WriteAllText(unit, File.ReadAllText(Path.Combine(Sources.Directory, "deploy", "systemd", "quorate.service")).Replace("/usr/local/bin/quorate", "/bin/true", StringComparison.Ordinal));
        Tool.Result result = Tool.Run(verify, ["verify", unit]);
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        directory.Delete(recursive: true);
    }

    // Goal: with that unit a node that hangs is killed and started anew, and one with wrong settings stays down and says why. Its sandbox, which only the system's own manager can make, is left out.
    [Fact]
    public void Systemd_starts_a_node_anew_that_hangs()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess && File.Exists("/lib/systemd/systemd"), "this needs root and systemd");
        const string Script = """
            mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system /run/user
            export XDG_RUNTIME_DIR=/run/user XDG_CONFIG_HOME=$1
            of() { systemctl --user show quorate.service -p "$1" --value; }
            /lib/systemd/systemd --user --unit=quorate.service &
            until [ "$(of SubState 2>/dev/null)" = running ] && [ "$(of MainPID)" -gt 0 ]; do sleep 0.1; done
            kill -STOP "$(of MainPID)"
            until [ "$(of NRestarts)" -gt 0 ] && [ "$(of SubState)" = running ]; do sleep 0.1; done
            echo "started anew"
            echo Environment=QUORATE_ELECTION_TIMEOUT=1 >>"$1/systemd/user/quorate.service.d/test.conf"
            systemctl --user daemon-reload
            systemctl --user restart quorate.service 2>/dev/null
            until [ "$(of SubState)" = failed ]; do sleep 0.1; done
            echo "down for good: $(of ExecMainStatus)"
            """;
        DirectoryInfo directory = Directory.CreateTempSubdirectory("quorate-unit-");
        try
        {
            string units = Path.Combine(directory.FullName, "systemd", "user");
            Directory.CreateDirectory(Path.Combine(units, "quorate.service.d"));
            File.Copy(Path.Combine(Sources.Directory, "deploy", "systemd", "quorate.service"), Path.Combine(units, "quorate.service"));
            int[] ports = ServerProcess.FreePorts(2);
            string log = Path.Combine(directory.FullName, "log");
            File.WriteAllText(Path.Combine(units, "quorate.service.d", "test.conf"), $"""
                [Service]
                DynamicUser=no
                ProtectSystem=no
                ProtectHome=no
                PrivateTmp=no
                WatchdogSec=2
                ExecStart=
                ExecStart={ServerProcess.Binary} start
                StandardError=append:{log}
                Environment=QUORATE_DATA_DIR={directory.FullName}/data QUORATE_LISTEN_CLIENT_URLS=http://127.0.0.1:{ports[0]} QUORATE_LISTEN_PEER_URLS=http://127.0.0.1:{ports[1]}

                """);
            // In namespaces of its own, with which all that it has started ends.
            Tool.Result result = Tool.Run(
                "unshare", ["--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation", "private", "bash", "-c", Script, "bash", directory.FullName], seconds: 120);
            Assert.Equal("started anew\ndown for good: 2\n", result.Output);
            Assert.Contains("QUORATE_ELECTION_TIMEOUT is '1'", File.ReadAllText(log), StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static async Task<IEnumerable<string>> Expressions()
    {
        using JsonDocument dashboard = JsonDocument.Parse(await File.ReadAllTextAsync(Dashboard));
        IEnumerable<string> panels = dashboard.RootElement.GetProperty("panels").EnumerateArray()
            .Where(static panel => panel.TryGetProperty("targets", out _))
            .SelectMany(static panel => panel.GetProperty("targets").EnumerateArray())
            .Select(static target => target.GetProperty("expr").GetString()!);
        return [.. panels, .. (await File.ReadAllLinesAsync(Rules)).Select(static line => line.Trim()).Where(static line => line.StartsWith("expr: ", StringComparison.Ordinal))];
    }

    [GeneratedRegex(@"\b(etcd|quorate|process)_[a-z0-9_]+\b(?=[\s{\[)])")]
    private static partial Regex Series();

    [GeneratedRegex(@"\bQUORATE_[A-Z_]+[A-Z]\b")]
    private static partial Regex Variables();

    [GeneratedRegex(@"\bby \(([^)]*)\)")]
    private static partial Regex ByLabels();
}
