using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Shards;

/// <summary>How far a shard has come with the work that other shards wait for.</summary>
/// <param name="Head">Its slots, and the revision of its copy of the catalogue.</param>
/// <param name="Installed">The version after which the next copy begins. An unfinished copy raises only this.</param>
/// <param name="Outbox">Its outbox.</param>
/// <param name="Filling">The ids of the indexes that do not cover all its items yet.</param>
public sealed record ShardProgress(TableHead Head, long Installed, OutboxHead Outbox, ImmutableArray<long> Filling)
{
    /// <summary>Reads the progress of a shard.</summary>
    public static ShardProgress Of(IStoreReader view)
    {
        TableHead head = TableHead.Read(view);
        return new(
            head, InstalledIn(head, TableQueries.All(view)), OutboxHead.Read(view),
            [.. TableRows.All(view, RowKind.Backfill).Select(static row => TableRows.OwnerOf(row.Key))]);
    }

    /// <summary>Decodes the result of a <see cref="ReadProgress"/>. Returns null if it has failed.</summary>
    public static ShardProgress? In(ReadResult? result) =>
        result is not null && Fields.TryWhole(result.Payload.Span, Read, out ShardProgress progress) ? progress : null;

    /// <summary>True if the shard has this version of a table, and the table's indexes cover its items.</summary>
    public bool HasFilled(TableDefinition table) => Head.Revision >= table.Version
        && Outbox.Delivered >= Outbox.FillEnd && !table.Indexes.Any(index => Filling.Contains(index.Id));

    internal static long InstalledIn(TableHead head, List<TableDefinition> tables) =>
        tables.Select(static table => table.Version).Append(head.Revision).Max();

    internal void Write(ByteWriter to)
    {
        Head.Write(to);
        to.Natural(Installed);
        Outbox.Write(to);
        to.List(Filling, static (id, writer) => writer.Natural(id));
    }

    private static ShardProgress Read(ref ByteReader from) => new(
        TableHead.ReadFields(ref from), from.Natural(), OutboxHead.ReadFields(ref from),
        from.List(CopyCatalogue.MaxTables * TableDefinition.MaxIndexes, static (ref one) => one.Natural()));
}

/// <summary>Returns a shard's <see cref="ShardProgress"/> as its payload.</summary>
public sealed record ReadProgress : TableRead
{
    internal override ReadCode Code => ReadCode.ReadProgress;

    /// <inheritdoc/>
    public override ReadResult Run(IStoreReader view, bool respectsLocks = true) =>
        new(ReplyStatus.Ok) { Payload = Fields.Encode(ShardProgress.Of(view).Write) };

    internal override void WriteFields(ByteWriter to)
    {
    }
}
