using Quorate.Core;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using static Quorate.FrontDoors.Etcd.Protos.MemberPort.Types;

namespace Quorate.Admin;

/// <summary>
/// Decides which keyspaces and ports anonymous clients can use, and words the reason and the fix for each.
/// <c>auth status</c>, <c>doctor</c> and the dashboard only display the result.
/// </summary>
internal static class ExposureRules
{
    /// <summary>Anonymous clients can use it.</summary>
    public const string Open = "open";

    /// <summary>No member could report on it.</summary>
    public const string Unknown = "unknown";

    /// <summary>It requires a login, but passwords cross a network in clear text.</summary>
    public const string Unencrypted = "unencrypted";

    /// <summary>It requires a login or a certificate, or serves only what is public.</summary>
    public const string Closed = "closed";

    private const string Lock = "Run 'quorate auth lock'";
    private const int MaxNames = 3; // Of keyspaces in one sentence.

    private static readonly string[] States = [Open, Unknown, Unencrypted, Closed];

    /// <summary>All keyspaces that a member knows, including the default one.</summary>
    public static IEnumerable<Keyspace> KeyspacesOf(INodeClient node) =>
        node.Keyspaces.All.Prepend(Catalog.DefaultKeyspace);

    /// <summary>Judges the cluster, each keyspace and each port of each member. The open ones come first.</summary>
    public static IEnumerable<ExposureEntry> Judge(
        bool isLocked, IEnumerable<Keyspace> keyspaces, IReadOnlyList<SurveyedMember> members, DoorKinds kinds)
    {
        // A follower may not have applied the last change of users yet.
        Dictionary<ulong, ReplicaAccess> newest = members.SelectMany(static member => member.Report?.Replicas ?? [])
            .GroupBy(static replica => replica.Shard)
            .ToDictionary(static all => all.Key, static all => all.MaxBy(static replica => replica.Applied)!);
        ReplicaAccess? ofDefault = newest.GetValueOrDefault(ShardId.First.Value);
        bool isDefaultOpen = ofDefault is { Open: true };
        ExposureEntry[] buckets = [.. ofDefault?.PublicBuckets.Select(OfBucket) ?? []];
        ExposureEntry[] judged =
        [
            .. keyspaces.Select(keyspace => OfKeyspace(
                keyspace.Name, newest.GetValueOrDefault(keyspace.Shard.Value), isLocked, isDefaultOpen,
                kinds.Find(keyspace.Machine))),
        ];
        IEnumerable<ExposureEntry> ports = members.SelectMany(member => member.Report is { } report
            ? report.Ports.Select(port => OfPort(member.Name, port, isLocked, judged, buckets))
            : [OfSilent(member)]);
        return judged.Prepend(OfCluster(isLocked)).Concat(buckets).Concat(ports)
            .OrderBy(static entry => Array.IndexOf(States, entry.State)).ThenBy(static entry => entry.Loopback);
    }

    /// <summary>Judges a peer port, for which the member's settings suffice.</summary>
    public static ExposureEntry OfPeerPort(string member, MemberPort port) => Of(member, port, port.RequiresCertificate
        ? new(Closed, "It requires a member's certificate.")
        : new(
            Open, "It requires no certificate, so any program that reaches it can act as a member and read all data.",
            (port.Tls ? "Set" : $"Use {port.TlsScheme}:// in {port.Flag}, and set")
            + " --peer-cert-file, --peer-key-file and --peer-trusted-ca-file on every member."));

    private static ExposureEntry OfCluster(bool isLocked) => Of("cluster", "cluster", isLocked
        ? new(Closed, "It is locked, so new keyspaces require a login too.")
        : new(Open, "It is not locked, so new keyspaces need no login.", $"{Lock}."));

    private static ExposureEntry OfKeyspace(
        string name, ReplicaAccess? replica, bool isLocked, bool isDefaultOpen, DoorKind? kind)
    {
        string own = kind?.HowToRequireLogin(name) ?? DoorKind.EnableAuthentication(name);
        string reason = name == KeyspaceRules.DefaultName
            ? "Clients need no login to use it, to add members or to delete keyspaces."
            : "Clients need no login to use it.";
        ExposureEntry entry = Of("keyspace", $"keyspace {name}", replica switch
        {
            null => new(Unknown, "No member that holds it answered.", "Start or upgrade the members that hold it."),
            { Open: false, TrustsCluster: true } when isDefaultOpen => new(
                Open, "It trusts the cluster's users, and anyone can become one while default is open.",
                $"{Lock}, or 'quorate auth distrust --keyspace {name}'."),
            { Open: false } => new(Closed, "It requires a login."),
            _ when isLocked =>
                new(Open, "It has not applied the cluster's lock yet.", $"{Lock} again while it has a quorum."),
            _ => new(Open, reason, $"{Lock}, or {own}."),
        });
        entry.Keyspace = name;
        return entry;
    }

    private static ExposureEntry OfBucket(string path)
    {
        ExposureEntry entry = Of("bucket", $"bucket {path}", new(
            Open,
            "It is exempt from the lock, so anonymous clients get what its policy grants. This holds for any bucket "
            + "that has or gets this name.",
            $"Run 'quorate auth disallow-public {path.Replace('/', ' ')}'."));
        entry.Keyspace = path.Split('/')[0];
        return entry;
    }

    private static ExposureEntry OfSilent(SurveyedMember member)
    {
        ExposureEntry entry = Of("member", $"ports of {member.Name}", member.IsTooOld
            ? new(Unknown, "The member's release is too old to report them.", "Upgrade the member.")
            : new(Unknown, "The member did not answer.", "Start the member, or remove it from the cluster."));
        entry.Member = member.Name;
        return entry;
    }

    private static ExposureEntry OfPort(
        string member, MemberPort port, bool isLocked, ExposureEntry[] keyspaces, ExposureEntry[] buckets)
    {
        if (port.Purpose == Purpose.Peer) { return OfPeerPort(member, port); }
        if (port.RequiresCertificate) { return Of(member, port, new(Closed, "It requires a client certificate.")); }
        Verdict verdict = port.Purpose switch
        {
            Purpose.Dashboard => new(Closed, "It requires a login or the member's admin token."),
            Purpose.Metrics when isLocked => new(Closed, "Anonymous clients get only health checks and metrics."),
            Purpose.Metrics => new(Open, "Anonymous clients can read metrics, which name topics and consumer groups."),
            _ => OfClientPort(port, isLocked, keyspaces),
        };
        string tls = $"{port.TlsScheme}:// in {port.Flag}";
        return Of(member, port, verdict switch
        {
            { State: Open } => verdict with
            {
                Fix = $"{Lock}, or {(port.Tls ? "" : $"use {tls} and ")}require certificates with --trusted-ca-file.",
            },
            { State: Closed } when port is { Tls: false, Loopback: false, Purpose: not Purpose.Metrics } => new(
                Unencrypted, "It requires a login, but passwords and data cross the network in clear text.",
                $"Use {tls}, and set --cert-file and --key-file."),
            { State: Closed } when buckets.Any(bucket => bucket.Keyspace == port.Keyspace) =>
                new(Closed, "It requires a login, except for the buckets that are exempt from the lock."),
            _ => verdict,
        });
    }

    private static Verdict OfClientPort(MemberPort port, bool isLocked, ExposureEntry[] keyspaces)
    {
        ExposureEntry[] served =
            [.. keyspaces.Where(keyspace => port.Keyspace.Length == 0 || keyspace.Keyspace == port.Keyspace)];
        if (NamesOf(served, Open) is { } open) { return new(Open, $"Anonymous clients can use {open}."); }
        if (!isLocked && served.Length == 0)
        {
            return new(Open, $"Anonymous clients can use the keyspace {port.Keyspace} once it is created.");
        }

        if (!isLocked && port.Keyspace.Length == 0)
        {
            return new(Open, "Anonymous clients can use new keyspaces, and read topic names in the metrics.");
        }

        return NamesOf(served, Unknown) is { } unknown
            ? new(Unknown, $"It serves {unknown}, on which no member reported.", "Start or upgrade the members.")
            : new(Closed, "It requires a login.");
    }

    // "the keyspace a", or "the keyspaces a, b, c and 2 more". Null if no keyspace has the state.
    private static string? NamesOf(ExposureEntry[] keyspaces, string state)
    {
        string[] names = [.. keyspaces.Where(one => one.State == state).Select(static one => one.Keyspace)];
        string rest = names.Length > MaxNames ? $" and {names.Length - MaxNames} more" : "";
        return names.Length == 0
            ? null
            : $"the keyspace{(names.Length > 1 ? "s" : "")} {string.Join(", ", names.Take(MaxNames))}{rest}";
    }

    private static ExposureEntry Of(string member, MemberPort port, Verdict verdict)
    {
        string title = port.Purpose == Purpose.Dashboard ? "console" : port.Title;
        ExposureEntry entry = Of("port", $"{title} port {port.Url} of {member}", verdict);
        (entry.Member, entry.Keyspace, entry.Url, entry.Loopback) = (member, port.Keyspace, port.Url, port.Loopback);
        return entry;
    }

    private static ExposureEntry Of(string type, string name, Verdict verdict) =>
        new() { State = verdict.State, Type = type, Name = name, Reason = verdict.Reason, Fix = verdict.Fix };

    private sealed record Verdict(string State, string Reason, string Fix = "");
}
