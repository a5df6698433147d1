using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>Remembers the rows that a transaction or script overwrites, so that it can be undone.</summary>
/// <param name="store">Gets the writes. Commands must read through this log, which hides deferred deletions.</param>
/// <param name="head">The group's record as of the beginning.</param>
/// <param name="memory">Counts what the log holds. Null: the limits of older entries apply.</param>
internal sealed class UndoLog(IStoreWriter store, StateHead head, CommandMemory? memory) : IStoreWriter
{
    private const long MostScriptBytes = 64 * 1024 * 1024; // Every write of one script counts.
    private const long MostHeldBytes = 128 * 1024 * 1024; // Only the first change of each row counts.
    private const int RowOverhead = 48;
    private const int ObjectOverhead = 56; // What a row really costs beyond that.
    private const int EventOverhead = 160; // Of an event that waits for the commit.
    private const int MaxSearchedChanges = 8;

    private readonly List<(byte[] Key, byte[]? Old)> _changes = [];
    private readonly ulong _firstNew = head.NextRows;
    private readonly List<(byte[] Lower, byte[] Upper)> _later = [];
    private readonly DeferredDeletes _deferred = new(store);
    private HashSet<byte[]>? _changed; // The keys of the changes, once there are many.
    private SortedSet<ulong>? _created; // The numbers of new collections, whose rows need no copies.
    private long? _scriptBytes; // Null while no script runs.
    private long _heldBytes;

    /// <summary>False in a draft, which is discarded as a whole and need not read what it overwrites.</summary>
    public bool KeepsRows { get; init; } = true;

    /// <inheritdoc cref="RedisBudgets.UndoCopiedBytes"/>
    public int MaxCopiedBytes { get; init; } = RedisBudgets.Default.UndoCopiedBytes;

    // A script has a limit of its own on what it deletes.
    private bool DefersDeletes => _scriptBytes is null && _heldBytes > MaxCopiedBytes;

    /// <summary>Begins to count the changes of a script.</summary>
    public void BeginScript() => _scriptBytes = memory is null ? 0 : null;

    /// <summary>Stops counting the changes of a script.</summary>
    public void EndScript() => _scriptBytes = null;

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (NeedsNoCopy(key))
        {
            store.Put(key, value);
            return;
        }

        Note(key.ToArray());
        _scriptBytes += value.Length; // The memory for it is given back only when the script is done.
        _deferred.Reveal(key);
        store.Put(key, value);
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        byte[] copy = key.ToArray();
        if (NeedsNoCopy(copy))
        {
            store.Delete(copy);
            return;
        }

        if (DefersDeletes)
        {
            Defer(copy, DeferredDeletes.After(copy));
            return;
        }

        Note(copy);
        store.Delete(copy);
    }

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (NeedsNoCopy(lower) && NeedsNoCopy(upper))
        {
            store.DeleteRange(lower, upper);
            return;
        }

        using (ICursor cursor = store.OpenCursor(lower, upper))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                if (DefersDeletes)
                {
                    Defer(lower.ToArray(), upper.ToArray());
                    return;
                }

                Remember(cursor.Key.ToArray(), exists: true, cursor.Value);
            }
        }

        store.DeleteRange(lower, upper);
    }

    /// <summary>Counts a published message, which waits for the commit.</summary>
    public void NoteHeld(long bytes)
    {
        NoteEvent(bytes);
        NoteScriptBytes(bytes);
    }

    /// <summary>Counts an event, which waits for the commit.</summary>
    public void NoteEvent(long bytes) => memory?.Hold(bytes + EventOverhead);

    /// <summary>Removes rows that nobody can reach any more, however many, once the script has done its work.</summary>
    public void DeleteLater(byte[] lower, byte[] upper)
    {
        memory?.Hold(lower.Length + upper.Length + RowOverhead + ObjectOverhead);
        _later.Add((lower, upper));
    }

    /// <summary>The script is done: what waited for that happens.</summary>
    public void Keep()
    {
        _deferred.Commit(store);
        foreach ((byte[] lower, byte[] upper) in _later) { store.DeleteRange(lower, upper); }
    }

    /// <summary>Puts back what was there.</summary>
    public void Undo()
    {
        for (int i = _changes.Count - 1; i >= 0; i--)
        {
            (byte[] key, byte[]? old) = _changes[i];
            if (old is null) { store.Delete(key); }
            else { store.Put(key, old); }
        }

        (ByteWriter lower, ByteWriter upper) = (new(16), new(16));
        foreach (ulong rows in _created ?? [])
        {
            StoreRows.Elements(lower, rows, 0);
            StoreRows.Elements(upper, rows + 1, 0);
            store.DeleteRange(lower.Written, upper.Written);
        }
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => _deferred.TryGet(key, out value);

    /// <inheritdoc/>
    public bool TryGetFirst(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        _deferred.TryGetFirst(prefix, from, out key, out value);

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => _deferred.OpenCursor(lower, upper);

    private bool NeedsNoCopy(ReadOnlySpan<byte> row) => !KeepsRows || IsOfNewCollection(row);

    private bool IsOfNewCollection(ReadOnlySpan<byte> row)
    {
        if (memory is null || StoreRows.RowsIn(row) is not { } rows) { return false; }
        if (StateHead.SerialOfRows(rows) < _firstNew) { return false; }
        if ((_created ??= []).Add(rows)) { Hold(RowOverhead); }
        return true;
    }

    private void NoteScriptBytes(long bytes)
    {
        _scriptBytes += bytes;
        if (_scriptBytes > MostScriptBytes)
        {
            throw new LimitReachedException("ERR script made more changes than it may");
        }
    }

    private void Note(byte[] key)
    {
        bool exists = store.TryGet(key, out ReadOnlySpan<byte> old);
        Remember(key, exists, exists ? old : default);
    }

    private void Remember(byte[] key, bool exists, ReadOnlySpan<byte> old)
    {
        long bytes = key.Length + old.Length + RowOverhead;
        NoteScriptBytes(bytes);
        if (!IsFirstChange(key)) { return; }
        Hold(bytes);
        _changes.Add((key, exists ? old.ToArray() : null));
    }

    // Most scopes change a few rows, which are compared faster than they are hashed.
    private bool IsFirstChange(byte[] key)
    {
        if (_changes.Count > MaxSearchedChanges)
        {
            _changed ??= new(_changes.Select(static change => change.Key), new RowComparer(head.Secret));
            return _changed.Add(key);
        }

        foreach ((byte[] changed, _) in _changes)
        {
            if (key.AsSpan().SequenceEqual(changed)) { return false; }
        }

        return true;
    }

    private void Defer(byte[] lower, byte[] upper)
    {
        Hold(lower.Length + upper.Length + RowOverhead);
        _deferred.Hide(lower, upper);
    }

    private void Hold(long bytes)
    {
        _heldBytes += bytes;
        if (memory is not null) { memory.Hold(bytes + ObjectOverhead); }
        else if (_heldBytes > MostHeldBytes)
        {
            throw new LimitReachedException("ERR the changes are too large to be undone: send them in smaller parts");
        }
    }

    private sealed class RowComparer(UInt128 secret) : IEqualityComparer<byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj) => unchecked((int)SipHash.Compute(obj, secret));
    }
}

/// <summary>A transaction or script has reached one of Quorate's own limits and must be undone.</summary>
/// <param name="error">The error for the client.</param>
internal class LimitReachedException(string error) : Exception(error);
