using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Node;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>What a member tells about itself beyond its id.</summary>
/// <param name="Name">For people. Empty: the member has not started yet.</param>
/// <param name="PeerUrls">Where its peers reach it.</param>
/// <param name="ClientUrls">Where clients reach it. They connect to all of these, so each must work.</param>
public sealed record MemberUrls(string Name, ImmutableArray<string> PeerUrls, ImmutableArray<string> ClientUrls)
{
    internal static readonly MemberUrls Unknown = new("", [], []);
}

/// <summary>What a member provides to the handlers of all its keyspaces, and the limits that they share.</summary>
public abstract record MemberServices
{
    /// <summary>This member.</summary>
    public required INodeClient Node { get; init; }

    /// <summary>The other kinds of keyspace that the server knows. Default: none.</summary>
    internal DoorKinds Kinds { get; init; } = DoorKinds.None;

    /// <summary>Describes a member; null if it is unknown. Each MemberList calls it, so it must be quick.</summary>
    public required Func<NodeId, MemberUrls?> Members { get; init; }

    /// <summary>The largest command of a write, in bytes. Default: 1.5 MiB, as etcd's --max-request-bytes.</summary>
    public int MaxRequestBytes { get; init; } = 1536 * 1024;

    /// <summary>The limit on a transaction's conditions, and on each branch. Default: 128, as in etcd.</summary>
    public int MaxTxnOps { get; init; } = RequestChecks.DefaultMaxTxnOps;

    /// <summary>The shard's election timeout; a stream that wants a leader ends after three without one. Default: 1 s, as in etcd.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The memory budget of all keyspaces.</summary>
    public RequestMemory Memory { get; init; } = new(256 * 1024 * 1024);

    /// <summary>All doors of the node. The default keyspace reports their health and metrics. Default: none.</summary>
    public IReadOnlyList<IFrontDoor> Doors { get; init; } = [];

    /// <summary>Records logins and administrative calls. Default: nothing is recorded.</summary>
    internal AuditLog Audit { get; init; } = AuditLog.None;

    /// <summary>Succeeds once a starting member may trust what it knows of the cluster's lock.</summary>
    internal Task Opened { get; init; } = Task.CompletedTask;

    /// <summary>The clock by which requests wait for the locks of transactions.</summary>
    internal DoorScheduler Scheduler { get => field ??= DoorScheduler.Of(Node); init; }

    /// <summary>How users log in, once authentication is enabled.</summary>
    public AuthOptions Auth { get; init; } = new();
}
