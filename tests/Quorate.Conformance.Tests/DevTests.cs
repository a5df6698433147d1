using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The first command of the README.</summary>
[Trait("Category", "Long")]
[Collection("dev")] // Two that start at once would choose the same ports.
public sealed partial class DevTests
{
    private static readonly TimeSpan Longest = Eventually.Deadline;

    // Goal: all URLs that dev prints answer, and it ends by itself and cleanly, leaving no process and no file behind.
    [Fact]
    public async Task Dev_serves_on_every_url_it_prints_and_leaves_nothing_behind()
    {
        // On a busy machine 4 s may be over, or an election under way, before all have answered.
        if (!await ServesAsync(seconds: 4)) { Assert.True(await ServesAsync(seconds: 40), "not every URL has answered within 40 s"); }
    }

    private static async Task<bool> ServesAsync(int seconds)
    {
        using Process dev = Start("--exit-after", $"{seconds}");
        (string[] urls, int[] children, string directory) = await ReadyAsync(dev);
        Assert.Equal(3, urls.Distinct().Count());
        int well = 0;
        using (var http = new HttpClient())
        {
            await Eventually.TrueAsync(async () =>
            {
                while (well < urls.Length && await IsWellAsync(http, urls[well])) { well++; }
                return well == urls.Length || dev.HasExited;
            });
        }

        string rest = await dev.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken).WaitAsync(Longest, TestContext.Current.CancellationToken);
        await dev.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Longest, TestContext.Current.CancellationToken);
        Assert.Equal(0, dev.ExitCode);
        Assert.EndsWith("stopping\nstopped\n", rest, StringComparison.Ordinal);
        Assert.DoesNotContain(children, IsOurs);
        Assert.False(Directory.Exists(directory), $"{directory} was left behind");
        return well == urls.Length;
    }

    private static async Task<bool> IsWellAsync(HttpClient http, string url)
    {
        try
        {
            return (await http.GetStringAsync(url + "/health", TestContext.Current.CancellationToken)).Contains("\"true\"", StringComparison.Ordinal);
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    // Goal: no server outlives a dev that could not say goodbye.
    [Fact]
    public async Task The_nodes_stop_when_dev_is_killed()
    {
        using Process dev = Start();
        (_, int[] children, string directory) = await ReadyAsync(dev);
        dev.Kill();
        await dev.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Longest, TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => !children.Any(IsOurs), "the nodes to end with dev");
        Directory.Delete(directory, recursive: true); // Nobody else is left to do it.
    }

    [Fact]
    public void A_failed_start_gives_its_reason_and_keeps_only_the_log()
    {
        using var other = new TcpListener(IPAddress.Parse("127.0.0.2"), 2379 + 321);
        other.Start();
        Tool.Result result =
            Tool.Quorate("dev", "--members", "1", "--port-offset", "321", "--listen", "127.0.0.2", "--exit-after", "0");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("port 2700 is taken by another process", result.Error, StringComparison.Ordinal);
        string log = result.Error.Split("Its log: ")[1].Trim();
        string directory = Path.GetDirectoryName(log)!;
        Assert.Equal([log], Directory.GetFileSystemEntries(directory));
        Directory.Delete(directory, recursive: true);
    }

    private static Process Start(params string[] arguments)
    {
        var start = new ProcessStartInfo(ServerProcess.Binary)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };
        foreach (string argument in (string[])["dev", "--no-keys", .. arguments]) { start.ArgumentList.Add(argument); }
        return Process.Start(start)!;
    }

    // Reads up to the last line that dev prints once it is ready.
    private static async Task<(string[] Urls, int[] Children, string Directory)> ReadyAsync(Process dev)
    {
        Task<string> errors = dev.StandardError.ReadToEndAsync();
        string all = "";
        while (!all.Contains("Ctrl-C", StringComparison.Ordinal))
        {
            string? line = await dev.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken).AsTask()
                .WaitAsync(Longest, TestContext.Current.CancellationToken);
            if (line is null) { Assert.Fail($"dev ended before it was ready:\n{all}{await errors}"); }
            all += line + "\n";
        }

        string directory = StartingLine().Match(all).Groups[1].Value;
        Array.ForEach(Directory.GetFiles(directory, "*.log"), ErrorWatch.Current.Follow);
        return (DevOutput.ClientUrls(all), DevOutput.ProcessIds(all), directory);
    }

    // By its command line: an id may belong to another process soon, and one that nobody has waited for yet has none.
    internal static bool IsOurs(int process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/cmdline").Contains("--stop-with-stdin", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    [GeneratedRegex("starting 3 members; data and logs: (.+)")]
    private static partial Regex StartingLine();
}
