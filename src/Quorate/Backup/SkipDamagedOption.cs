using System.CommandLine;
using Quorate.Cli;

namespace Quorate.Backup;

/// <summary><c>--skip-damaged</c> of the commands that write a cluster backup.</summary>
internal sealed class SkipDamagedOption : Option<bool>
{
    public SkipDamagedOption()
        : base("--skip-damaged") =>
        Description = "Leave out the rows that a damaged file makes unreadable, and list them. If there are "
            + "any, the backup is marked as incomplete, and the exit code is 12.";

    /// <summary>Fails the command if the backup that it has written lacks damaged data.</summary>
    public static void DemandWhole(BackupManifest backup)
    {
        if (!backup.LacksData) { return; }
        throw new CliException(
            ExitCode.Integrity,
            $"Backup {backup.Id} can be restored, but it lacks the damaged data that is listed above. Keep your "
            + "earlier backups, which may still have that data.");
    }
}
