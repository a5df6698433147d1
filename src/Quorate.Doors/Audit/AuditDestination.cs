using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Node.Files;

namespace Quorate.Doors.Audit;

/// <summary>Opens the destination that <c>--audit-log</c> names.</summary>
internal static class AuditDestination
{
    // The members of one process may share a file, and would otherwise write at the same position.
    private static readonly Lock Gate = new();

    /// <summary>True if the destination is a file.</summary>
    public static bool IsFile(string name) => name is not ("" or "stdout" or "stderr");

    /// <summary>Returns the function that appends to a destination; null if the name is empty.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static AppendLines? Open(string name)
    {
        if (name.Length == 0) { return null; }
        if (!IsFile(name))
        {
            Stream stream = name == "stdout" ? Console.OpenStandardOutput() : Console.OpenStandardError();
            return (lines, flush) =>
            {
                stream.Write(lines);
                if (!flush || Platform.IsWindows) { return; }
                using var redirected = new SafeFileHandle(name == "stdout" ? 1 : 2, ownsHandle: false);
                Flush(redirected);
            };
        }

        string path = Path.GetFullPath(name);
        try { Append(path, [], flush: false); }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"The audit log cannot be written: {e.Message.TrimEnd('.')}. Create its directory, or fix the "
                + "permissions.",
                e);
        }

        (long end, bool mayBeNew) = (0, true);
        return (lines, flush) =>
        {
            lock (Gate)
            {
                long start = Append(path, lines, flush);
                (end, mayBeNew) = (start + lines.Length, mayBeNew || start != end);
                if (!flush || !mayBeNew) { return; }
                FlushName(path);
                mayBeNew = false;
            }
        };
    }

    // A pipe, a socket or a terminal has nothing to flush.
    private static void Flush(SafeFileHandle file)
    {
        if (Platform.IsWindows) { RandomAccess.FlushToDisk(file); }
        else if (Libc.Flush(file, SyncMode.Durable) != 0 && Marshal.GetLastPInvokeError() is var error
            && error is not (Libc.InvalidArgument or Libc.BadFile) && error != Platform.Constants.NotSupported)
        {
            throw new IOException(Marshal.GetPInvokeErrorMessage(error));
        }
    }

    // The member may write the file without the right to read its directory.
    private static void FlushName(string path)
    {
        if (Platform.IsWindows) { return; }
        using SafeFileHandle directory = Libc.OpenDirectory(Path.GetDirectoryName(path)!);
        if (!directory.IsInvalid) { Flush(directory); }
    }

    // The file is opened for each write, so a tool can rotate it without a signal. Returns the lines' position.
    private static long Append(string path, ReadOnlySpan<byte> lines, bool flush)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!Platform.IsWindows) { options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite; }
        using var file = new FileStream(path, options);
        if (file.CanSeek && file.Length > 0)
        {
            // A full disk or a crash may have cut the last line, which must not spoil the next one.
            file.Seek(-1, SeekOrigin.End);
            if (file.ReadByte() != '\n') { file.WriteByte((byte)'\n'); }
        }

        long end = file.CanSeek ? file.Position : 0;
        try
        {
            file.Write(lines);
            if (flush && file.CanSeek) { Flush(file.SafeFileHandle); }
            return end;
        }
        catch (Exception) when (file.CanSeek && file.Length > end)
        {
            file.SetLength(end); // The caller writes all of these lines again.
            throw;
        }
    }
}
