using Quorate.Core;

namespace Quorate.Storage.Engine;

// Releases the resources of an idle engine, because a node may have thousands of them. A view is a read snapshot. It
// holds a reference to a ReadState, which holds the memtables and the set of tables.
public sealed partial class StorageEngine
{
    /// <summary>
    /// True after <see cref="Rest"/> has closed all files, until a view is opened, a job ends or a
    /// <see cref="SurveyJob"/> starts.
    /// </summary>
    public bool IsResting { get; private set; }

    /// <summary>
    /// Frees caches and buffers. It also closes the files and drops their filters and index roots, unless a view or a
    /// job needs them. Everything is restored on demand, so the thread that owns the engine may call it at any time.
    /// </summary>
    /// <returns>True if there were files to close.</returns>
    public bool Rest()
    {
        if (_isDisposed) { return false; }
        FreeRecordCache();
        _reader.Release();
        _readers.Rest();
        _context.Publishes.Rest();
        if (_active is { Count: 0, HasLargeFilter: true })
        {
            MemTable before = _active;
            _active = new(_context.Keys.FilterPrefixLength) { After = _sequence };
            SwitchState();
            before.Release();
        }

        bool hasWork = _isFlushing || _isCompacting || _isEditing || _isCleaning || _isScrubbing || _waiting.Count + _pending.Count > 0;
        return !hasWork && CloseFiles();
    }

    // Dispose calls this to reopen the files for the remaining views. The directory may be deleted afterwards, and only
    // open files stay readable.
    private void ReopenForReaders()
    {
        // No reader is left if nothing else holds the state, the set or any of its tables. See CloseFiles.
        if (_state.IsHeldBy(1) && _tables.IsHeldBy(2) && _tables.IsSoleHolder) { return; }
        try
        {
            _tables.Wake();
        }
        catch (Exception refusal) when (refusal is DiskException or CorruptFileException)
        {
            // The reader that needs the file reports the error.
        }
    }

    private bool CloseFiles()
    {
        bool wereOpen;
        using (Exclusive.Enter(_gate))
        {
            // A reader must acquire the state under this lock. If only the engine holds the state, and only the engine
            // and that state hold the set of tables, no view reads this set. An older view may still hold an older set,
            // however, which shares tables with this one or has obsolete tables that share its value files.
            if (!_state.IsHeldBy(1) || !_tables.IsHeldBy(2) || _heldBytes > 0 || !_tables.IsSoleHolder)
            {
                return false;
            }
            wereOpen = _tables.Rest();
            IsResting = true;
        }

        _manifest.Rest();
        return wereOpen;
    }
}
