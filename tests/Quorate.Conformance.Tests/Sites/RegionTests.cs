using System.Diagnostics;
using Quorate.Conformance.Tests.Faults;
using Xunit;
using Xunit.Sdk;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>Three regions of three members, in network namespaces, with a round trip of 40 ms between them.</summary>
[Trait("Category", "Long")]
public sealed class RegionTests(ITestOutputHelper output) : IDisposable
{
    private const int RegionMembers = 3;
    private const int AvailablePort = 8000;
    private const int ConsistentPort = 8001;
    private const int WarmUps = 20;
    private const int Samples = 100;

    private static readonly string[] Regions = ["eu", "us", "ap"];
    private static readonly int[] Members = [.. Enumerable.Range(0, Regions.Length * RegionMembers)];

    private readonly NetworkLab _lab = new(Members.Length, seed: 1);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-regions-");
    private readonly List<IDisposable> _owned = [];

    public void Dispose()
    {
        _owned.ForEach(static one => one.Dispose());
        _lab.Dispose();
        _directory.Delete(recursive: true);
    }

    // Goal: all regions accept every write while one is cut off, and afterwards each member has all of them.
    // The latencies are printed and not judged. Clients have no delay to any member.
    [Fact]
    public async Task A_region_that_is_cut_off_for_a_minute_keeps_writing_and_loses_nothing()
    {
        BetweenRegions(new() { DelayMicros = 20_000 }, static _ => true);
        ServerProcess[] servers = [.. Members.Select(NewServer)];
        _owned.AddRange(servers);
        ServerProcess.StartAll(servers);
        ItemClient[] available = await CreateAsync("available", AvailablePort, "--regions", string.Join(',', Regions));
        ItemClient[] consistent = await CreateAsync("consistent", ConsistentPort);
        await MeasureAsync("available, W = 1", available);
        await MeasureAsync("available, W = 2", available, sites: "2");
        await MeasureAsync("consistent", consistent);
        await Task.WhenAll(available.Select(static client => client.ExpectAsync("measured")));

        LinkLayer[] cuts = BetweenRegions(new() { IsCut = true }, static member => member < RegionMembers);
        await available[0].DeleteAsync("measured");
        Task<List<string>[]> writing = Task.WhenAll(available.Select(WriteForAMinuteAsync));

        // A member without a replica forwards its connections, and ends those that cross the partition.
        Exception? failure = await Record.ExceptionAsync(() => consistent[0].PutAsync("cut-off"));
        Assert.True(failure is TrueException or HttpRequestException, $"The write was not refused. {failure}");
        await Eventually.HoldsAsync(async () =>
            Assert.Null(await Record.ExceptionAsync(() => consistent[^1].PutAsync("connected"))));
        List<string>[] written = await writing;
        string[] isolated = [.. written[..RegionMembers].SelectMany(static keys => keys)];
        string[] others = [.. written[RegionMembers..].SelectMany(static keys => keys)];
        await available[^1].ExpectAsync([.. others, "measured"]);

        // The whole region is killed while it has the only copies of its writes, and starts again without the others.
        foreach (ServerProcess server in servers[..RegionMembers]) { server.Kill(); }
        foreach (ServerProcess server in servers[..RegionMembers])
        {
            int from = server.Log.Length;
            server.Start();
            server.WaitForLog("keyspace-urls", from);
        }

        await Eventually.HoldsAsync(() => available[0].PutAsync("restarted"));
        await available[1].ExpectAsync([.. isolated, "restarted"]);
        foreach (LinkLayer cut in cuts) { cut.Dispose(); }
        var healing = Stopwatch.StartNew();
        foreach (ItemClient client in available) { await client.ExpectAsync([.. isolated, .. others, "restarted"]); }
        Print($"{isolated.Length} writes in the cut-off region and {others.Length} in the others; all members had all "
            + $"of them {healing.Elapsed.TotalSeconds:F1} s after the partition");
    }

    private static async Task<List<string>> WriteForAMinuteAsync(ItemClient client, int member)
    {
        List<string> keys = [];
        for (var time = Stopwatch.StartNew(); time.Elapsed.TotalMinutes < 1; await RealTime.PassAsync(200))
        {
            keys.Add($"{member}-{keys.Count}");
            await client.PutAsync(keys[^1]);
        }

        return keys;
    }

    private async Task MeasureAsync(string title, ItemClient[] clients, string? sites = null)
    {
        foreach ((string region, ItemClient[] local) in Regions.Zip(clients.Chunk(RegionMembers)))
        {
            List<double> times = [];
            for (int i = 0; i < WarmUps + Samples; i++)
            {
                long start = Stopwatch.GetTimestamp();
                await local[i % local.Length].PutAsync("measured", sites);
                if (i >= WarmUps) { times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds); }
            }

            times.Sort();
            Print($"PutItem in {region}, {title}: p50 {times[Samples / 2]:F1} ms, p99 {times[^2]:F1} ms");
        }
    }

    private void Print(string line) => output.WriteLine($"Measured: {line}");

    private async Task<ItemClient[]> CreateAsync(string name, int port, params string[] flags)
    {
        string endpoints = string.Join(',', Members.Select(member => UrlOf(member, 2379)));
        Tool.Quorate(
        [
            "keyspace", "create", name, "--kind", "dynamodb", "--replicas", "3", "--timeout", "60", .. flags,
            "--endpoints", endpoints,
        ]).Succeeded();
        ItemClient[] clients = [.. Members.Select(member => new ItemClient(_lab.AddressOf(member), port))];
        _owned.AddRange(clients);
        await clients[0].CreateTableAsync();
        foreach (ItemClient client in clients) { await Eventually.HoldsAsync(() => client.PutAsync("measured")); }
        return clients;
    }

    private LinkLayer[] BetweenRegions(LinkPolicy policy, Func<int, bool> isAffected) =>
    [
        .. Members.SelectMany(from => Members
            .Where(to => from / RegionMembers != to / RegionMembers && (isAffected(from) || isAffected(to)))
            .Select(to => _lab.Hub.Apply(from, to, policy))),
    ];

    private string UrlOf(int member, int port, string scheme = "http") => $"{scheme}://{_lab.AddressOf(member)}:{port}";

    private ServerProcess NewServer(int member)
    {
        string[] arguments =
        [
            "start", "--name", $"n{member}", "--data-dir", Path.Combine(_directory.FullName, $"n{member}"),
            "--zone", $"{Regions[member / RegionMembers]}/{member}", "--allow-plaintext",
            "--listen-client-urls", UrlOf(member, 2379), "--advertise-client-urls", UrlOf(member, 2379),
            "--listen-peer-urls", UrlOf(member, 2380), "--initial-advertise-peer-urls", UrlOf(member, 2380),
            "--initial-cluster", string.Join(',', Members.Select(other => $"n{other}={UrlOf(other, 2380)}")),
            "--keyspace-listen", $"available={UrlOf(member, AvailablePort, "dynamodb")}",
            "--keyspace-listen", $"consistent={UrlOf(member, ConsistentPort, "dynamodb")}",
        ];
        return new($"n{member}", 2379, 2380, arguments)
        {
            Host = _lab.AddressOf(member),
            Launch = start => _lab.Launch(member, start),
        };
    }
}
