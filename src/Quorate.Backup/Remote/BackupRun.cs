using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>Backs up one keyspace. The catalogue names only whole files, so a run may be interrupted.</summary>
/// <param name="client">The cluster.</param>
/// <param name="download">Fetches the dumps from it.</param>
/// <param name="catalog">The kinds of keyspace.</param>
internal sealed class BackupRun(RpcClient client, DumpDownload download, Catalog catalog)
{
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);

    /// <summary>Adds the changes since the last backup, or everything, to a directory that need not exist.</summary>
    /// <exception cref="RpcFailure">A call has failed.</exception>
    /// <exception cref="CliException">Another run is under way, or the member lags. Nothing was changed.</exception>
    /// <exception cref="CorruptFileException">The catalogue or the dump is damaged. Nothing was changed.</exception>
    public async Task<BackupEntry> OnceAsync(string path, CancellationToken stop)
    {
        using FileStream held = Hold(path);
        BackupDirectory directory = BackupDirectory.Read(path, download.Keys);
        AddForgotten(directory);
        directory.DemandKey();
        ulong? lastKey = directory.Entries is [.., var newest] ? DumpFile.KeyIdOf(directory.PathOf(newest)) : null;
        string name = directory.NextName();

        // A snapshot is one member's own state, which may lag. This linearizable read tells how far it must be.
        long least = (await client.CallAsync(Rpcs.AuthStatus, new AuthStatusRequest(), CallTime, stop)).Header.Revision;
        DumpHeader? last = directory.Entries.LastOrDefault()?.Header;

        // A new key begins a new chain, so that a restore does not need the old key.
        long since = lastKey == download.Keys.Current?.Id ? last?.Revision ?? 0 : 0;
        DumpHeader header;
        try
        {
            header = await download.FetchAsync(directory.Files, name, since, stop);
        }
        catch (RpcFailure e) when (since > 0 && e.Status == StatusCode.OutOfRange)
        {
            // The revision is compacted, or it is another keyspace, which the header will show.
            header = await download.FetchAsync(directory.Files, name, since: 0, stop);
        }

        try
        {
            if (last is not null && !await IsSameHistoryAsync(directory, header, least, stop) && header.IsIncrement)
            {
                header = await download.FetchAsync(directory.Files, name, since: 0, stop);
                DemandSameOrigin(directory, header);
            }

            if (header.Revision < least)
            {
                throw new CliException(
                    ExitCode.CannotConnect,
                    $"The member that responded is at revision {header.Revision}, but the cluster is at {least} or "
                    + "later. Nothing was added. Try again, or choose another member with --endpoints.");
            }
        }
        catch
        {
            string part = DumpDownload.PartOf(name);
            if (directory.Files.Exists(part)) { directory.Files.Delete(part); }
            throw;
        }

        DumpDownload.Keep(directory.Files, name);
        directory.Add(name, header, DateTime.UtcNow);
        return directory.Entries[^1];
    }

    // False if the histories cannot be compared. Another origin or history is refused.
    private async Task<bool> IsSameHistoryAsync(
        BackupDirectory directory, DumpHeader header, long revision, CancellationToken stop)
    {
        DemandSameOrigin(directory, header);
        HistoryMatch match = await BackupHistory.CompareAsync(client, directory, revision, CallTime, stop);
        if (match != HistoryMatch.Different) { return match == HistoryMatch.Same; }
        throw Refusal(
            directory,
            $"but the cluster has another history up to revision {directory.Entries[^1].Header.Revision}: it was "
            + "created again or restored under the same id");
    }

    private void DemandSameOrigin(BackupDirectory directory, DumpHeader header)
    {
        if (directory.Continues(header)) { return; }
        throw Refusal(directory, $"and this is {BackupOrigin.Describe(header, catalog)}");
    }

    private CliException Refusal(BackupDirectory directory, string reason) => new(
        ExitCode.Precondition,
        $"{directory.Files.Root} holds backups of {BackupOrigin.Describe(directory.Entries[^1].Header, catalog)}, "
        + $"{reason}. Nothing was added. A directory holds one keyspace of one cluster: give another with --to.");

    // A crash between a file's name and the catalogue: the file is whole, so it counts.
    private static void AddForgotten(BackupDirectory directory)
    {
        foreach (string name in directory.Forgotten().ToArray())
        {
            string path = Path.Combine(directory.Files.Root, name);
            try
            {
                (DumpHeader header, _) = DumpFile.Verify(path, keys: directory.Keys);
                if (directory.Continues(header)) { directory.Add(name, header, File.GetLastWriteTimeUtc(path)); }
            }
            catch (IOException e) when (e is CorruptFileException or BackupKeyException)
            {
                // A foreign, damaged or undecryptable file stays as it is, and out of the catalogue.
            }
        }
    }

    private static FileStream Hold(string path)
    {
        if (Platform.IsWindows) { Directory.CreateDirectory(path); }
        else { Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute); }
        try
        {
            return new FileStream(Path.Combine(path, "lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException e)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"another backup to {path} is in progress, or the directory is not writable: {e.Message}", e);
        }
    }
}
