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
    // The open files that may be closed. The first file is the next candidate for eviction.
    private readonly LinkedList<ReadOnlyFile> _evictionList = [];
    private readonly SortedSet<(string Path, long Number, ReadOnlyFile? File)> _files = new(Comparer<(string Path, long Number, ReadOnlyFile? File)>.Create(
        static (a, b) => string.CompareOrdinal(a.Path, b.Path) is var order and not 0 ? order : a.Number.CompareTo(b.Number)));

    private long _lastNumber;

    // Registers a file that was just opened for reading.
    public void Add(ReadOnlyFile file)
    {
        lock (_gate)
        {
            file.Number = ++_lastNumber;
            _files.Add((file.Path, file.Number, file));
            AddToEvictionList(file);
        }
    }

    // Returns a handle for a reader that found the file closed. Reopens the file unless another thread has already
    // reopened it.
    public SafeFileHandle Reopen(ReadOnlyFile file)
    {
        lock (_gate)
        {
            SafeFileHandle handle = EnsureOpen(file);
            // A file that was pinned while the reader waited for the lock is not added to the eviction list, and so
            // stays open.
            if (file.ListNode.List is null && _files.Contains((file.Path, file.Number, file)))
            {
                AddToEvictionList(file);
            }

            return handle;
        }
    }

    // Unregisters a file that its owner is disposing of.
    public void Remove(ReadOnlyFile file)
    {
        lock (_gate)
        {
            _files.Remove((file.Path, file.Number, file));
            if (file.ListNode.List is not null) { _evictionList.Remove(file.ListNode); }
        }
    }

    // Pins the file at a path, or all files below a directory, so that they stay open until they are disposed of. Call
    // this method before any deletion or rename that affects the path.
    public void Pin(string path)
    {
        lock (_gate)
        {
            // The range ends at the path plus the character that follows '/', so it includes all paths below a
            // directory. It also includes siblings such as "name.tmp", which are pinned needlessly but harmlessly.
            foreach ((string Path, long Number, ReadOnlyFile? File) entry in _files.GetViewBetween((path, 0, null), (path + (char)('/' + 1), 0, null)).ToArray())
            {
                ReadOnlyFile file = entry.File!;
                try { EnsureOpen(file); }
                // The file's next reader gets the error.
                catch (Exception error) when (error is DiskException or CorruptFileException) { continue; }
                _files.Remove(entry);
                if (file.ListNode.List is not null) { _evictionList.Remove(file.ListNode); }
            }
        }
    }

    // Closes one file, because the process is out of descriptors. Returns false if no file can be closed.
    public bool TryFreeDescriptor()
    {
        lock (_gate) { return TryEvictOne(); }
    }

    private void AddToEvictionList(ReadOnlyFile file)
    {
        _evictionList.AddLast(file.ListNode);
        while (_evictionList.Count > maxOpen && TryEvictOne()) { }
    }

    private SafeFileHandle EnsureOpen(ReadOnlyFile file)
    {
        if (file.Handle is { } handle) { return handle; }
        ObjectDisposedException.ThrowIf(!_files.Contains((file.Path, file.Number, file)), file);
        try { return file.Handle = open(file.Path); }
        catch (DiskException error) when (error.Fault == DiskFault.NotFound) { throw new CorruptFileException(file.Path, 0, "the file is missing"); }
    }

    // Second-chance eviction: a file that was read since the last attempt, or is being read, moves to the list's end.
    private bool TryEvictOne()
    {
        for (int tries = 2 * _evictionList.Count; tries > 0; tries--)
        {
            LinkedListNode<ReadOnlyFile> candidate = _evictionList.First!;
            _evictionList.RemoveFirst();
            if (candidate.Value.TryClose()) { return true; }
            _evictionList.AddLast(candidate);
        }

        return false;
    }
}
