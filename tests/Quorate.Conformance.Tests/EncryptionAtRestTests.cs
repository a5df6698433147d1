using System.Security.Cryptography;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Real members with encrypted data directories, and the offline commands that read them.</summary>
[Trait("Category", "Long")]
public sealed class EncryptionAtRestTests : IDisposable
{
    private const string KeyFlag = "--encryption-key-file";

    private readonly string _root = Directory.CreateTempSubdirectory("quorate-encryption-").FullName;
    private readonly string _first = NewKey();
    private readonly string _second = NewKey();

    public EncryptionAtRestTests() => File.WriteAllLines(KeyFile, [_first]);

    private string KeyFile => Path.Combine(_root, "master.key");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    // Goal: no mark is in any file, and all data is readable after a kill, a rotation and the removal of the old key.
    [Fact]
    public async Task A_cluster_stores_no_plaintext_and_keeps_its_data_through_a_rotation()
    {
        KindPorts[] ports = [MarkedLoad.NewPorts(), MarkedLoad.NewPorts(), MarkedLoad.NewPorts()];
        string[][] keys = [[KeyFlag, KeyFile], [KeyFlag, KeyFile], ["--encryption-key-command", $"cat '{KeyFile}'"]];
        using var cluster = new ClusterProcesses(
            3, "start", Path.Combine(_root, "data"), i => [.. Flags(ports[i]), .. keys[i]]);
        cluster.StartAll();
        await new MarkedLoad(cluster.Servers[0], ports[0]).WriteAsync();
        await Eventually.TrueAsync(() => FilesIn(cluster.DataDirectoryOf(0), "*.sst").Length > 0);
        foreach (ServerProcess server in cluster.Servers) { server.Kill(); }
        Assert.Empty(MarkedLoad.FindIn(cluster.DataDirectory));
        Assert.Contains("event=peers-without-tls", cluster.Servers[0].Log, StringComparison.Ordinal);

        File.WriteAllLines(KeyFile, [_second, _first]);
        cluster.StartAll();
        foreach (ServerProcess server in cluster.Servers) { server.WaitForLog("event=master-key-rotated"); }
        foreach (ServerProcess server in cluster.Servers) { server.Stop(); }

        File.WriteAllLines(KeyFile, [_second]);
        cluster.StartAll();
        await new MarkedLoad(cluster.Servers[2], ports[2]).ReadAsync();
        foreach (ServerProcess server in cluster.Servers) { server.Stop(); }
        Assert.Empty(MarkedLoad.FindIn(cluster.DataDirectory));
        Assert.All(cluster.Servers, server => Assert.DoesNotContain(_second, server.Log, StringComparison.Ordinal));
    }

    // Goal: the search finds every mark without a key, and none once that directory is restored with a key.
    [Fact]
    public async Task A_plain_directory_refuses_a_key_and_is_restored_into_an_encrypted_one()
    {
        KindPorts ports = MarkedLoad.NewPorts();
        (string plain, string encrypted) = (Path.Combine(_root, "plain"), Path.Combine(_root, "encrypted"));
        using (ServerProcess server = Member(plain, Flags(ports)))
        {
            ServerProcess.StartAll([server]);
            await new MarkedLoad(server, ports).WriteAsync();
            server.Stop();
        }

        Assert.Equal(MarkedLoad.Marks, MarkedLoad.FindIn(plain));
        DemandRefusal(plain, "cannot be encrypted in place", KeyFlag, KeyFile);

        Tool.Quorate("restore", plain, "--data-dir", encrypted, KeyFlag, KeyFile).Succeeded();
        using (ServerProcess server = Member(encrypted, [.. Flags(ports), KeyFlag, KeyFile]))
        {
            ServerProcess.StartAll([server]);
            await new MarkedLoad(server, ports).ReadAsync();
            server.Stop();
        }

        Assert.Empty(MarkedLoad.FindIn(encrypted));
        string[] doctor = ["doctor", "--data-dir", encrypted];
        Assert.Contains("no key was given", Tool.Quorate(doctor).Output, StringComparison.Ordinal);
        Assert.Contains("are intact", Tool.Quorate([.. doctor, KeyFlag, KeyFile]).Output, StringComparison.Ordinal);
        string backup = Path.Combine(_root, "backup");
        DemandBackupKey("backup", "export", encrypted, "--to", backup, KeyFlag, KeyFile);
        DemandKey("backup", "export", encrypted, "--to", backup, "--allow-unencrypted");
        Assert.Contains("s3-chunk", MarkedLoad.FindIn(backup));
    }

    [Fact]
    public async Task A_missing_or_wrong_key_stops_the_start_and_the_offline_commands()
    {
        string directory = Path.Combine(_root, "data");
        using (ServerProcess server = Member(directory, "--snapshot-count", "1", KeyFlag, KeyFile))
        {
            ServerProcess.StartAll([server]);
            using var client = new KeyValues(server);
            await client.PutManyAsync("key", 1, 20);
            await Eventually.TrueAsync(() => FilesIn(directory, "*.sst").Length > 0);
            string endpoints = $"--endpoints=http://127.0.0.1:{server.ClientPort}";
            string[][] copies =
            [
                ["snapshot", "save", Path.Combine(_root, "snapshot.db"), endpoints],
                ["backup", "--to", Path.Combine(_root, "one"), endpoints],
                ["backup", "--all", "--to", Path.Combine(_root, "all"), endpoints],
            ];
            foreach (string[] copy in copies)
            {
                DemandBackupKey(copy);
                Tool.Quorate([.. copy, "--allow-unencrypted"]).Succeeded();
            }

            DemandBackupKey("backup", "schedule", "set", "--to=s3://backups/quorate", "--every=1h", endpoints);
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            Assert.Matches(
                "quorate_encryption_at_rest\\{master_key=\"[0-9a-f]{16}\"\\} 1",
                await http.GetStringAsync(
                    new Uri($"http://127.0.0.1:{server.ClientPort}/metrics"), TestContext.Current.CancellationToken));
            server.Stop();
        }

        string other = Path.Combine(_root, "other.key");
        File.WriteAllLines(other, [_second]);
        DemandRefusal(directory, "no key was given");
        DemandRefusal(directory, "is not among the given keys", KeyFlag, other);
        DemandRefusal(directory, "cannot be read", KeyFlag, other + ".missing");
        DemandRefusal(directory, "is inside the data directory", KeyFlag, Path.Combine(directory, "master.key"));

        // A pod sets the directory of a removed member aside, but only with the right key.
        string[] pod = ["--stateful-set-replicas=1", "--initial-advertise-peer-urls=http://pod-0.localhost:2380"];
        File.WriteAllBytes(Path.Combine(directory, "removed"), []);
        DemandRefusal(directory, "no key was given", pod);
        DemandRefusal(directory, "is not among the given keys", [.. pod, KeyFlag, other]);

        DemandKey("inspect", "wal", directory, "--records");
        DemandKey("inspect", "manifest", FilesIn(directory, "MANIFEST")[0]);
        string table = FilesIn(directory, "*.sst").MaxBy(static path => new FileInfo(path).Length)!;
        DemandKey("inspect", "sst", table, "--records");
        DemandDirectory("sst", table);
        DemandDirectory("manifest", FilesIn(directory, "MANIFEST")[0]);
        DemandDirectory("wal", FilesIn(directory, "*.wal").Min(StringComparer.Ordinal)!);
        byte[] bytes = File.ReadAllBytes(table);
        bytes[^1] ^= 1;
        File.WriteAllBytes(table, bytes);
        Assert.Equal(12, Tool.Quorate("inspect", "sst", table, KeyFlag, KeyFile).ExitCode);
    }

    private static string NewKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));

    // Every entry is flushed, so the marks reach tables and manifests too.
    private static string[] Flags(KindPorts ports) => [.. ports.Flags, "--snapshot-count", "1", "--bcrypt-cost", "4"];

    private static string[] FilesIn(string directory, string pattern) =>
        Directory.GetFiles(directory, pattern, SearchOption.AllDirectories);

    private static ServerProcess Member(string directory, params string[] flags)
    {
        int[] ports = ServerProcess.FreePorts(2);
        return new(
            "default", ports[0], ports[1],
            [
                "start", "--data-dir", directory, "--listen-client-urls", $"http://127.0.0.1:{ports[0]}",
                "--listen-peer-urls", $"http://127.0.0.1:{ports[1]}", .. flags,
            ]);
    }

    private static void DemandRefusal(string directory, string reason, params string[] flags)
    {
        string before = DirectoryImage.Of(directory);
        using ServerProcess server = Member(directory, flags);
        (int code, string log) = server.StartAndFail();
        Assert.Contains(reason, log, StringComparison.Ordinal);
        Assert.Equal(3, code);
        Assert.Equal(before, DirectoryImage.Of(directory));
    }

    private static void DemandBackupKey(params string[] command)
    {
        Tool.Result refused = Tool.Quorate(command);
        Assert.Contains("or add --allow-unencrypted", refused.Error, StringComparison.Ordinal);
        Assert.Equal(3, refused.ExitCode);
    }

    // A file that was copied out of its data directory must not be reported as damaged.
    private void DemandDirectory(string command, string file)
    {
        string folder = Directory.CreateDirectory(Path.Combine(_root, $"copied-{command}")).FullName;
        string copy = Path.Combine(folder, Path.GetFileName(file));
        File.Copy(file, copy);
        Tool.Result refused = Tool.Quorate("inspect", command, command == "wal" ? folder : copy);
        Assert.Contains("is encrypted, and is outside the data directory", refused.Error, StringComparison.Ordinal);
        Assert.Equal(3, refused.ExitCode);
    }

    private void DemandKey(params string[] command)
    {
        Tool.Result refused = Tool.Quorate(command);
        Assert.Contains("no key was given", refused.Error, StringComparison.Ordinal);
        Assert.Equal(3, refused.ExitCode);
        Tool.Quorate([.. command, KeyFlag, KeyFile]).Succeeded();
    }
}
