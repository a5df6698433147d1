using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>
/// The state of a shard's data just after the seed was applied. It is kept as the old values of the rows that have
/// changed since, so that a reset costs as much as the changes did.
/// </summary>
/// <remarks>
/// <code>
/// 0A 03 'p'       SavepointMark | the kind's note
/// 0A 03 'u' row   00 if the row was absent, or 01 | its value
/// </code>
/// A row has an old value exactly while it differs from it. So replicas agree, however they batch their writes.
/// </remarks>
/// <param name="covers">True for the rows of the kind's data.</param>
internal sealed class Savepoint(Func<ReadOnlySpan<byte>, bool> covers)
{
    /// <summary>Above this number of changed rows, a reset empties the shard instead.</summary>
    public const int MaxRows = 100_000;

    private bool _isSet;
    private Writer? _writer;

    private static byte[] HeadRow => Baseline.Row('p');

    /// <summary>Returns the key under which the old value of a row is stored.</summary>
    public static byte[] OldRow(ReadOnlySpan<byte> key) => Baseline.Row('u', key);

    /// <summary>Returns the savepoint's mark, or the default value if there is none.</summary>
    public static SavepointMark MarkOf(IStoreReader store) =>
        store.TryGet(HeadRow, out ReadOnlySpan<byte> value) ? SavepointMark.Read(value) : default;

    /// <summary>Returns the kind's note, or null if there is no savepoint.</summary>
    public static byte[]? NoteOf(IStoreReader store) =>
        store.TryGet(HeadRow, out ReadOnlySpan<byte> value) ? value[SavepointMark.Bytes..].ToArray() : null;

    /// <summary>Stores the mark and the note.</summary>
    public static void Write(IStoreWriter store, SavepointMark mark, ReadOnlySpan<byte> note)
    {
        var value = new ByteWriter();
        mark.Write(value);
        store.Put(HeadRow, value.Written, note);
    }

    /// <summary>Deletes the savepoint's rows.</summary>
    public static void Delete(IStoreWriter store)
    {
        Baseline.Clear(store, HeadRow);
        ForgetChanges(store);
    }

    /// <summary>Ends a rollback.</summary>
    public static void ForgetChanges(IStoreWriter store) => Baseline.Clear(store, OldRow([]));

    /// <summary>Returns the changed rows with their old values, or null if they are too many.</summary>
    public static List<(byte[] Key, byte[]? Old)>? Changes(IStoreReader store)
    {
        List<(byte[], byte[]?)> changes = [];
        byte[] prefix = OldRow([]);
        using ICursor rows = store.OpenCursor(prefix, Baseline.Row('v'));
        for (bool has = rows.SeekFirst(); has; has = rows.Next())
        {
            if (changes.Count == MaxRows) { return null; }
            changes.Add(([.. rows.Key[prefix.Length..]], rows.Value is [1, .. var old] ? old.ToArray() : null));
        }

        return changes;
    }

    /// <summary>Gives a row its old value.</summary>
    public static void Undo(IStoreWriter store, byte[] key, byte[]? old)
    {
        if (old is null) { store.Delete(key); }
        else { store.Put(key, old); }
    }

    /// <summary>Reads whether the shard has a savepoint.</summary>
    public void Open(IStoreReader store) => _isSet = store.TryGet(HeadRow, out _);

    /// <summary>Deletes the savepoint, and keeps no further old values.</summary>
    public void Release(IStoreWriter store)
    {
        Delete(store);
        _isSet = false;
    }

    /// <summary>Returns the store through which the kind must write its data.</summary>
    public IStoreWriter Over(IStoreWriter store) =>
        ReferenceEquals(_writer?.Inner, store) ? _writer!
        : !_isSet || store is Writer ? store
        : _writer = new(this, store);

    private bool Keeps(ReadOnlySpan<byte> key) => _isSet && covers(key);

    private sealed class Writer(Savepoint owner, IStoreWriter inner) : IStoreWriter
    {
        public IStoreWriter Inner => inner;

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            if (owner.Keeps(key)) { Change([.. key], [1, .. value]); }
            else { inner.Put(key, value); }
        }

        public void Delete(ReadOnlySpan<byte> key)
        {
            if (owner.Keeps(key)) { Change([.. key], [0]); }
            else { inner.Delete(key); }
        }

        public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
        {
            (byte[] from, byte[] to) = (lower.ToArray(), upper.ToArray());
            List<byte[]> keys = owner.Keeps(from) ? KeysIn(from, to) : [];
            if (keys.Count > MaxRows) { owner.Release(inner); }
            foreach (byte[] key in keys.Where(key => owner.Keeps(key))) { Note(key, [0]); }
            inner.DeleteRange(from, to);
        }

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => inner.TryGet(key, out value);

        public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head) => inner.TryGetHead(key, out head);

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
            out ReadOnlySpan<byte> value) => inner.TryGetFirst(prefix, from, out key, out value);

        public bool TryGetFirstHead(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ValueHead head) =>
            inner.TryGetFirstHead(prefix, from, out key, out head);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => inner.OpenCursor(lower, upper);

        private void Change(byte[] key, byte[] state)
        {
            Note(key, state);
            if (state[0] == 0) { inner.Delete(key); }
            else { inner.Put(key, state.AsSpan(1)); }
        }

        private void Note(byte[] key, ReadOnlySpan<byte> state)
        {
            byte[] row = OldRow(key);
            if (inner.TryGet(row, out ReadOnlySpan<byte> noted))
            {
                if (noted.SequenceEqual(state)) { inner.Delete(row); }
                return;
            }

            byte[] old = inner.TryGet(key, out ReadOnlySpan<byte> value) ? [1, .. value] : [0];
            if (!state.SequenceEqual(old)) { inner.Put(row, old); }
        }

        private List<byte[]> KeysIn(byte[] lower, byte[] upper)
        {
            List<byte[]> keys = [];
            using ICursor rows = inner.OpenCursor(lower, upper);
            for (bool has = rows.SeekFirst(); has && keys.Count <= MaxRows; has = rows.Next())
            {
                keys.Add([.. rows.Key]);
            }

            return keys;
        }
    }
}
