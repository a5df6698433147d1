using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Node;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>Replaces the internal ids in an event with the names of keyspaces and members.</summary>
internal static class EventText
{
    // The facts that list replica ids.
    private static readonly Regex Replicas = new(@"(?<=\b(?:leader|voters|others|to) )[0-9a-f]+(?:,[0-9a-f]+)*\b");

    /// <summary>Returns the details of an event as the dashboard shows them.</summary>
    public static string Of(LoggedEvent logged, INodeClient node, MemberNames names)
    {
        ShardId shard = logged.Shard;
        if (shard == default) { return names.Explain(logged.Text); }
        Keyspace? keyspace = node.Keyspaces.Find(shard);
        string subject = shard == ShardId.Cluster ? "cluster metadata"
            : shard == ShardId.First ? $"keyspace {KeyspaceRules.DefaultName}"
            : keyspace is null ? shard.ToString()
            : keyspace.RoleOf(shard).DisplayName is { } noun ? $"keyspace {keyspace.Name} ({noun} {shard.Value})"
            : $"keyspace {keyspace.Name}";
        var members = new Dictionary<string, string>(StringComparer.Ordinal);
        ReplicaLocation[] known = [.. keyspace?.VotersOf(shard) ?? [], .. node.StatusOf(shard)?.Members ?? []];
        foreach (ReplicaLocation one in known) { members[$"{one.Replica}"] = names[one.Node]; }
        string text = Replicas.Replace(
            logged.Text, ids => string.Join(',', ids.Value.Split(',').Select(id => members.GetValueOrDefault(id, id))));
        return text.Length == 0 ? subject : $"{subject}: {names.Explain(text)}";
    }
}
