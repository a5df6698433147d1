using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Remembers that a replica has corrupt files which no peer could repair. The empty file "corrupt" in the shard's
/// directory keeps the finding across a restart, until a complete scrub has found all files intact. See Damage.md.
/// </summary>
internal sealed class UnrepairableDamage(ShardLoop loop, Replica replica)
{
    private const string FileName = "corrupt";

    private bool _isFoundInThisRun;
    private bool _isOnDisk = loop.Files.Exists($"{replica.Directory}/{FileName}");

    /// <summary>True if the replica must be reported as corrupt.</summary>
    public bool IsPresent => _isFoundInThisRun || _isOnDisk;

    /// <summary>True if only an earlier run has found corruption, so that the files may be intact by now.</summary>
    public bool AwaitsScrub => _isOnDisk && !_isFoundInThisRun;

    private string Marker => $"{replica.Directory}/{FileName}";

    /// <summary>Records a finding. If the disk is full, the next finding writes the marker.</summary>
    public void Record()
    {
        _isFoundInThisRun = true;
        loop.MarkStatusChanged(replica);
        if (_isOnDisk) { return; }
        _isOnDisk = TryChange(() =>
        {
            if (loop.Files.Exists(Marker)) { return; }
            using IFile file = loop.Files.Open(Marker, OpenMode.Create);
            file.Sync();
        });
    }

    /// <summary>Forgets the finding. A marker that cannot be deleted only costs a scrub after the next start.</summary>
    public void Clear()
    {
        if (_isOnDisk) { TryChange(() => loop.Files.Delete(Marker)); }
        (_isFoundInThisRun, _isOnDisk) = (false, false);
        loop.MarkStatusChanged(replica);
    }

    // The marker is only advice, so a failing disk must not stop a member whose data can still be rescued.
    private bool TryChange(Action change)
    {
        try
        {
            change();
            loop.Files.SyncDirectory(replica.Directory);
            return true;
        }
        catch (DiskException)
        {
            return false;
        }
    }
}
