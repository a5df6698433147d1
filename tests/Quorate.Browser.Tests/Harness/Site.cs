using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Xunit;

namespace Quorate.Browser.Tests;

/// <summary>
/// What <c>quorate dev</c> shows, and a real browser to see it with; both are started once, when the first test looks. A test is
/// <c>site.SeeAsync("nodes", async page => ...)</c>. Without a Chromium it is skipped.
/// </summary>
public sealed partial class Site : IAsyncDisposable
{
    private const int Patience = 60_000; // ms; CI's machines are busy.

    private static readonly string[] Quiet = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-first-run"];

    private static readonly DirectoryInfo Data = Directory.CreateTempSubdirectory("quorate-browser-");

    private ServerProcess? _dev;
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <summary>The link that <c>dev</c> prints.</summary>
    public string Link => LinkOf(_dev!.Log);

    /// <summary>Where the pages are, with a slash at the end.</summary>
    public string Origin => new Uri(Link).GetLeftPart(UriPartial.Authority) + "/";

    /// <summary>Where etcd's clients reach the first node.</summary>
    public string ClientUrl => DevOutput.ClientUrls(_dev!.Log)[0];

    /// <summary>The first node's Redis port.</summary>
    public string RedisPort => RedisOfFirstNode().Match(_dev!.Log).Groups["port"].Value;

    /// <summary>Where Kafka's clients do.</summary>
    public string KafkaPort => KafkaOfFirstNode().Match(_dev!.Log).Groups["port"].Value;

    /// <summary>The first node's schema registry.</summary>
    public string RegistryUrl => $"http://{RegistryOfFirstNode().Match(_dev!.Log).Groups["address"].Value}";

    /// <summary>The first node's DynamoDB endpoint.</summary>
    public string DynamoDbUrl => DynamoDbOfFirstNode().Match(_dev!.Log).Groups["url"].Value;

    /// <summary>The first node's AMQP endpoint.</summary>
    public string AmqpUrl => AmqpOfFirstNode().Match(_dev!.Log).Value;

    /// <summary>Opens the link as somebody new with all nodes whole, whatever the test before has left, goes to a page, and does what the test does; then demands that the console had no error, and that nobody else was asked for anything.</summary>
    /// <param name="path">As in the address, behind <c>#/</c>.</param>
    /// <param name="look">The test.</param>
    /// <param name="screen">Default: a laptop's.</param>
    public async Task SeeAsync(string path, Func<IPage, Task> look, Screen? screen = null)
    {
        await BrowserAsync();
        _dev ??= StartDev();
        try
        {
            await SeeAsync(Link, path, look, screen, MendAsync);
        }
        finally
        {
            if (!_dev.IsRunning)
            {
                string log = _dev.Log;
                _dev.Dispose();
                _dev = null; // The next test has another one.
                Assert.Fail($"dev has ended:\n{log}");
            }
        }
    }

    /// <summary>The same with the pages of a server that the test has started.</summary>
    public Task SeeAsync(string link, string path, Func<IPage, Task> look, Screen? screen = null) => SeeAsync(link, path, look, screen, static _ => Task.CompletedTask);

    private async Task SeeAsync(string link, string path, Func<IPage, Task> look, Screen? screen, Func<IPage, Task> begin)
    {
        IBrowser browser = await BrowserAsync();
        await using IBrowserContext context = await browser.NewContextAsync((screen ?? Screen.Laptop).Options());
        context.SetDefaultTimeout(Patience);
        IPage page = await context.NewPageAsync();
        var complaints = new List<string>();
        string origin = new Uri(link).GetLeftPart(UriPartial.Authority) + "/";
        page.PageError += (_, error) => complaints.Add(error);
        page.Console += (_, message) => { if (message.Type is "error" or "warning" && !IsExpected($"{message.Text} {message.Location}")) { complaints.Add($"{message.Text} {message.Location}"); } };
        page.Request += (_, request) =>
        {
            string[] own = [origin, "blob:" + origin, "data:"];
            if (own.Any(start => request.Url.StartsWith(start, StringComparison.Ordinal))) { return; }
            complaints.Add("asked " + request.Url);
        };
        var failed = new ConcurrentQueue<string>(); // Many tests cause some, so they only help to explain a failure.
        page.RequestFailed += (_, request) => failed.Enqueue($"{request.Failure} {request.Url}");
        try
        {
            await page.GotoAsync(link);
            await begin(page);
            await page.GotoAsync(origin + "#/" + path);
            await look(page);
        }
        catch (Exception e) when (e is PlaywrightException or TimeoutException or Xunit.Sdk.XunitException)
        {
            string picture = Path.Combine(Path.GetTempPath(), $"quorate-{TestContext.Current.TestMethod?.MethodName}.png");
            await page.ScreenshotAsync(new() { Path = picture });
            string errors = string.Join('\n', complaints.Concat(failed.TakeLast(20)));
            throw new InvalidOperationException($"{e.Message}\nHow it looked: {picture}\n{errors}", e);
        }

        Assert.True(complaints.Count == 0, string.Join('\n', complaints));
    }

    /// <summary>Puts a key, and again while a node that is busy does not know what has become of it.</summary>
    public Task PutAsync(string key, byte[] value) => PutAsync(_dev!, key, value);

    /// <summary>The same on a <c>dev</c> that the test has started.</summary>
    internal static async Task PutAsync(ServerProcess dev, string key, byte[] value)
    {
        string url = $"{DevOutput.ClientUrls(dev.Log)[0]}/v3/kv/put";
        using var http = new HttpClient();
        await Eventually.TrueAsync(async () =>
        {
            using HttpResponseMessage answer =
                await http.PostAsJsonAsync(url, new { key = Encoding.UTF8.GetBytes(key), value });
            return (int)answer.StatusCode < 500 && answer.EnsureSuccessStatusCode().IsSuccessStatusCode;
        });
    }

    /// <summary>The link in what <c>dev</c> has printed.</summary>
    internal static string LinkOf(string log) => LoginLink().Match(log) is { Success: true } link ? link.Value : throw new InvalidOperationException("dev has printed no link:\n" + log);

    /// <summary>Starts a <c>dev</c> of a test's own, and waits until it has printed its link.</summary>
    internal static ServerProcess StartDev(int nodes = 3)
    {
        for (int attempt = 1; ; attempt++)
        {
            string directory = Data.CreateSubdirectory(Guid.NewGuid().ToString("N")).FullName;
            ServerProcess.ChooseDevPorts(directory, nodes);
            var dev = new ServerProcess("dev", 0, 0, "dev", "--no-keys", "--trace", "--nodes", nodes.ToString(CultureInfo.InvariantCulture), "--data-dir", directory);
            dev.Start();
            Eventually.True(() => !dev.IsRunning || dev.Log.Contains("Ctrl-C", StringComparison.Ordinal));
            if (dev.IsRunning) { return dev; }
            Assert.True(attempt < 3, dev.Log); // Those that it chooses itself may be taken before it has them.
            dev.Dispose();
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_browser is not null) { await _browser.DisposeAsync(); }
        _playwright?.Dispose();
        if (_dev is { IsRunning: true }) { _dev.Stop(); }
        _dev?.Dispose();
        try
        {
            Data.Delete(recursive: true);
        }
        catch (IOException)
        {
            // The nodes of one that was killed may end a little later than we.
        }
    }

    // A passed test may have left a node dead, and others call that node; or the load running, which keeps the machine from them. The page that waited is gone afterwards, with what
    // it has announced.
    private async Task MendAsync(IPage page)
    {
        var headers = new Dictionary<string, string> { ["Origin"] = Origin.TrimEnd('/'), ["X-Quorate"] = "1" };
        await page.Context.APIRequest.PostAsync($"{Origin}api/lab/load", new()
        {
            Headers = headers,
            DataObject = new { name = "etcd", on = false, bug = false, clients = 8, rate = 50 },
            Timeout = Patience,
        });

        IAPIResponse answer = await page.Context.APIRequest.PostAsync(Origin + "api/lab/do", new()
        {
            Headers = headers,
            DataObject = new Dictionary<string, string> { ["do"] = "mend" },
            Timeout = Patience,
        });
        Assert.True(answer.Ok, await answer.TextAsync());
        await Assertions.Expect(page.Locator(".summary"))
            .ToContainTextAsync("3 of 3 members up, every shard has a leader, 1 member can fail");
        await page.GotoAsync("about:blank");
    }

    // The browser itself says so in the console when a server is gone, has no leader for a moment, or wants a login. The page must say it too; tests see to that.
    private static bool IsExpected(string text) => text.Contains("net::ERR_", StringComparison.Ordinal) || text.Contains("status of 401", StringComparison.Ordinal)
        || text.Contains("status of 503", StringComparison.Ordinal)
        || (text.Contains("status of 409", StringComparison.Ordinal) // Another client has changed the item.
            && text.Contains("api/tables/write", StringComparison.Ordinal))
        || (text.Contains("status of 403", StringComparison.Ordinal) // Only a refusal tells that a login is needed.
            && (text.Contains("api/users/list", StringComparison.Ordinal)
                || text.Contains("api/access-keys/list", StringComparison.Ordinal)))
        || (text.Contains("status of 404", StringComparison.Ordinal) // The key that is shown has been deleted.
            && (text.Contains("api/keys/show", StringComparison.Ordinal)
                || text.Contains("api/objects/read", StringComparison.Ordinal)));

    private async Task<IBrowser> BrowserAsync()
    {
        if (_browser is not null) { return _browser; }
        string? chromium = Chromium();
        Assert.SkipWhen(chromium is null, "There is no chromium, neither on PATH nor in the variable CHROMIUM; .ci/run installs it.");
        Assertions.SetDefaultExpectTimeout(Patience);
        _playwright = await Playwright.CreateAsync();
        return _browser = await _playwright.Chromium.LaunchAsync(new() { ExecutablePath = chromium, Args = Quiet });
    }

    private static string? Chromium()
    {
        if (Environment.GetEnvironmentVariable("CHROMIUM") is { Length: > 0 } named) { return named; }
        string[] directories = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);

        // The headless shell has no browser windows to draw, so it needs much less processor time.
        string[] names = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
        return names.SelectMany(name => directories.Select(directory => Path.Combine(directory, name)))
            .FirstOrDefault(File.Exists);
    }

    [GeneratedRegex(@"http://\S+/login\?t=\w+")]
    private static partial Regex LoginLink();

    [GeneratedRegex(@"redis-cli -p (?<port>\d+)")]
    private static partial Regex RedisOfFirstNode();

    [GeneratedRegex(@"kcat -P -b (?<port>\S+)")]
    private static partial Regex KafkaOfFirstNode();

    [GeneratedRegex(@"schemas +(?<address>\S+)")]
    private static partial Regex RegistryOfFirstNode();

    [GeneratedRegex(@"aws dynamodb .*--endpoint-url (?<url>\S+)")]
    private static partial Regex DynamoDbOfFirstNode();

    [GeneratedRegex(@"amqp://[\d.:]+")]
    private static partial Regex AmqpOfFirstNode();
}
