using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Doors;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Settings;

namespace Quorate.Lab.Processes;

/// <summary>Ports of one node on this machine.</summary>
/// <param name="Client">For clients.</param>
/// <param name="Peer">For the other nodes.</param>
/// <param name="Kinds">For the clients of each kind, in the order of <see cref="DoorTable.Kinds"/>; 0 if it has none yet.</param>
/// <param name="Aws">For the clients of all AWS services; 0 if it has none yet.</param>
/// <param name="Registry">For the clients of the schema registry; 0 if it has none yet.</param>
internal readonly record struct NodePorts(
    int Client, int Peer, ImmutableArray<int> Kinds, int Aws = 0, int Registry = 0);

/// <summary>Chooses ports: the usual ones of etcd's examples, or free ones where those are taken.</summary>
/// <remarks>
/// It holds each port from its choice on. Many lie in the ephemeral range, so the kernel could otherwise assign them to
/// another socket, also to one of this process, before their member listens.
/// </remarks>
internal sealed class DevPorts : IDisposable
{
    /// <summary>The largest <c>--port-offset</c>. It leaves all ports of the first node valid.</summary>
    public const int MaxOffset = 50_000;

    private const string FileName = "dev.json";

    private static readonly TimeSpan LongestTurn = TimeSpan.FromSeconds(20);

    private readonly Dictionary<int, HeldPort> _held = [];
    private readonly List<string> _remarks = [];

    /// <summary>A sentence for each chosen port that is not the usual one.</summary>
    public IReadOnlyList<string> Remarks => _remarks;

    /// <summary>Two that start together would find the same ports free: one waits until the nodes of the other listen, which releases what this gives. Null: that took too long.</summary>
    public static async Task<FileStream?> TakeTurnAsync(CancellationToken stop)
    {
        string path = Path.Combine(Path.GetTempPath(), $"quorate-dev-{Environment.UserName}.lock");
        for (long began = Environment.TickCount64; !stop.IsCancellationRequested && Environment.TickCount64 - began < LongestTurn.TotalMilliseconds;)
        {
            try
            {
                return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException)
            {
                await Task.Delay(50, CancellationToken.None);
            }
            catch (UnauthorizedAccessException)
            {
                return null; // Another user has made it.
            }
        }

        return null;
    }

    /// <summary>Chooses ports for a cluster.</summary>
    /// <param name="nodes">How many nodes.</param>
    /// <param name="portOffset">Added to all default ports.</param>
    /// <param name="directory">A directory that outlives this run, or null. Its ports are kept: the ids of the members come from them.</param>
    /// <exception cref="CliException">The directory's ports are taken, or it was made for another number of nodes.</exception>
    public NodePorts[] Choose(int nodes, int portOffset, string? directory)
    {
        if (directory is not null && Kept(directory) is { } kept)
        {
            if (kept.Length != nodes)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{directory} holds a cluster of another size; use --members {kept.Length}, or another directory.");
            }

            int[] taken = [.. kept.SelectMany(p => new[] { p.Client, p.Peer }).Where(p => !TryHold(p))];
            if (taken.Length > 0)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"the cluster in {directory} uses port {string.Join(", ", taken)}, which another program has "
                    + "taken; free the port or use another directory.");
            }

            return [.. kept.Select((p, i) => WithProtocolPorts(p, portOffset + Offset(i)))];
        }

        NodePorts[] ports = [.. Enumerable.Range(0, nodes).Select(i =>
        {
            int offset = portOffset + Offset(i);
            return WithProtocolPorts(new(HoldOrReplace(2379 + offset), HoldOrReplace(2380 + offset), []), offset);
        })];
        if (directory is not null) { Keep(directory, ports); }
        return ports;
    }

    /// <summary>Lets the system choose all ports.</summary>
    public NodePorts[] ChooseAny(int nodes) =>
    [
        .. Enumerable.Range(0, nodes).Select(_ =>
            new NodePorts(HoldAny(), HoldAny(), [.. DoorTable.Kinds.All.Select(_ => HoldAny())], HoldAny(), HoldAny())),
    ];

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (HeldPort port in _held.Values) { port.Dispose(); }
    }

    /// <summary>Where the dashboard listens: beside etcd's ports, or 0, for a free one.</summary>
    public static int Dashboard(int portOffset) => IsFree(2378 + portOffset) ? 2378 + portOffset : 0;

    // 2379, 22379, 32379, ... as in etcd's Procfile.
    private static int Offset(int node) => node == 0 ? 0 : (node + 1) * 10_000;

    // These ports may change, because member IDs do not depend on them. The first release stored none of them.
    private NodePorts WithProtocolPorts(NodePorts node, int offset)
    {
        return node with
        {
            Kinds = [.. DoorTable.Kinds.All.Select((kind, i) => Of(kind.Schemes[0], node.Kinds.ElementAtOrDefault(i)))],
            Aws = Of(AwsDoor.Scheme, node.Aws),
            Registry = Of(DoorTable.RegistryScheme, node.Registry),
        };

        int Of(UrlScheme scheme, int kept) => HoldOrReplace(kept > 0 ? kept : scheme.UsualPort + offset);
    }

    private int HoldOrReplace(int usual)
    {
        if (usual > IPEndPoint.MaxPort) { return HoldAny(); }
        if (TryHold(usual)) { return usual; }
        int port = HoldAny();
        _remarks.Add(string.Create(CultureInfo.InvariantCulture, $"port {usual} is taken, using {port}"));
        return port;
    }

    // The port is held before it is probed, so that the kernel cannot assign it in between.
    private bool TryHold(int number)
    {
        var port = new HeldPort(number);
        if (IsFree(number) && _held.TryAdd(number, port)) { return true; }
        port.Dispose();
        return false;
    }

    /// <summary>Holds a port that the system chooses, and that differs from all earlier ones.</summary>
    public int HoldAny()
    {
        while (true)
        {
            var port = new HeldPort();
            if (_held.TryAdd(port.Number, port)) { return port.Number; }
            port.Dispose();
        }
    }

    private static bool IsFree(int port) => MachineProbe.IsFree(new IPEndPoint(IPAddress.Loopback, port));

    private static NodePorts[]? Kept(string directory)
    {
        string path = Path.Combine(directory, FileName);
        if (!File.Exists(path)) { return null; }
        try
        {
            return [.. JsonNode.Parse(File.ReadAllText(path))!.AsArray()
                .Select(p => new NodePorts(
                    p!["client"]!.GetValue<int>(), p["peer"]!.GetValue<int>(),
                    [.. DoorTable.Kinds.All.Select(kind => p[kind.Name]?.GetValue<int>() ?? 0)],
                    p["aws"]?.GetValue<int>() ?? 0, p["registry"]?.GetValue<int>() ?? 0))];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or NullReferenceException or FormatException)
        {
            throw new CliException(ExitCode.Precondition, $"{path} cannot be read: {e.Message}", e);
        }
    }

    private static void Keep(string directory, NodePorts[] ports) => File.WriteAllText(
        Path.Combine(directory, FileName),
        new JsonArray([.. ports.Select(ToJson)]).ToJsonString());

    private static JsonObject ToJson(NodePorts ports)
    {
        var json = new JsonObject { ["client"] = ports.Client, ["peer"] = ports.Peer, ["aws"] = ports.Aws };
        foreach ((DoorKind kind, int port) in DoorTable.Kinds.All.Zip(ports.Kinds)) { json[kind.Name] = port; }
        json["registry"] = ports.Registry;
        return json;
    }
}
