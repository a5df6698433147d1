using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>Where clients of each protocol reach a member that holds nothing.</summary>
/// <param name="Store">The keyspace <c>default</c>.</param>
/// <param name="Other">One more etcd.</param>
/// <param name="Redis">Port.</param>
/// <param name="Kafka">Port.</param>
internal sealed record Door(Uri Store, Uri Other, int Redis, int Kafka);

/// <summary>Seven members, and three copies of every keyspace. Two of them were emptied, stay, and serve all clients; the others come and go.</summary>
internal sealed class SevenNodes : IDisposable
{
    /// <summary>The keyspace behind <see cref="Door.Other"/>.</summary>
    public const string OtherKeyspace = "other";

    private const int Members = 7;
    private const int DoorCount = 2;
    private const int Copies = 3;
    private const int PortsBeside = 3; // Of a member, beside those for its keyspace default and its peers.

    private static readonly string[] Keyspaces = ["default", "redis", "kafka", OtherKeyspace];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly ClusterProcesses _first;
    private readonly ImmutableArray<string> _settings;
    private readonly List<ServerProcess> _joined = [];

    /// <summary>Starts them.</summary>
    /// <param name="directory">Holds their data; deleted at the end.</param>
    /// <param name="settings">Flags for each of them.</param>
    public SevenNodes(string directory, IEnumerable<string> settings)
    {
        _settings = [.. settings];
        int[] ports = ServerProcess.FreePorts(Members * PortsBeside);
        int[][] beside = [.. ports.Chunk(PortsBeside)];
        _first = new ClusterProcesses(Members, "start", directory, member => Flags(beside[member]));
        Doors = [.. _first.Servers.Take(DoorCount).Select((server, i) => new Door(server.Endpoint, new Uri(Url(beside[i][0])), beside[i][1], beside[i][2]))];
        _first.StartAll();
    }

    /// <summary>Where clients come in.</summary>
    public ImmutableArray<Door> Doors { get; }

    /// <summary>Those of the first seven that hold everything.</summary>
    public IEnumerable<ServerProcess> Holders => _first.Servers.Skip(DoorCount);

    /// <summary>As our verbs take them.</summary>
    private string Endpoints => string.Join(',', Doors.Select(static door => door.Store.Authority));

    /// <summary>Asks for three copies of everything, and empties the doors.</summary>
    public async Task PlaceAsync()
    {
        using var client = new RpcClient(Doors.Select(static door => door.Store));
        var watch = Stopwatch.StartNew();
        await UntilTakenAsync(() => client.CallAsync(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = OtherKeyspace, Copies = Copies }, Patience));
        foreach (string keyspace in Keyspaces) { await UntilTakenAsync(() => client.CallAsync(Rpcs.KeyspaceCopies, new KeyspaceCopiesRequest { Name = keyspace, Copies = Copies }, Patience)); }
        foreach (ServerProcess door in _first.Servers.Take(DoorCount)) { Drain(door); }
        WaitUntilSound();

        // Members have yet to tell what they can do, and to make the keyspaces of their ports.
        async Task UntilTakenAsync<T>(Func<Task<T>> ask)
        {
            while (true)
            {
                try
                {
                    await ask();
                    return;
                }
                catch (RpcFailure e) when (e.Message == RpcErrors.KeyspaceExists.Message)
                {
                    return; // The answer to an earlier attempt was lost.
                }
                catch (RpcFailure) when (watch.Elapsed < Patience)
                {
                    await RealTime.PassAsync(100);
                }
            }
        }
    }

    /// <summary>Waits until every keyspace has all its copies, so that it can do without one, and tells where they are. The doors must have none.</summary>
    public PlacementStatusResponse WaitUntilSound()
    {
        PlacementStatusResponse status = null!;
        Eventually.True(
            () => (status = Status()) is { Members.Count: > 0, UnderReplicated: 0, WithoutMajority: 0 },
            detail: () => $"{status}");
        Assert.DoesNotContain(status.Members, member => member.Copies > 0 && _first.Servers.Take(DoorCount).Any(door => door.Name == member.Name));
        return status;
    }

    /// <summary>Starts one more member, and waits until it has a vote.</summary>
    public ServerProcess Join()
    {
        int[] ports = ServerProcess.FreePorts(2 + PortsBeside);
        string name = string.Create(CultureInfo.InvariantCulture, $"n{Members + _joined.Count}");
        var server = new ServerProcess(
            name, ports[0], ports[1],
            [
                "start", "--name", name, "--data-dir", Path.Combine(_first.DataDirectory, name), "--join", Doors[0].Store.OriginalString,
                "--listen-client-urls", Url(ports[0]), "--listen-peer-urls", Url(ports[1]), .. Flags(ports[2..]),
            ]);
        _joined.Add(server);
        server.Start();
        server.WaitUntilReady();
        server.WaitForLog("event=promoted");
        return server;
    }

    /// <summary>Empties a member, as an operator does: again, if a kill has taken the answer along.</summary>
    public void Drain(ServerProcess server)
    {
        Tool.Result result = Try();
        for (var watch = Stopwatch.StartNew(); result.ExitCode == (int)ExitCode.OutcomeUnknown && watch.Elapsed < Patience;) { result = Try(); }
        Assert.Contains("the member is empty", result.Succeeded(), StringComparison.Ordinal);

        Tool.Result Try() => Tool.Run(ServerProcess.Binary, ["member", "drain", server.Name, "--endpoints", Endpoints, "--timeout", "120"], seconds: 150);
    }

    /// <summary>Removes it, and waits for its end. A leader that has not heard enough others yet refuses, as etcd's does: then again, as an operator would.</summary>
    public void Remove(ServerProcess server)
    {
        Tool.Result result = Try();
        bool isUnknown = false; // An answer was lost, which may have said that it is done.
        Eventually.True(
            () =>
            {
                if (!IsToBeRepeated()) { return true; }
                result = Try();
                return false;
            },
            "the removal",
            () => result.Error);
        if (!isUnknown || !result.Error.Contains("There is no member", StringComparison.Ordinal))
        {
            result.Succeeded();
        }

        Assert.Equal(0, server.WaitForExit());

        bool IsToBeRepeated()
        {
            isUnknown |= result.ExitCode == (int)ExitCode.OutcomeUnknown;
            return result.ExitCode == (int)ExitCode.OutcomeUnknown || result.Error.Contains("unhealthy cluster", StringComparison.Ordinal);
        }

        Tool.Result Try() => Tool.Quorate("member", "remove", server.Name, "--endpoints", Endpoints);
    }

    /// <summary>What each server has printed.</summary>
    public void SaveLogs(string directory)
    {
        foreach (ServerProcess server in _first.Servers.Concat(_joined)) { File.WriteAllText(Path.Combine(directory, server.Name + ".log"), server.Log); }
    }

    public void Dispose()
    {
        foreach (ServerProcess server in _joined) { server.Dispose(); }
        _first.Dispose();
    }

    private PlacementStatusResponse Status()
    {
        using var client = new RpcClient(Doors.Select(static door => door.Store));
        return client.CallAsync(Rpcs.PlacementStatus, new PlacementStatusRequest(), Patience).GetAwaiter().GetResult();
    }

    private static string Address(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    private static string Url(int port) => "http://" + Address(port);

    private IEnumerable<string> Flags(int[] ports) =>
        ["--keyspace-listen", $"{OtherKeyspace}={Url(ports[0])}", "--redis-listen", Address(ports[1]), "--kafka-listen", Address(ports[2]), .. _settings];
}
