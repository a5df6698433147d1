using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Ties keyspaces to labels, and ensures that a tied keyspace has a replication factor. It does not count the members
/// with the label, because they can lose it at any time.
/// </summary>
internal sealed class TieBook(PlacementBook placements)
{
    /// <summary>Why a command is refused because of a label; None if it is not.</summary>
    public KvRefusal Against(KvCommand command, KeyspaceList keyspaces, int level) => command switch
    {
        KvCommand.KeyspaceLabel or KvCommand.KeyspaceCreate { Label.Length: > 0 } when level < FeatureLevel.Labels =>
            KvRefusal.Malformed,
        KvCommand.KeyspaceCreate { Label.Length: > 0 } create =>
            Against(create.Label, hasFactor: create is not { Copies: 0, Sites: [] }),
        KvCommand.KeyspaceLabel tie => Find(keyspaces, tie.Name) is { } keyspace
            ? Against(tie, keyspace)
            : KvRefusal.KeyspaceNotFound,
        KvCommand.KeyspaceCopies { Copies: 0 } all when Find(keyspaces, all.Name) is { } keyspace
            && placements.Table?.LabelOf(keyspace) is { Length: > 0 } => KvRefusal.LabelNeedsReplicas,
        _ => KvRefusal.None,
    };

    /// <summary>Applies a command that was not refused, and replies.</summary>
    public void Change(
        KvCommand.KeyspaceLabel tie, KeyspaceList keyspaces, LogIndex at, IStoreWriter store, ByteWriter reply)
    {
        Keyspace keyspace = Find(keyspaces, tie.Name)!;
        foreach (ShardId shard in tie.Copies > 0 ? keyspace.PlacedShards : [])
        {
            placements.Change(new PlacementChange.ReplicationFactor(shard, tie.Copies), keyspaces, at, store);
        }

        placements.Tie(keyspace, tie.Label, store);
        new KvReply.Keyspace(0, keyspace.Shard.Value, keyspace.QuotaBytes).Encode(reply);
    }

    private static Keyspace? Find(KeyspaceList keyspaces, string name) =>
        name == KeyspaceRules.DefaultName ? Catalog.DefaultKeyspace : keyspaces.Find(name);

    private static KvRefusal Against(string label, bool hasFactor) =>
        !MemberLabels.IsValidLabel(label)
            ? KvRefusal.Malformed
            : hasFactor ? KvRefusal.None : KvRefusal.LabelNeedsReplicas;

    // A site without a region has exactly one replica.
    private KvRefusal Against(KvCommand.KeyspaceLabel tie, Keyspace keyspace) =>
        placements.Table?.Find(keyspace.PlacedShards.First()) is not { } placed ? KvRefusal.KeptElsewhere
        : tie.Copies > 1 && keyspace.RoleOf(placed.Shard) is { IsRedundant: true, Region: null or "" }
            ? KvRefusal.KeyspacePlaces
        : tie.Label.Length == 0 ? KvRefusal.None
        : Against(tie.Label, hasFactor: tie.Copies > 0 || placed.ReplicationFactor > 0);
}
