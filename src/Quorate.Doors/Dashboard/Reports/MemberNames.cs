using System.Globalization;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors.Dashboard.Reports;

/// <summary>What the dashboard calls the members: by their names, with the id where a name is missing or two have the same. All members that have applied the same say the same.</summary>
public sealed class MemberNames
{
    private readonly SortedDictionary<NodeId, MemberRecord> _records = [];
    private readonly SortedDictionary<NodeId, string> _names = [];

    private MemberNames()
    {
    }

    /// <summary>Nobody.</summary>
    public static MemberNames None { get; } = new();

    /// <summary>The members, with what is known of each.</summary>
    public IReadOnlyDictionary<NodeId, MemberRecord> Records => _records;

    /// <summary>As a node has applied them; nobody if it cannot tell.</summary>
    public static MemberNames Of(INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        try
        {
            ValueTask<ReadResult> read = node.ReadAsync(node.ClusterShard, ReadLevel.Local); // It is there at once.
            if (!read.IsCompletedSuccessfully || read.Result.View is not { } view) { return None; }
            using (view) { return Of(view); }
        }
        catch (IOException)
        {
            return None; // The disk refused a read; the node hears of it elsewhere.
        }
    }

    /// <summary>Reads them out of a view of the shard that keeps their records.</summary>
    public static MemberNames Of(IStoreReader view)
    {
        ArgumentNullException.ThrowIfNull(view);
        var members = new MemberNames();
        foreach (ShardMember member in ShardMembers.Read(view))
        {
            members._records[member.Node] = MemberQueries.Find(view, member.Node) ?? new MemberRecord(member.Node.Value, "", [], []);
        }

        foreach ((NodeId node, MemberRecord record) in members._records)
        {
            bool isAlone = record.Name.Length > 0 && members._records.Values.Count(other => other.Name == record.Name) == 1;
            members._names[node] = isAlone ? record.Name : $"{record.Name}-{IdOf(node)}".TrimStart('-');
        }

        return members;
    }

    /// <summary>A member's name.</summary>
    public string this[NodeId node] => _names.GetValueOrDefault(node) ?? IdOf(node);

    /// <summary>The same text with names in the place of ids.</summary>
    public string Explain(string text)
    {
        // Ids are random, but in tests: a short one could be any number.
        foreach ((NodeId node, string name) in _names.Where(static member => member.Key.Value > uint.MaxValue)) { text = text.Replace(IdOf(node), name, StringComparison.Ordinal); }
        return text;
    }

    /// <summary>An id as people see it everywhere.</summary>
    public static string IdOf(NodeId node) => node.Value.ToString("x", CultureInfo.InvariantCulture);
}
