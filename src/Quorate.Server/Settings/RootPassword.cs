using System.Text;
using Quorate.Doors.Common;

namespace Quorate.Settings;

/// <summary>Reads <c>--initial-root-password-file</c>.</summary>
internal static class RootPassword
{
    /// <summary>Returns the password, or null without the setting.</summary>
    /// <exception cref="ArgumentException">The file cannot be used.</exception>
    public static string? Read(ServerSettings settings) =>
        Problem(settings, out string? password) is { } problem ? throw new ArgumentException(problem) : password;

    /// <summary>Returns why the file cannot be used, or null.</summary>
    public static string? Problem(ServerSettings settings, out string? password)
    {
        password = null;
        if (settings.InitialRootPasswordFile is not { Length: > 0 } file) { return null; }
        string name = settings.Written(SettingKeys.InitialRootPasswordFile);
        if (ConfigText.Read(file, out string problem) is not { } text) { return $"{name} cannot be used: {problem}."; }
        ReadOnlySpan<byte> line = text.AsSpan().TrimEnd("\r\n"u8);
        if (line.Length is 0 or > PasswordHash.MaxPasswordBytes || line.Contains((byte)'\n'))
        {
            return $"{name} is {file}, which must hold one line of 1 to {PasswordHash.MaxPasswordBytes} bytes.";
        }

        password = Encoding.UTF8.GetString(line);
        return null;
    }
}
