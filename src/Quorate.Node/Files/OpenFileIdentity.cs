using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

/// <summary>
/// The identity (device and inode) of an open file, which is used to check that the file's path still refers to the
/// same file. Linux lets a process write and sync a file that was deleted or moved, although the node would not find
/// that file after a restart.
/// </summary>
internal sealed partial class OpenFileIdentity
{
    private const int CurrentDirectory = -100; // AT_FDCWD.
    private const int EmptyPath = 0x1000; // AT_EMPTY_PATH.

    // STATX_INO. Asking for timestamps would make the kernel update them with each write.
    private const int InodeOnly = 0x100;

    // The system call number of statx, or 0 where statx is not available. The system call is made directly, because
    // older C libraries have no wrapper for it.
    private static readonly nint StatxSyscallNumber = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 when Platform.HasLinuxStatCalls => 332,
        Architecture.Arm64 when Platform.HasLinuxStatCalls => 291,
        _ => 0,
    };

    private readonly string _path;
    private readonly SafeFileHandle _file;
    // Null if the identity is unknown. Then only a missing path can be detected.
    private readonly (ulong Device, ulong Inode)? _openedId;

    /// <summary>
    /// Records the identity of a file that was just opened. The file must stay open, so that its inode number is not
    /// reused.
    /// </summary>
    public OpenFileIdentity(string path, SafeFileHandle file)
    {
        (_path, _file) = (path, file);
        _openedId = IdOf(file) is { } id && id == IdOf(path) ? id : null;
    }

    /// <summary>True if the file, or a directory above it, was deleted, moved or replaced.</summary>
    public bool IsDeletedOrMoved =>
        _openedId is not null && IdOf(_path) is { } id ? id != _openedId && id != IdOf(_file) : IsMissing(_path);

    /// <summary>
    /// True if the path definitely does not exist. Returns false if the lookup fails for another reason.
    /// </summary>
    public static bool IsMissing(string path)
    {
        if (!Platform.IsWindows)
        {
            int errno = Libc.Access(path, mode: 0) == 0 ? 0 : Marshal.GetLastPInvokeError();
            return errno is Libc.NoEntry or Libc.NotDirectory || errno == Platform.Constants.StaleHandle;
        }

        try { return !WindowsFiles.Exists(path); }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException) { return false; }
    }

    /// <summary>Creates the error that stops a member whose file was deleted, moved or replaced.</summary>
    public static DiskException DeletedOrMovedError(string path) => new(
        DiskFault.NotFound, "check", path,
        "this file, or a directory above it, was deleted, moved or replaced while the member was running. The member "
        + "stops, because its next start would not find what it writes. Put the original files back, replace the "
        + "member, or restore a backup");

    /// <summary>
    /// Returns the identity of the file at a path, or null if the file is missing or the platform provides no identity.
    /// </summary>
    public static unsafe (ulong Device, ulong Inode)? IdOf(string path)
    {
        ulong* fields = stackalloc ulong[32];
        return StatxSyscallNumber != 0 && Stat(StatxSyscallNumber, CurrentDirectory, path, 0, InodeOnly, fields) == 0
            ? ReadId(fields)
            : null;
    }

    private static unsafe (ulong Device, ulong Inode)? IdOf(SafeFileHandle file)
    {
        ulong* fields = stackalloc ulong[32];
        return StatxSyscallNumber != 0 && Stat(StatxSyscallNumber, file, "", EmptyPath, InodeOnly, fields) == 0
            ? ReadId(fields)
            : null;
    }

    // The layout of struct statx is the same on all CPU architectures.
    private static unsafe (ulong Device, ulong Inode) ReadId(ulong* fields) => (fields[17], fields[4]);

    [LibraryImport("libc", EntryPoint = "syscall", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial nint Stat(nint call, nint from, string path, nint flags, nint mask, ulong* fields);

    [LibraryImport("libc", EntryPoint = "syscall", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial nint Stat(
        nint call, SafeFileHandle from, string path, nint flags, nint mask, ulong* fields);
}
