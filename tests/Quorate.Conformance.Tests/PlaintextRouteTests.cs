using System.Diagnostics;
using System.Security.Cryptography;
using Quorate.Cli;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Data that is encrypted at rest is copied in plaintext only after an explicit choice.</summary>
[Trait("Category", "Long")]
public sealed class PlaintextRouteTests : IDisposable
{
    private const string Allow = "--allow-unencrypted";
    private const string Place = "s3://backups/quorate";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-plaintext-").FullName;
    private readonly List<ServerProcess> _servers = [];
    private readonly int _port = ServerProcess.FreePorts(1)[0];

    public PlaintextRouteTests() =>
        File.WriteAllText(In("key"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string MasterKey => $"--encryption-key-file={In("key")}";

    private string BackupKey => $"--backup-key-file={In("key")}";

    public void Dispose()
    {
        foreach (ServerProcess server in _servers) { server.Dispose(); }
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    [ExpectsErrors("backup-failed")]
    public async Task An_old_schedule_fails_visibly_once_any_member_encrypts()
    {
        Start("store", $"--s3-listen={_port}");
        (await Http.PutAsync(new Uri($"{Url(_port)}/backups"), null, Stop)).EnsureSuccessStatusCode();
        ServerProcess plain = Start("plain", $"--backup-locations={Place}");
        string[] set = ["backup", "schedule", "set", "--every=6h", $"--to={Place}"];
        await ExpectAsync(plain, 0, "not required", set);
        await ExpectAsync(plain, 0, "is complete", "backup", "schedule", "run");

        Start("encrypted", MasterKey, $"--join={Url(plain.ClientPort)}");
        plain.WaitForLog("event=member-unencrypted");
        string before = await GetAsync(_port, "backups");
        await ExpectAsync(plain, 1, "would be plaintext", "backup", "schedule", "run");
        await ExpectAsync(plain, 10, "would be plaintext", "backup", "schedule", "describe");
        await ExpectAsync(plain, null, "the last scheduled backup has failed", "cluster", "status");
        Assert.Matches("quorate_backup_consecutive_failures [1-9]", await GetAsync(plain.ClientPort, "metrics"));
        Assert.Equal(before, await GetAsync(_port, "backups"));
        await ExpectAsync(plain, 3, Allow, "backup", "--all", $"--to={In("manual")}");
        await ExpectAsync(plain, 3, Allow, set);

        await ExpectAsync(plain, 0, Allow, [.. set, Allow]);
        await ExpectAsync(plain, 0, "is complete", "backup", "schedule", "run");
    }

    [Fact]
    public async Task Snapshots_of_other_tools_and_restores_into_a_plaintext_cluster_need_a_choice()
    {
        ServerProcess member = Start("encrypted", MasterKey, $"--redis-listen={_port}");
        Assert.All(Download(), static result =>
        {
            Assert.NotEqual(0, result.ExitCode);
            Assert.Contains("--allow-unencrypted-snapshots", result.Error, StringComparison.Ordinal);
        });
        await ExpectAsync(member, 0, "encrypted with key", "snapshot", "save", In("saved"), BackupKey);
        string[] fromBackup = ["restore", In("saved"), "--as=one", BackupKey];
        await ExpectAsync(member, 0, "Restored", fromBackup);
        member.Stop();

        ServerProcess plain = Start("plain");
        string[] fromDirectory = ["restore", In("encrypted"), "--keyspace=default", "--as=two", MasterKey];
        foreach (string[] restore in new[] { fromBackup, fromDirectory })
        {
            await ExpectAsync(plain, 3, "would be stored in plaintext", restore);
            await ExpectAsync(plain, 0, "Restored", [.. restore, Allow]);
        }

        member = Start("allowed", MasterKey, $"--redis-listen={_port}", "--allow-unencrypted-snapshots");
        Assert.All(Download(), static result => result.Succeeded());

        Tool.Result[] Download() =>
        [
            Tool.Run(Tool.Find("etcdctl"), ["--endpoints", Url(member.ClientPort), "snapshot", "save", In("etcd.db")]),
            Tool.Run(Tool.Find("redis-cli"), ["-h", "127.0.0.1", "-p", $"{_port}", "--rdb", In("dump.rdb")]),
        ];
    }

    // The soak runs this test, because the gate builds only the newest release.
    [Fact]
    public Task Older_releases_save_only_encrypted_snapshots() =>
        A_release_saves_only_encrypted_snapshots_also_through_a_member_without_the_keyspace(Release.Fourth);

    [Theory]
    [InlineData(Release.Fifth)]
    public async Task A_release_saves_only_encrypted_snapshots_also_through_a_member_without_the_keyspace(string commit)
    {
        ServerProcess first = Start("a", MasterKey), second = Start("b", MasterKey, $"--join={Url(first.ClientPort)}");
        await Eventually.HoldsAsync(() => ExpectAsync(first, 0, "", "keyspace", "update", "default", "--replicas=1"));
        await Eventually.TrueAsync(async () => await ReplicasAsync(first) + await ReplicasAsync(second) == 3);
        string released = Release.Build(commit);
        foreach (ServerProcess member in _servers)
        {
            string[] save = ["snapshot", "save", In($"{member.ClientPort}.db"), "--endpoints", Url(member.ClientPort)];
            Assert.Contains(Allow, Tool.Run(Tool.Find("etcdctl"), save).Error, StringComparison.Ordinal);
            Assert.Equal(3, Tool.Run(released, save).ExitCode);
            Tool.Run(released, [.. save, BackupKey]).Succeeded();
        }

        // Each member also has the cluster's own shard.
        static async Task<int> ReplicasAsync(ServerProcess member) => (await GetAsync(member.ClientPort, "metrics"))
            .Split('\n').Where(static line => line.StartsWith("quorate_loop_replicas", StringComparison.Ordinal))
            .Sum(static line => line[^1] - '0');
    }

    // The cluster cannot record that it requires encryption, because one member has never reported.
    [Fact]
    public void A_late_founder_without_a_key_gets_no_data()
    {
        int[][] ports = [.. Enumerable.Range(0, 3).Select(static _ => ServerProcess.FreePorts(2))];
        string all = $"--initial-cluster={string.Join(',', ports.Select(static (own, i) => $"n{i}={Url(own[1])}"))}";
        ServerProcess.StartAll([Member("n0", ports[0], all, MasterKey), Member("n1", ports[1], all, MasterKey)]);
        foreach (string state in (string[])["new", "existing"])
        {
            (int code, string log) = Member("n2", ports[2], all, $"--initial-cluster-state={state}").StartAndFail();
            Assert.True(code == 3 && log.Contains("requires encryption at rest", StringComparison.Ordinal), log);
        }

        ServerProcess.StartAll([Member("n2", ports[2], all, MasterKey)]);
    }

    private static string Url(int port) => $"http://127.0.0.1:{port}";

    private static Task<string> GetAsync(int port, string path) =>
        Http.GetStringAsync(new Uri($"{Url(port)}/{path}"), Stop);

    private static async Task ExpectAsync(ServerProcess member, int? code, string words, params string[] arguments)
    {
        using var output = new StringWriter();
        int exitCode = await CommandLine.RunAsync(
            Tool.Patient(ServerProcess.Binary, [.. arguments, $"--endpoints={member.Endpoint}"]), output, output);
        Assert.True(
            exitCode == (code ?? exitCode) && output.ToString().Contains(words, StringComparison.Ordinal),
            $"{string.Join(' ', arguments)}: exit code {exitCode}: {output}");
    }

    private string In(string name) => Path.Combine(_path, name);

    private ServerProcess Start(string name, params string[] flags)
    {
        ServerProcess member = Member(name, ServerProcess.FreePorts(2), flags);
        ServerProcess.StartAll([member]);
        return member;
    }

    private ServerProcess Member(string name, int[] ports, params string[] flags)
    {
        _servers.Add(new(
            name, ports[0], ports[1],
            [
                "start", $"--name={name}", $"--data-dir={In(name)}", $"--listen-client-urls={Url(ports[0])}",
                $"--listen-peer-urls={Url(ports[1])}", .. flags,
            ]));
        _servers[^1].Launch = start =>
        {
            start.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
            start.Environment["AWS_ENDPOINT_URL"] = start.Environment["AWS_ENDPOINT_URL_S3"] = Url(_port);
            start.Environment["AWS_ACCESS_KEY_ID"] = start.Environment["AWS_SECRET_ACCESS_KEY"] = "any";
            return Process.Start(start)!;
        };
        return _servers[^1];
    }
}
