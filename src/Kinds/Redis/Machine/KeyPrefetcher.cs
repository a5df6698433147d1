using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>Asks the disk for the records of the keys that a batch names, before the batch is applied.</summary>
/// <remarks>
/// Even a SET reads its key's record, to count keys and to release the rows of a collection. The prefetcher knows only
/// the keys at fixed positions, in the batch's first database. A key that it misses is read when its command runs.
/// </remarks>
/// <param name="cache">The keys that can be replaced or deleted without a read.</param>
internal sealed class KeyPrefetcher(KeyCache cache)
{
    private const int MaxKeys = 256; // An MSET can have millions, and the loop must not wait for them.

    private readonly ByteWriter _row = new();

    /// <summary>Prefetches the first keys of a batch, and ignores any other command.</summary>
    public void Prefetch(ReadOnlySpan<byte> command, StateHead head, IStoreReader store)
    {
        var reader = new ByteReader(command);
        if (!CommandBatch.TrySkipHeader(ref reader, out int database)) { return; }
        int room = MaxKeys;
        while (reader.Remaining > 0 && room > 0)
        {
            int words = reader.ReadCount(reader.Remaining);
            if (CommandTable.Find(reader.Bytes()) is not { } spec) { return; }
            int last = spec.LastKey < 0 ? words + spec.LastKey : spec.LastKey;
            for (int i = 1, next = spec.FirstKey; i < words && room > 0 && !reader.Failed; i++)
            {
                ReadOnlySpan<byte> word = reader.Bytes();
                if (i != next || i > last) { continue; }
                (next, room) = (next + spec.KeyStep, room - 1);
                Prefetch(word, spec, head, database, store);
            }
        }
    }

    private void Prefetch(ReadOnlySpan<byte> key, CommandSpec spec, StateHead head, int database, IStoreReader store)
    {
        ulong hash = StoreRows.HashOf(key, head.Secret);
        StoreRows.Key(_row, head.StoredSlotOf(key, database, hash), head[database].Number, hash, key);
        bool needsValue = spec.Name is not ("set" or "mset" or "setex" or "psetex" or "del" or "unlink");
        if (needsValue || !cache.TryGet(_row.Written, out _, out _)) { store.PrefetchFor(_row.Written, _row.Written); }
        _row.Clear(maxRetainedBytes: 1024);
    }
}
