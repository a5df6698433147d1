using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>
/// Resets a shard. Clients see a FLUSHALL, also if it rolls back to a savepoint. Scripts stay, because they are named
/// by their content and clients remember that they have loaded them.
/// </summary>
internal static class RedisReset
{
    public static byte[][] Definitions() => [[.. AccessBook.Rows], Settings.Row(""), MemoryLimit.Row];

    /// <summary>Writes the note of a savepoint, and returns the number of keys.</summary>
    public static long Describe(Dataset data, ByteWriter note)
    {
        note.U64(JournalPosition(data));
        note.Bytes(data.Head.Encode());
        note.VarInt(data.Clock);
        note.VarInt(data.Limit?.Used ?? -1);
        return Enumerable.Range(0, StateHead.Databases).Sum(database => data.Head[database].Keys);
    }

    public static void Apply(Dataset data, Savepoint savepoint, IStoreWriter store)
    {
        if (!TryRollBack(data, store))
        {
            // The last flush finds all other databases empty, and deletes every row of the slots.
            savepoint.Release(store);
            data.Head.HasOutcomes = false;
            int[] used = [.. Enumerable.Range(0, StateHead.Databases).Where(database => data.Head[database].Keys > 0)];
            foreach (int database in used.DefaultIfEmpty()) { data.Flush(database); }
        }

        if (data.Listener is { IsListening: true } listener) { listener.Flushed(IChangeListener.AllDatabases); }
        if (FunctionBook.Rows(store).Any()) { FunctionBook.Clear(data); }
        if (Baseline.Restore(store, AccessBook.Rows)) { data.Head.UsersVersion++; }

        // A subscriber enables keyspace events only once, when it starts.
        byte[] events = Settings.Row(Settings.KeyspaceEvents);
        bool hasSubscribers = new SubscriberTable(store).NextExpiry is not null;
        byte[]? kept = hasSubscribers && store.TryGet(events, out ReadOnlySpan<byte> value) ? value.ToArray() : null;
        Baseline.Restore(store, Settings.Row(""));
        if (kept is not null) { store.Put(events, kept); }
        if (data.Limit is { } limit)
        {
            var seeded = new ByteReader(Baseline.Find(store, MemoryLimit.Row) ?? [0, 0]);
            (limit.Bytes, limit.Policy) = ((long)seeded.VarUInt(), (EvictionPolicy)seeded.U8());
            limit.Write(store);
        }

        data.Memory.ForgetLimit();
        data.Listener?.Configured();
    }

    private static bool TryRollBack(Dataset data, IStoreWriter store)
    {
        if (Savepoint.NoteOf(store) is not { } note) { return false; }
        var from = new ByteReader(note);
        ulong position = from.U64();
        List<(int, byte[])>? published =
            data.Journal is { } journal ? journal.KeysChangedAfter(store, position, Savepoint.MaxRows) : [];
        if (published is null) { return false; }
        (StateHead head, StateHead then) = (data.Head, StateHead.Read(from.Bytes()));
        (long clock, long used) = (from.VarInt(), from.VarInt());
        if (head.Slots != then.Slots || head.SplitAt > 0 || head.IsConverting || then.IsConverting
            || then.Origin is null || (data.Limit is null) != (used < 0) || Savepoint.Changes(store) is not { } changes)
        {
            return false;
        }

        foreach ((byte[] key, byte[]? old) in changes) { Savepoint.Undo(store, key, old); }
        Savepoint.ForgetChanges(store);
        for (int database = 0; database < StateHead.Databases; database++) { head[database] = then[database]; }
        head.Emptied.Clear();
        head.Emptied.AddRange(then.Emptied);
        head.HasOutcomes = then.HasOutcomes;
        data.Limit?.Add(used - data.Limit.Used);
        data.Cache?.Clear();
        data.Deletions?.DeletedAny(data.Index);
        (data.UsedSlots, data.IsHeadChanged) = (ulong.MaxValue, true);
        data.ReadAgenda();

        // Deadlines count from the origin, so moving it gives all keys their whole TTL again.
        if (data.NextDeadline is not null) { head.Origin = data.UnixTime - clock; }
        data.SetTime(data.ShardClock, data.UnixTime);
        if (data.Journal is not null) { PublishRollback(data, store, published, note); }
        return true;
    }

    // The readers of a change topic have seen these keys change, so they must see them return.
    private static void PublishRollback(Dataset data, IStoreWriter store, List<(int, byte[])> keys, byte[] note)
    {
        foreach ((int database, byte[] key) in keys)
        {
            Entry entry = data.Find(database, key);
            ReadOnlySpan<byte> name =
                !entry.IsThere ? "del"u8 : entry.Head.Type == KeyType.String ? "set"u8 : "restore"u8;
            data.Keep(database, name, entry);
            data.ReleaseKeys();
        }

        var advanced = new ByteWriter();
        advanced.U64(JournalPosition(data));
        advanced.Raw(note.AsSpan(sizeof(ulong)));
        Savepoint.Write(store, Savepoint.MarkOf(store), advanced.Written);
    }

    private static ulong JournalPosition(Dataset data) => data.Journal?.PositionOf(data.Index) ?? 0;
}
