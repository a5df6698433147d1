using Quorate.Core;

namespace Quorate.Checking.Disk;

// Simulates the file sharing rules of Windows. Sharing violations occur in normal operation on Windows, so they do not
// count as injected faults, and a node must tolerate them.
public sealed partial class SimDisk
{
    private const int CallsPerScanFailure = 200;

    /// <summary>
    /// True to behave like Windows: a directory cannot be renamed while a file below it is open, and
    /// <see cref="IFile.DropPageCache"/> does nothing.
    /// </summary>
    public bool HasWindowsRules { get; init; }

    /// <summary>
    /// If set, this random number generator makes one in 200 opens, renames and deletions fail, as if a virus scanner
    /// had the file open.
    /// </summary>
    internal Prng? VirusScanner { get; set; }

    private void MaybeFailWithSharingViolation(SimIoKind kind, string operation, string path)
    {
        if (kind is SimIoKind.Open or SimIoKind.Rename or SimIoKind.Delete
            && VirusScanner?.Chance(1, CallsPerScanFailure) == true)
        {
            throw DiskError(DiskFault.InUse, operation, path, "another program has it open");
        }
    }

    private void FailIfDescendantIsOpen(Inode node, string path)
    {
        if (!HasWindowsRules || node is not SimDirectoryNode) { return; }

        // An open file blocks the rename if it was opened through a path below this directory and is still linked
        // there.
        SimFile[] opened = [.. _openFiles.Where(file => file.Path.StartsWith(path + "/", StringComparison.Ordinal))];
        Visit(node, [], descendant =>
        {
            if (Array.Find(opened, file => file.Node == descendant) is { } open)
            {
                throw DiskError(DiskFault.InUse, "rename", path, $"{open.Path} is open");
            }
        });
    }
}
