using System.Collections.Immutable;
using System.Net;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors.Host;

/// <summary>What a port of the etcd door is for.</summary>
public enum PortRole
{
    /// <summary>All that clients send.</summary>
    Clients,

    /// <summary>HTTP that is not gRPC: the gateway and the pages.</summary>
    Http,

    /// <summary>Metrics and health only.</summary>
    Pages,
}

/// <summary>A port that clients connect to. It is a feature of each connection that came in by it.</summary>
/// <param name="scheme">Of its URL: <c>http</c>. It says which door listens there, and in which of its manners.</param>
/// <param name="address">Where to listen; port 0 takes a free one.</param>
public sealed class DoorPort(string scheme, IPEndPoint address)
{
    private const string SharedSuffix = "/shared";

    private int _connections;
    private long _refusals;

    /// <summary>Of its URL.</summary>
    public string Scheme { get; } = scheme;

    /// <summary>Where to listen.</summary>
    public IPEndPoint Address { get; } = address;

    /// <summary>Whether clients speak TLS there.</summary>
    public bool IsTls { get; init; }

    /// <summary>The keyspace that it is for, which need not exist yet. Default: null, clients choose.</summary>
    public string? Keyspace { get; init; }

    /// <summary>What it is for.</summary>
    public PortRole Role { get; init; }

    /// <summary>How fresh reads are that come in by it, for clients that cannot say so. Default: null, as their messages say.</summary>
    public ReadLevel? ReadLevel { get; init; }

    /// <summary>What clients are told to connect to.</summary>
    public string Url { get; init; } = $"{scheme}://{address}";

    /// <summary>Its name at another member, by which a client came in who was sent on; null: it is a port of this node.</summary>
    internal string? NameElsewhere { get; init; }

    /// <summary>True if clients reach the keyspace <c>default</c> and the administration calls here.</summary>
    internal bool IsDefault => Role != PortRole.Pages && Account == KeyspaceRules.DefaultName;

    /// <summary>The keyspaces of a port that the doors of several kinds share.</summary>
    internal ImmutableArray<string> SharedBy { get; init; } = [];

    /// <summary>True for a result of <see cref="ShareWith"/>, here or on another member.</summary>
    internal bool IsShared => NameElsewhere?.EndsWith(SharedSuffix, StringComparison.Ordinal) == true;

    /// <summary>The name under which its connections share the member's capacity with those of other ports.</summary>
    internal string Account => Keyspace ?? (SharedBy.IsEmpty ? KeyspaceRules.DefaultName : Url);

    /// <summary>Connections that are open.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>Connections that were refused because of a limit.</summary>
    internal long Refusals => Volatile.Read(ref _refusals);

    /// <summary>Its name among the ports of its door: by scheme and order, so nodes that are set up alike have ports of the same names. <c>kafka</c>, <c>kafka/2</c>, <c>kafkas</c>.</summary>
    internal string NameAmong(ImmutableArray<DoorPort> all)
    {
        if (NameElsewhere is { } name) { return name; }
        int place = all.Where(other => other.Keyspace == Keyspace && other.Scheme == Scheme && other.IsTls == IsTls).ToList().IndexOf(this) + 1;
        return place == 1 ? Scheme : $"{Scheme}/{place}";
    }

    /// <summary>Returns this port as the door of one of its keyspaces sees it.</summary>
    internal DoorPort ShareWith(UrlScheme kind, string keyspace)
    {
        string name = IsTls ? kind.Tls : kind.Clear;
        return new(name, Address) { IsTls = IsTls, Keyspace = keyspace, NameElsewhere = name + SharedSuffix };
    }

    /// <summary>Counts connections that have begun or, if the number is negative, ended.</summary>
    internal void CountConnections(int change) => Interlocked.Add(ref _connections, change);

    /// <summary>Counts a connection that was refused because of a limit.</summary>
    internal void CountRefusal() => Interlocked.Increment(ref _refusals);
}
