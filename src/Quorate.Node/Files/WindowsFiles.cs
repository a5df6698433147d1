using System.Buffers.Binary;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

/*
 * The Windows calls that RealFileSystem needs and that .NET does not provide.
 *
 * Deleting or replacing an open file takes effect immediately, as on Linux. NTFS calls this behaviour "POSIX semantics"
 * (FILE_DISPOSITION_INFORMATION_EX, FILE_RENAME_INFORMATION). Without POSIX semantics, a deleted file keeps its name
 * until it is closed, and an open file cannot be replaced. A directory can be renamed only while no file below it is
 * open (MS-FSA, 2.1.4.2). Directory entries are made durable by flushing a handle to their directory.
 */
[SupportedOSPlatform("windows")]
internal static partial class WindowsFiles
{
    private const int RenameInfo = 22; // FileRenameInfoEx.
    private const int DispositionInfo = 21; // FileDispositionInfoEx.
    private const int PlainDispositionInfo = 4; // FileDispositionInfo.
    private const byte PosixSemantics = 2;
    private const byte EnableFlag = 1; // The flag that requests the deletion, or the replacement of an existing target.
    private const int NewNameOffset = 20; // The name's offset in FILE_RENAME_INFO on 64-bit systems.

    private const uint AddFileAccess = 0x2;
    private const uint AddSubdirectoryAccess = 0x4;
    private const uint AppendAccess = 0x4;
    private const uint DeleteAccess = 0x10000;
    private const uint WriteAccess = 0x40000000;
    private const uint ShareAll = 7;
    private const uint OpenExisting = 3;
    private const uint OpenAlways = 4;
    private const uint BackupSemantics = 0x02000000; // FILE_FLAG_BACKUP_SEMANTICS, which allows opening a directory.
    private const uint OpenReparsePoint = 0x00200000; // FILE_FLAG_OPEN_REPARSE_POINT.
    private const uint ReplaceExisting = 1;

    // How long failed calls are retried. Virus scanners and indexers open new files, and some of these programs block
    // writes, renames and deletions while they have a file open.
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Creates a directory that only the current user, the system and administrators can access. Does nothing if the
    /// directory exists.
    /// </summary>
    public static void CreatePrivateDirectory(string path)
    {
        if (Directory.Exists(path)) { return; }
        using var user = WindowsIdentity.GetCurrent();
        var rights = new DirectorySecurity();
        rights.SetSecurityDescriptorSddlForm($"D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)(A;OICI;FA;;;{user.User})");
        rights.CreateDirectory(path);
    }

    /// <summary>Returns the reason why a path cannot be a data directory, or null if the path is usable.</summary>
    public static DiskException? CheckDataDirectory(string path)
    {
        string existing = path;
        while (!Path.Exists(existing) && Path.GetDirectoryName(existing) is { } parent) { existing = parent; }
        if (File.Exists(existing)) { return DiskExceptions.FromErrno(WindowsErrors.NotDirectory, "use", existing); }
        using SafeFileHandle directory = Open(existing, existing == path ? AddFileAccess | AddSubdirectoryAccess : AddSubdirectoryAccess, OpenExisting, BackupSemantics);
        return directory.IsInvalid ? DiskExceptions.FromErrno(Marshal.GetHRForLastWin32Error(), "use", existing) : null;
    }

    /// <summary>
    /// Returns the capacity and free space of the volume that contains a directory. That volume may be mounted below
    /// another volume.
    /// </summary>
    public static DiskSpace GetDiskSpace(string path) => GetDiskFreeSpace(path, out long free, out long total, 0) != 0
        ? new DiskSpace(total, free)
        : throw DiskExceptions.FromErrno(Marshal.GetHRForLastWin32Error(), "measure", path);

    /// <summary>Opens a file, and lets other handles read, write and delete it.</summary>
    public static SafeFileHandle Open(string path, FileMode mode, FileAccess access)
    {
        for (long begin = Stopwatch.GetTimestamp(); ; Thread.Sleep(RetryDelay))
        {
            try { return File.OpenHandle(path, mode, access, FileShare.ReadWrite | FileShare.Delete); }
            catch (IOException e) when (DiskExceptions.FaultOf(e.HResult) == DiskFault.InUse && Stopwatch.GetElapsedTime(begin) < RetryTimeout)
            {
                // Another program has the file open.
            }
        }
    }

    /// <summary>Opens or creates a file for appending.</summary>
    /// <param name="path">The absolute path.</param>
    public static SafeFileHandle OpenToAppend(string path)
    {
        SafeFileHandle file = Open(path, AppendAccess, OpenAlways, flags: 0);
        if (!file.IsInvalid) { return file; }
        int error = Marshal.GetHRForLastWin32Error();
        file.Dispose();
        throw DiskExceptions.FromErrno(error, "open", path);
    }

    /// <summary>True if a file or directory of that name exists.</summary>
    public static bool Exists(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
            return true;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
    }

    /// <summary>Deletes a file or an empty directory.</summary>
    /// <param name="path">The absolute path.</param>
    /// <param name="displayName">The name for error messages.</param>
    public static void Delete(string path, string displayName) => CallWithRetry("delete", displayName, () =>
    {
        int error = SetInformationByPath(path, DispositionInfo, [EnableFlag | PosixSemantics, 0, 0, 0]);
        return IsUnsupported(error) ? SetInformationByPath(path, PlainDispositionInfo, [EnableFlag]) : error;
    });

    /// <summary>Deletes a directory recursively. Does nothing if the directory does not exist.</summary>
    /// <param name="path">The absolute path.</param>
    /// <param name="displayName">The name for error messages.</param>
    public static void DeleteDirectory(string path, string displayName)
    {
        var directory = new DirectoryInfo(path);
        if (!directory.Exists) { return; }
        if (directory.LinkTarget is null)
        {
            foreach (FileInfo file in directory.GetFiles()) { Delete(file.FullName, displayName); }
            foreach (DirectoryInfo subdirectory in directory.GetDirectories())
            {
                DeleteDirectory(subdirectory.FullName, displayName);
            }
        }

        Delete(path, displayName);
    }

    /// <summary>Renames a file or directory, and replaces any file that has the new name.</summary>
    /// <param name="from">The old absolute path.</param>
    /// <param name="to">The new absolute path.</param>
    /// <param name="displayName">The name for error messages.</param>
    public static void Rename(string from, string to, string displayName) => CallWithRetry("rename", displayName, () =>
    {
        // FILE_RENAME_INFO: flags, a directory handle (none), the new name's length in bytes, and the name.
        string target = LongPath(to);
        byte[] information = new byte[NewNameOffset + (2 * target.Length) + 2];
        information[0] = EnableFlag | PosixSemantics;
        BinaryPrimitives.WriteInt32LittleEndian(information.AsSpan(NewNameOffset - sizeof(int)), 2 * target.Length);
        MemoryMarshal.AsBytes(target.AsSpan()).CopyTo(information.AsSpan(NewNameOffset));
        int error = SetInformationByPath(from, RenameInfo, information);
        if (IsUnsupported(error)) { error = MoveFile(LongPath(from), target, ReplaceExisting) != 0 ? 0 : Marshal.GetHRForLastWin32Error(); }

        // Windows reports "access denied" for the rename of a directory that contains an open file.
        return error == WindowsErrors.AccessDenied && Directory.Exists(from) ? WindowsErrors.SharingViolation : error;
    });

    /// <summary>Creates a hard link.</summary>
    /// <param name="existing">The file's absolute path.</param>
    /// <param name="linkPath">The link's absolute path.</param>
    /// <param name="displayName">The name for error messages.</param>
    public static void Link(string existing, string linkPath, string displayName)
    {
        if (CreateHardLink(LongPath(linkPath), LongPath(existing), 0) == 0) { throw DiskExceptions.FromLinkError(Marshal.GetHRForLastWin32Error(), displayName); }
    }

    /// <summary>Makes the entries of a directory durable.</summary>
    /// <param name="path">The absolute path.</param>
    /// <param name="displayName">The name for error messages.</param>
    public static void SyncDirectory(string path, string displayName)
    {
        using SafeFileHandle directory = Open(path, WriteAccess, OpenExisting, BackupSemantics);
        if (directory.IsInvalid)
        {
            throw DiskExceptions.FromErrno(Marshal.GetHRForLastWin32Error(), "open", displayName);
        }

        Sync(directory, displayName);
    }

    /// <summary>Makes a file's writes durable, and flushes the drive's cache.</summary>
    /// <param name="file">A handle that is open for writing.</param>
    /// <param name="displayName">The name for error messages.</param>
    public static void Sync(SafeFileHandle file, string displayName)
    {
        if (FlushFileBuffers(file) == 0) { throw DiskExceptions.FromErrno(Marshal.GetHRForLastWin32Error(), "sync", displayName); }
    }

    private static void CallWithRetry(string operation, string displayName, Func<int> call)
    {
        long begin = Stopwatch.GetTimestamp();
        int error;
        while ((error = call()) is WindowsErrors.AccessDenied or WindowsErrors.SharingViolation or WindowsErrors.LockViolation && Stopwatch.GetElapsedTime(begin) < RetryTimeout)
        {
            Thread.Sleep(RetryDelay);
        }

        if (error != 0) { throw DiskExceptions.FromErrno(error, operation, displayName); }
    }

    // The change takes effect when the handle is closed, which is before this method returns.
    private static int SetInformationByPath(string path, int kind, ReadOnlySpan<byte> information)
    {
        using SafeFileHandle file = Open(path, DeleteAccess, OpenExisting, BackupSemantics | OpenReparsePoint);
        return file.IsInvalid || SetFileInformation(file, kind, information, information.Length) == 0 ? Marshal.GetHRForLastWin32Error() : 0;
    }

    // The errors of file systems that lack POSIX semantics.
    private static bool IsUnsupported(int error) => error is WindowsErrors.InvalidFunction or WindowsErrors.NotSupported or WindowsErrors.InvalidParameter;

    private static SafeFileHandle Open(string path, uint access, uint mode, uint flags) => CreateFile(LongPath(path), access, ShareAll, 0, mode, flags, 0);

    // Adds the extended-length prefix, which allows a path of more than 260 characters.
    private static string LongPath(string path) =>
        path.StartsWith(@"\\?\", StringComparison.Ordinal) ? path
        : path.StartsWith(@"\\", StringComparison.Ordinal) ? @"\\?\UNC\" + path[2..]
        : @"\\?\" + path;

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(string path, uint access, uint share, nint security, uint how, uint flags, nint template);

    [LibraryImport("kernel32", EntryPoint = "SetFileInformationByHandle", SetLastError = true)]
    private static partial int SetFileInformation(SafeFileHandle file, int kind, ReadOnlySpan<byte> information, int length);

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int MoveFile(string from, string to, uint flags);

    [LibraryImport("kernel32", EntryPoint = "CreateHardLinkW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int CreateHardLink(string added, string existing, nint security);

    [LibraryImport("kernel32", EntryPoint = "FlushFileBuffers", SetLastError = true)]
    private static partial int FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpace(string directory, out long free, out long total, nint allFree);
}
