using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// The <see cref="Savepoint"/> of etcd keys. The history says which keys have changed, so the savepoint has a copy of
/// all seeded values, and its note is the last revision that had them.
/// </summary>
internal static class KvSavepoint
{
    public static void Set(IStoreWriter store, LogIndex entry, long revision)
    {
        List<(byte[] Key, byte[] Value)> all = [];
        using (var scan = new VersionScan(store, [0], [0], long.MaxValue))
        {
            while (scan.MoveNext())
            {
                if (all.Count == Savepoint.MaxRows) { return; }
                byte[] key = UserKey(VersionKeys.Escaped(VersionKeys.Prefix(scan.StoreKey)));
                all.Add((key, [.. scan.Read(withValue: true).Value]));
            }
        }

        foreach ((byte[] key, byte[] value) in all) { store.Put(Savepoint.OldRow(key), value); }
        Advance(store, new(entry.Value, (ulong)all.Count), revision);
    }

    /// <summary>Records that the keys have their seeded values at a revision.</summary>
    public static void Advance(IStoreWriter store, SavepointMark mark, long revision)
    {
        var note = new ByteWriter();
        note.VarInt(revision);
        Savepoint.Write(store, mark, note.Written);
    }

    /// <summary>Returns the changed keys with their seeded values, or null if a rollback is impossible.</summary>
    public static List<(byte[] Key, byte[]? Old)>? Changes(IStoreReader store, long compacted)
    {
        if (Savepoint.NoteOf(store) is not { } note) { return null; }
        long since = new ByteReader(note).VarInt();
        if (since < compacted) { return null; }
        var keys = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b)));
        byte[] from = new byte[ChangeKeys.Length];
        ChangeKeys.Write(since + 1, sub: 0, from);
        using (ICursor rows = store.OpenCursor(from, ChangeKeys.AfterAll))
        {
            int count = 0;
            for (bool has = rows.SeekFirst(); has; has = rows.Next())
            {
                if (++count > Savepoint.MaxRows) { return null; }
                keys.Add(UserKey(rows.Value));
            }
        }

        return
        [
            .. keys.Select(key =>
                (key, store.TryGet(Savepoint.OldRow(key), out ReadOnlySpan<byte> old) ? old.ToArray() : null)),
        ];
    }

    private static byte[] UserKey(ReadOnlySpan<byte> escaped)
    {
        byte[] key = new byte[escaped.Length];
        return key[..VersionKeys.WriteUserKeyOf(escaped, key)];
    }
}
