using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>Two regions of three members, in network namespaces, with a round trip of 80 ms between them.</summary>
[Trait("Category", "Long")]
public sealed class StandbyDrillTests(ITestOutputHelper output) : IDisposable
{
    private const int RegionMembers = 3;
    private const int Writers = 4;
    private const int Commits = 150; // Of each writer, in each phase.
    private const int PlainPort = 9000;
    private const int CodedPort = 9001;

    private static readonly int[] East = [0, 1, 2];
    private static readonly int[] West = [3, 4, 5];
    private static readonly int[] ObjectPorts = [PlainPort, CodedPort];

    private readonly NetworkLab _lab = new(2 * RegionMembers, seed: 1);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-standby-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<ServerProcess> _servers = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _servers.ForEach(static server => server.Dispose());
        _http.Dispose();
        _lab.Dispose();
        _directory.Delete(recursive: true);
    }

    // Goal: the standby region takes over with whole transactions and all older objects, the lost members cannot serve
    // again, and the way back loses nothing. The times are printed and not judged. Clients have no delay to any member.
    [Fact]
    public async Task The_first_region_is_lost_under_load_and_returns()
    {
        BetweenRegions(new() { DelayMicros = 40_000 });
        ServerProcess[] east = Start(East, "first", joins: null);
        Run(East, "keyspace", "create", "left", "--kind", "redis", "--replicas", "3");
        Run(East, "keyspace", "create", "right", "--kind", "redis", "--shards", "2", "--replicas", "3");
        Run(East, "keyspace", "create", "plain", "--kind", "s3");
        Run(East, "keyspace", "create", "coded", "--kind", "s3", "--erasure", "2+1");
        await PutAsync(East[0], "", []);
        await PutAsync(East[0], "/before", Content(1));
        await MeasureAsync("warm-up");
        await MeasureAsync("without a standby");
        ServerProcess[] west = Start(West, "first", joins: East);
        await PutAsync(East[0], "/after", Content(2));
        await AwaitStandbyAsync(West, East);
        await MeasureAsync("with a standby");

        using var load = new StandbyLoad(_http, Writers, "lost", [.. East.Select(member => UrlOf(member, 2379))]);
        await load.AwaitCommitsAsync(Commits);
        Print($"lag under load {await MetricAsync(West[0], "quorate_standby_lag_seconds"):F2} s");
        LinkLayer[] cuts = BetweenRegions(new() { IsCut = true });
        long lostAt = Stopwatch.GetTimestamp();
        foreach (ServerProcess server in east) { server.Kill(); }
        await load.StopAsync();
        string plan = await RecoverAsync();
        Assert.Contains("Chunks of keyspace plain that the survivors lack: none", plan, StringComparison.Ordinal);
        Assert.Contains("Chunks of keyspace coded that the survivors lack: none", plan, StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => StandbyLoad.CommitAsync(_http, UrlOf(West[0], 2379), "first", 1));
        Print($"first commit {Stopwatch.GetElapsedTime(lostAt).TotalSeconds:F1} s after the loss");
        (long lost, TimeSpan window) = await load.LossAsync(UrlOf(West[1], 2379));
        Print($"{lost} of {load.Acknowledged} acknowledged transactions lost, "
            + $"those of the last {window.TotalMilliseconds:F0} ms");
        await ExpectAsync(West[2], "/before", "/after");
        await PutAsync(West[0], "/west", Content(3));

        foreach (LinkLayer cut in cuts) { cut.Dispose(); }
        foreach (ServerProcess server in east)
        {
            (int code, string log) = server.StartAndFail();
            Assert.True(code == 3 && log.Contains("given up", StringComparison.Ordinal), log);
        }

        Start(East, "second", joins: West);
        await AwaitStandbyAsync(East, West);
        using var back = new StandbyLoad(_http, Writers, "back", [.. West.Select(member => UrlOf(member, 2379))]);
        await back.AwaitCommitsAsync(Commits / 10);
        long began = Stopwatch.GetTimestamp();
        string roles = Run(West, "cluster", "switch", "--to", "n0");
        Print($"planned switch in {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s");
        Assert.Equal("Full members: n0, n1, n2\nStandby members: n3, n4, n5\n", roles.ReplaceLineEndings("\n"));
        await back.AwaitCommitsAsync(1);
        await back.StopAsync();
        Print($"longest commit during the switch {back.Latencies()[^1].TotalSeconds:F1} s, {back.Failures} failed");
        foreach (ServerProcess server in west) { server.Kill(); }
        Assert.Equal(0, (await back.LossAsync(UrlOf(East[0], 2379))).Count);
        await ExpectAsync(East[1], "/before", "/after", "/west");
    }

    // Goal: a region that was only cut off stops even if only a follower reaches the new one, and the survivors refuse
    // its links.
    [Fact]
    public async Task The_old_region_stops_once_any_of_its_members_reaches_a_survivor()
    {
        ServerProcess[] east = Start(East, "first", joins: null);
        ServerProcess[] west = Start(West, "first", joins: East);
        foreach (ServerProcess server in west) { server.WaitForLog("consistent"); }
        LinkLayer[][] cuts = [.. East.Select(member => Between([member], West, new() { IsCut = true }))];

        // The command refuses while it reaches an old member itself.
        foreach (ServerProcess server in east) { server.Signal("STOP"); }
        await RecoverAsync();
        foreach (ServerProcess server in east) { server.Signal("CONT"); }
        foreach (ServerProcess server in west)
        {
            Eventually.True(() => server.Log.Split("peer-removed").Length > RegionMembers);
        }

        int follower = 0;
        await Eventually.HoldsAsync(async () =>
        {
            using var request = new StringContent("{}");
            using HttpResponseMessage response =
                await _http.PostAsync(new Uri($"{UrlOf(East[0], 2379)}/v3/placement/status"), request, Stop);
            JsonNode status = JsonNode.Parse(await response.Content.ReadAsStringAsync(Stop))!;
            Assert.NotNull(status["leader"]);
            JsonNode? leader = Assert.Single(
                status["members"]!.AsArray(), member => JsonNode.DeepEquals(member!["id"], status["leader"]));
            follower = (string?)leader!["name"] == "n0" ? 1 : 0;
        });
        foreach (LinkLayer cut in cuts[follower]) { cut.Dispose(); }
        foreach (ServerProcess server in east)
        {
            Assert.Equal(3, server.WaitForExit());
            Assert.Contains("given up", server.Log, StringComparison.Ordinal);
        }
    }

    private static byte[] Content(int number) =>
        [.. Enumerable.Range(0, 2 << 20).Select(place => (byte)((place * number) % 251))];

    // Returns the plan as the operator reads it.
    private async Task<string> RecoverAsync()
    {
        // The command refuses until the survivors have noticed the silence.
        Tool.Result plan = new(1, "", "");
        Eventually.True(
            () => (plan = Tool.Quorate("recover", "--dry-run", "--format", "json", "--endpoints", EndpointsOf(West)))
                .ExitCode == 0 && JsonNode.Parse(plan.Output)!["code"] is not null,
            detail: () => $"{plan}");
        output.WriteLine(plan.Error);
        Assert.Contains("Each transaction is kept or lost as a whole.", plan.Error, StringComparison.Ordinal);
        string result = Run(West, "recover", "--yes", (string)JsonNode.Parse(plan.Output)!["code"]!);
        Assert.Contains("all shards serve again", result, StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => Run(West, "cluster", "status"));
        return plan.Error;
    }

    // Each member must have a file for each chunk that the leaders count.
    private Task AwaitStandbyAsync(int[] standby, int[] full) => Eventually.HoldsAsync(async () =>
    {
        double[] led = await Task.WhenAll(full.Select(member => MetricAsync(member, "quorate_s3_chunks")));
        foreach (int member in standby)
        {
            ServerProcess server = _servers.Last(one => one.Name == $"n{member}");
            string state = server.Log.Split('\n').LastOrDefault(
                static line => line.Contains("standby-state", StringComparison.Ordinal), "");
            Assert.Contains("consistent", state, StringComparison.Ordinal);
            Assert.InRange(await MetricAsync(member, "quorate_standby_lag_seconds"), 0, 30);
            Assert.Equal(0, await MetricAsync(member, "quorate_s3_standby_lag_seconds"));
            string directory = server.Arguments.SkipWhile(static word => word != "--data-dir").ElementAt(1);
            Assert.Equal(
                led.Sum(),
                Directory.GetDirectories(directory, "chunks", SearchOption.AllDirectories)
                    .Sum(static chunks => Directory.GetFiles(chunks, "*", SearchOption.AllDirectories).Length));
        }
    });

    private async Task MeasureAsync(string title)
    {
        using var load = new StandbyLoad(_http, writers: 1, title, [UrlOf(East[0], 2379)]);
        await load.AwaitCommitsAsync(Commits);
        await load.StopAsync();
        TimeSpan[] times = load.Latencies();
        Print($"commit {title}: p50 {times[times.Length / 2].TotalMilliseconds:F1} ms");
    }

    private async Task<double> MetricAsync(int member, string name)
    {
        string page = await _http.GetStringAsync(new Uri($"{UrlOf(member, 2379)}/metrics"), Stop);
        string[] samples = [.. page.Split('\n').Where(line => line.Split(' ', '{')[0] == name)];
        Assert.NotEmpty(samples);
        return samples.Select(static line => line.Split(' ')[^1]).Sum(static text =>
            text == "+Inf" ? double.PositiveInfinity : double.Parse(text, CultureInfo.InvariantCulture));
    }

    private async Task PutAsync(int member, string key, byte[] body)
    {
        foreach (int port in ObjectPorts)
        {
            await Eventually.HoldsAsync(async () =>
            {
                using var content = new ByteArrayContent(body);
                using HttpResponseMessage response =
                    await _http.PutAsync(new Uri($"{UrlOf(member, port)}/drill{key}"), content, Stop);
                Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(Stop));
            });
        }
    }

    private async Task ExpectAsync(int member, params string[] keys)
    {
        foreach ((int index, string key) in keys.Index())
        {
            foreach (int port in ObjectPorts)
            {
                byte[] body = await _http.GetByteArrayAsync(new Uri($"{UrlOf(member, port)}/drill{key}"), Stop);
                Assert.True(Content(index + 1).AsSpan().SequenceEqual(body), $"{key} differs at port {port}");
            }
        }
    }

    private void Print(string line) => output.WriteLine($"Measured: {line}");

    private string Run(int[] region, params string[] arguments) =>
        Tool.Quorate([.. arguments, "--timeout", "90", "--endpoints", EndpointsOf(region)]).Succeeded();

    private LinkLayer[] BetweenRegions(LinkPolicy policy) => Between(East, West, policy);

    private LinkLayer[] Between(int[] east, int[] west, LinkPolicy policy) =>
    [
        .. east.SelectMany(
            _ => west, (one, other) => new[] { _lab.Hub.Apply(one, other, policy), _lab.Hub.Apply(other, one, policy) })
            .SelectMany(static both => both),
    ];

    private string EndpointsOf(int[] region) => string.Join(',', region.Select(member => UrlOf(member, 2379)));

    private string UrlOf(int member, int port, string scheme = "http") => $"{scheme}://{_lab.AddressOf(member)}:{port}";

    private ServerProcess[] Start(int[] region, string disk, int[]? joins)
    {
        string[] role = joins is null
            ? ["--initial-cluster", string.Join(',', region.Select(other => $"n{other}={UrlOf(other, 2380)}"))]
            : ["--standby", "--join", EndpointsOf(joins)];
        ServerProcess[] servers = [.. region.Select(member => NewServer(member, disk, role))];
        _servers.AddRange(servers);
        ServerProcess.StartAll(servers);
        return servers;
    }

    private ServerProcess NewServer(int member, string disk, string[] role)
    {
        string[] arguments =
        [
            "start", "--name", $"n{member}", "--data-dir", Path.Combine(_directory.FullName, $"n{member}-{disk}"),
            "--zone", $"{(member < RegionMembers ? "east" : "west")}/{member}", "--allow-plaintext", .. role,
            "--listen-client-urls", UrlOf(member, 2379), "--advertise-client-urls", UrlOf(member, 2379),
            "--listen-peer-urls", UrlOf(member, 2380), "--initial-advertise-peer-urls", UrlOf(member, 2380),
            "--keyspace-listen", $"plain={UrlOf(member, PlainPort, "s3")}",
            "--keyspace-listen", $"coded={UrlOf(member, CodedPort, "s3")}",
        ];
        return new($"n{member}", 2379, 2380, arguments)
        {
            Host = _lab.AddressOf(member),
            Launch = start => _lab.Launch(member, start),
        };
    }
}
