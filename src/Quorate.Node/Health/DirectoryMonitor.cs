using Microsoft.Win32.SafeHandles;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Storage.Wal;

namespace Quorate.Node.Health;

/// <summary>
/// Stops the node when a file that the node needs for a restart is missing. For some immutable files, the monitor also
/// detects that the file was replaced. <see cref="WalSegmentFile"/> checks the active log segment at every sync; this
/// class checks the other files, even while the member is idle.
/// </summary>
/// <param name="root">The data directory.</param>
/// <param name="core">Lists the files that the replicas need.</param>
/// <param name="log">Lists the segments of the write-ahead log.</param>
/// <param name="fail">Stops the node.</param>
internal sealed class DirectoryMonitor(string root, NodeCore core, WriteAheadLog log, Action<Exception> fail)
    : IDisposable
{
    private const int FilesPerCheck = 256;

    // The maximum number of files that the monitor keeps open. A replaced file can be detected only if the original is
    // open. Files beyond this limit are only checked for existence.
    private readonly long _maxOpen = Platform.HasLinuxStatCalls ? Math.Clamp(OpenFiles.Limit() / 32, 0, 2048) : 0;
    private readonly Dictionary<RequiredFile, (SafeFileHandle File, OpenFileIdentity Name)> _openFiles = [];
    private readonly Lock _gate = new();
    private IEnumerator<RequiredFile>? _scan;
    private volatile bool _isDisposed;

    /// <summary>
    /// Checks the lock file, the log segments, and the next batch of the replicas' files. Called once a second.
    /// </summary>
    public void Check()
    {
        lock (_gate)
        {
            if (!_isDisposed && FindLostFile() is { } path && !_isDisposed)
            {
                fail(OpenFileIdentity.DeletedOrMovedError(FullPath(path)));
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        if (!_gate.TryEnter(TimeSpan.FromSeconds(1))) { return; } // A check is blocked on an unresponsive disk.
        Close(static _ => true);
        _scan?.Dispose();
        _gate.Exit();
    }

    // The node removes a file from its list of required files before it deletes the file. A missing file therefore
    // counts as lost only if the file is still required after it was found missing.
    private string? FindLostFile()
    {
        if (OpenFileIdentity.IsMissing(FullPath(DataDirectoryLock.FileName))) { return DataDirectoryLock.FileName; }
        foreach (string path in log.SegmentPaths)
        {
            if (OpenFileIdentity.IsMissing(FullPath(path)) && log.SegmentPaths.Contains(path)) { return path; }
        }

        _scan ??= core.RequiredFiles().GetEnumerator();
        for (int count = 0; count < FilesPerCheck; count++)
        {
            if (!_scan.MoveNext())
            {
                _scan.Dispose();
                _scan = null;
                Close(file => !core.Requires(file));
                break;
            }

            if (IsLost(_scan.Current) && core.Requires(_scan.Current)) { return _scan.Current.Path; }
        }

        return null;
    }

    private bool IsLost(RequiredFile file)
    {
        if (_openFiles.TryGetValue(file, out (SafeFileHandle File, OpenFileIdentity Name) opened))
        {
            return opened.Name.IsDeletedOrMoved;
        }

        string path = FullPath(file.Path);
        if (file.IsConstant && _openFiles.Count < _maxOpen)
        {
            SafeFileHandle handle = Libc.OpenToRead(path);
            if (handle.IsInvalid) { handle.Dispose(); }
            else { _openFiles[file] = (handle, new(path, handle)); }
        }

        return OpenFileIdentity.IsMissing(path);
    }

    private void Close(Func<RequiredFile, bool> predicate)
    {
        foreach (RequiredFile file in _openFiles.Keys.Where(predicate).ToArray())
        {
            _openFiles[file].File.Dispose();
            _openFiles.Remove(file);
        }
    }

    private string FullPath(string path) => Path.GetFullPath(path, root);
}
