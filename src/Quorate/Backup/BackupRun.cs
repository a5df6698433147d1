using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>Takes one backup. Whatever cuts it off, the catalogue names whole files only, and the next run goes on from there.</summary>
internal static class BackupRun
{
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);

    /// <summary>Adds what has changed since the last backup, or everything.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="path">The directory; made if it is not there.</param>
    /// <param name="stop">Gives up.</param>
    /// <exception cref="CliException">No server was reached, or another run is under way.</exception>
    /// <exception cref="CliException">The member that answered has not come as far as the cluster. Nothing was changed.</exception>
    /// <exception cref="CorruptFileException">The catalogue is damaged, or what came is. Nothing was changed.</exception>
    public static async Task<BackupEntry> OnceAsync(RpcClient client, string path, CancellationToken stop)
    {
        using FileStream held = Hold(path);
        BackupDirectory directory = BackupDirectory.Read(path);
        AddForgotten(directory);
        string name = directory.NextName();

        // A snapshot is one member's own state. If it lagged, or was cut off, what it lacks would be missing in the newest backup.
        long least = (await Calls.RunAsync(() => client.CallAsync(Rpcs.AuthStatus, new AuthStatusRequest(), CallTime, stop))).Header.Revision;
        DumpHeader? last = directory.Entries.LastOrDefault()?.Header;
        long since = last?.Revision ?? 0;
        DumpHeader header = await Calls.RunAsync(async () =>
        {
            try
            {
                return await DumpDownload.FetchAsync(client, directory.Files, name, since, stop);
            }
            catch (RpcFailure e) when (since > 0 && e.Status == StatusCode.OutOfRange)
            {
                // Compacted in between; or it is another keyspace, which the header will show.
                return await DumpDownload.FetchAsync(client, directory.Files, name, since: 0, stop);
            }
        });

        try
        {
            if (last is not null) { await DemandSameHistoryAsync(client, directory, header, least, stop); }
            if (header.Revision < least)
            {
                throw new CliException(
                    ExitCode.CannotConnect, $"the member that was asked is at revision {header.Revision}, the cluster at {least} or later. Nothing was added; try again, or another of --endpoints.");
            }
        }
        catch
        {
            directory.Files.Delete(DumpDownload.PartOf(name));
            throw;
        }

        DumpDownload.Keep(directory.Files, name);
        directory.Add(name, header, DateTime.UtcNow);
        return directory.Entries[^1];
    }

    private static async Task DemandSameHistoryAsync(
        RpcClient client, BackupDirectory directory, DumpHeader header, long revision, CancellationToken stop)
    {
        const string Advice =
            "Nothing was added. A directory holds one keyspace of one cluster: give another with --to.";
        DumpHeader last = directory.Entries[^1].Header;
        string holds = $"{directory.Files.Root} holds backups of {BackupOrigin.Describe(last)}";
        if (!directory.Continues(header))
        {
            throw new CliException(
                ExitCode.Precondition, $"{holds}, and this is {BackupOrigin.Describe(header)}. {Advice}");
        }

        if (await Calls.RunAsync(() => BackupHistory.DiffersAsync(client, directory, revision, CallTime, stop)))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{holds}, but the cluster has another history up to revision {last.Revision}: it was founded again or "
                + $"restored under the same id. {Advice}");
        }
    }

    // A crash between a file's name and the catalogue: the file is whole, so it counts.
    private static void AddForgotten(BackupDirectory directory)
    {
        foreach (string name in directory.Forgotten().ToArray())
        {
            string path = Path.Combine(directory.Files.Root, name);
            try
            {
                (DumpHeader header, _) = DumpFile.Verify(path);
                if (directory.Continues(header)) { directory.Add(name, header, File.GetLastWriteTimeUtc(path)); }
            }
            catch (CorruptFileException)
            {
                // Not ours, or damaged: it stays as it is, and out of the catalogue.
            }
        }
    }

    private static FileStream Hold(string path)
    {
        if (OperatingSystem.IsWindows()) { Directory.CreateDirectory(path); }
        else { Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute); }
        try
        {
            return new FileStream(Path.Combine(path, "lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException e)
        {
            throw new CliException(ExitCode.Precondition, $"another backup to {path} is under way, or it cannot be written: {e.Message}", e);
        }
    }
}
