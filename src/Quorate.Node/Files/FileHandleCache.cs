using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

/*
 * A cache of the descriptors of read-only files, like RocksDB's table cache. A node with thousands of shards may have
 * more files than a process can keep open. A file that has not been read for a while is therefore closed, and its next
 * reader reopens it by its path. Before a file is deleted or renamed, it is pinned open.
 */
internal sealed class FileHandleCache(long maxOpen, Func<string, SafeFileHandle> open)
{
    private readonly Lock _gate = new();
    // The open files that may be closed. The first is the next candidate.
    private readonly LinkedList<ReadFile> _open = [];
    private readonly SortedSet<(string Path, long Number, ReadFile? File)> _files = new(Comparer<(string Path, long Number, ReadFile? File)>.Create(
        static (a, b) => string.CompareOrdinal(a.Path, b.Path) is var order and not 0 ? order : a.Number.CompareTo(b.Number)));

    private long _lastNumber;

    // Registers a file that was just opened for reading.
    public void Add(ReadFile file)
    {
        lock (_gate)
        {
            file.Number = ++_lastNumber;
            _files.Add((file.Path, file.Number, file));
            Enter(file);
        }
    }

    // Returns a handle for a reader that found the file closed, and reopens the file if it still is.
    public SafeFileHandle Open(ReadFile file)
    {
        lock (_gate)
        {
            SafeFileHandle handle = OpenAgain(file);
            // A file that was pinned while the reader waited for the lock stays out of the list, and so stays open.
            if (file.ListNode.List is null && _files.Contains((file.Path, file.Number, file))) { Enter(file); }
            return handle;
        }
    }

    // Unregisters a file that its owner is disposing of.
    public void Remove(ReadFile file)
    {
        lock (_gate)
        {
            _files.Remove((file.Path, file.Number, file));
            if (file.ListNode.List is not null) { _open.Remove(file.ListNode); }
        }
    }

    // Pins the file at a path, or all files below a directory, so that they stay open until they are disposed of. This
    // must precede any deletion or rename that affects the path.
    public void Pin(string path)
    {
        lock (_gate)
        {
            // The range ends at the path plus the character that follows '/', so it includes all paths below a
            // directory. It also includes siblings such as "name.tmp", which are pinned needlessly but harmlessly.
            foreach ((string Path, long Number, ReadFile? File) entry in _files.GetViewBetween((path, 0, null), (path + (char)('/' + 1), 0, null)).ToArray())
            {
                ReadFile file = entry.File!;
                try { OpenAgain(file); }
                // The file's next reader gets the error.
                catch (Exception refusal) when (refusal is DiskException or CorruptFileException) { continue; }
                _files.Remove(entry);
                if (file.ListNode.List is not null) { _open.Remove(file.ListNode); }
            }
        }
    }

    // Closes one file, because the process is out of descriptors. Returns false if none can be closed.
    public bool TryFreeDescriptor()
    {
        lock (_gate) { return TryCloseOne(); }
    }

    private void Enter(ReadFile file)
    {
        _open.AddLast(file.ListNode);
        while (_open.Count > maxOpen && TryCloseOne()) { }
    }

    private SafeFileHandle OpenAgain(ReadFile file)
    {
        if (file.Handle is { } handle) { return handle; }
        ObjectDisposedException.ThrowIf(!_files.Contains((file.Path, file.Number, file)), file);
        try { return file.Handle = open(file.Path); }
        catch (DiskException refusal) when (refusal.Fault == DiskFault.NotFound) { throw new CorruptFileException(file.Path, 0, "the file is missing"); }
    }

    // Second-chance eviction: a file that was read since the last attempt, or is being read, moves to the list's end.
    private bool TryCloseOne()
    {
        for (int tries = 2 * _open.Count; tries > 0; tries--)
        {
            LinkedListNode<ReadFile> next = _open.First!;
            _open.RemoveFirst();
            if (next.Value.TryClose()) { return true; }
            _open.AddLast(next);
        }

        return false;
    }
}
