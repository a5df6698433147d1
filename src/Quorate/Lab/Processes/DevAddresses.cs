using System.Collections.Immutable;
using System.Net;
using Quorate.Cli;
using Quorate.Doors;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;
using Quorate.Doors.Kinds;
using Quorate.Settings;

namespace Quorate.Lab.Processes;

/// <summary>
/// Where the members and the console of <c>dev</c> accept clients, and which host they advertise. They always accept
/// them on 127.0.0.1, which the lab uses. Peer ports and the members' own consoles never leave that address.
/// </summary>
internal sealed class DevAddresses
{
    private const string Loopback = AddressText.DefaultHost;

    // A web page cannot make any of these names point to its own server. S3 clients put a bucket before them.
    private static readonly string[] LocalDomains =
    [
        "localhost", HostNames.LocalStack, "localstack", "quorate", "host.docker.internal", "gateway.docker.internal",
        "host.containers.internal", "host.testcontainers.internal", "host.minikube.internal", "host.k3d.internal",
    ];

    private static readonly string[] LocalPatterns =
        [HostNames.Local, "*.localhost", $"*.{HostNames.LocalStack}", "*.svc", "*.svc.cluster.local"];

    private readonly IPAddress _listen;
    private readonly string _host;
    private string[] _added = [];

    private DevAddresses(IPAddress listen, string host)
    {
        (_listen, _host) = (listen, host);
        IPAddress own = IsWildcard(listen) ? MachineAddress.Find(listen) ?? IPAddress.Loopback : listen;
        Names = [.. new[] { "localhost", Loopback, HostOf(own), host }.Distinct()];
    }

    /// <summary>The host names that the console serves. Refusing all others prevents DNS rebinding.</summary>
    public ImmutableArray<string> Names { get; private set; }

    /// <summary>The seed file of all members, or null.</summary>
    public string? Seed { get; set; }

    /// <summary>What the user must know if other machines can connect; else null.</summary>
    public string? Warning => IPAddress.IsLoopback(_listen)
        ? null
        : $"warning: listening on {_listen} without encryption or authentication. Anyone who can reach these ports can "
            + "read and change all data."
            + (_host == Loopback ? " For clients on other machines, add --advertise HOST." : "");

    private ImmutableArray<IPAddress> Bound =>
        IsWildcard(_listen) || _listen.Equals(IPAddress.Loopback) ? [_listen] : [IPAddress.Loopback, _listen];

    /// <summary>Reads the values of <c>--listen</c> and <c>--advertise</c>.</summary>
    /// <exception cref="CliException">One of them cannot be used.</exception>
    public static DevAddresses Read(string? listen, string? advertise)
    {
        IPAddress address = (listen is null or "localhost" ? IPAddress.Loopback : AddressOf(listen))
            ?? throw Refusal("--listen must be an IP address without a port, such as 0.0.0.0 for all interfaces.");
        bool isDefault = address.Equals(IPAddress.Loopback);
        if (!isDefault && !MachineProbe.IsFree(new IPEndPoint(address, 0)))
        {
            throw Refusal($"--listen is {address}, which is not an address of this machine. Use 0.0.0.0 for all.");
        }

        if (advertise is null) { return new(address, IsWildcard(address) ? Loopback : HostOf(address)); }
        if (isDefault) { throw Refusal("--advertise needs --listen with an address other than 127.0.0.1."); }
        if (AddressOf(advertise) is { } number && !IsWildcard(number)) { return new(address, HostOf(number)); }
        return Uri.CheckHostName(advertise) == UriHostNameType.Dns
            ? new(address, advertise)
            : throw Refusal("--advertise must be a host name or an IP address that clients can reach, without a port.");
    }

    /// <summary>Adds the names of <c>--host-whitelist</c>.</summary>
    /// <exception cref="CliException">One of them is invalid.</exception>
    public void Allow(string? names)
    {
        _added = names?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
        foreach (string name in _added.Where(static one => one is not ("*" or HostNames.Local)))
        {
            if (Uri.CheckHostName(name is ['*', '.', .. var domain] ? domain : name) == UriHostNameType.Unknown)
            {
                throw Refusal($"--host-whitelist has '{name}'. Write host names without a scheme or a port.");
            }
        }

        Names = [.. Names.Union(_added.Where(static name => name[0] is not ('*' or '<')))];
    }

    /// <summary>The address that clients use for a port.</summary>
    public string Advertised(int port) => $"{_host}:{port}";

    /// <summary>A link to <c>localhost</c>, with the host that clients use.</summary>
    public string AdvertisedLink(string link) =>
        _host == Loopback ? link : link.Replace("//localhost:", $"//{_host}:", StringComparison.Ordinal);

    /// <summary>The listeners of the console. The last one is the advertised one.</summary>
    public ImmutableArray<DoorPort> ConsolePorts(int port) =>
        [.. Bound.Select(address => new DoorPort("http", new IPEndPoint(address, port)))];

    /// <summary>The arguments of <c>start</c> that open a member's ports for clients.</summary>
    public List<string> ArgumentsOf(NodePorts ports)
    {
        string[] hosts = [.. Names.Select(static name => name.Trim('[', ']')), .. _added, .. LocalDomains];
        IEnumerable<string> domains = hosts.Where(static name => Uri.CheckHostName(name) == UriHostNameType.Dns);
        List<string> arguments =
        [
            "--listen-client-urls", string.Join(',', Bound.Select(one => $"http://{HostOf(one)}:{ports.Client}")),
            "--advertise-client-urls", $"http://{Advertised(ports.Client)}",
            // With etcd's defaults, pages of other sites could write keys into a server without users.
            "--host-whitelist", string.Join(',', hosts.Union(LocalPatterns)),
            "--s3-domain", string.Join(',', domains.Distinct()),
            "--cors", "http://localhost:*,http://127.0.0.1:*",
        ];
        if (Seed is not null) { arguments.AddRange(["--seed", Path.GetFullPath(Seed)]); }
        if (Warning is not null) { arguments.Add("--allow-plaintext"); }
        foreach ((DoorKind kind, int port) in DoorTable.Kinds.All.Zip(ports.Kinds))
        {
            arguments.AddRange([$"--{kind.Name}-listen", $"{HostOf(Bound[0])}:{port}"]);
            if (Bound.Length == 1) { continue; }
            arguments.AddRange(
            [
                "--keyspace-listen", $"{kind.Name}={HostOf(_listen)}:{port}",
                "--keyspace-advertise", $"{kind.Name}={Loopback}:{port},{kind.Name}={Advertised(port)}",
            ]);
        }

        arguments.AddRange(["--aws-listen", $"{HostOf(Bound[0])}:{ports.Aws}"]);
        foreach (DoorKind kind in Bound.Length == 1 ? [] : AwsPorts.Kinds)
        {
            arguments.AddRange(["--keyspace-listen", $"{kind.Name}=aws://{HostOf(_listen)}:{ports.Aws}"]);
        }

        arguments.AddRange(["--schema-registry-listen", $"{HostOf(Bound[0])}:{ports.Registry}"]);
        string registry = $"{DoorTable.RegistryScheme.Clear}://{HostOf(_listen)}:{ports.Registry}";
        if (Bound.Length > 1) { arguments.AddRange(["--keyspace-listen", $"{DoorTable.RegistryKeyspace}={registry}"]); }
        return arguments;
    }

    // IPAddress alone would read "8080" as 0.0.31.144, and would ignore the port of "[::1]:80".
    private static IPAddress? AddressOf(string text) =>
        (text.AsSpan().Count('.') == 3 || text.Contains(':', StringComparison.Ordinal))
        && !text.Contains("]:", StringComparison.Ordinal) && IPAddress.TryParse(text, out IPAddress? address)
            ? address
            : null;

    private static string HostOf(IPAddress address) =>
        address.AddressFamily == IPAddress.IPv6Any.AddressFamily ? $"[{address}]" : $"{address}";

    private static bool IsWildcard(IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static CliException Refusal(string message) => new(ExitCode.Usage, message);
}
