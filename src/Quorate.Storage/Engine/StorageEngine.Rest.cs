using Quorate.Core;

namespace Quorate.Storage.Engine;

// Releases the resources of an idle engine, because a node may have thousands of them. A view is a read snapshot. It
// holds a reference to a ReadState, which holds the memtables and the set of tables.
public sealed partial class StorageEngine
{
    /// <summary>
    /// True after <see cref="ReleaseIdleResources"/> has closed all files, until a view is opened, a job ends or a
    /// <see cref="SampleJob"/> starts.
    /// </summary>
    public bool IsIdle { get; private set; }

    /// <summary>
    /// Frees caches and buffers. It also closes the files and drops their filters and index roots, unless a view or a
    /// job needs them. Everything is restored on demand, so the thread that owns the engine may call it at any time.
    /// </summary>
    /// <returns>True if there were files to close.</returns>
    public bool ReleaseIdleResources()
    {
        if (_isDisposed) { return false; }
        FreeRecordCache();
        _ownerReader.Release();
        _readers.Trim();
        _context.Publishes.TrimToLatest();
        if (_active is { Count: 0, HasLargeFilter: true })
        {
            MemTable previous = _active;
            _active = new(_context.Keys.FilterPrefixLength) { BaseSequence = _sequence };
            InstallReadState();
            previous.Release();
        }

        bool hasWork = _isFlushing || _isCompacting || _isWritingManifest || _isCleaning || _isScrubbing || _immutables.Count + _pendingChanges.Count > 0;
        return !hasWork && CloseFiles();
    }

    // Dispose calls this to reopen the files for the remaining views. The directory may be deleted afterwards, and only
    // open files stay readable.
    private void ReopenForReaders()
    {
        // No reader is left if nothing else holds the state, the set or any of its tables. See CloseFiles.
        if (_state.HasRefCount(1) && _tables.HasRefCount(2) && _tables.IsSoleOwner) { return; }
        try
        {
            _tables.ReopenFiles();
        }
        catch (Exception error) when (error is DiskException or CorruptFileException)
        {
            // The reader that needs the file reports the error.
        }
    }

    private bool CloseFiles()
    {
        bool wereOpen;
        using (LockScope.Enter(_gate))
        {
            // A reader must acquire the state under this lock. If only the engine holds the state, and only the engine
            // and that state hold the set of tables, no view reads this set. An older view may still hold an older set,
            // however, which shares tables with this one or has obsolete tables that share its value files.
            if (!_state.HasRefCount(1) || !_tables.HasRefCount(2) || _obsoleteBytes > 0 || !_tables.IsSoleOwner)
            {
                return false;
            }
            wereOpen = _tables.CloseFiles();
            IsIdle = true;
        }

        _manifest.TrimBuffer();
        return wereOpen;
    }
}
