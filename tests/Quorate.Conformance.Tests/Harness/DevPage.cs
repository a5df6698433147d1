using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A running <c>dev</c>, and the calls of its page.</summary>
public sealed partial class DevPage : IAsyncLifetime
{
    private static readonly TimeSpan Longest = Eventually.Deadline;

    private readonly HttpClient _page = new() { Timeout = TimeSpan.FromMinutes(2) };
    private Process? _dev;

    /// <summary>Where clients reach the nodes.</summary>
    public IReadOnlyList<string> ClientUrls { get; private set; } = [];

    /// <summary>The processes of the nodes.</summary>
    public IReadOnlyList<int> Nodes { get; private set; } = [];

    /// <summary>Where their data is.</summary>
    public string DataDirectory { get; } = Directory.CreateTempSubdirectory("quorate-dev-").FullName;

    /// <summary>True to run without what only Linux has.</summary>
    public bool IsPortable { get; init; }

    /// <summary>For calls that are to fail.</summary>
    public HttpClient Http => _page;

    public async ValueTask InitializeAsync()
    {
        ServerProcess.ChooseDevPorts(DataDirectory);
        var start = new ProcessStartInfo(ServerProcess.Binary, ["dev", "--no-keys", "--data-dir", DataDirectory]) { RedirectStandardOutput = true, RedirectStandardError = true, RedirectStandardInput = true };
        if (IsPortable) { start.Environment["QUORATE_PORTABLE"] = "1"; }
        _dev = Process.Start(start)!;
        try
        {
            await OpenAsync();
        }
        catch
        {
            Kill(); // Nobody else may.
            throw;
        }
    }

    /// <summary>Does something that succeeds.</summary>
    public async Task<JsonObject> DoAsync(string path, JsonObject body)
    {
        using var content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        using HttpResponseMessage answer = await _page.PostAsync(new Uri("api/" + path, UriKind.Relative), content);
        string text = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode, $"{path} {body.ToJsonString()}: {(int)answer.StatusCode} {text}");
        return JsonNode.Parse(text)!.AsObject();
    }

    /// <summary>What the page shows.</summary>
    public async Task<JsonNode> StateAsync() => JsonNode.Parse(await _page.GetStringAsync(new Uri("api/state", UriKind.Relative)))!;

    /// <summary>It ends without a chance to say goodbye to its nodes.</summary>
    public void Kill()
    {
        _dev!.Kill();
        _dev.WaitForExit();
    }

    public async ValueTask DisposeAsync()
    {
        if (!_dev!.HasExited)
        {
            using (Process stop = Process.Start("/bin/kill", ["-TERM", $"{_dev.Id}"])) { await stop.WaitForExitAsync(); }
            await _dev.WaitForExitAsync().WaitAsync(Longest);
            Assert.Equal(0, _dev.ExitCode);
        }

        _dev.Dispose();
        _page.Dispose();
        Directory.Delete(DataDirectory, recursive: true);
    }

    private async Task OpenAsync()
    {
        Task<string> errors = _dev!.StandardError.ReadToEndAsync();
        string link = "";
        string all = "";
        for (string? line = ""; !line.Contains("Ctrl-C", StringComparison.Ordinal);)
        {
            line = await _dev.StandardOutput.ReadLineAsync().WaitAsync(Longest);
            if (line is null) { Assert.Fail($"dev ended before it was ready:\n{all}{await errors.WaitAsync(Longest)}"); }
            all += line + "\n";
            if (Link().Match(line) is { Success: true } found) { link = found.Value; }
        }

        (ClientUrls, Nodes) = (DevOutput.ClientUrls(all), DevOutput.ProcessIds(all));
        _ = _dev.StandardOutput.ReadToEndAsync(); // Else it waits for a reader some day.
        _page.BaseAddress = new Uri(link[..link.IndexOf("login", StringComparison.Ordinal)]);
        _page.DefaultRequestHeaders.Add("Origin", _page.BaseAddress.GetLeftPart(UriPartial.Authority));
        _page.DefaultRequestHeaders.Add("X-Quorate", "1");
        await _page.GetAsync(new Uri(link)); // For its cookie.
    }

    [GeneratedRegex(@"http://localhost:\d+/login\?t=\w+")]
    private static partial Regex Link();
}
