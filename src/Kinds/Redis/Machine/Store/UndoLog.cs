using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>Remembers the rows that a transaction or script overwrites, so that it can be undone.</summary>
/// <param name="store">Gets the writes. Commands must read through this log, which hides deferred deletions.</param>
/// <param name="secret">Keys the hash of rows, so that clients cannot choose collisions.</param>
internal sealed class UndoLog(IStoreWriter store, UInt128 secret) : IStoreWriter
{
    private const long MostScriptBytes = 64 * 1024 * 1024; // Every write of one script counts.
    private const long MostHeldBytes = 128 * 1024 * 1024; // Only the first change of each row counts.
    private const long MaxCopiedBytes = 4 * 1024 * 1024; // Beyond it, deletions are deferred instead of copied.
    private const int RowOverhead = 48;

    private readonly List<(byte[] Key, byte[]? Old)> _changes = [];
    private readonly HashSet<byte[]> _changed = new(new RowComparer(secret));
    private readonly List<(byte[] Lower, byte[] Upper)> _later = [];
    private readonly DeferredDeletes _deferred = new(store);
    private long? _scriptBytes; // Null while no script runs.
    private long _heldBytes;

    // A script has a limit of its own on what it deletes.
    private bool DefersDeletes => _scriptBytes is null && _heldBytes > MaxCopiedBytes;

    /// <summary>Begins to count the changes of a script.</summary>
    public void BeginScript() => _scriptBytes = 0;

    /// <summary>Stops counting the changes of a script.</summary>
    public void EndScript() => _scriptBytes = null;

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        byte[] copy = value.ToArray(); // It may be memory of the store.
        Note(key.ToArray());
        _scriptBytes += copy.Length; // The memory for it is given back only when the script is done.
        _deferred.Reveal(key);
        store.Put(key, copy);
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        byte[] copy = key.ToArray();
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

    /// <summary>Counts bytes that a script changes or publishes against its limit.</summary>
    public void NoteHeld(long bytes)
    {
        _scriptBytes += bytes;
        if (_scriptBytes > MostScriptBytes)
        {
            throw new LimitReachedException("ERR script made more changes than it may");
        }
    }

    /// <summary>Removes rows that nobody can reach any more, however many, once the script has done its work.</summary>
    public void DeleteLater(byte[] lower, byte[] upper) => _later.Add((lower, upper));

    /// <summary>The script is done: what waited for that happens.</summary>
    public void Keep()
    {
        _deferred.Commit();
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
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => _deferred.TryGet(key, out value);

    /// <inheritdoc/>
    public bool TryGetFirst(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        _deferred.TryGetFirst(prefix, from, out key, out value);

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => _deferred.OpenCursor(lower, upper);

    private void Note(byte[] key)
    {
        bool exists = store.TryGet(key, out ReadOnlySpan<byte> old);
        Remember(key, exists, exists ? old : default);
    }

    private void Remember(byte[] key, bool exists, ReadOnlySpan<byte> old)
    {
        long bytes = key.Length + old.Length + RowOverhead;
        NoteHeld(bytes);
        if (!_changed.Add(key)) { return; }
        Hold(bytes);
        _changes.Add((key, exists ? old.ToArray() : null));
    }

    private void Defer(byte[] lower, byte[] upper)
    {
        Hold(lower.Length + upper.Length + RowOverhead);
        _deferred.Hide(lower, upper);
    }

    private void Hold(long bytes)
    {
        _heldBytes += bytes;
        if (_heldBytes > MostHeldBytes)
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
