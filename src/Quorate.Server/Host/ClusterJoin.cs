using System.Collections.Immutable;
using System.Diagnostics;
using System.Net.Security;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Tls;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Has a running cluster take this server in (<c>--join</c>): as a learner, which gets its vote once it is in sync. What others do with three commands; a start that was cut short before a leader had reached
/// it goes on where it was.
/// </summary>
internal static class ClusterJoin
{
    private const string UserVariable = "QUORATE_USER";
    private const string PasswordVariable = "QUORATE_PASSWORD";

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan SayEvery = TimeSpan.FromSeconds(10);

    /// <summary>Makes sure that the cluster has this member, if its directory has no data and it is to join one. Waits as long as the cluster cannot take it.</summary>
    /// <returns>The settings of a member that joins.</returns>
    /// <exception cref="ClusterStartException">The cluster does not want it.</exception>
    public static async Task<ServerSettings> EnterAsync(ServerSettings settings, INodeLog log, CancellationToken stop)
    {
        if (settings.Join.IsEmpty) { return settings; }
        if (NodeCore.OwnerOf(new RealFileSystem(Path.GetFullPath(settings.DataDir))) is { HasData: true } owner)
        {
            if (!DirectoryCheck.HasMetPeers(settings.DataDir)) { await RefuseOtherClusterAsync(settings, owner, stop); }
            return settings;
        }

        using RpcClient client = Connect(settings);
        long said = 0;
        bool mayBeReplacement = settings.Standby
            && NodeCore.OwnerOf(new RealFileSystem(Path.GetFullPath(settings.DataDir))) is null;
        while (true)
        {
            try
            {
                if (mayBeReplacement) { RefuseReplacement(settings, await ListAsync(client, stop)); }
                mayBeReplacement = false;
                return settings with { InitialClusterState = "existing", InitialCluster = await EnterAsync(client, settings, log, stop) };
            }
            catch (RpcFailure e) when (stop.IsCancellationRequested)
            {
                throw new OperationCanceledException("the server was stopped before it joined the cluster", e, stop);
            }
            catch (RpcFailure e) when (e.Status is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.FailedPrecondition)
            {
                Say(log, e, ref said); // It has no leader, or another learner before this one, which has to be in sync first.
            }
            catch (RpcFailure e)
            {
                bool isDenied = FailureClassifier.ToException(e, mayHaveHappened: false) is AccessDeniedException;
                string advice = isDenied ? LoginAdvice(settings) : "";
                throw new ClusterStartException(
                    $"the cluster at {string.Join(',', settings.Join.Select(static url => url.Text))} refused to add "
                    + $"this member: {e.Message}{advice}");
            }

            await Task.Delay(Pause, stop);
        }
    }

    /// <summary>Sees to it that this member gets its vote, if it has joined in this way.</summary>
    public static async Task PromoteAsync(ServerSettings settings, NodeRuntime node, INodeLog log, CancellationToken stop)
    {
        if (settings.Join.IsEmpty || settings.Standby) { return; }

        // A new replica of the cluster's records first replays memberships from before this member joined.
        while (OwnStatus(node) is null) { await Task.Delay(Poll, stop); }
        if (!IsLearner(node) || node.IsStandby()) { return; } // A planned switch has made it a standby member.
        using RpcClient client = Connect(settings);
        long said = Stopwatch.GetTimestamp(); // Mostly it is in sync in a moment.
        while (IsLearner(node))
        {
            if (node.IsStandby()) { return; } // It has replayed the switch only now.
            try
            {
                await client.CallAsync(Rpcs.MemberPromote, new MemberPromoteRequest { ID = node.Node.Value }, CallTimeout, stop);
                break;
            }
            catch (RpcFailure e)
            {
                Say(log, e, ref said); // Not in sync yet, or no leader for a moment. Or it is done, and the answer was lost.
            }

            await Task.Delay(Pause, stop);
        }

        if (OwnStatus(node) is not { } cluster) { return; } // It was removed instead.
        log.Write(LogSeverity.Info, "promoted", new LogField("member", node.Node.Value.ToString("x", null)));
        if (cluster.Members.Length == 2)
        {
            const string Message =
                "the cluster now has two members, so writes stop if either one fails; add a third member";
            log.Write(LogSeverity.Warning, "two-members", new LogField("message", Message));
        }
    }

    // A standby member adds itself. After a takeover or a switch, a full member's settings may still ask for one.
    private static void RefuseReplacement(ServerSettings settings, MemberListResponse list)
    {
        IEnumerable<string> own = settings.AdvertisePeerUrls.Select(static url => url.Text);
        Member? added = list.Members.FirstOrDefault(one => one.Name.Length == 0 && one.PeerURLs.Intersect(own).Any());
        if (added is null) { return; }
        string flag = settings.Written(SettingKeys.Standby);
        throw new ClusterStartException(
            $"{flag} is set, but the cluster expects a full member ({added.ID:x}) at this address, as after 'quorate "
            + $"member replace'. To take that place, start this server without {flag}. To join as a standby member "
            + $"instead, first run: quorate member remove {added.ID:x}");
    }

    // A server that has run alone has a cluster of its own, and would go on serving that in place of the one to join.
    private static async Task RefuseOtherClusterAsync(
        ServerSettings settings, DirectoryOwner owner, CancellationToken stop)
    {
        using RpcClient client = Connect(settings);
        ulong cluster;
        try
        {
            cluster = (await client.CallAsync(Rpcs.Status, new StatusRequest(), CheckTimeout, stop)).Header.ClusterId;
        }
        catch (RpcFailure)
        {
            return; // A restart must not depend on the servers that this one once joined.
        }

        if (cluster == owner.Cluster.Value) { return; }
        throw new ClusterStartException(
            $"{settings.Written(SettingKeys.Join)} names cluster {cluster:x}, but {settings.DataDir} holds the data of "
            + $"cluster {owner.Cluster.Value:x}. To join, start this server with an empty data directory");
    }

    private static void Say(INodeLog log, RpcFailure reason, ref long said)
    {
        if (said != 0 && Stopwatch.GetElapsedTime(said) < SayEvery) { return; }
        log.Write(LogSeverity.Warning, "waiting-to-join", new LogField("reason", reason.Message));
        said = Stopwatch.GetTimestamp();
    }

    private static async Task<ImmutableArray<InitialMember>> EnterAsync(RpcClient client, ServerSettings settings, INodeLog log, CancellationToken stop)
    {
        string[] own = [.. settings.AdvertisePeerUrls.Select(static url => url.Text)];
        MemberListResponse list = await ListAsync(client, stop);
        ServerEncryption.CheckJoin(settings, list.RequiresEncryption); // Before the cluster adds or removes a member.
        await RefuseLoopbackAsync(settings, list, stop);
        IEnumerable<Member> members = list.Members;
        Member? self = members.FirstOrDefault(member => member.PeerURLs.Intersect(own).Any());
        if (settings.StatefulSetReplicas > 0)
        {
            RefuseOtherStatefulSet(settings, members);
            if (self is not null) { members = await RemoveFormerAsync(client, self, log, stop); }
            self = null;
        }

        if ((self is { Name.Length: > 0 } ? self : members.FirstOrDefault(member => member.Name == settings.Name)) is { } known)
        {
            throw new ClusterStartException(
                $"the cluster already has {known.Name} as member {known.ID:x}, but {settings.DataDir} does not hold "
                + "its data. If this is a new member, give it its own name and peer URLs. Otherwise start it with its "
                + $"data directory or, if that is lost, replace it: quorate member replace {known.ID:x}");
        }

        // What a start that was cut short has left is good for the member that was added then, and for no other.
        if (NodeCore.OwnerOf(new RealFileSystem(Path.GetFullPath(settings.DataDir))) is { } owner && owner.Node.Value != self?.ID)
        {
            throw new ClusterStartException(
                $"{settings.DataDir} was initialized for member {owner.Node.Value:x}, which is no longer in the "
                + "cluster. The directory holds no data; delete it and start again");
        }

        if (self is null)
        {
            var request = new MemberAddRequest { IsLearner = true };
            request.PeerURLs.AddRange(own);
            MemberAddResponse added = await client.CallAsync(Rpcs.MemberAdd, request, CallTimeout, stop);
            log.Write(LogSeverity.Info, "joins", new LogField("member", added.Member.ID.ToString("x", null)));
            members = added.Members;
        }

        return [.. members.SelectMany(member => member.PeerURLs.Select(url => Entry(member, url)))];

        InitialMember Entry(Member member, string url) => ServerUrl.TryParse(url, out ServerUrl? place) is { } problem
            ? throw new ClusterStartException($"member {member.ID:x} of the cluster {problem}")
            : new InitialMember(member.PeerURLs.Intersect(own).Any() ? settings.Name : $"{member.ID:x}", place!, new NodeId(member.ID));
    }

    private static async Task<MemberListResponse> ListAsync(RpcClient client, CancellationToken stop)
    {
        try
        {
            var request = new MemberListRequest { Linearizable = true };
            return await client.CallAsync(Rpcs.MemberList, request, CallTimeout, stop);
        }
        catch (RpcFailure e) when (e.Status is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
        {
            throw new RpcFailure(e.Status, $"the cluster is unreachable or has no quorum ({e.Message})", e.WasSent, e);
        }
    }

    // Only one side dials the link between two members, so such a join could succeed, and fail its clients later.
    // If both sides have loopback addresses, tunnels may connect them.
    private static async Task RefuseLoopbackAsync(
        ServerSettings settings, MemberListResponse list, CancellationToken stop)
    {
        bool isLocal = settings.AdvertisePeerUrls.All(static url => url.IsLoopback);
        if (list.Members.FirstOrDefault(one => one.Name.Length > 0 && one.PeerURLs.All(IsLoopback) != isLocal)
                is not { } other
            || !await MachineAddress.IsOfAnotherAsync(settings.Join[0].Host, stop))
        {
            return;
        }

        (string who, string url) = isLocal
            ? ("this server", settings.AdvertisePeerUrls[0].Text)
            : ($"member {other.Name}", string.Join(',', other.PeerURLs));
        throw new ClusterStartException(
            $"{who} has the peer URL {url}, which other machines cannot reach. Nothing was changed. Restart {who} with "
            + "an address of its network in --listen-peer-urls, and join again");

        static bool IsLoopback(string text) => ServerUrl.TryParse(text, out ServerUrl? url) is null && url!.IsLoopback;
    }

    // A DNS cache may still hold an address that Kubernetes has since given to a pod of another cluster.
    private static void RefuseOtherStatefulSet(ServerSettings settings, IEnumerable<Member> members)
    {
        PodAddresses pods = PodAddresses.Of(settings.AdvertisePeerUrls[0])!;
        if (members.Any(member => pods.OrdinalOf(member.PeerURLs) is not null)) { return; }
        throw new ClusterStartException(
            "the name of another pod leads to a cluster that has no member in this StatefulSet. A DNS record may be "
            + "out of date; the next start tries again");
    }

    // A pod that has lost its volume. The cluster refuses the removal while a shard still needs the former member.
    private static async Task<IEnumerable<Member>> RemoveFormerAsync(
        RpcClient client, Member former, INodeLog log, CancellationToken stop)
    {
        try
        {
            MemberRemoveResponse removed = await LostMember.RemoveAsync(
                client, former.ID, line => log.Write(LogSeverity.Warning, "site-lost", new LogField("message", line)),
                CallTimeout, stop);
            log.Write(LogSeverity.Warning, "replaces-member", new LogField("member", former.ID.ToString("x", null)));
            return removed.Members;
        }
        catch (RpcFailure e) when (e.Status == StatusCode.Unavailable)
        {
            string reason = $"this pod has lost the data of member {former.ID:x}, and the cluster cannot remove that "
                + $"member now ({e.Message}); 'quorate cluster status' lists the shards that need it";
            throw new RpcFailure(e.Status, reason, e.WasSent, e);
        }
    }

    private static bool IsLearner(NodeRuntime node) => OwnStatus(node) is not { IsLearner: false };

    // Null while the replica does not list this member.
    private static ShardStatus? OwnStatus(NodeRuntime node) =>
        node.StatusOf(node.ClusterShard) is { } status && status.Members.Any(member => member.Node == node.Node)
            ? status
            : null;

    private static RpcClient Connect(ServerSettings settings) =>
        new(settings.Join.Select(static url => new Uri(url.Text)), tls: TlsOf(settings), user: User(settings));

    // Names the source that User has used.
    private static string LoginAdvice(ServerSettings settings) =>
        Environment.GetEnvironmentVariable(UserVariable) is [not ':', ..] || settings.InitialRootPasswordFile is ""
            ? $"; {UserVariable} and {PasswordVariable} must name a user with the role root"
            : $". It has logged in as root with the password in {settings.InitialRootPasswordFile}. Write root's "
                + $"current password to that file, or set {UserVariable} and {PasswordVariable}. After 'quorate member "
                + "replace', you can instead add the flags that it has printed, which need no password";

    // Logs in as the verbs do. A password has no place among settings, which others can read.
    private static UserLogin? User(ServerSettings settings)
    {
        string[] parts = Environment.GetEnvironmentVariable(UserVariable)?.Split(':', 2) ?? [""];
        if (parts[0].Length == 0) { return RootPassword.Read(settings) is { } root ? new("root", root) : null; }
        return new(parts[0], parts.ElementAtOrDefault(1) ?? Environment.GetEnvironmentVariable(PasswordVariable) ?? "");
    }

    // What this member shows to the others, whose certificates are for calling too; and the authority that it is told to trust.
    private static SslClientAuthenticationOptions? TlsOf(ServerSettings settings)
    {
        if (!settings.Join.Any(static url => url.IsTls)) { return null; }
        (TlsSettings clients, TlsSettings peers) = (settings.ClientTls, settings.PeerTls);
        (string certificate, string key) = peers.CallerCertFile.Length > 0 ? (peers.CallerCertFile, peers.CallerKeyFile)
            : peers.HasFiles ? (peers.CertFile, peers.KeyFile)
            : (clients.CertFile, clients.KeyFile);
        return ClientTls.Options(Given(clients.TrustedCaFile) ?? Given(peers.TrustedCaFile), Given(certificate), Given(key), skipsVerification: false);

        static string? Given(string file) => file.Length > 0 ? file : null;
    }
}
