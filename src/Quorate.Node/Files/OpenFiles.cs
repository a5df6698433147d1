namespace Quorate.Node.Files;

/// <summary>File descriptors of this process.</summary>
public static class OpenFiles
{
    /// <summary>Returns the number of open descriptors and their limit. Either is -1 if it is unknown.</summary>
    public static (long Open, long Limit) Count()
    {
        if (Platform.IsWindows) { return (-1, -1); }
        try
        {
            string directory = Platform.HasProcFiles ? "/proc/self/fd" : "/dev/fd";
            return (Directory.EnumerateFileSystemEntries(directory).LongCount(), Limit());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return (-1, Limit());
        }
    }

    /// <summary>Returns the limit on open descriptors; -1 if it is unknown.</summary>
    public static long Limit() => Platform.IsWindows ? -1 : Libc.OpenFilesLimit();
}
