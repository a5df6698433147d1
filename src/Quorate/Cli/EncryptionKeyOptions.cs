using System.CommandLine;
using Quorate.Host;
using Quorate.Node.Encryption;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>The flags that give an offline command the master keys of a data directory.</summary>
internal sealed class EncryptionKeyOptions
{
    /// <summary>Names a file of keys.</summary>
    public Option<string?> File { get; } = new("--" + SettingKeys.EncryptionKeyFile.Flag)
    {
        Description = "The file with the master keys of an encrypted data directory, as for 'quorate start'.",
        HelpName = "path",
    };

    /// <summary>Names a program that prints keys.</summary>
    public Option<string?> Command { get; } = new("--" + SettingKeys.EncryptionKeyCommand.Flag)
    {
        Description = "A program that prints those master keys, as for 'quorate start'.",
        HelpName = "command",
    };

    /// <summary>Reads the keys that the flags or else the environment name. Returns null if there are none.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="dataDirectory">The data directory that the command creates. It must not contain the keys.</param>
    /// <exception cref="MasterKeyException">The keys cannot be read.</exception>
    public MasterKeys? Load(ParseResult parsed, string? dataDirectory = null) => KeySource.Load(
        KeysFile.FlagPrefix, (SettingKeys.EncryptionKeyFile, parsed.GetValue(File)),
        (SettingKeys.EncryptionKeyCommand, parsed.GetValue(Command)), (dataDirectory, KeyLocation.DataDirectory));
}
