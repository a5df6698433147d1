using Quorate.Host;
using Quorate.Node.Encryption;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>Reads the keys that a command's flags name, or else those that the environment names.</summary>
internal static class KeySource
{
    /// <summary>Returns null if no flag is given and no variable is set.</summary>
    /// <param name="flag">The two flags without their last word.</param>
    /// <param name="file">The setting for a key file, and the value of its flag.</param>
    /// <param name="command">The setting for a key command, and the value of its flag.</param>
    /// <param name="target">The directory that the command writes, and its name for messages.</param>
    /// <exception cref="CliException">A value is empty, or the name of a variable is mistyped.</exception>
    /// <exception cref="MasterKeyException">The keys cannot be read.</exception>
    public static MasterKeys? Load(
        string flag, (SettingKey Key, string? Value) file, (SettingKey Key, string? Value) command,
        (string? Path, string Name) target)
    {
        DemandKnownVariables();
        bool hasFlag = (file.Value ?? command.Value) is not null;
        string? path = Read(file.Key, file.Value);
        KeyLocation.DemandOutside(flag, path, target.Path, target.Name);
        string? program = Read(command.Key, command.Value);
        return KeyCommand.RetryAsync(() => MasterKeys.Load(flag, path, program), CancellationToken.None)
            .GetAwaiter().GetResult();

        // A script with an unset variable must not write plaintext.
        string? Read(SettingKey key, string? given)
        {
            string? value = hasFlag ? given : Environment.GetEnvironmentVariable(key.Variable);
            string name = hasFlag ? $"--{key.Flag}" : key.Variable;
            return value is ""
                ? throw new CliException(ExitCode.Usage, $"{name} is empty. Give it a value, or remove it.")
                : value;
        }
    }

    // A mistyped name must not turn encryption off.
    private static void DemandKnownVariables()
    {
        Dictionary<string, string> variables = SettingOptions.EnvironmentNow()
            .Where(static one => one.Key.StartsWith("QUORATE_BACKUP_KEY", StringComparison.Ordinal)
                || one.Key.StartsWith("QUORATE_ENCRYPTION_", StringComparison.Ordinal))
            .ToDictionary(StringComparer.Ordinal);
        List<string> problems = [];
        _ = SettingsBuilder.FromEnvironment(variables, problems);
        if (problems.Count > 0) { throw new CliException(ExitCode.Usage, string.Join(Environment.NewLine, problems)); }
    }
}
