using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Shards;

/// <summary>Brings a shard's copy of the catalogue forward. A late or repeated command changes nothing.</summary>
/// <param name="After">The shard must have all definitions up to this version, and otherwise replies Stale.</param>
/// <param name="Tables">The definitions with the next versions, in the order of their versions.</param>
/// <param name="Revision">The sender's revision if no further definitions follow, and otherwise 0.</param>
/// <param name="All">With a revision, the id and version of every table. The shard deletes the others.</param>
public sealed record CopyCatalogue(
    long After, ImmutableArray<TableDefinition> Tables, long Revision, ImmutableArray<(long Id, long Version)> All)
    : TableCommand
{
    private const int MaxBytes = 512 * 1024;

    // An unfinished copy has the new tables, and still has the deleted ones.
    internal const int MaxTables = 4 * TableDefinition.MaxTables;

    internal override CommandCode Code => CommandCode.CopyCatalogue;

    /// <summary>Returns the next command for a shard.</summary>
    /// <param name="view">The sender's state.</param>
    /// <param name="after">The shard's <see cref="ShardProgress.Installed"/>.</param>
    public static CopyCatalogue Collect(IStoreReader view, long after)
    {
        List<TableDefinition> all = TableQueries.All(view);
        var tables = new List<TableDefinition>();
        var encoded = new ByteWriter();
        foreach (TableDefinition table in all.Where(one => one.Version > after).OrderBy(static one => one.Version))
        {
            if (encoded.Length >= MaxBytes) { return new(after, [.. tables], Revision: 0, []); }
            table.Write(encoded);
            tables.Add(table);
        }

        return new(after, [.. tables], TableHead.Read(view).Revision, [.. all.Select(one => (one.Id, one.Version))]);
    }

    internal static CopyCatalogue Read(ref ByteReader from)
    {
        var copy = new CopyCatalogue(
            from.Natural(), from.List(MaxTables, TableDefinition.Read),
            from.Natural(), from.List(MaxTables, static (ref one) => (one.Natural(), one.Natural())));
        from.Require(copy.Tables.All(static table => table.Id > TableDefinition.BuiltInId));
        return copy;
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(After);
        to.List(Tables, static (table, writer) => table.Write(writer));
        to.Natural(Revision);
        to.List(All, static (table, writer) =>
        {
            writer.Natural(table.Id);
            writer.Natural(table.Version);
        });
    }

    internal override TableReply Apply(TableState state)
    {
        long installed = ShardProgress.InstalledIn(state.Head, TableQueries.All(state.Store));
        if (After > installed) { return new(ReplyStatus.Stale); }
        foreach (TableDefinition table in Tables) { state.Catalogue.Install(table); }

        // An unfinished copy of a newer revision may have passed over versions that this revision must have.
        if (!All.All(one => state.Catalogue.Find(one.Id)?.Version >= one.Version)) { return new(ReplyStatus.Stale); }
        state.Catalogue.Complete(Revision, All.Select(static table => table.Id));
        return TableReply.Ok;
    }
}

/// <summary>Returns <see cref="CopyCatalogue.Collect"/> of a shard as its payload.</summary>
/// <param name="After">The receiver's <see cref="ShardProgress.Installed"/>.</param>
public sealed record ReadCatalogue(long After) : TableRead
{
    internal override ReadCode Code => ReadCode.ReadCatalogue;

    /// <inheritdoc/>
    public override ReadResult Run(IStoreReader view, bool respectsLocks = true) =>
        new(ReplyStatus.Ok) { Payload = CopyCatalogue.Collect(view, After).ToBytes() };

    internal override void WriteFields(ByteWriter to) => to.Natural(After);
}
