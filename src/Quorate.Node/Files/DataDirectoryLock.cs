using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

/// <summary>
/// Another process, or another node in this process, is using the data directory. The directory was not modified.
/// </summary>
public sealed class DataDirectoryInUseException : IOException
{
    /// <summary>Creates the exception.</summary>
    public DataDirectoryInUseException(string message)
        : base(message)
    {
    }
}

/// <summary>
/// Reserves a data directory for one node. The kernel releases the lock when the process ends, even in a crash.
/// </summary>
public sealed class DataDirectoryLock : IDisposable
{
    /// <summary>
    /// The name of the lock file. The file is never deleted, because two processes could otherwise lock two different
    /// files with this name.
    /// </summary>
    public const string FileName = "LOCK";

    private readonly SafeFileHandle _file;

    private DataDirectoryLock(SafeFileHandle file) => _file = file;

    /// <summary>Takes the lock, without waiting for it.</summary>
    /// <param name="root">The data directory, which must exist.</param>
    /// <exception cref="DataDirectoryInUseException">
    /// The lock is held. The message names the process that holds it.
    /// </exception>
    /// <exception cref="DiskException">The lock file cannot be opened or locked.</exception>
    public static DataDirectoryLock Acquire(string root)
    {
        string path = Path.Combine(root, FileName);
        if (Platform.IsWindows) { return new DataDirectoryLock(OpenExclusive(root, path)); }

        // This uses libc directly, because .NET takes its own lock on each file that it opens.
        SafeFileHandle file = Libc.OpenOrCreate(path);
        if (file.IsInvalid)
        {
            int errno = Marshal.GetLastPInvokeError();
            file.Dispose();
            throw DiskExceptions.FromErrno(errno, "open", path);
        }

        try
        {
            if (Libc.Lock(file, Libc.LockExclusiveNoWait) != 0)
            {
                int errno = Marshal.GetLastPInvokeError();
                throw errno == Platform.Constants.WouldBlock
                    ? new DataDirectoryInUseException($"the data directory {root} is in use by {DescribeHolder(file)}")
                    : DiskExceptions.FromErrno(errno, "lock", path);
            }

            WriteProcessId(file);
            return new DataDirectoryLock(file);
        }
        catch (Exception e)
        {
            file.Dispose();
            if (DiskExceptions.IsDiskError(e) && e is not DataDirectoryInUseException)
            {
                throw DiskExceptions.FromException(e, "lock", path);
            }

            throw;
        }
    }

    /// <summary>
    /// Takes a shared lock, which prevents servers from opening the directory. The method does not write to the
    /// directory, so it also works on read-only media.
    /// </summary>
    /// <param name="root">The data directory.</param>
    /// <returns>Null if the directory has no lock file, as in a copy that no server has opened.</returns>
    /// <exception cref="DataDirectoryInUseException">A server has the lock.</exception>
    /// <exception cref="IOException">The lock file cannot be opened or locked.</exception>
    public static DataDirectoryLock? AcquireShared(string root)
    {
        string path = Path.Combine(root, FileName);
        if (!File.Exists(path)) { return null; }
        if (Platform.IsWindows)
        {
            try { return new(File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read)); }
            catch (IOException e) when (DiskExceptions.FromException(e, "lock", path).Fault == DiskFault.InUse)
            {
                throw new DataDirectoryInUseException($"the data directory {root} is in use by another process");
            }
        }

        SafeFileHandle file = Libc.OpenToRead(path);
        if (!file.IsInvalid && Libc.Lock(file, Libc.LockSharedNoWait) == 0) { return new(file); }
        int errno = Marshal.GetLastPInvokeError();
        using (file)
        {
            throw errno == Platform.Constants.WouldBlock
                ? new DataDirectoryInUseException($"the data directory {root} is in use by {DescribeHolder(file)}")
                : DiskExceptions.FromErrno(errno, "lock", path);
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _file.Dispose();

    // On Windows, the file's sharing mode serves as the lock. No other process can open the file for writing until the
    // handle is closed. Windows also closes the handle if the process crashes.
    private static SafeFileHandle OpenExclusive(string root, string path)
    {
        SafeFileHandle? file = null;
        try
        {
            file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read);
            WriteProcessId(file);
            return file;
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            file?.Dispose();
            DiskException error = DiskExceptions.FromException(e, "lock", path);
            if (error.Fault != DiskFault.InUse) { throw error; }
            using SafeFileHandle lockFile = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            throw new DataDirectoryInUseException($"the data directory {root} is in use by {DescribeHolder(lockFile)}");
        }
    }

    // The process id is only for error messages. The kernel's lock does not depend on it.
    private static void WriteProcessId(SafeFileHandle file)
    {
        try
        {
            RandomAccess.SetLength(file, 0);
            RandomAccess.Write(file, Encoding.ASCII.GetBytes($"{Environment.ProcessId}\n"), 0);
        }
        catch (IOException e) when (DiskExceptions.FaultOf(e.HResult) == DiskFault.Full)
        {
            // A full disk must not keep a member from starting.
        }
    }

    private static string DescribeHolder(SafeFileHandle file)
    {
        Span<byte> text = stackalloc byte[20];
        int count = RandomAccess.Read(file, text, 0);
        return int.TryParse(Encoding.ASCII.GetString(text[..count]).Trim(), CultureInfo.InvariantCulture, out int pid)
            ? $"process {pid}"
            : "another process";
    }
}
