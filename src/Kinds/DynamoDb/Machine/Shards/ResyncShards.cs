using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Shards;

/// <summary>
/// Rebuilds the global indexes after a restore or a recovery has left the shards at different moments. It goes to the
/// first shard, once that has adopted the newest copy of the catalogue.
/// </summary>
/// <param name="GivenUp">The number of members that recoveries have given up.</param>
public sealed record ResyncShards(int GivenUp) : TableCommand
{
    private const long Restored = -1;

    internal override CommandCode Code => CommandCode.ResyncShards;

    private static byte[] Row => TableRows.InShard(RowKind.Resync);

    /// <summary>True if a restore or a recovery has happened since this command was last applied.</summary>
    public bool IsDue(IStoreReader firstShard) => GivenUp > StoredIn(firstShard);

    internal static void NoteRestore(IStoreWriter store) => store.Put(Row, Fields.Encode(to => to.VarInt(Restored)));

    /// <summary>Precedes the first split. A single shard was restored as of one moment, with its indexes.</summary>
    internal static void ForgetRestore(IStoreWriter store)
    {
        if (StoredIn(store) == Restored) { store.Delete(Row); }
    }

    internal override void WriteFields(ByteWriter to) => to.Natural(GivenUp);

    internal override TableReply Apply(TableState state)
    {
        if (!IsDue(state.Store)) { return TableReply.Ok; }
        state.Store.Put(Row, Fields.Encode(to => to.VarInt(GivenUp)));
        List<TableDefinition> tables = TableQueries.All(state.Store);
        state.Head = state.Head with { Revision = ShardProgress.InstalledIn(state.Head, tables) };

        // A site has all rows of its indexes, so they always agree with its items.
        if (!state.Head.IsSharded) { return TableReply.Ok; }
        foreach (TableDefinition table in tables.Where(static table => table.Indexes.Any(index => index.IsGlobal)))
        {
            state.Catalogue.Publish(
                table with { Indexes = [.. table.Indexes.Select(one => one.IsGlobal ? one with { Id = 0 } : one)] },
                isCopied: true);
        }

        return TableReply.Ok;
    }

    private static long StoredIn(IStoreReader store) =>
        store.TryGet(Row, out ReadOnlySpan<byte> value) ? new ByteReader(value).VarInt() : 0;
}
