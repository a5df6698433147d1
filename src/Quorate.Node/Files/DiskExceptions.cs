using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Node.Files;

// Converts an errno, a Windows error, or a System.IO exception that carries one, into a DiskException.
internal static class DiskExceptions
{
    public static DiskFault FaultOf(int errno) => errno switch
    {
        Libc.NoSpace or WindowsErrors.DiskFull or WindowsErrors.HandleDiskFull or WindowsErrors.QuotaExceeded => DiskFault.Full,
        Libc.NoEntry or Libc.NotDirectory or WindowsErrors.FileNotFound or WindowsErrors.PathNotFound or WindowsErrors.NotDirectory => DiskFault.NotFound,
        Libc.Exists or WindowsErrors.FileExists or WindowsErrors.Exists or WindowsErrors.NotEmpty => DiskFault.Exists,
        Libc.AccessDenied or Libc.NotPermitted or Libc.ReadOnly or WindowsErrors.AccessDenied or WindowsErrors.WriteProtected => DiskFault.Denied,
        Libc.TooManyFiles or Libc.FileTableFull or WindowsErrors.TooManyFiles => DiskFault.TooManyFiles,
        WindowsErrors.SharingViolation or WindowsErrors.LockViolation => DiskFault.InUse,
        _ when errno == Platform.Constants.QuotaExceeded => DiskFault.Full,
        _ when errno == Platform.Constants.NotEmpty => DiskFault.Exists,
        _ => DiskFault.Failed,
    };

    public static DiskException FromErrno(int errno, string operation, string path) => Create(FaultOf(errno), errno, operation, path);

    // For link(2), EPERM means that the file system does not support hard links, or that the kernel allows only the
    // file's owner to create them (fs.protected_hardlinks).
    public static DiskException FromLinkError(int errno, string path) => Create(
        errno == Platform.Constants.NotSupported || errno is Libc.CrossDevice or Libc.NotPermitted or Libc.TooManyLinks
            or WindowsErrors.OtherDevice or WindowsErrors.InvalidFunction or WindowsErrors.TooManyLinks or WindowsErrors.NotSupported ? DiskFault.CannotLink : FaultOf(errno),
        errno, "link", path);

    // .NET puts the raw errno or the Windows error (see WindowsErrors) into HResult, except for the errors
    // that have their own exception type.
    public static DiskException FromException(Exception failure, string operation, string path)
    {
        DiskFault fault = failure switch
        {
            FileNotFoundException or DirectoryNotFoundException => DiskFault.NotFound,
            UnauthorizedAccessException => DiskFault.Denied,
            _ => FaultOf(failure.HResult),
        };
        return new DiskException(fault, operation, path, failure.Message);
    }

    private static DiskException Create(DiskFault fault, int errno, string operation, string path) =>
        new(fault, operation, path, errno < 0
            ? $"{Marshal.GetPInvokeErrorMessage(WindowsErrors.Win32CodeOf(errno)).TrimEnd('.')} (error {WindowsErrors.Win32CodeOf(errno)})"
            : $"{Marshal.GetPInvokeErrorMessage(errno)} (errno {errno})");

    // True for the exceptions that .NET throws when a file operation fails. False for a DiskException, which is already
    // converted, and for all other exceptions.
    public static bool IsDiskError(Exception failure) =>
        failure is IOException or UnauthorizedAccessException && failure is not DiskException;
}
