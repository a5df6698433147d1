using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Files;
using Quorate.StateMachines;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>Takes a dump from a server into a file.</summary>
/// <param name="client">The keyspace's servers; the first that answers is taken.</param>
/// <param name="connectDefault">Creates a client of the default keyspace, for members of older versions.</param>
/// <param name="error">Gets warnings.</param>
internal sealed class DumpDownload(RpcClient client, Func<RpcClient> connectDefault, TextWriter error)
{
    /// <summary>True if a dump from a member without a quorum only causes a warning. Default: it is refused.</summary>
    public bool AcceptsStale { get; init; }

    /// <summary>The keys. With one, no plaintext reaches the disk.</summary>
    public required BackupKeys Keys { get; init; }

    /// <summary>True if data that is encrypted at rest may be saved without a key. Default: it is refused.</summary>
    public bool AllowsUnencrypted { get; init; }

    /// <summary>What a file is called until <see cref="Keep"/> gives it its name.</summary>
    public static string PartOf(string name) => name + ".part";

    /// <summary>Gives a fetched file its name, durably.</summary>
    public static void Keep(RealFileSystem files, string name)
    {
        files.Rename(PartOf(name), name);
        files.SyncDirectory("");
    }

    /// <summary>Writes NAME.part, makes it durable, reads it back and checks it. The name must be free.</summary>
    /// <param name="files">The directory.</param>
    /// <param name="name">The file.</param>
    /// <param name="since">0: everything. Else the changes after this revision.</param>
    /// <param name="stop">Gives up; what came is left as the part.</param>
    /// <returns>What the dump says of itself.</returns>
    /// <exception cref="RpcFailure">The server refused, or broke off.</exception>
    /// <exception cref="CorruptFileException">What came is not what was sent.</exception>
    /// <exception cref="DiskException">The disk refused.</exception>
    /// <exception cref="CliException">The member has no quorum, or its data needs a backup key.</exception>
    public async Task<DumpHeader> FetchAsync(RealFileSystem files, string name, long since, CancellationToken stop)
    {
        Invariant.Holds(!files.Exists(name), $"{name} exists");
        var request = new SnapshotRequest { SinceRevision = since, ChecksEncryption = true };
        (DumpHeader header, SnapshotResponse last) = await FetchAsync(files, PartOf(name), request, stop);
        if (last.MayBeStale)
        {
            if (!AcceptsStale)
            {
                files.Delete(PartOf(name));
                throw new CliException(
                    ExitCode.CannotConnect,
                    "The member that responded has no quorum, so it may lack acknowledged writes. Nothing was added. "
                    + "Try again, or choose another member with --endpoints.");
            }

            error.WriteLine("warning: the member has no quorum, so the snapshot may lack acknowledged writes");
        }

        return header.Group == default || last.OneMoment ? header : await PinAsync(files, PartOf(name), header, stop);
    }

    // A member of an older version has read the shards one after another, so the client must pin the moment itself.
    private async Task<DumpHeader> PinAsync(RealFileSystem files, string part, DumpHeader first, CancellationToken stop)
    {
        string reason = "The member runs an older version";
        try
        {
            if (first.Keyspace is { } keyspace)
            {
                await using var call = new MomentCall(connectDefault(), stop);
                var request = new SnapshotRequest { Pinned = (await call.PinAsync([keyspace]))[keyspace] };
                return (await FetchAsync(files, part, request, stop)).Header;
            }
        }
        catch (MomentUnsupportedException e)
        {
            reason = e.Message;
        }
        catch (RpcFailure e) when (e.IsDenied)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{reason}, which reads several shards as of one moment only for the cluster's root user. Nothing "
                + "was saved. Pass that user as --user, or finish the upgrade.", e);
        }

        error.WriteLine($"warning: the shards are not as of one moment. {TerminalText.Clean(reason)}.");
        return first;
    }

    private async Task<(DumpHeader Header, SnapshotResponse Last)> FetchAsync(
        RealFileSystem files, string part, SnapshotRequest request, CancellationToken stop)
    {
        for (int endpoint = 0; ; endpoint++)
        {
            if (files.Exists(part)) { files.Delete(part); }
            try
            {
                SnapshotResponse last = await ReceiveAsync(endpoint, files, part, request, stop);
                return (DumpFile.Verify(Path.Combine(files.Root, part), keys: Keys).Header, last);
            }
            catch (RpcFailure e) when (endpoint + 1 < client.Endpoints && e.Status == StatusCode.Unavailable)
            {
                // The next one.
            }
            catch (CliException)
            {
                files.Delete(part);
                throw;
            }
        }
    }

    // Returns the last response.
    private async Task<SnapshotResponse> ReceiveAsync(
        int endpoint, RealFileSystem files, string part, SnapshotRequest request, CancellationToken stop)
    {
        using IFile file = files.Open(part, OpenMode.Create);

        // All values and the passwords' hashes are in it; etcdctl's snapshots are their owner's only, too.
        if (!Platform.IsWindows) { File.SetUnixFileMode(Path.Combine(files.Root, part), UnixFileMode.UserRead | UnixFileMode.UserWrite); }
        await using RpcStream<SnapshotRequest, SnapshotResponse> stream =
            client.OpenStream(Rpcs.Snapshot, endpoint, requireLeader: false, stop);
        await stream.WriteAsync(request);
        await stream.CompleteAsync();
        long bytes = 0;
        var last = new SnapshotResponse();
        await using var output = new CallbackStream((piece, _) =>
        {
            file.Write(bytes, piece.Span);
            bytes += piece.Length;
            return ValueTask.CompletedTask;
        });
        await BackupCipher.WriteAsync(output, Keys.Current, context: "", CopyAsync, stop);
        file.Sync();
        return last;

        async Task CopyAsync(Stream to)
        {
            while (await stream.ReadAsync() is { } response)
            {
                if (response.EncryptedAtRest && Keys.Current is null && !AllowsUnencrypted)
                {
                    throw BackupKeys.Unprotected();
                }

                await to.WriteAsync(response.Blob.Memory, stop);
                last = response;
            }
        }
    }
}
