using System.CommandLine;
using Quorate.Cli;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>Finds and opens the places for cluster backups that commands name.</summary>
internal static class Places
{
    /// <summary>True if the place is a URL rather than a path. That includes a mistyped URL, such as s3:/a.</summary>
    public static bool IsRemote(string place) =>
        place.Contains("://", StringComparison.Ordinal) || place.StartsWith("s3:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Opens a place, without reading or creating anything.</summary>
    /// <exception cref="CliException">The place is invalid.</exception>
    public static IBackupStore Open(string place, BackupKeys keys) => new EncryptedBackupStore(
        !IsRemote(place) ? new DirectoryBackupStore(place)
        : S3Folder.TryParse(place, out S3Folder? folder) ? S3BackupStore.Open(folder)
        : throw new CliException(ExitCode.Usage, $"A URL for backups {S3Folder.Form}."),
        keys);

    /// <summary><c>--backup ID</c>.</summary>
    public static Option<string?> IdOption(string byDefault) => new("--backup")
    {
        Description = $"The id of a cluster backup, as 'quorate backup list' prints it. Default: {byDefault}.",
        HelpName = "id",
    };

    /// <summary><c>--incremental</c> of the commands that take cluster backups.</summary>
    public static Option<bool> IncrementalOption() => new("--incremental")
    {
        Description = "Make the place incremental: from now on, its cluster backups copy only what has changed, and "
            + "share files. Default: as the place was, and self-contained backups in a new place.",
    };

    /// <summary>
    /// Splits the path of a backup's own folder into its place and id. Any other path is returned with the given id.
    /// </summary>
    public static (string Place, string? Id) Locate(string path, string? id)
    {
        if (id is not null) { return (path, id); }
        if (IsRemote(path))
        {
            string url = path.TrimEnd('/');
            int slash = url.LastIndexOf('/');
            return BackupShelf.StartOf(url[(slash + 1)..]) is null ? (path, null) : (url[..slash], url[(slash + 1)..]);
        }

        if (!File.Exists(BackupShelf.ManifestOf(path))) { return (path, null); }
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        return Path.GetDirectoryName(full) is { } place ? (place, Path.GetFileName(full)) : (path, null);
    }
}
