using System.ComponentModel;

namespace Quorate.Node.Files;

/// <summary>
/// Finds a program as a Unix shell does. .NET would search the current directory first, which is unsafe because other
/// users may be able to write to that directory.
/// </summary>
internal static class ProgramPath
{
    private const int ExecutePermission = 1;
    private const string DefaultPath = "/usr/local/bin:/usr/bin:/bin";

    /// <summary>Returns the absolute path. A name without a directory is looked up in PATH only.</summary>
    /// <exception cref="Win32Exception">No directory in PATH contains the program.</exception>
    public static string Resolve(string program)
    {
        if (Path.GetFileName(program) != program) { return Path.GetFullPath(program); }
        string[] names = Platform.IsWindows ? [program + ".exe", program] : [program];
        return (Environment.GetEnvironmentVariable("PATH") ?? DefaultPath)
            .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .SelectMany(directory => names.Select(name => Path.GetFullPath(Path.Combine(directory, name))))
            .FirstOrDefault(
                static file => File.Exists(file) && (Platform.IsWindows || Libc.Access(file, ExecutePermission) == 0))
            ?? throw new Win32Exception("no directory of PATH has this program");
    }
}
