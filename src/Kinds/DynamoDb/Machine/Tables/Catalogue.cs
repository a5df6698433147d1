using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Tables;

/// <summary>Changes the catalogue, or a shard's copy of it. One counter supplies all ids and versions.</summary>
internal sealed class Catalogue(TableState state)
{
    private const int MaxCached = 256;

    private readonly Dictionary<long, TableDefinition> _cache = [];
    private int? _count;
    private Dictionary<long, TableDefinition>? _retired;

    /// <summary>The number of tables that have a name.</summary>
    public int Count => _count ??= TableQueries.Names(state.Store).Count();

    /// <summary>True if other shards copy it, which the map of a command's member may not show yet.</summary>
    public bool HasCopies => state.Head.IsSharded && state.Level >= FeatureLevel.KeyspaceGrowth;

    private Dictionary<long, TableDefinition>.ValueCollection Retired =>
        (_retired ??= TableQueries.Retired(state.Store).ToDictionary(static stream => stream.Id)).Values;

    public void Open()
    {
        _cache.Clear();
        (_count, _retired) = (null, null);
    }

    public TableDefinition? Find(long id)
    {
        if (_cache.TryGetValue(id, out TableDefinition? table)) { return table; }
        if (_cache.Count >= MaxCached) { _cache.Clear(); }
        return TableQueries.Find(state.Store, id) is { } stored ? _cache[id] = stored : null;
    }

    public TableDefinition? FindCached(long id) => _cache.GetValueOrDefault(id);

    public long NextRevision()
    {
        state.Head = state.Head with { Revision = state.Head.Revision + 1 };
        return state.Head.Revision;
    }

    /// <summary>Stores the next version of a table in the catalogue itself, and gives ids to its new parts.</summary>
    /// <param name="table">The definition.</param>
    /// <param name="isCopied">True if the items are in other shards.</param>
    public TableReply Publish(TableDefinition table, bool isCopied)
    {
        TableDefinition? old = Find(table.Id);
        table = table with
        {
            Indexes =
            [
                .. table.Indexes.Select(index =>
                    index.Id == 0 ? index with { Id = NextRevision(), IsBackfilling = old is not null } : index),
            ],
            Stream = table.Stream is { Id: 0 } stream
                ? stream with
                {
                    Id = NextRevision(),
                    Created = NextLabel(table.Name, old),
                    IsDated = state.Level >= FeatureLevel.DatedStreams,
                }
                : table.Stream,
            Expiry = table.Expiry is { Id: 0 } ? table.Expiry with { Id = NextRevision() } : table.Expiry,
            Version = NextRevision(),
        };
        Save(old, table);
        bool hasItems = !isCopied || state.Head.IsSharded;
        if (old is not null && hasItems) { state.Backfill.Start(old, table, activates: !isCopied); }
        return new(ReplyStatus.Ok) { Table = table };
    }

    /// <summary>Keeps a table's stream readable. It must precede the change that ends the stream.</summary>
    public void RetireStream(TableDefinition table)
    {
        if (state.Level < FeatureLevel.TableSettings) { return; }
        if (table.Stream is not { } stream || Find(stream.Id) is not null) { return; }
        if (Retired.Count >= Retirement.MaxStreams) { Delete(Retired.MinBy(static retired => retired.Version)!); }

        // Copies arrive in the order of their versions, so the records have an owner in every shard at all times.
        SaveRetired(new(table.Name, table.Key)
        {
            Id = stream.Id,
            Version = NextRevision(),
            Seed = table.Seed,
            Stream = stream with { IsEnabled = false },
            Retirement = new(table.Id, state.Wall),
        });
    }

    /// <summary>Deletes a table or a retired stream from the catalogue itself.</summary>
    public void Delete(TableDefinition table)
    {
        Remove(table);
        NextRevision();
        if (table.Retirement is { } end && Find(end.TableId) is { } owner && owner.Stream?.Id == table.Id)
        {
            Publish(owner with { Stream = null }, isCopied: true);
        }
    }

    /// <summary>Copies a definition from the catalogue. A late or repeated copy changes nothing.</summary>
    public void Install(TableDefinition table)
    {
        TableDefinition? old = Find(table.Id);
        if (table.Version <= Math.Max(state.Head.Revision, old?.Version ?? 0)) { return; }
        if (table.Retirement is null) { Save(old, table); }
        else { SaveRetired(table); }
        if (old is not null) { state.Backfill.Start(old, table, activates: false); }
    }

    /// <summary>Ends a copy. Every table that existed at the revision must have been installed.</summary>
    /// <param name="revision">The catalogue's revision.</param>
    /// <param name="tables">The ids of all its tables at that revision.</param>
    public void Complete(long revision, IEnumerable<long> tables)
    {
        if (revision <= state.Head.Revision) { return; }
        HashSet<long> live = [.. tables];
        foreach (TableDefinition table in TableQueries.All(state.Store))
        {
            // A retired stream is newer than its id.
            long added = table.Retirement is null ? table.Id : table.Version;
            if (added <= revision && !live.Contains(table.Id)) { Remove(table); }
        }

        state.Head = state.Head with { Revision = revision };
    }

    public void Remove(TableDefinition table)
    {
        // In a copy, a newer table may have taken the name already.
        if (IdOf(table.Name) == table.Id)
        {
            state.Store.Delete(TableQueries.NameRow(table.Name));
            _count--;
        }

        state.Store.Delete(TableQueries.Row(table.Id));
        _cache.Remove(table.Id);
        _retired?.Remove(table.Id);
        Abandon(table.Owners);
    }

    // The streams of tables with one name must differ in their labels.
    private long NextLabel(string name, TableDefinition? old)
    {
        long last = Retired.Where(retired => retired.Name == name).Append(old)
            .Max(static table => table?.Stream?.Created ?? 0);
        return Math.Min(Math.Max(state.Wall, last + 1), TableState.MaxWall);
    }

    private long IdOf(string name) => TableQueries.Find(state.Store, name)?.Id ?? 0;

    private void Save(TableDefinition? old, TableDefinition table)
    {
        long named = IdOf(table.Name);
        if (named < table.Id)
        {
            if (named == 0) { _count++; }
            state.Store.Put(TableQueries.NameRow(table.Name), Fields.Encode(to => to.Natural(table.Id)));
        }

        state.Store.Put(TableQueries.Row(table.Id), Fields.Encode(table.Write));
        _cache.Remove(table.Id);
        if (old is not null) { Abandon(old.Owners.Except(table.Owners)); }
    }

    // It takes no name, and never changes.
    private void SaveRetired(TableDefinition stream)
    {
        state.Store.Put(TableQueries.Row(stream.Id), Fields.Encode(stream.Write));
        _retired?[stream.Id] = stream;
    }

    // Their rows lie in every slot, so they are left to compactions.
    private void Abandon(IEnumerable<long> owners)
    {
        foreach (long owner in owners)
        {
            state.Backfill.Stop(owner);
            state.Head = state.Head with { Removals = state.Head.Removals + 1 };
        }
    }
}
