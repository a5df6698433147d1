using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Each option of keyspace create and update takes effect, is refused, or gets a warning.</summary>
[Trait("Category", "Long")]
public sealed class KeyspaceOptionTests
{
    private const string LimitOptions =
        "--max-connections 70 --max-requests-per-second 800 --max-bytes-per-second 9000000 --weight 3";

    private const string Limits =
        "{\"connections\":70,\"requests_per_second\":800,\"bytes_per_second\":\"9000000\",\"weight\":3}";

    private const string SplitOptions = "--auto-split on --split-bytes 7000000 --split-bytes-per-second 80000";
    private const string Splits = "{\"bytes\":\"7000000\",\"bytes_per_second\":\"80000\"}";

    // For etcd, redis and kafka: what `keyspace list --format json` shows afterwards, or "refused".
    private static readonly (string Command, string Options, string[] Outcomes)[] Table =
    [
        ("create", "--quota-bytes 5000000", ["5000000", "5000000", "5000000"]),
        ("create", "--quota-bytes -1", ["refused", "refused", "refused"]),
        ("create", "--shards 2", ["refused", "\"groups\":2", "\"groups\":2"]),
        ("create", "--replicas 1", ["\"copies\":1", "\"copies\":1", "\"copies\":1"]),
        ("create", "--maxmemory-policy allkeys-lfu", ["refused", "refused", "refused"]),
        ("create", "--maxmemory 2mb --maxmemory-policy allkeys-lfu", ["refused", "\"redis\"", "refused"]),
        ("create", "--erasure 2+1", ["refused", "refused", "refused"]),
        ("create", "--sites 2", ["refused", "refused", "refused"]),
        ("create", "--regions eu,us", ["refused", "refused", "refused"]),
        ("create", "--write 1 --accept-write-loss", ["refused", "refused", "refused"]),
        ("create", "--read 1", ["refused", "refused", "refused"]),
        ("create", LimitOptions, [Limits, Limits, Limits]),
        ("create", "--label ssd --replicas 1", ["refused", "refused", "refused"]),
        ("create", $"--shards 2 {SplitOptions}", ["refused", Splits, Splits]),
        ("create", SplitOptions, ["refused", "refused", "refused"]),
        ("update", SplitOptions, ["refused", "refused", "refused"]),
        ("update", LimitOptions, [Limits, Limits, Limits]),
        ("update", "--label ssd", ["refused", "refused", "refused"]),
        ("update", "--label ssd --no-label", ["refused", "refused", "refused"]),
        ("update", "--write 1 --accept-write-loss", ["refused", "refused", "refused"]),
        ("update", "--read 1", ["refused", "refused", "refused"]),
        ("update", "--quota-bytes 6000000", ["6000000", "6000000", "6000000"]),
        ("update", "--quota-bytes -1", ["refused", "refused", "refused"]),
        ("update", "--replicas 1", ["\"copies\":1", "\"copies\":1", "\"copies\":1"]),
        ("update", "--changes on", ["\"changes\":true", "\"changes\":true", "refused"]),
        ("update", "--changes off --keyspace-user a:b", ["refused", "refused", "refused"]),
        ("update", "--shards 2", ["refused", "refused", "\"groups\":2"]),
        ("update", "--shards 2 --changes off", ["refused", "\"groups\":2", "\"groups\":2"]),
    ];

    [Fact]
    public void Every_option_is_in_the_table()
    {
        string[] general = OptionsOf("list");
        foreach (string command in (string[])["create", "update"])
        {
            IEnumerable<string> tried =
                Table.Where(row => row.Command == command).SelectMany(row => row.Options.Split(' '));
            Assert.Empty(OptionsOf(command).Except([.. general, "--kind", .. tried]));
        }
    }

    [Fact]
    public void Every_option_has_its_outcome_for_every_kind()
    {
        int port = ServerProcess.FreePorts(1)[0];
        using var cluster = new ClusterProcesses(
            1, "start", Directory.CreateTempSubdirectory("quorate-options-").FullName,
            "--keyspace-listen", $"redis5=redis://127.0.0.1:{port}");
        cluster.StartAll();
        Tool.Result Keyspace(params string[] words) =>
            Tool.Quorate(["keyspace", .. words, "--endpoints", cluster.Endpoints]);
        foreach ((int column, string kind) in ((string[])["etcd", "redis", "kafka"]).Index())
        {
            foreach ((int row, (string command, string options, string[] outcomes)) in Table.Index())
            {
                string name = kind + (command == "create" ? row : 0);
                string[] ofKind = command == "create" ? ["--kind", kind] : [];
                Tool.Result result = Keyspace([command, name, .. ofKind, .. options.Split(' ')]);
                string found = result.ExitCode != 0 ? "refused"
                    : Keyspace("list", "--format", "json").Succeeded().Replace(" ", "", StringComparison.Ordinal)
                        .Split("\"name\":").Single(part => part.StartsWith($"\"{name}\"", StringComparison.Ordinal));
                Assert.True(
                    found.Contains(outcomes[column], StringComparison.Ordinal),
                    $"{command} {kind} {options}: {found} {result.Error}");
            }
        }

        using var redis = new RedisClient(port);
        Assert.Equal("[maxmemory 2097152]", redis.Do("CONFIG GET maxmemory"));
        Assert.Equal("[maxmemory-policy allkeys-lfu]", redis.Do("CONFIG GET maxmemory-policy"));
    }

    private static string[] OptionsOf(string command) =>
    [
        .. Keyspaces.KeyspaceCommand.Create().Subcommands.Single(one => one.Name == command).Options
            .Select(option => option.Name),
    ];
}
