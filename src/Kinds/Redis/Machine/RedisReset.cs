using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>
/// Resets a shard. Clients see a FLUSHALL. Scripts stay, because they are named by their content and clients remember
/// that they have loaded them.
/// </summary>
internal static class RedisReset
{
    public static byte[][] Definitions() => [[.. AccessBook.Rows], Settings.Row(""), MemoryLimit.Row];

    public static void Apply(Dataset data, IStoreWriter store)
    {
        // The last flush finds all other databases empty, and deletes every row of the slots.
        data.Head.HasOutcomes = false;
        int[] used = [.. Enumerable.Range(0, StateHead.Databases).Where(database => data.Head[database].Keys > 0)];
        foreach (int database in used.DefaultIfEmpty()) { data.Flush(database); }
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
}
