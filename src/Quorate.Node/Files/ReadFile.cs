using Microsoft.Win32.SafeHandles;

namespace Quorate.Node.Files;

// A read-only file. FileRoom may close its descriptor while no thread reads it.
internal sealed class ReadFile : RealFile
{
    private readonly FileRoom _room;
    private SafeFileHandle? _handle; // Null while the descriptor is closed.
    private int _readers;
    private bool _wasRead = true;

    public ReadFile(string path, SafeFileHandle handle, DiskWaits waits, FileRoom room)
        : base(path, handle, waits)
    {
        (_handle, _room) = (handle, room);
        Place = new(this);
    }

    // This file's node in FileRoom's list of files that may be closed.
    public LinkedListNode<ReadFile> Place { get; }

    // Distinguishes this file from others with the same path.
    public long Number { get; set; }

    public SafeFileHandle? Handle
    {
        get => Volatile.Read(ref _handle);
        set => Volatile.Write(ref _handle, value);
    }

    // Closes the descriptor, under FileRoom's lock. Returns false if the file is being read, or was read since the last
    // attempt.
    public bool TryClose()
    {
        if (_wasRead)
        {
            _wasRead = false;
            return false;
        }

        // A reader increments _readers before it loads the handle. So either it finds no handle, or it is counted here.
        SafeFileHandle? handle = Interlocked.Exchange(ref _handle, null);
        if (Volatile.Read(ref _readers) > 0)
        {
            Handle = handle; // A reader that found no handle waits for FileRoom's lock, and then gets this one.
            return false;
        }

        handle?.Dispose();
        return true;
    }

    public override void Dispose()
    {
        _room.Remove(this);
        Handle?.Dispose();
        base.Dispose();
    }

    protected override SafeFileHandle BeginRead()
    {
        Interlocked.Increment(ref _readers);
        if (!_wasRead) { _wasRead = true; }
        if (Handle is { } open) { return open; }
        try
        {
            return _room.Open(this);
        }
        catch
        {
            EndRead();
            throw;
        }
    }

    protected override void EndRead() => Interlocked.Decrement(ref _readers);
}
