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
    public static Action<byte[]>? Open(string name)
    {
        if (name.Length == 0) { return null; }
        if (!IsFile(name))
        {
            Stream stream = name == "stdout" ? Console.OpenStandardOutput() : Console.OpenStandardError();
            return lines => stream.Write(lines);
        }

        string path = Path.GetFullPath(name);
        try { Append(path, []); }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"The audit log cannot be written: {e.Message.TrimEnd('.')}. Create its directory, or fix the "
                + "permissions.",
                e);
        }

        return lines =>
        {
            lock (Gate) { Append(path, lines); }
        };
    }

    // The file is opened for each write, so a tool can rotate it without a signal.
    private static void Append(string path, byte[] lines)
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
        try { file.Write(lines); }
        catch (Exception) when (file.CanSeek && file.Length > end)
        {
            file.SetLength(end); // The caller writes all of these lines again.
            throw;
        }
    }
}
