using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Exchanges runs with the other members while the node runs, and reports a doubt about this member's identity that
/// could not be seen at its start because the servers that know better were down.
/// </summary>
/// <remarks>
/// A member records only what it hears from a peer's registered address, where TLS proves who answers. A question
/// merely prompts it to ask back.
/// </remarks>
internal sealed class IdentityWatch(
    ServerSettings settings, ClusterStart start, RunBook runs, DirectoryCheck check, PeerStreamFactory streams,
    MemberClock time, INodeLog log) : IAsyncDisposable
{
    // The members that miss this one ask twice a second. Later, a stranger's word cannot stop a server.
    private const long ClaimMilliseconds = 60_000;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly long _started = time.Milliseconds;
    private readonly CancellationTokenSource _stop = new();
    private readonly WakeUp _wakeUp = new();
    private readonly TaskCompletionSource<string> _doubt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<NodeId, bool> _upToDate = [];
    private readonly LineLimiter _warnings = new(TimeSpan.FromMinutes(1));
    private readonly Lock _raising = new();
    private volatile NodeRuntime? _node;
    private volatile RunQuestion? _claim;
    private Task _running = Task.CompletedTask;
    private bool _hasBegun;

    /// <summary>Completes, with the message for the operator, if this member must stop.</summary>
    public Task<string> Doubt => _doubt.Task;

    private string LostDirectory =>
        $"another member knows member {start.Node.Value:x} by a different data directory, so this one lacks the "
        + "member's data and votes. If the original directory still exists, start the member on it. Otherwise run "
        + $"'quorate member replace {start.Node.Value:x}' at another member, and start this server with an empty data "
        + "directory";

    private ulong AgeMilliseconds => (ulong)Math.Max(
        0, (DateTime.UtcNow - File.GetLastWriteTimeUtc(Path.Combine(settings.DataDir, "identity"))).TotalMilliseconds);

    /// <summary>Answers a <see cref="RunQuestion"/>; null if the bytes are another question. Any thread.</summary>
    public byte[]? Answer(ReadOnlySpan<byte> bytes)
    {
        if (RunQuestion.Read(bytes) is not { } question) { return null; }
        MemberRun known = question.Cluster == start.Cluster ? runs.Of(question.From) : MemberRun.None;
        if (question.Cluster == start.Cluster && question.To == start.Node)
        {
            if (known.Number == 0 && time.Milliseconds - _started < ClaimMilliseconds) { _claim = question; }
            if (question.Run.Number > known.Number)
            {
                _upToDate.TryRemove(question.From, out _);
                _wakeUp.Set();
            }
        }

        string keyspace = known.Supersedes(question.Run) ? UnreplicatedKeyspaceOn(question.From) : "";
        return new RunAnswer(start.Cluster, start.Node, AgeMilliseconds, runs.Own, known, keyspace)
        {
            GivenUp = [.. _node?.LostMembers ?? check.GivenUpMembers],
        }.Write();
    }

    /// <summary>Begins to watch.</summary>
    public void Start(NodeRuntime node)
    {
        _node = node;
        _running = Task.WhenAll(
            Task.Run(() => node.Supervisor.RunAsync("identity-watch", () => RunAsync(node), _stop.Token)),
            node.Supervisor.RunAsync("identity-watch", () => AskWhileHeldBackAsync(node), _stop.Token),
            node.Supervisor.RunAsync("identity-watch", () => StopIfDisownedAsync(node), _stop.Token));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    // Survivors refuse the links of members that they have removed, so only these answers reach such a member. A pass
    // of RunAsync asks one address after the other, and could outlast the wait.
    private async Task AskWhileHeldBackAsync(NodeRuntime node)
    {
        if (check.IsTakeoverRuledOut)
        {
            const string Overruled = "the standby region may have taken over";
            log.Write(LogSeverity.Warning, "identity-confirmed", new LogField("overruled", Overruled));
            await node.RuleOutTakeoverAsync();
        }

        string reported = "";
        while (true)
        {
            await Task.Delay(Period, node.Time, _stop.Token);
            if (!node.IsCampaignBlocked) { return; }
            if (node.AwaitsStandby && check.TakeoverDoubt is var doubt && doubt != reported)
            {
                node.StandbyWaitReason = reported = doubt;
                log.Write(LogSeverity.Error, "takeover-in-doubt", new LogField("reason", doubt));
            }

            foreach (RunAnswer answer in await Task.Run(check.AskMembers).WaitAsync(_stop.Token))
            {
                await LearnGivenUpAsync(answer);
            }
        }
    }

    private Task LearnGivenUpAsync(RunAnswer? answer) =>
        answer is { GivenUp.IsEmpty: false } && answer.Cluster == start.Cluster
            ? _node!.LearnDeclaredLostAsync(answer.Node, answer.GivenUp)
            : Task.CompletedTask;

    private string UnreplicatedKeyspaceOn(NodeId member)
    {
        if (_node is not { } node) { return ""; }
        return IsOnlyThere(ShardId.First)
            ? KeyspaceRules.DefaultName
            : node.Keyspaces.All.FirstOrDefault(keyspace => keyspace.AllShards.Any(IsOnlyThere))?.Name ?? "";

        // The other sites notice that a site's disk has gone back, and repair it.
        bool IsOnlyThere(ShardId shard) => node.NodesHosting(shard) is [var only] && only == member
            && node.Keyspaces.Find(shard)?.RedundantShards.Count() is not > 1;
    }

    private async Task RunAsync(NodeRuntime node)
    {
        while (!_doubt.Task.IsCompleted)
        {
            try
            {
                string? doubt = await JudgeClaimAsync(node) ?? await AskPeersAsync(node);
                if (doubt is not null) { Raise(doubt); }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The disk refused, perhaps because it is full. The next pass tries again.
            }

            await _wakeUp.WaitAsync(Period, node.Time, _stop.Token);
        }
    }

    // This does not wait for a pass of RunAsync, which can take seconds while a peer is unreachable.
    private async Task StopIfDisownedAsync(NodeRuntime node)
    {
        await node.DirectoryMismatch.WaitAsync(_stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (node.DirectoryMismatch.IsCompleted && !check.IsConfirmed) { Raise(LostDirectory); }
    }

    // Only the first doubt is recorded, so the code in the message confirms the one in the file.
    private void Raise(string doubt)
    {
        lock (_raising)
        {
            if (!_doubt.Task.IsCompleted) { _doubt.SetResult(check.Record(doubt)); }
        }
    }

    // The founder of a cluster of one has no peer to ask. If it loses its directory after the cluster has grown, it
    // founds the cluster a second time under the same ids, and only the members that look for it can tell.
    private async ValueTask<string?> JudgeClaimAsync(NodeRuntime node)
    {
        if (Interlocked.Exchange(ref _claim, null) is not { } claim || check.IsConfirmed) { return null; }
        if (node.StatusOf(node.ClusterShard) is not { Members.Length: 1 }) { return null; }
        using IReadView? view = (await node.ReadAsync(node.ClusterShard, ReadLevel.Linearizable, _stop.Token)).View;
        bool isUnknown = view is not null && claim.From != node.Node && !MemberQueries.IsRemoved(view, claim.From)
            && ShardMembers.Read(view).All(member => member.Node == node.Node);
        return isUnknown
            ? $"this server runs as the only member of cluster {start.Cluster.Value:x}, but that cluster has other "
                + "members, which are looking for it: its data directory was lost or is an outdated copy. Run "
                + $"'quorate member replace {node.Node.Value:x}' at another member, and start this server with an "
                + "empty data directory and --join"
            : null;
    }

    private async ValueTask<string?> AskPeersAsync(NodeRuntime node)
    {
        MemberRecord[] peers = await PeersAsync(node);
        if (peers.Length == 0) { return null; }
        if (!_hasBegun) { Begin(check.NewestRun); }
        HashSet<NodeId> connected = node.ConnectedPeers();
        bool looksForAbsent = node.StatusOf(node.ClusterShard) is not { Leader.IsNone: false } status
            || status.LeaderNode == node.Node;
        foreach (MemberRecord peer in peers)
        {
            var id = new NodeId(peer.Id);

            // An absent standby member may have taken over, and this may be the only member that can reach it.
            bool isSought = looksForAbsent || node.PlacementMap?.IsStandby(id) == true;
            if (connected.Contains(id) ? _upToDate.ContainsKey(id) : !isSought) { continue; }
            foreach (PeerAddress address in ClusterStart.AddressOf(peer)?.All ?? [])
            {
                if (await AskAsync(peer, address, peers) is { } doubt) { return doubt; }
            }
        }

        return null;
    }

    private async ValueTask<string?> AskAsync(MemberRecord peer, PeerAddress address, MemberRecord[] peers)
    {
        var question = new RunQuestion(start.Cluster, start.Node, address.Node, runs.Own);
        RunAnswer? answer = null;
        _upToDate[address.Node] = true; // Before the question, so that a newer run that comes meanwhile is not missed.
        bool isThere = await Task.Run(() => question.TryAsk(streams, address, out answer)).WaitAsync(_stop.Token);
        await LearnGivenUpAsync(answer);
        if (answer is null || answer.Cluster != start.Cluster || answer.Node != address.Node)
        {
            if (!isThere || answer is not null) { _upToDate.TryRemove(address.Node, out _); }
            return isThere && peer.ClientUrls.IsEmpty ? await JudgeAbsentFounderAsync(peer, address, answer) : null;
        }

        if (answer.GivenUp.Contains(start.Node)) { return null; }
        if (answer.Doubt(runs.Own, check.OwnUrls) is { } doubt) { return doubt; }
        if (answer.OfAsker.Supersedes(runs.Own)) { Begin(answer.OfAsker.Number); }
        runs.Note(address.Node, answer.Own, peers.Select(static member => new NodeId(member.Id)));
        return null;
    }

    // A quorum of founders starts without the others. If one of those turns out to have been in another cluster all
    // along, this cluster should not have been founded. Of the two, the younger one stops.
    private async ValueTask<string?> JudgeAbsentFounderAsync(MemberRecord peer, PeerAddress address, RunAnswer? answer)
    {
        Roster? roster = await Task.Run(() => Roster.Ask(streams, address, NodeId.None, out _)).WaitAsync(_stop.Token);
        if (roster is not { HasServed: true } || roster.Cluster == start.Cluster) { return null; }
        string found = FounderCheck.InOtherCluster(peer.Name, address.HostAndPort, roster.Cluster);
        bool isOlder = answer is null || answer.AgeMilliseconds > AgeMilliseconds;
        bool isRelated = ClusterIdentity.AreRelated(roster.Cluster, start.Cluster);

        // A restored member expects to find members of the old cluster until all of them are restored.
        bool awaitsRestore = isRelated && start.Cluster != settings.Cluster;
        if (isOlder && roster.Find(address.Node) is not null && !awaitsRestore && !check.IsConfirmed)
        {
            if (isRelated) { return LostDirectory; }
            return $"{found}. This member has founded a second cluster ({start.Cluster.Value:x}) beside it, which has "
                + $"none of its data. {FounderCheck.HowToGrow}";
        }

        if (_warnings.MayWrite("other-cluster", out _))
        {
            log.Write(LogSeverity.Warning, "other-cluster", new LogField("message", found));
        }

        return null;
    }

    private void Begin(ulong after)
    {
        runs.Begin(after, check.OwnUrls);
        _hasBegun = true;
        _upToDate.Clear();
    }

    // Until the cluster has records of its founders, the settings say where they are.
    private async ValueTask<MemberRecord[]> PeersAsync(NodeRuntime node)
    {
        using IReadView? view = (await node.ReadAsync(node.ClusterShard, ReadLevel.Local, _stop.Token)).View;
        MemberRecord[] known = view is null ? [] : [.. MemberQueries.All(view)];
        IEnumerable<MemberRecord> founders =
            start.Founders.Where(founder => view is null || !MemberQueries.IsRemoved(view, new NodeId(founder.Id)));
        return [.. known.UnionBy(founders, static member => member.Id).Where(member => member.Id != node.Node.Value)];
    }
}
