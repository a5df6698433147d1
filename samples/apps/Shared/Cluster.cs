using System.Diagnostics;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using StackExchange.Redis;

/// <summary>The cluster: the one that the settings name, or three nodes that end with this program.</summary>
internal sealed record Cluster(string[] Endpoints, string Redis, string Kafka, Uri? Lab = null, Process? Dev = null, string? Data = null) : IDisposable
{
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(5); // Of a node that was killed, until it is started again.

    private readonly HttpClient _http = new();

    /// <summary>Finds or starts it, and tells the application: its client, its hosts, and where to listen if nobody has said it.</summary>
    public static async Task<Cluster> FindAsync(WebApplicationBuilder builder)
    {
        Cluster cluster = builder.Configuration["quorate"] is { } endpoints
            ? new(endpoints.Split(','), builder.Configuration["redis"] ?? "", builder.Configuration["kafka"] ?? "")
            : await StartAsync();
        builder.Configuration["ConnectionStrings:quorate"] = string.Join(',', cluster.Endpoints);
        if (cluster.Lab is not null) { builder.Configuration["AllowedHosts"] = "localhost;127.0.0.1;[::1]"; } // No other site's page may kill nodes.
        if (builder.Configuration["urls"] is null) { builder.WebHost.UseUrls("http://127.0.0.1:0"); }
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        builder.Services.AddSingleton(cluster);
        return cluster;
    }

    /// <summary>A client of the Redis ports. What it is asked while there is no leader waits, and may fail: then nobody knows whether it happened.</summary>
    public static Task<ConnectionMultiplexer> ConnectToRedisAsync(string ports) => ConnectionMultiplexer.ConnectAsync($"{ports},abortConnect=false,connectRetry=10");

    /// <summary>How each node is: <c>leads</c>, <c>follows</c> or <c>dead</c>.</summary>
    public Task<string[]> StatesAsync() => Task.WhenAll(Endpoints.Select(async endpoint =>
    {
        try
        {
            using var late = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            using HttpResponseMessage answer = await _http.PostAsJsonAsync($"{endpoint}/v3/maintenance/status", new { }, late.Token);
            JsonNode status = JsonNode.Parse(await answer.Content.ReadAsStringAsync(late.Token))!;
            return (string?)status["leader"] == (string?)status["header"]!["member_id"] ? "leads" : "follows";
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return "dead";
        }
    }));

    /// <summary>Kills the leader, as its process's crash would, and starts it again after a while.</summary>
    public async Task KillLeaderAsync()
    {
        await AskLabAsync(new { @do = "kill", node = "leader" });
        _ = Task.Delay(Rest).ContinueWith(_ => AskLabAsync(new { @do = "mend" }), TaskScheduler.Default);
    }

    public void Dispose()
    {
        _http.Dispose();
        Dev?.StandardInput.Close();
        Dev?.WaitForExit(TimeSpan.FromSeconds(20));
        Dev?.Dispose();
        if (Data is not null) { Directory.Delete(Data, recursive: true); }
    }

    private static async Task<Cluster> StartAsync()
    {
        Console.WriteLine("Starting a cluster of three nodes.");
        string data = Directory.CreateTempSubdirectory("quorate-app-").FullName;

        // It stops the nodes at the end of its input, which comes however this program ends.
        string[] arguments = ["dev", "--no-keys", "--stop-with-stdin", "--trace", "--data-dir", data];
        string name = OperatingSystem.IsWindows() ? "quorate.exe" : "quorate";
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, name), arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        Process dev = Process.Start(start)!;
        Uri? lab = null;
        for (string? line = ""; !line.StartsWith("Ctrl-C", StringComparison.Ordinal);)
        {
            line = await dev.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("the cluster did not start; see above");
            if (line.Contains("/login?t=", StringComparison.Ordinal)) { lab = new Uri(line.Split(' ')[^1]); }
        }

        _ = dev.StandardOutput.ReadToEndAsync();
        JsonArray ports = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(data, "dev.json")))!.AsArray();
        return new([.. ports.Select(node => $"http://127.0.0.1:{node!["client"]}")], All("redis"), All("kafka"), lab, dev, data);

        string All(string kind) => string.Join(',', ports.Select(node => $"127.0.0.1:{node![kind]}"));
    }

    // As the lab's own page asks, with the token of the link to it.
    private async Task AskLabAsync(object step)
    {
        if (Lab is null) { throw new InvalidOperationException("this cluster was not started by this program, which therefore kills none of its nodes"); }
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(Lab, "/api/lab/do")) { Content = JsonContent.Create(step) };
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", Lab.Query["?t=".Length..]);
        request.Headers.Add("Origin", Lab.GetLeftPart(UriPartial.Authority));
        request.Headers.Add("X-Quorate", "1");
        using HttpResponseMessage answer = await _http.SendAsync(request);
    }
}
