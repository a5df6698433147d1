using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Remembers that a replica has corrupt files which no peer could repair. The empty file "corrupt" in the shard's
/// directory keeps the finding across a restart, until a complete scrub has found all files intact. See Damage.md.
/// </summary>
internal sealed class UnrepairableDamage(IFileSystem files, string directory)
{
    private const string FileName = "corrupt";

    private readonly string _path = $"{directory}/{FileName}";
    private bool _isFoundInThisRun;
    private bool _isOnDisk = files.Exists($"{directory}/{FileName}");

    /// <summary>True if the replica must be reported as corrupt.</summary>
    public bool IsPresent => _isFoundInThisRun || _isOnDisk;

    /// <summary>True if only an earlier run has found corruption, so that the files may be intact by now.</summary>
    public bool AwaitsScrub => _isOnDisk && !_isFoundInThisRun;

    /// <summary>Records a finding. If the disk is full, the next finding writes the marker.</summary>
    public void Record()
    {
        _isFoundInThisRun = true;
        if (_isOnDisk) { return; }
        _isOnDisk = TryChange(() =>
        {
            if (files.Exists(_path)) { return; }
            using IFile file = files.Open(_path, OpenMode.Create);
            file.Sync();
        });
    }

    /// <summary>Forgets the finding. A marker that cannot be deleted only costs a scrub after the next start.</summary>
    public void Clear()
    {
        if (_isOnDisk) { TryChange(() => files.Delete(_path)); }
        (_isFoundInThisRun, _isOnDisk) = (false, false);
    }

    // The marker is only advice, so a failing disk must not stop a member whose data can still be rescued.
    private bool TryChange(Action change)
    {
        try
        {
            change();
            files.SyncDirectory(directory);
            return true;
        }
        catch (DiskException)
        {
            return false;
        }
    }
}
