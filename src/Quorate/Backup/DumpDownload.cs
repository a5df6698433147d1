using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Files;
using Quorate.StateMachines;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>Takes a dump from a server into a file.</summary>
internal static class DumpDownload
{
    /// <summary>What a file is called until <see cref="Keep"/> gives it its name.</summary>
    public static string PartOf(string name) => name + ".part";

    /// <summary>Gives a fetched file its name, durably.</summary>
    public static void Keep(RealFileSystem files, string name)
    {
        files.Rename(PartOf(name), name);
        files.SyncDirectory("");
    }

    /// <summary>Writes NAME.part, makes it durable, reads it back and checks it. The name must be free.</summary>
    /// <param name="client">The servers; the first that answers is taken.</param>
    /// <param name="files">The directory.</param>
    /// <param name="name">The file.</param>
    /// <param name="since">0: everything. Else the changes after this revision.</param>
    /// <param name="stop">Gives up; what came is left as the part.</param>
    /// <param name="onStale">Is called if the server had no quorum, so that the dump may lack recent writes.</param>
    /// <returns>What the dump says of itself.</returns>
    /// <exception cref="RpcFailure">The server refused, or broke off.</exception>
    /// <exception cref="CorruptFileException">What came is not what was sent.</exception>
    /// <exception cref="DiskException">The disk refused.</exception>
    public static async Task<DumpHeader> FetchAsync(
        RpcClient client, RealFileSystem files, string name, long since, CancellationToken stop, Action? onStale = null)
    {
        string part = PartOf(name);
        Invariant.Holds(!files.Exists(name), $"{name} exists");
        for (int endpoint = 0; ; endpoint++)
        {
            if (files.Exists(part)) { files.Delete(part); }
            try
            {
                if (await ReceiveAsync(client, endpoint, files, part, since, stop)) { onStale?.Invoke(); }
                break;
            }
            catch (RpcFailure e) when (endpoint + 1 < client.Endpoints && e.Status == StatusCode.Unavailable)
            {
                // The next one.
            }
        }

        return DumpFile.Verify(Path.Combine(files.Root, part)).Header;
    }

    // Returns true if the dump may be stale.
    private static async Task<bool> ReceiveAsync(
        RpcClient client, int endpoint, RealFileSystem files, string part, long since, CancellationToken stop)
    {
        using IFile file = files.Open(part, OpenMode.Create);

        // All values and the passwords' hashes are in it; etcdctl's snapshots are their owner's only, too.
        if (!OperatingSystem.IsWindows()) { File.SetUnixFileMode(Path.Combine(files.Root, part), UnixFileMode.UserRead | UnixFileMode.UserWrite); }
        await using RpcStream<SnapshotRequest, SnapshotResponse> stream =
            client.OpenStream(Rpcs.Snapshot, endpoint, requireLeader: false, stop);
        await stream.WriteAsync(new SnapshotRequest { SinceRevision = since });
        await stream.CompleteAsync();
        long bytes = 0;
        bool mayBeStale = false;
        while (await stream.ReadAsync() is { } response)
        {
            ByteString blob = response.Blob;
            file.Write(bytes, blob.Span);
            bytes += blob.Length;
            mayBeStale |= response.MayBeStale;
        }

        file.Sync();
        return mayBeStale;
    }
}
