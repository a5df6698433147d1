using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.Dashboard;

/// <summary>What a user of the cluster may do, as far as the dashboard and the metrics need to know it.</summary>
/// <param name="PasswordRevision">The revision of the user's password.</param>
/// <param name="IsRoot">True if the user has the role root.</param>
/// <param name="Grants">The user's rights in keyspaces.</param>
internal sealed record UserRights(long PasswordRevision, bool IsRoot, ImmutableArray<KeyspaceGrant> Grants)
{
    /// <summary>The role whose users may read all metrics. It gives no right to data.</summary>
    public const string MetricsRole = "metrics";

    // The role travels as a grant that covers no keyspace, which earlier releases can read.
    private static readonly KeyspaceGrant MetricsMark = new("/metrics", KeyspaceRight.None, "");

    /// <summary>True if the user has the <see cref="MetricsRole"/>.</summary>
    public bool HasMetricsRole { get; init; }

    /// <summary>Reads them from a view of the default keyspace.</summary>
    public static UserRights Of(IReadView view, KvUser user)
    {
        bool isLocked = AuthQueries.State(view).IsLocked;
        ImmutableArray<KeyspaceGrant> grants = ClusterUsers.GrantsOf(view, user, isLocked);

        // The permissions of the user's roles on the keys of default count like a grant there.
        bool hasDefault = isLocked && user.Roles.Any(role => AuthQueries.Role(view, role)?.Permissions.Length > 0);
        return new(
            user.PasswordRevision, user.IsRoot,
            hasDefault ? grants.Add(new(KeyspaceRules.DefaultName, KeyspaceRight.None, "")) : grants)
        {
            HasMetricsRole = user.Roles.Contains(MetricsRole),
        };
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static UserRights Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (long revision, bool isRoot) = (reader.VarInt(), reader.Bool());
        var grants = new List<KeyspaceGrant>();
        while (reader.Remaining > 0 && !reader.Failed) { grants.Add(KeyspaceGrant.Read(ref reader)); }
        bool hasMetricsRole = grants.Remove(MetricsMark);
        return new(revision, isRoot, [.. grants]) { HasMetricsRole = hasMetricsRole };
    }

    /// <summary>True if the user has any right in a keyspace. The keyspace itself authorizes each request.</summary>
    public bool HasGrant(string keyspace) => Grants.Any(grant => grant.Covers(keyspace));

    /// <summary>True if the console shows a keyspace to the user. Every user belongs to the default one.</summary>
    public bool Sees(string keyspace) => IsRoot || keyspace == KeyspaceRules.DefaultName || HasGrant(keyspace);

    /// <summary>True if the user may read the metrics of a keyspace, or of <see cref="KeyspaceGrant.All"/>.</summary>
    public bool Monitors(string keyspace) => IsRoot || HasMetricsRole || HasGrant(keyspace);

    /// <summary>True if the user has the right admin in a keyspace.</summary>
    public bool Administers(string keyspace) =>
        Grants.Any(grant => grant.Right == KeyspaceRight.Admin && grant.Covers(keyspace));

    /// <summary>True if the user may read all of a keyspace.</summary>
    public bool ReadsAll(string keyspace) => Grants.Any(
        grant => grant.Privileges.HasFlag(Privileges.Read) && grant.Prefix.Length == 0 && grant.Covers(keyspace));

    /// <summary>Writes: revision varint | root u8 | each grant.</summary>
    public void Write(ByteWriter writer)
    {
        writer.VarInt(PasswordRevision);
        writer.Bool(IsRoot);
        foreach (KeyspaceGrant grant in Grants) { grant.Write(writer); }
        if (HasMetricsRole) { MetricsMark.Write(writer); }
    }
}
