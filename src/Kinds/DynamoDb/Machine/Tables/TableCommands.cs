using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Tables;

/// <summary>Creates a table.</summary>
/// <param name="Table">Its definition, in which all ids are 0.</param>
/// <param name="IsCopied">True if other shards hold the items. <see cref="ActivateTable"/> must follow.</param>
public sealed record CreateTable(TableDefinition Table, bool IsCopied = false) : TableCommand
{
    internal override CommandCode Code => CommandCode.CreateTable;

    internal override void WriteFields(ByteWriter to)
    {
        Table.Write(to);
        to.Bool(IsCopied);
    }

    internal override TableReply Apply(TableState state)
    {
        if (Table.HasCompositeKeys && state.Level < FeatureLevel.CompositeKeys) { return new(ReplyStatus.Malformed); }
        if (Table.Owners.Any() || Table.Retirement is not null) { return new(ReplyStatus.Malformed); }
        if (TableQueries.Find(state.Store, Table.Name) is { } existing)
        {
            return new(ReplyStatus.TableExists) { Table = existing };
        }

        if (state.Catalogue.Count >= TableDefinition.MaxTables) { return new(ReplyStatus.TooMany); }
        bool isCopied = IsCopied || state.Catalogue.HasCopies;
        TableStatus status = isCopied ? TableStatus.Creating : TableStatus.Active;
        return state.Catalogue.Publish(
            Table with { Id = state.Catalogue.NextRevision(), Created = state.Wall, Status = status }, isCopied);
    }
}

/// <summary>Changes a table's indexes, stream, TTL, tags or settings. It is Stale if the version has changed.</summary>
/// <param name="Table">The current definition with the changes. New parts have the id 0.</param>
/// <param name="IsCopied">True if other shards hold the items. <see cref="ActivateTable"/> must follow.</param>
public sealed record UpdateTable(TableDefinition Table, bool IsCopied = false) : TableCommand
{
    internal override CommandCode Code => CommandCode.UpdateTable;

    internal override void WriteFields(ByteWriter to)
    {
        Table.Write(to);
        to.Bool(IsCopied);
    }

    internal override TableReply Apply(TableState state)
    {
        if (Table.HasCompositeKeys && state.Level < FeatureLevel.CompositeKeys) { return new(ReplyStatus.Malformed); }
        if (state.Catalogue.Find(Table.Id) is not { Retirement: null } old) { return new(ReplyStatus.NoSuchTable); }
        if (old.Version != Table.Version) { return new(ReplyStatus.Stale) { Table = old }; }
        if (!KeepsMeaningOfIds(old)) { return new(ReplyStatus.Malformed); }
        if (Table.Stream is not { IsEnabled: true, Id: not 0 }) { state.Catalogue.RetireStream(old); }
        bool isCopied = IsCopied || state.Catalogue.HasCopies;
        TableDefinition changed = old with
        {
            Status = isCopied && old.Status == TableStatus.Active ? TableStatus.Updating : old.Status,
            Indexes =
            [
                .. Table.Indexes.Select(index =>
                    (old.FindIndex(index.Id) ?? index) with { Throughput = index.Throughput }),
            ],
            Stream = Table.Stream,
            Expiry = Table.Expiry,
            Throughput = Table.Throughput,
            IsProtected = Table.IsProtected,
            Tags = Table.Tags,
            Settings = Table.Settings,
        };
        TableReply reply = state.Catalogue.Publish(changed, isCopied);

        // A filled index waits for the last backfill of its table, whose index this command may have deleted.
        TableDefinition table = reply.Table!;
        bool activates = !isCopied && table.Indexes.Any(static index => index.IsBackfilling)
            && !TableQueries.IsBackfilling(state.Store, table);
        return activates ? new ActivateTable(table.Id, table.Version, IsFilled: true).Apply(state) : reply;
    }

    // A deleted id must not return, because some replicas still have its rows and others do not.
    private bool KeepsMeaningOfIds(TableDefinition old) =>
        Table.Indexes.All(index => index.Id == 0 || old.FindIndex(index.Id) is not null)
        && (Table.Stream is not { Id: not 0 } || Table.Stream.Id == old.Stream?.Id)
        && (Table.Expiry is not { Id: not 0 } || Table.Expiry == old.Expiry);
}

/// <summary>Deletes a table with its items, or a retired stream with its records.</summary>
/// <param name="TableId">The table or the stream.</param>
public sealed record DeleteTable(long TableId) : TableCommand
{
    internal override CommandCode Code => CommandCode.DeleteTable;

    internal override void WriteFields(ByteWriter to) => to.Natural(TableId);

    internal override TableReply Apply(TableState state)
    {
        if (state.Catalogue.Find(TableId) is not { } table) { return new(ReplyStatus.NoSuchTable); }
        if (table.IsProtected)
        {
            return TableReply.Invalid("Resource cannot be deleted as it is currently protected against deletion. "
                + "Disable deletion protection first.");
        }

        state.Catalogue.RetireStream(table);
        state.Catalogue.Delete(table);
        return new(ReplyStatus.Ok) { Table = table };
    }
}

/// <summary>Records that all shards have a version of a table. It is Stale if there is a newer one.</summary>
/// <param name="TableId">The table.</param>
/// <param name="Version">The version.</param>
/// <param name="IsFilled">True if all shards have also filled its indexes.</param>
public sealed record ActivateTable(long TableId, long Version, bool IsFilled) : TableCommand
{
    internal override CommandCode Code => CommandCode.ActivateTable;

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(TableId);
        to.Natural(Version);
        to.Bool(IsFilled);
    }

    internal override TableReply Apply(TableState state)
    {
        if (state.Catalogue.Find(TableId) is not { } table) { return new(ReplyStatus.NoSuchTable); }
        if (table.Version != Version) { return new(ReplyStatus.Stale) { Table = table }; }
        TableDefinition active = table with { Status = TableStatus.Active };
        if (IsFilled && table.Indexes.Any(static index => index.IsBackfilling))
        {
            active = active with { Indexes = [.. table.Indexes.Select(index => index with { IsBackfilling = false })] };
        }

        if (active == table) { return new(ReplyStatus.Ok) { Table = table }; }
        return state.Catalogue.Publish(active, isCopied: true);
    }
}
