using Quorate.Core;

namespace Quorate.Storage.Engine;

// Releases the resources of an idle engine, because a node may have thousands of engines. A view is a read snapshot. A
// view holds a reference to a ReadState, which holds references to the memtables and the set of tables.
public sealed partial class StorageEngine
{
    /// <summary>
    /// True after <see cref="ReleaseIdleResources"/> has closed all files, until a view is opened, a job ends or a
    /// <see cref="SampleJob"/> starts.
    /// </summary>
    public bool IsIdle { get; private set; }

    /// <summary>
    /// Frees caches and buffers. Also closes the files and drops their Bloom filters and root index blocks, unless a
    /// view or a job needs them. Everything is restored on demand, so the thread that owns the engine may call this
    /// method at any time.
    /// </summary>
    /// <returns>True if any open files were closed.</returns>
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
        // No reader is left if only the engine holds the ReadState, the table set and the set's tables. See CloseFiles.
        if (_state.HasRefCount(1) && _tables.HasRefCount(2) && _tables.IsSoleOwner) { return; }
        try
        {
            _tables.ReopenFiles();
        }
        catch (Exception error) when (error is DiskException or CorruptFileException)
        {
            // The error is ignored here. A reader that needs the file will report it.
        }
    }

    private bool CloseFiles()
    {
        bool wereOpen;
        using (LockScope.Enter(_gate))
        {
            // A reader must acquire the ReadState under this lock. If only the engine holds the state, and only the
            // engine and that state hold the current table set, no view reads the current set. However, an older view
            // may still hold an older set, which may share tables with the current set, or have obsolete tables that
            // share value files with the current set.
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
