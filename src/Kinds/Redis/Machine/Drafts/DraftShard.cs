using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>One shard during one run of a <see cref="Draft"/>.</summary>
/// <param name="source">Has its rows.</param>
internal sealed class DraftShard(ShardSource source)
{
    /// <summary>The room that the draft counts for a key, beside its name.</summary>
    public const int KeyOverhead = 100;

    private readonly Dictionary<ulong, PartKey> _byHash = [];
    private Dictionary<ulong, PartKey>? _byRows;
    private ulong _origin;

    /// <summary>Has its rows.</summary>
    public ShardSource Source => source;

    /// <summary>The shard's record. The draft changes its counts and databases.</summary>
    public StateHead Head { get; } = StateHead.Read(source.HeadRecord);

    /// <summary>What the draft has read and changed here.</summary>
    public EffectPart Part { get; } = new(source.Group.Slots.Last);

    /// <summary>True if the draft depends on the shard or changes it.</summary>
    public bool IsUsed => Part.UsesShard || Part.Keys.Count + Part.Watched.Count + Part.Effects.Count > 0;

    /// <summary>Notes a key that was looked up. Returns true at its first lookup.</summary>
    public bool TryAdd(Entry entry, bool isDue)
    {
        if (Part.UsesShard || Find(entry.Database, entry.Hash, entry.Key) is not null) { return false; }
        var key = new PartKey(entry.Database, entry.Key.ToArray(), PartKey.StampOf(entry))
        {
            Number = Part.Keys.Count + 1,
            WasDue = isDue,
            IsStream = entry.Head.Type == KeyType.Stream,
            Elements = entry.Head.Count,
            Next = _byHash.GetValueOrDefault(entry.Hash),
        };
        _byHash[entry.Hash] = key;
        Part.Keys.Add(key);
        if (entry.Head.Rows != 0) { (_byRows ??= []).TryAdd(entry.Head.Rows, key); }
        return true;
    }

    /// <summary>Returns the key that has had a collection in the shard, or null.</summary>
    public PartKey? OwnerOf(ulong rows) => _byRows?.GetValueOrDefault(rows);

    /// <summary>Notes that a key which was looked up gets a staged collection.</summary>
    public void Give(ulong rows, Entry entry)
    {
        if (Find(entry.Database, entry.Hash, entry.Key) is { } key) { (_byRows ??= [])[rows] = key; }
    }

    /// <summary>Notes that the draft changes a key, or a row if the key is null.</summary>
    public void NoteWrite(PartKey? key)
    {
        // Only the keys of a shard that is used as a whole are not listed.
        if (key is null) { Part.Needs |= PartNeeds.WritesShard; }
        else { key.IsWritten = true; }
    }

    /// <summary>Adds the effect that writes or deletes the record in a key's row.</summary>
    /// <param name="row">The row.</param>
    /// <param name="record">Its value, or null.</param>
    /// <param name="before">What the draft has written there before, or null.</param>
    /// <returns>The effect, if a later write may cancel it. The shard must see each creation and deletion.</returns>
    public Effect? AddRecord(byte[] row, byte[]? record, Row? before)
    {
        int database = 0;
        while (Head[database].Number != StoreRows.DatabaseIn(row)) { database++; }
        ReadOnlyMemory<byte> name = row.AsMemory(row.Length - StoreRows.KeyIn(row).Length);
        PartKey? key = Find(database, StoreRows.HashIn(row), name.Span);
        NoteWrite(key);
        bool existed = before is null ? !Part.UsesShard && key is { Stamp: not 0 } : before.Value is not null;
        if (record is not null && !existed) { Part.Needs |= PartNeeds.Space; }
        var effect = new Effect(EffectKind.Record)
        {
            Database = database,
            KeyNumber = key?.Number ?? 0,
            Key = name,
            Value = record,
        };
        Part.Effects.Add(effect);
        return existed && record is not null ? effect : null;
    }

    /// <summary>Adds a keyspace event.</summary>
    public void AddEvent(Entry entry, EventKind kind, byte[] name, bool isPublished)
    {
        PartKey? key = Find(entry.Database, entry.Hash, entry.Key);
        Part.Effects.Add(new(EffectKind.Event)
        {
            Database = entry.Database,
            Number = (ulong)kind | (isPublished ? Effect.PublishedEvent : 0),
            KeyNumber = key?.Number ?? 0,
            Key = key?.Name ?? entry.Key.ToArray(),
            Value = name,
        });
    }

    /// <summary>Makes the next effects those of a client; see <see cref="CommandBatch.Origin"/>.</summary>
    public void SetOrigin(ulong origin)
    {
        if (origin != _origin) { Part.Effects.Add(new(EffectKind.Origin) { Number = _origin = origin }); }
    }

    private PartKey? Find(int database, ulong hash, ReadOnlySpan<byte> name)
    {
        PartKey? key = _byHash.GetValueOrDefault(hash);
        while (key is not null && (key.Database != database || !key.Name.Span.SequenceEqual(name))) { key = key.Next; }
        return key;
    }
}

/// <summary>A draft needs rows that the door has not fetched yet. The run is void.</summary>
internal sealed class RowsMissingException : Exception;

/// <summary>The Lua interpreter of drafts, with its compiled scripts. One draft at a time may use it.</summary>
/// <param name="compiled">The scripts that it shares with other interpreters; null if it shares none.</param>
public sealed class DraftScripts(CompiledScripts? compiled = null)
{
    private ScriptHost? _host;

    internal ScriptHost For(Dataset data) => _host?.Fits(data) == true ? _host : _host = new(data, compiled);
}

/// <summary>What a draft runs with.</summary>
/// <param name="UnixTime">The agreed time, in milliseconds.</param>
/// <param name="Seed">For random choices.</param>
/// <param name="Level">The feature level of the members.</param>
/// <param name="Allowance">The bytes for its keys, changed rows and replies.</param>
/// <param name="MemoryLimit">The setting <c>command-memory-limit</c>.</param>
public readonly record struct DraftOptions(long UnixTime, ulong Seed, int Level, long Allowance, long MemoryLimit)
{
    /// <inheritdoc cref="StructureReader.ConsumerPolls"/>
    public IConsumerPolls? ConsumerPolls { get; init; }

    /// <summary>The keyspace events that the draft publishes itself, in the order of its commands.</summary>
    public EventChoice Events { get; init; } = EventChoice.None;

    /// <summary>The large collections of the transaction; null if the draft copies all values itself.</summary>
    public StagedCopies? Copies { get; init; }
}

/// <summary>A part of a transaction, for its shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Payload">The encoded part.</param>
/// <param name="NeedsReservation">True if it may commit only while its reservation holds.</param>
/// <param name="Effects">The number of its effects.</param>
public readonly record struct DraftPart(
    ShardId Shard, ReadOnlyMemory<byte> Payload, bool NeedsReservation = false, int Effects = 0);
