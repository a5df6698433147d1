using Quorate.Core;

namespace Quorate.Checking.Disk;

// Windows' file sharing rules. These errors occur in normal operation on Windows, so they do not count as injected
// faults, and a node must tolerate them.
public sealed partial class SimDisk
{
    private const int CallsPerScanFailure = 200;

    /// <summary>
    /// True to behave like Windows: a directory cannot be renamed while a file below it is open, and
    /// <see cref="IFile.DropPageCache"/> does nothing.
    /// </summary>
    public bool HasWindowsRules { get; init; }

    /// <summary>
    /// If set, this generator makes one in 200 opens, renames and deletions fail, as if a virus scanner held the file.
    /// </summary>
    internal Prng? VirusScanner { get; set; }

    private void FailIfScanned(SimIoKind kind, string operation, string path)
    {
        if (kind is SimIoKind.Open or SimIoKind.Rename or SimIoKind.Delete
            && VirusScanner?.Chance(1, CallsPerScanFailure) == true)
        {
            throw DiskError(DiskFault.InUse, operation, path, "another program has it open");
        }
    }

    private void FailIfOpenBelow(Inode node, string path)
    {
        if (!HasWindowsRules || node is not SimDirectoryNode) { return; }

        // A file counts if it was opened by a name in this directory, and is still there.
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
