using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.S3;

/// <summary>Four whole servers, of which three hold the volume.</summary>
public sealed class HealingServerTests : IAsyncDisposable
{
    private static readonly string[] Members = ["a", "b", "c", "d"];

    private readonly HostedServers _servers = new();

    [Fact]
    [Trait("Category", "Long")]
    [ExpectsErrors("chunks-lost")]
    public async Task Damaged_files_heal_a_drain_moves_them_and_a_loss_is_reported()
    {
        HostedServer[] running = await Task.WhenAll(Members.Select(StartAsync));
        await Eventually.TrueAsync(async () =>
            (await RunAsync("keyspace create s3 --kind s3")).Code == 0
            || (await RunAsync("s3 status")).Code == 0);
        byte[] content = new byte[200_000];
        new Prng(1).Fill(content);
        using (var connection = new KindConnection(PortOf("a")))
        {
            await Eventually.TrueAsync(() => connection.TryAsync(
                static async open => (await open.CallAsync("PUT /photos")).Status is 200 or 409, false));
            await connection.SucceedAsync("PUT /photos/cat", content);
            foreach (string path in (string[])["archive", "archive/empty", "notes"])
            {
                await connection.SucceedAsync($"PUT /{path}", []); // The check must get past these buckets.
            }
        }

        string[] holders = await HealedAsync(content);
        Directory.Delete(Path.GetDirectoryName(FilesOf(holders[0])[0])!, recursive: true);
        holders = await HealedAsync(content);

        // The scrub begins a pass when its member starts.
        await running[Array.IndexOf(Members, holders[1])].StopAsync();
        foreach (string file in FilesOf(holders[1]))
        {
            await File.WriteAllBytesAsync(file, [.. (await File.ReadAllBytesAsync(file))[..^4], 0, 0, 0, 0]);
        }

        await StartAsync(holders[1]);
        holders = await HealedAsync(content);

        await ExpectAsync($"member drain {holders[0]}", 0, "");
        Assert.Equal(Members.Except([holders[0]]), await HealedAsync(content));
        await ExpectAsync("s3 check", 0, "Objects checked: 2, degraded: 0, unavailable: 0, lost: 0");
        await ExpectAsync("s3 check", 0, "reads no chunk files");

        Array.ForEach([.. Members.SelectMany(FilesOf)], File.Delete);
        await ExpectAsync("s3 check", 10, "s3://photos/cat");
        await ExpectAsync("s3 status", 10, "replicated");
        await ExpectAsync("s3 give-up", 2, "s3://photos/cat");
        using var http = new HttpClient();
        await Eventually.HoldsAsync(async () =>
        {
            string pages = string.Concat(await Task.WhenAll(
                Members.Select(name => http.GetStringAsync(new Uri($"{_servers.ClientUrl(name)}/metrics")))));
            Assert.Matches("""quorate_s3_chunks_lost\{keyspace="s3"} [1-9]""", pages);
            Assert.Contains("lost_chunks", pages, StringComparison.Ordinal);
        });
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    private int PortOf(string member) => _servers.Port($"{member} s3");

    private Task<HostedServer> StartAsync(string member) => _servers.Start(
        member, _servers.Founders(Members), (SettingKeys.HeartbeatInterval, "50"), (SettingKeys.ElectionTimeout, "500"),
        (SettingKeys.KeyspaceListen, $"s3=s3://127.0.0.1:{PortOf(member)}")).ReadyAsync();

    private string[] FilesOf(string member) =>
    [
        .. Directory.GetDirectories(Path.Combine(_servers.DirectoryOf(member), "shards"))
            .Select(static shard => Path.Combine(shard, "chunks"))
            .Where(Directory.Exists)
            .SelectMany(Directory.GetFiles),
    ];

    // Waits until each chunk has three intact files that the ledger knows, and returns the members with files.
    private async Task<string[]> HealedAsync(byte[] content)
    {
        string[] holders = [];
        string status = "";
        await Eventually.TrueAsync(IsHealedAsync, "three intact replicas", () => status);
        return holders;

        async Task<bool> IsHealedAsync()
        {
            (int code, status) = await RunAsync("s3 status --format json");
            if (code != 0) { return false; }
            JsonArray volumes = JsonNode.Parse(status)!["volumes"]!.AsArray();
            try
            {
                holders = [.. Members.Where(member => FilesOf(member).Length > 0)];
                string[] files = [.. Members.SelectMany(FilesOf)];
                return volumes.All(static volume => (long?)volume!["degraded"] == 0)
                    && files.CountBy(static file => Path.GetFileName(file)).All(static name => name.Value == 3)
                    && files.All(file => File.ReadAllBytes(file).AsSpan().EndsWith(content));
            }
            catch (IOException)
            {
                return false; // A server has renamed or deleted a file meanwhile.
            }
        }
    }

    private Task ExpectAsync(string command, int code, string text) => Eventually.HoldsAsync(async () =>
    {
        (int actual, string output) = await RunAsync(command);
        Assert.True(actual == code && output.Contains(text, StringComparison.Ordinal), $"{actual}: {output}");
    });

    private async Task<(int Code, string Output)> RunAsync(string command)
    {
        using var output = new StringWriter();
        string[] arguments = [.. command.Split(' '), "--endpoints", _servers.ClientUrl("a"), "--timeout", "120"];
        return (await CommandLine.RunAsync(arguments, output, output), output.ToString());
    }
}
