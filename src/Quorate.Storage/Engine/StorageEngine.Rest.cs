using Quorate.Core;

namespace Quorate.Storage.Engine;

// A node may have thousands of stores that nobody asks for anything.
public sealed partial class StorageEngine
{
    /// <summary>True once <see cref="Rest"/> has closed all, until somebody reads or a job ends.</summary>
    public bool IsResting { get; private set; }

    /// <summary>
    /// Gives back what pays only while somebody reads or writes: caches, buffers, and what is in memory of files, which are closed unless a view or a job needs them. All of it comes back with whoever
    /// needs it next. On the owner's thread, as often as it likes.
    /// </summary>
    /// <returns>True if there were files to close.</returns>
    public bool Rest()
    {
        if (_isDisposed) { return false; }
        ForgetRecords();
        _reader.Release();
        _readers.Rest();
        _context.Publishes.Rest();
        if (_active is { Count: 0, IsRoomy: true })
        {
            MemTable before = _active;
            _active = new(_context.Keys.FilterPrefixLength) { After = _sequence };
            SwitchState();
            before.Release();
        }

        bool hasWork = _isFlushing || _isCompacting || _isManifestOut || _isCleaning || _isScrubbing || _waiting.Count + _pending.Count > 0;
        return !hasWork && CloseFiles();
    }

    // The owner may delete the files next, and who still reads them must have them open. What the disk refuses now, the reader is told.
    private void KeepReadable()
    {
        // As in CloseFiles: an older view may read files that the newest state has too.
        if (_state.IsHeldBy(1) && _tables.IsHeldBy(2) && _tables.HoldsAlone) { return; }
        try
        {
            _tables.Wake();
        }
        catch (Exception refusal) when (refusal is DiskException or CorruptFileException)
        {
            // As said.
        }
    }

    private bool CloseFiles()
    {
        bool wereOpen;
        using (Exclusive.Enter(_gate))
        {
            // Who wants to read takes the state here first. That and this engine hold the tables: if nobody else does, nobody reads them. But an older view may hold an older set, which
            // has files in common with this one, or with tables that are gone.
            if (!_state.IsHeldBy(1) || !_tables.IsHeldBy(2) || _heldBytes > 0 || !_tables.HoldsAlone) { return false; }
            wereOpen = _tables.Rest();
            IsResting = true;
        }

        _manifest.Rest();
        return wereOpen;
    }
}
