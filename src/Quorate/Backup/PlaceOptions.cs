using System.CommandLine;
using Quorate.Cli;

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
    public IBackupStore Open(ParseResult parsed, string place) => IsRemote(place)
        ? throw new CliException(ExitCode.Usage, "This type of URL is not supported for backups. Give a directory.")
        : new DirectoryBackupStore(place);
}
