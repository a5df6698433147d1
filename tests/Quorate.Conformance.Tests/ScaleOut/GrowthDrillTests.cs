using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>A single member grows by the manual's commands. Each member has a network namespace.</summary>
/// <remarks>The output is a timeline in UTC. A run that fails keeps the data and all logs, and says where.</remarks>
[Trait("Category", "Long")]
public sealed class GrowthDrillTests(ITestOutputHelper output) : IDisposable
{
    private const int Largest = 9;
    private const int Remaining = 5;
    private const int Protocols = 8; // The classes of growth_clients.py.
    private const string Python = "/usr/bin/python3";

    private static readonly string[] Sharded = ["redis", "kafka", "dynamodb"];
    private static readonly string[] Unsharded = ["default", "s3", "amqp"];

    private readonly NetworkLab _lab = new(Largest, seed: 1);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-growth-");
    private readonly List<ServerProcess> _servers = [];
    private readonly List<RunningTool> _loads = [];
    private bool _hasPassed;

    public void Dispose()
    {
        foreach ((int index, RunningTool load) in _loads.Index())
        {
            load.Dispose();
            File.WriteAllText(In($"load{index}.log"), load.Output + load.Error);
        }

        foreach (ServerProcess server in _servers)
        {
            server.Dispose();
            File.AppendAllText(In($"{server.Name}.log"), server.Log);
        }

        _lab.Dispose();
        if (_hasPassed) { _directory.Delete(recursive: true); }
    }

    [Fact]
    public async Task One_member_grows_to_nine_and_shrinks_to_five_under_load()
    {
        Note($"release 4 gets its data; the logs of a failure are in {_directory.FullName}");
        ServerProcess released = NewServer(0, Listeners("127.0.0.1"));
        released.Build = Release.Build(Release.Fourth);
        ServerProcess.StartAll([released]);
        Tool.Run("nsenter", ["-n", "-t", $"{released.ProcessId}", Python, .. Clients("fill", "127.0.0.1")]).Succeeded();
        released.Stop();

        Start(0);
        StartLoad(0);
        for (int member = 1; member < Largest; member++) { Start(member); }
        StartLoad(Remaining - 1);
        long whole = (await MembersAsync()).Max(static member => Number(member["bytes"]));
        foreach (string keyspace in Sharded) { Run($"keyspace update {keyspace} --shards 12 --replicas 3"); }
        foreach (string keyspace in Unsharded) { Run($"keyspace update {keyspace} --replicas 3"); }
        await AwaitBalanceAsync(whole);
        for (int member = Largest - 1; member >= Remaining; member--)
        {
            Run($"member drain n{member}");
            Run($"member remove n{member}");
            _servers.Single(server => server.Name == $"n{member}").WaitForExit();
        }

        Run("cluster status");
        Assert.Equal(Remaining, (await MembersAsync()).Length);
        _loads.ForEach(static load => load.Terminate());
        foreach (RunningTool load in _loads)
        {
            Assert.True(load.WaitForExit() == 0, load.Output + load.Error);
            Note(string.Join('\n', load.Output.Split('\n').Skip(Protocols)));
        }

        Tool.Run(Python, Clients("check", _lab.AddressOf(2))).Succeeded();
        Note("all acknowledged writes are there");
        _hasPassed = true;
    }

    [Theory]
    [InlineData(0, "member default has the peer URL http://localhost:2380")]
    [InlineData(1, "this server has the peer URL http://localhost:2380")]
    public async Task A_join_is_refused_if_one_machine_has_its_peer_port_on_loopback(int local, string error)
    {
        string[] Flags(int member) => member == local ? Addresses(member)[..^2] : Addresses(member);
        ServerProcess.StartAll([NewServer(0, Flags(0))]);
        (int code, string log) = NewServer(1, Flags(1)).StartAndFail();
        Assert.True(code == 3 && log.Contains(error, StringComparison.Ordinal), log);
        Assert.Single(await MembersAsync());
        _hasPassed = true;
    }

    private static string[] Listeners(string host) =>
    [
        "--redis-listen", $"{host}:6379", "--kafka-listen", $"{host}:9092", "--dynamodb-listen", $"{host}:8000",
        "--s3-listen", $"{host}:9000", "--amqp-listen", $"{host}:5672",
    ];

    private static long Number(object? text) => long.Parse($"{text ?? 0}", CultureInfo.InvariantCulture);

    // The measure is what a member held while it had everything, although the load has added to the data since.
    private async Task AwaitBalanceAsync(long whole)
    {
        string figures = "";
        for (int look = 0; look < 40; look++)
        {
            await RealTime.PassAsync(3000, TestContext.Current.CancellationToken);
            DemandNoClientError();
            JsonNode[] members = await MembersAsync();
            long[] leads = [.. members.Select(static member => Number(member["leads"]))];
            long[] data = [.. members.Select(member => 100 * Number(member["bytes"]) / whole)];
            long[] disks = [.. Enumerable.Range(0, Largest).Select(member => 100 * DiskBytesOf(member) / whole)];
            figures = $"leaderships {string.Join(' ', leads)}; in percent of {whole >> 20} MiB, data "
                + $"{string.Join(' ', data)} and disks {string.Join(' ', disks)}";
            if (look % 5 == 0) { Note(figures); }
            if (members.Length == Largest && data.Min() > 0 && data.Concat(disks).Max() < 50
                && 3 * leads.Max() <= leads.Sum() && Try("cluster status").ExitCode == 0)
            {
                output.WriteLine($"Measured: at nine members, {figures}");
                return;
            }
        }

        Assert.Fail($"The nine members have not become balanced: {figures}\n{Describe()}");
    }

    // The write-ahead log depends on recent writes, not on the data. A file that two shards share counts once.
    private long DiskBytesOf(int member) =>
        Number(Tool.Run("du", ["-sb", "--exclude=wal", In($"n{member}")]).Output.Split('\t')[0]);

    private async Task<JsonNode[]> MembersAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new StringContent("{}");
        using HttpResponseMessage response =
            await http.PostAsync(new Uri($"{UrlOf(0, 2379)}/v3/placement/status"), request);
        string text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return [.. JsonNode.Parse(text)!["members"]!.AsArray().OfType<JsonNode>().OrderBy(one => $"{one["name"]}")];
    }

    private void Run(string command)
    {
        Note($"quorate {command}");
        Tool.Result result = Try(command);
        output.WriteLine((result.Output + result.Error).TrimEnd());
        if (result.ExitCode != 0) { Assert.Fail($"quorate {command}: {result}\n{Describe()}"); }
        DemandNoClientError();
    }

    // Through env, the command keeps its default timeout.
    private Tool.Result Try(string command) =>
        Tool.Run("env", [ServerProcess.Binary, .. command.Split(' '), "--endpoints", UrlOf(0, 2379)], seconds: 240);

    private string Describe() => Try("cluster status").Output + Try("cluster plan").Output + Try("shard list").Output;

    private void DemandNoClientError()
    {
        if (_loads.Find(static load => load.Output.Contains("FAILED", StringComparison.Ordinal)) is { } failed)
        {
            Assert.Fail($"A client has seen an error:\n{failed.Output}\n{Describe()}");
        }
    }

    private void StartLoad(int member)
    {
        Note($"clients connect to n{member}");
        _loads.Add(new(Python, Clients("load", _lab.AddressOf(member))));
        _loads[^1].WaitForLines(Protocols);
        DemandNoClientError();
    }

    private void Start(int member)
    {
        Note($"n{member} starts");
        ServerProcess server = NewServer(member, [.. Addresses(member), .. Listeners(_lab.AddressOf(member))]);
        ServerProcess.StartAll([server]);
        if (member > 0) { server.WaitForLog("event=promoted"); }
        DemandNoClientError();
    }

    private ServerProcess NewServer(int member, string[] flags)
    {
        string[] join = member == 0 ? [] : ["--name", $"n{member}", "--join", UrlOf(0, 2379)];
        _servers.Add(new($"n{member}", 2379, 2380, ["start", "--data-dir", In($"n{member}"), .. join, .. flags])
        {
            Launch = start => _lab.Launch(member, start),
        });
        return _servers[^1];
    }

    private string[] Addresses(int member) =>
        ["--allow-plaintext", "--listen-client-urls", UrlOf(member, 2379), "--listen-peer-urls", UrlOf(member, 2380)];

    private string[] Clients(string mode, string host) =>
    [
        Path.Combine(Sources.Directory, "tests", "Quorate.Conformance.Tests", "ScaleOut", "growth_clients.py"), mode,
        host, _directory.CreateSubdirectory("ledgers").FullName,
    ];

    private string UrlOf(int member, int port) => $"http://{_lab.AddressOf(member)}:{port}";

    private string In(string name) => Path.Combine(_directory.FullName, name);

    private void Note(string line) => output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {line}");
}
