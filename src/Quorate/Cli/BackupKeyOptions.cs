using System.CommandLine;
using Quorate.Backup;
using Quorate.Node.Encryption;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary><c>--backup-key-file</c> and <c>--backup-key-command</c> of the commands that handle backups.</summary>
internal sealed class BackupKeyOptions
{
    private readonly Option<string?> _file = new("--backup-key-file")
    {
        Description = "A file with backup keys: 32 bytes in base64, one key on each line. The first key encrypts, and "
            + "all keys decrypt. Default: QUORATE_BACKUP_KEY_FILE, or no encryption.",
        HelpName = "path",
    };

    private readonly Option<string?> _command = new("--backup-key-command")
    {
        Description = "A program, with its arguments, that prints the backup keys. It runs without a shell, for 30 s "
            + "at most. Default: QUORATE_BACKUP_KEY_COMMAND.",
        HelpName = "command",
    };

    /// <summary>The two options.</summary>
    public Option[] Options => [_file, _command];

    /// <summary><c>--allow-unencrypted</c> of the commands that write a backup.</summary>
    public static Option<bool> AllowUnencrypted() => new("--allow-unencrypted")
    {
        Description = "Write plaintext without a backup key, although the source is encrypted at rest.",
    };

    /// <summary>Reads the keys that the flags name, or else those that the environment names.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="target">The directory that the command writes. It must not contain the keys.</param>
    /// <exception cref="MasterKeyException">They cannot be read.</exception>
    public BackupKeys Read(ParseResult parsed, string? target = null) => new(KeySource.Load(
        BackupKeys.Flag, (SettingKeys.BackupKeyFile, parsed.GetValue(_file)),
        (SettingKeys.BackupKeyCommand, parsed.GetValue(_command)), (target, $"the target directory {target}")));
}
