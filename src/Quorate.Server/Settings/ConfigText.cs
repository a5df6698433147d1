using Quorate.Node.Files;

namespace Quorate.Settings;

/// <summary>Reads configuration files, in whatever Unicode an editor has saved them.</summary>
internal static class ConfigText
{
    /// <summary>A configuration is a page, not a database; more is the wrong file.</summary>
    private const int MaxBytes = 1024 * 1024;

    /// <summary>Reads a file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="problem">Why it cannot be used; names it.</param>
    /// <param name="maxBytes">The size above which it is refused.</param>
    /// <returns>UTF-8 without a mark; null if it cannot be used.</returns>
    public static byte[]? Read(string path, out string problem, int maxBytes = MaxBytes)
    {
        problem = "";
        try
        {
            if (PathRules.FileObjection(path) is { } objection)
            {
                problem = $"The configuration file {objection}";
                return null;
            }

            var info = new FileInfo(path);
            if (info.Exists && info.Length > maxBytes)
            {
                problem = $"{path} has {info.Length} bytes, but a configuration file may have at most {maxBytes}. "
                    + "Check that this is the right file";
                return null;
            }

            return ToUtf8(path, File.ReadAllBytes(path), out problem);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problem = $"{path} cannot be read: {e.Message.TrimEnd('.')}. Check the path and its permissions";
            return null;
        }
    }

    /// <summary>Turns a file's bytes into UTF-8.</summary>
    internal static byte[]? ToUtf8(string path, byte[] bytes, out string problem)
    {
        problem = "";
        try
        {
            return TextFileDecoder.ToUtf8(bytes).ToArray();
        }
        catch (TextDecodingException e)
        {
            problem = $"{path} {e.Message}";
            return null;
        }
    }
}
