using Microsoft.Win32.SafeHandles;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Storage.Wal;

namespace Quorate.Node.Health;

/// <summary>
/// Stops the node when a file that it needs for a restart is missing. For some immutable files it also detects a
/// replacement. <see cref="LogFile"/> checks the segment in use with every sync; this class checks the other files,
/// also on an idle member.
/// </summary>
/// <param name="root">The data directory.</param>
/// <param name="core">Lists the files that the replicas need.</param>
/// <param name="log">Lists the segments of the write-ahead log.</param>
/// <param name="fail">Stops the node.</param>
internal sealed class DirectoryMonitor(string root, NodeCore core, WriteAheadLog log, Action<Exception> fail)
    : IDisposable
{
    private const int FilesPerCheck = 256;

    // A replaced file can be detected only if the original is open. Files beyond this limit are only checked for
    // existence.
    private readonly long _maxOpen = Platform.HasInodes ? Math.Clamp(OpenFiles.Limit() / 32, 0, 2048) : 0;
    private readonly Dictionary<RequiredFile, (SafeFileHandle File, FileName Name)> _open = [];
    private readonly Lock _gate = new();
    private IEnumerator<RequiredFile>? _pass;
    private volatile bool _isDisposed;

    /// <summary>Checks the log, and the next batch of the replicas' files. Called once a second.</summary>
    public void Check()
    {
        lock (_gate)
        {
            if (!_isDisposed && FindLost() is { } path && !_isDisposed) { fail(FileName.Loss(FullPath(path))); }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        if (!_gate.TryEnter(TimeSpan.FromSeconds(1))) { return; } // The disk hangs.
        Close(static _ => true);
        _pass?.Dispose();
        _gate.Exit();
    }

    // The node stops requiring a file before it deletes it. A missing file therefore counts as lost only if it is still
    // required after it was found missing.
    private string? FindLost()
    {
        if (FileName.IsMissing(FullPath(DataDirectoryLock.FileName))) { return DataDirectoryLock.FileName; }
        foreach (string path in log.SegmentPaths)
        {
            if (FileName.IsMissing(FullPath(path)) && log.SegmentPaths.Contains(path)) { return path; }
        }

        _pass ??= core.RequiredFiles().GetEnumerator();
        for (int count = 0; count < FilesPerCheck; count++)
        {
            if (!_pass.MoveNext())
            {
                _pass.Dispose();
                _pass = null;
                Close(file => !core.Requires(file));
                break;
            }

            if (IsLost(_pass.Current) && core.Requires(_pass.Current)) { return _pass.Current.Path; }
        }

        return null;
    }

    private bool IsLost(RequiredFile file)
    {
        if (_open.TryGetValue(file, out (SafeFileHandle File, FileName Name) known)) { return known.Name.IsLost; }
        string path = FullPath(file.Path);
        if (file.IsConstant && _open.Count < _maxOpen)
        {
            SafeFileHandle handle = Libc.OpenToRead(path);
            if (handle.IsInvalid) { handle.Dispose(); }
            else { _open[file] = (handle, new(path, handle)); }
        }

        return FileName.IsMissing(path);
    }

    private void Close(Func<RequiredFile, bool> which)
    {
        foreach (RequiredFile file in _open.Keys.Where(which).ToArray())
        {
            _open[file].File.Dispose();
            _open.Remove(file);
        }
    }

    private string FullPath(string path) => Path.GetFullPath(path, root);
}
