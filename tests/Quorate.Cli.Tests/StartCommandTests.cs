using System.Net;
using System.Net.Sockets;
using Quorate.Fixtures;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>The help of <c>quorate start</c>, and its option <c>--check</c>.</summary>
public sealed class StartCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Help_lists_each_flag_once_under_its_group()
    {
        (_, string output, _) = await RunAsync("start", "--help");
        Assert.Equal(
            SettingKeys.Groups.SelectMany(static group =>
                group.Keys.Select(static key => $"--{key.Flag}").Prepend($"{group.Title}:")),
            output.Split('\n').Select(static line => line.StartsWith("  --", StringComparison.Ordinal)
                    ? line.Split(' ')[2]
                    : line)
                .Where(static line => SettingKeys.All.Any(key => line == $"--{key.Flag}")
                    || SettingKeys.Groups.Any(group => line == $"{group.Title}:")));
    }

    [Fact]
    public async Task Check_prints_values_sources_and_warnings()
    {
        string file = Path.Combine(_directory.Path, "q.json");
        await File.WriteAllTextAsync(
            file, """{ "$schema": "q.schema.json", "blockCacheBytes": "1GB", "mergeSyncTarget": "1.5s" }""",
            TestContext.Current.CancellationToken);
        (int code, string output, string error) = await CheckAsync(
            "0", "--config", file, "--election-timeout", "2s", "--log-level", "Warning", "--quota-backend-bytes", "-1",
            "--slowed-write-bytes", "1Mi", "--distributed-tracing-address", "http://localhost:4318/?key=hunter2");
        Assert.Equal(0, code);
        string[] lines = [.. output.Split('\n').Select(static line => string.Join(' ', line.Split(' ').Except([""])))];
        Assert.Contains($"block-cache-bytes {file} line 1 1GiB", lines);
        Assert.Contains($"wal-fsync-target {file} line 1 1s500ms", lines);
        Assert.Contains("write-throttle-bytes-per-second flag 1MiB", lines);
        Assert.Contains("election-timeout flag 2s", lines);
        Assert.Contains("heartbeat-interval default 100ms", lines);
        Assert.Contains("log-level flag warn", lines);
        Assert.Contains("Warning: --quota-backend-bytes has no effect", error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", output + error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_accepts_a_taken_port_only_while_a_server_holds_the_directory()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        string port = $"{((IPEndPoint)taken.LocalEndpoint).Port}";
        (int code, string output, string error) = await CheckAsync(port);
        Assert.Equal((int)ExitCode.Usage, code);
        Assert.Contains($"port {port} is taken", error, StringComparison.Ordinal);
        using (DataDirectoryLock.Acquire(_directory.Path)) { (code, output, _) = await CheckAsync(port); }
        Assert.Equal(0, code);
        Assert.Contains($"ports in use are accepted: {port}", output, StringComparison.Ordinal);
    }

    // The file may well override the port, so an error about it would mislead.
    [Fact]
    public async Task An_invalid_file_causes_no_errors_about_ports()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        string file = Path.Combine(_directory.Path, "q.json");
        await File.WriteAllTextAsync(file, "{ name }", TestContext.Current.CancellationToken);
        (_, _, string error) = await CheckAsync($"{((IPEndPoint)taken.LocalEndpoint).Port}", "--config", file);
        Assert.Matches("^The settings have 1 error:\\s+.*not valid JSON", error);
    }

    [Fact]
    public async Task An_error_names_the_alias_that_was_typed()
    {
        (_, _, string error) = await CheckAsync("0", "--merge-sync-target", "soon");
        Assert.Contains("--merge-sync-target is 'soon'", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_tries_the_keys_first_and_prints_no_secret()
    {
        Assert.SkipWhen(Platform.IsWindows, "The test needs echo and symbolic links.");
        var disk = new RealFileSystem(_directory.Path);
        MasterKeys masters = EncryptedDisk.Masters(1);
        NodeIdentity.Create(KeysFile.Open(disk, masters)!.WrapFileSystem(disk), new(1), new(1), directoryId: 1);
        string key = Convert.ToBase64String(masters.Current.Bytes);
        string wrong = Convert.ToBase64String(new byte[MasterKey.Length]);
        using var outside = new TempDirectory();
        string link = Path.Combine(outside.Path, "link");
        Directory.CreateSymbolicLink(link, _directory.Path);
        await DemandErrorAsync("no key was given");
        await DemandErrorAsync("is not among the given keys", $"--encryption-key-command=echo {wrong}");
        await DemandErrorAsync("is not a key of 32 bytes", "--encryption-key-command=echo short");
        await DemandErrorAsync("cannot be read", $"--encryption-key-file={key}");
        await DemandErrorAsync("is inside the data directory", $"--encryption-key-file={link}/master.key");
        await DemandErrorAsync("is inside the data directory", $"--backup-key-file={link}/backup.key");

        (int status, string shown, _) = await CheckAsync("0", $"--encryption-key-command=echo {key}");
        Assert.Equal(0, status);
        Assert.Contains("echo (arguments hidden)", shown, StringComparison.Ordinal);

        async Task DemandErrorAsync(string reason, params string[] flags)
        {
            (int code, string output, string error) = await CheckAsync("0", flags);
            Assert.Equal(((int)ExitCode.Usage, ""), (code, output));
            Assert.Contains(reason, error, StringComparison.Ordinal);
            Assert.DoesNotContain(key, error, StringComparison.Ordinal);
        }
    }

    private Task<(int Code, string Output, string Error)> CheckAsync(string clientPort, params string[] flags) =>
        RunAsync(
        [
            "start", "--check", "--data-dir", _directory.Path, "--listen-client-urls", clientPort,
            "--listen-peer-urls", "0", .. flags,
        ]);

    private static async Task<(int Code, string Output, string Error)> RunAsync(params string[] args)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        int code = await CommandLine.RunAsync(args, output, error);
        return (code, output.ToString(), error.ToString());
    }
}
