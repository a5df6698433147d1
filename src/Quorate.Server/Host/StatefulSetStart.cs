using System.Collections.Immutable;
using System.Net.Sockets;
using System.Text;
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

    // Asks whether a pod has no data. Such a pod answers with its host name, and a running member with nothing.
    private static readonly byte[] Question = [0x50, 1];

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Waits until this pod is a member, or may found the cluster.</summary>
    /// <returns>The settings to start with.</returns>
    /// <exception cref="ClusterStartException">The pod must not be a member.</exception>
    public static async Task<ServerSettings> EnterAsync(ServerSettings settings, INodeLog log, CancellationToken stop)
    {
        PodAddresses pods = PodAddresses.Of(settings.AdvertisePeerUrls[0])!;
        int replicas = settings.StatefulSetReplicas;
        int count = Math.Max(replicas, settings.StatefulSetFormerReplicas);
        string directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(settings.DataDir));
        DirectoryOwner? owner = NodeCore.OwnerOf(new RealFileSystem(directory));
        if (owner is { HasData: true } && !File.Exists(Path.Combine(directory, RemovedFile)))
        {
            return await ClusterJoin.EnterAsync(Joining(settings, pods, count), log, stop);
        }

        if (pods.Ordinal >= replicas)
        {
            throw new ClusterStartException(
                $"{settings.Written(SettingKeys.StatefulSetReplicas)} is {replicas}, so the pod "
                + $"{pods.NameOf(pods.Ordinal)} is not part of the cluster. This is expected while the cluster "
                + "shrinks. To add the pod, raise the value 'replicas' of the Helm release");
        }

        if (owner is not null) { SetAside(directory, owner.HasData ? ".removed" : ".unused", log); }
        byte[] answer = Encoding.UTF8.GetBytes(pods.Url.Host);
        PeerOptions peer =
            ServerHost.PeerOptions(settings, ServerTls.Keep(ServerTls.ForPeers(settings), "peer", log)) with
            {
                QuestionHandler = question => question.Span.SequenceEqual(Question) ? answer : [],
            };
        using (PeerInquiry.Listen(peer, log))
        {
            return await FindMemberAsync(pods, count, peer.Streams, log, stop)
                ? await ClusterJoin.EnterAsync(Joining(settings, pods, count), log, stop)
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

    // Returns true once another pod runs a member, and false if this pod is to found the cluster.
    private static async Task<bool> FindMemberAsync(
        PodAddresses pods, int count, PeerStreamFactory streams, INodeLog log, CancellationToken stop)
    {
        var lines = new LineLimiter(TimeSpan.FromSeconds(10));
        for (; ; await Task.Delay(Pause, stop))
        {
            string? silent = null;
            foreach (int ordinal in Enumerable.Range(0, count).Where(other => other != pods.Ordinal))
            {
                (bool isMember, string? problem) = await Task.Run(() => Ask(streams, pods.PeerUrlOf(ordinal)), stop);
                if (isMember) { return true; }
                if (problem is not null)
                {
                    silent ??= $"{pods.NameOf(ordinal)} does not answer ({problem}). It may hold the cluster's data, "
                        + "so no new cluster is founded without it";
                }
            }

            if (silent is null && pods.Ordinal == 0) { return false; }
            string reason = silent ?? $"{pods.NameOf(0)} has not founded the cluster yet";
            if (lines.MayWrite(reason, out _))
            {
                log.Write(LogSeverity.Warning, "waiting-to-join", new LogField("reason", reason));
            }
        }
    }

    // Without a problem, a pod that is no member is empty.
    private static (bool IsMember, string? Problem) Ask(PeerStreamFactory streams, ServerUrl url)
    {
        try
        {
            var address = new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls);
            ReadOnlySpan<byte> answer = PeerInquiry.Query(streams, address, Question, AskTimeout).Span;
            if (answer.IsEmpty) { return (true, null); }

            // A DNS cache may still hold an address that Kubernetes has since given to another pod.
            return (false, Encoding.UTF8.GetString(answer) == url.Host ? null : "another pod has its address");
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return (false, e.Message);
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
    private static void SetAside(string directory, string suffix, INodeLog log)
    {
        string aside = directory + suffix;
        DataDirectoryLock.Acquire(directory).Dispose();
        if (Directory.Exists(aside)) { Directory.Delete(aside, recursive: true); }
        Directory.Move(directory, aside);
        const string Message = "the data directory belongs to a former member; this pod starts as a new member";
        log.Write(LogSeverity.Info, "directory-set-aside", new("message", Message), new("path", aside));
    }
}
