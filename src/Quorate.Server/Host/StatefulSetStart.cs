using System.Collections.Immutable;
using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Decides how a pod of a StatefulSet starts (<c>--stateful-set-replicas</c>): it restarts its member, joins the
/// cluster, or founds it. StatefulSet.md explains the rules.
/// </summary>
internal static class StatefulSetStart
{
    // A member writes this file when the cluster has removed it and no longer needs its vote.
    private const string RemovedFile = "removed";

    // The question "are you a pod without data?", and also its answer. A running member sends an empty answer.
    private static readonly byte[] IsEmpty = [0x50, 1];

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private enum PodState
    {
        Empty,
        Member,
        Unreachable,
        Unresolved,
    }

    /// <summary>Waits until this pod is a member, or may found the cluster.</summary>
    /// <returns>The settings to start with.</returns>
    /// <exception cref="ClusterStartException">The pod must not be a member.</exception>
    public static async Task<ServerSettings> EnterAsync(ServerSettings settings, INodeLog log, CancellationToken stop)
    {
        PodAddresses pods = PodAddresses.Of(settings.AdvertisePeerUrls[0])!;
        int replicas = settings.StatefulSetReplicas;
        string directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(settings.DataDir));
        DirectoryOwner? owner = NodeCore.OwnerOf(new RealFileSystem(directory));
        if (owner is { HasData: true } && !File.Exists(Path.Combine(directory, RemovedFile)))
        {
            return await ClusterJoin.EnterAsync(Joining(settings, pods, replicas), log, stop);
        }

        if (pods.Ordinal >= replicas)
        {
            throw new ClusterStartException(
                $"{settings.Written(SettingKeys.StatefulSetReplicas)} is {replicas}, so the pod "
                + $"{pods.NameOf(pods.Ordinal)} is not part of the cluster. This is expected while the cluster "
                + "shrinks. To add the pod, raise the value 'replicas' of the Helm release");
        }

        if (owner is not null) { SetAside(directory, log); }
        PeerOptions peer =
            ServerHost.PeerOptions(settings, ServerTls.Keep(ServerTls.ForPeers(settings), "peer", log)) with
            {
                Answer = static question => question.Span.SequenceEqual(IsEmpty) ? IsEmpty : [],
            };
        using (PeerInquiry.Listen(peer, log))
        {
            return await FindMemberAsync(pods, replicas, peer.Streams, log, stop) is { } member
                ? await ClusterJoin.EnterAsync(Joining(settings, pods, Math.Max(replicas, member + 1)), log, stop)
                : settings;
        }
    }

    /// <summary>Records that the member was removed, so that the pod's next start does not use its data.</summary>
    public static void RecordRemoval(ServerSettings settings, INodeLog log)
    {
        try
        {
            File.WriteAllBytes(Path.Combine(settings.DataDir, RemovedFile), []);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next start learns of the removal again.
            log.Write(LogSeverity.Warning, "removal-not-recorded", new LogField("reason", e.Message));
        }
    }

    // Returns the ordinal of a pod that runs a member, or null if this pod is to found the cluster.
    private static async Task<int?> FindMemberAsync(
        PodAddresses pods, int replicas, PeerStreamFactory streams, INodeLog log, CancellationToken stop)
    {
        var lines = new LineLimiter(TimeSpan.FromSeconds(10));
        for (; ; await Task.Delay(Pause, stop))
        {
            string? silent = null;

            // The first pod beyond the replicas is asked too, because it is still a member while the cluster shrinks.
            foreach (int ordinal in Enumerable.Range(0, replicas + 1).Where(other => other != pods.Ordinal))
            {
                (PodState state, string problem) = await Task.Run(() => Ask(streams, pods.PeerUrlOf(ordinal)), stop);
                if (state == PodState.Member) { return ordinal; }
                if (state == PodState.Unreachable || (state == PodState.Unresolved && ordinal < replicas))
                {
                    silent ??= $"{pods.NameOf(ordinal)} does not answer ({problem}). It may hold the cluster's data, "
                        + "so no new cluster is founded without it";
                }
            }

            if (silent is null && pods.Ordinal == 0) { return null; }
            if (lines.MayWrite("waiting-to-join", out _))
            {
                string reason = silent ?? $"{pods.NameOf(0)} has not founded the cluster yet";
                log.Write(LogSeverity.Warning, "waiting-to-join", new LogField("reason", reason));
            }
        }
    }

    private static (PodState State, string Problem) Ask(PeerStreamFactory streams, ServerUrl url)
    {
        try
        {
            var address = new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls);
            bool isEmpty = PeerInquiry.Ask(streams, address, IsEmpty, AskTimeout).Span.SequenceEqual(IsEmpty);
            return (isEmpty ? PodState.Empty : PodState.Member, "");
        }
        catch (SocketException e)
            when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain)
        {
            return (PodState.Unresolved, e.Message);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return (PodState.Unreachable, e.Message);
        }
    }

    // All pods listen for clients on the same port.
    private static ServerSettings Joining(ServerSettings settings, PodAddresses pods, int count)
    {
        ServerUrl clients = settings.ListenClientUrls[0];
        ImmutableArray<ServerUrl> others =
        [
            .. Enumerable.Range(0, count).Where(ordinal => ordinal != pods.Ordinal)
                .Select(ordinal => clients.At(pods.PeerUrlOf(ordinal).Host, clients.Port)),
        ];
        return settings with
        {
            Join = others,
            WrittenAs = settings.WrittenAs.SetItem(SettingKeys.Join.Flag, "the StatefulSet's address"),
        };
    }

    // The directory is kept, because a member that was removed while it was down may hold the last copy of something.
    private static void SetAside(string directory, INodeLog log)
    {
        string aside = directory + ".removed";
        DataDirectoryLock.Take(directory).Dispose();
        if (Directory.Exists(aside)) { Directory.Delete(aside, recursive: true); }
        Directory.Move(directory, aside);
        const string Message = "the data directory belongs to a former member; this pod starts as a new member";
        log.Write(LogSeverity.Info, "directory-set-aside", new("message", Message), new("path", aside));
    }
}
