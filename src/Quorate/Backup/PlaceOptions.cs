using System.CommandLine;
using Quorate.Cli;
using Quorate.FrontDoors.Admin;

namespace Quorate.Backup;

/// <summary>The options with which a command opens a place for backups. Each command has its own instance.</summary>
internal sealed class PlaceOptions
{
    /// <summary>The options to add to the command.</summary>
    public IEnumerable<Option> Options { get; } = [];

    /// <summary>True if the place is a URL rather than a path.</summary>
    public static bool IsRemote(string place) => place.Contains("://", StringComparison.Ordinal);

    /// <summary>Opens a place, without reading or creating anything.</summary>
    /// <exception cref="CliException">The place or an option is invalid.</exception>
    public IBackupStore Open(ParseResult parsed, string place) => !IsRemote(place) ? new DirectoryBackupStore(place)
        : S3Folder.TryParse(place, out S3Folder? folder) ? S3BackupStore.Open(folder)
        : throw new CliException(ExitCode.Usage, $"A URL for backups {S3Folder.Form}.");
}
