using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

// A read-only file. FileHandleCache may close its descriptor while no thread reads it.
internal sealed class ReadOnlyFile : RealFile
{
    private readonly FileHandleCache _cache;
    private SafeFileHandle? _handle; // Null while the descriptor is closed.
    // The number of threads between BeginRead and EndRead. TryClose does not close the handle while this count is
    // positive.
    private int _readers;
    private bool _wasRecentlyRead = true;

    public ReadOnlyFile(string path, SafeFileHandle handle, ReadLatencyMonitor latency, FileHandleCache cache)
        : base(path, handle, latency)
    {
        (_handle, _cache) = (handle, cache);
        ListNode = new(this);
    }

    // This file's node in the eviction list of FileHandleCache.
    public LinkedListNode<ReadOnlyFile> ListNode { get; }

    // A sequence number that distinguishes this instance from other open instances with the same path.
    public long Number { get; set; }

    public SafeFileHandle? Handle
    {
        get => Volatile.Read(ref _handle);
        set => Volatile.Write(ref _handle, value);
    }

    // Closes the descriptor. The caller holds the lock of FileHandleCache. Returns false if the file is being read, or
    // was read since the last call.
    public bool TryClose()
    {
        if (_wasRecentlyRead)
        {
            _wasRecentlyRead = false;
            return false;
        }

        // A reader increments _readers before it loads the handle. Therefore either the reader finds no handle, or the
        // check below sees the reader's increment.
        SafeFileHandle? handle = Interlocked.Exchange(ref _handle, null);
        if (Volatile.Read(ref _readers) > 0)
        {
            // Restore the handle. A reader that found no handle waits for the lock of FileHandleCache, and then gets
            // the restored handle.
            Handle = handle;
            return false;
        }

        handle?.Dispose();
        return true;
    }

    public override void Dispose()
    {
        _cache.Remove(this);
        Handle?.Dispose();
        base.Dispose();
    }

    protected override SafeFileHandle BeginRead()
    {
        Interlocked.Increment(ref _readers);
        if (!_wasRecentlyRead) { _wasRecentlyRead = true; }
        if (Handle is { } open) { return open; }
        try
        {
            return _cache.Reopen(this);
        }
        catch
        {
            EndRead();
            throw;
        }
    }

    protected override void EndRead()
    {
        int readers = Interlocked.Decrement(ref _readers);
        Invariant.Holds(readers >= 0, $"{Path} has {readers} readers");
    }
}
