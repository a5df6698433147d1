using System.Collections.Concurrent;
using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Keeps the node's links as the members of the cluster are: reads them from what the node has applied, and, while it hears no
/// leader, asks its peers: it may have been removed while it was down, or they may have moved, or it has: then they hear where it is.
/// </summary>
internal sealed class PeerTable : IPeerDirectory, IAsyncDisposable
{
    private static readonly TimeSpan LeastPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AskEvery = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SayEvery = TimeSpan.FromSeconds(10);

    // Who was removed still has to hear of it, and may have to say what it knows: see Quorate.Raft/Membership.md.
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(10);

    private readonly ServerSettings _settings;
    private readonly ImmutableArray<string> _ownUrls;
    private readonly PeerStreamFactory _streams;
    private readonly INodeLog _log;
    private readonly WakeUp _changed = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _removed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<NodeId, PeerAddress> _addresses = [];
    private readonly Dictionary<NodeId, long> _leaving = [];
    private readonly ConcurrentDictionary<NodeId, MemberRecord> _introduced = []; // Members that have said themselves where they are.
    private readonly ConcurrentDictionary<NodeId, MemberRecord> _namedByOperator = [];
    private readonly UnknownCallers _unknown;
    private volatile NodeRuntime? _node;
    private ImmutableArray<MemberRecord> _told = [];
    private IDisposable? _subscription;
    private IDisposable? _clusterSubscription;
    private Task _running = Task.CompletedTask;
    private long _leaderSeen;
    private long _nextQuestion;
    private long _nextWord;
    private string _said = "";

    public PeerTable(ServerSettings settings, ImmutableArray<PeerAddress> peers, PeerStreamFactory streams, INodeLog log)
    {
        _settings = settings;
        _ownUrls = SelfDescription.Of(settings).PeerUrls;
        _streams = streams;
        _log = log;
        _unknown = new(streams);
        foreach (PeerAddress peer in peers) { _addresses[peer.Node] = peer; }
    }

    /// <summary>Completes if this member has been removed from the cluster.</summary>
    public Task Removed => _removed.Task;

    /// <inheritdoc/>
    public ImmutableArray<MemberRecord> Named => [.. _told, .. _namedByOperator.Values];

    /// <inheritdoc/>
    public void Introduce(IEnumerable<MemberRecord> members)
    {
        foreach (MemberRecord member in members) { _namedByOperator[new(member.Id)] = member; }
        _changed.Set();
    }

    /// <inheritdoc/>
    public Task<MemberRecord[]> FindUnknownAsync() => _unknown.FindMembersAsync(_node!);

    /// <summary>Answers who asks over the peer port; before the node runs, that nothing is known.</summary>
    public byte[] Answer(ReadOnlyMemory<byte> question)
    {
        if (Roster.ReadQuestion(question.Span) is not var (asker, askerUrls) || _node is not { } node) { return []; }
        if (OpenView(node) is not { } view) { return []; }
        using (view)
        {
            var roster = Roster.Of(node.Cluster, view, asker);
            if (roster.Find(asker) is { } member && MayBeAt(member, askerUrls, _settings.UsesPeerTls))
            {
                _introduced[asker] = member with { PeerUrls = askerUrls };
                _changed.Set();
            }
            else if (roster.Find(asker) is null && !roster.AskerWasRemoved)
            {
                _unknown.Add(asker, askerUrls, node.Time.Milliseconds);
            }

            return roster.WithUrls(node.Node, _ownUrls).Write();
        }
    }

    /// <summary>
    /// True if what a member says of its address can be believed. With TLS a member is who has a certificate for its host, so another host is
    /// not a matter of its own word: a client of the same authority could take its place.
    /// </summary>
    internal static bool MayBeAt(MemberRecord member, ImmutableArray<string> urls, bool usesTls)
    {
        PeerAddress[] known = [.. ClusterStart.AddressOf(member)?.All ?? []];
        PeerAddress[] said = [.. ClusterStart.AddressOf(member with { PeerUrls = urls })?.All ?? []];
        return said.Length > 0 && ((!usesTls && !known.Any(static address => address.IsTls))
            || said.All(address => address.IsTls && known.Any(k => k.Host == address.Host)));
    }

    /// <summary>Begins to follow the node.</summary>
    public void Start(NodeRuntime node)
    {
        _node = node;
        _addresses.Remove(node.Node);
        _subscription = node.Subscribe(ShardId.First, _changed.Set);
        _clusterSubscription = node.Subscribe(ShardId.Cluster, _changed.Set);
        Refresh(node);
        _running = Task.Run(() => node.Supervisor.RunAsync("peer-table", () => RunAsync(node), _stop.Token));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _subscription?.Dispose();
        _clusterSubscription?.Dispose();
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(NodeRuntime node)
    {
        _leaderSeen = node.Time.Milliseconds;
        while (true)
        {
            await _changed.WaitAsync(IsLost(node) ? ElectionTime : AskEvery, node.Time, _stop.Token);
            try
            {
                Refresh(node);
                AskIfLost(node);
            }
            catch (IOException e)
            {
                // The disk refused a read: links stay as they are until the next time.
                _log.Write(LogSeverity.Warning, "members-unread", new LogField("reason", e.Message));
            }

            await Task.Delay(LeastPause, node.Time, _stop.Token); // However often something is applied.
        }
    }

    private void Refresh(NodeRuntime node)
    {
        if (node.IsRemovedFrom(node.ClusterShard)) { _removed.TrySetResult(); }
        if (OpenView(node) is not { } view)
        {
            // One that joins has no state before a leader reaches it, and is reached only by those that it knows.
            foreach (MemberRecord record in Named.Where(record => record.Id != node.Node.Value && !_addresses.ContainsKey(new NodeId(record.Id))))
            {
                if (ClusterStart.AddressOf(record) is { } address) { SetPeer(node, address); }
            }

            return;
        }

        Dictionary<NodeId, MemberRecord?> wanted;
        using (view) { wanted = Wanted(view, Named, _introduced.Values, IsLost(node)); }
        if (wanted.Count == 0) { return; }
        wanted.Remove(node.Node);
        foreach (MemberRecord record in wanted.Values.OfType<MemberRecord>())
        {
            if (ClusterStart.AddressOf(record) is { } address) { SetPeer(node, address); }
        }

        // Without an address of its own a founder keeps the one from the settings.
        long now = node.Time.Milliseconds;
        foreach (NodeId gone in _addresses.Keys.Where(peer => !wanted.ContainsKey(peer)).ToArray())
        {
            // Groups of keyspaces follow the first shard's; until they have, it is still one of them.
            if (node.Statuses.Any(status => status.Members.Any(member => member.Node == gone))) { continue; }
            if (!_leaving.TryGetValue(gone, out long since)) { _leaving[gone] = now; }
            else if (now - since > Farewell.TotalMilliseconds)
            {
                _log.Write(LogSeverity.Info, "peer-removed", new LogField("peer", gone.Value.ToString("x", null)));
                node.RemovePeer(gone);
                _addresses.Remove(gone);
                _leaving.Remove(gone);
            }
        }
    }

    /// <summary>
    /// Whom to have links to, and what is known of them: the members as of the view, and those that were told of and are not applied
    /// yet. One that joins, or was away for long, may have an old view, and nobody may call it. Which of several addresses is the newest is not
    /// known, so they are called in turn.
    /// </summary>
    /// <param name="view">What the node has applied.</param>
    /// <param name="told">What peers have answered.</param>
    /// <param name="introduced">What members have said of themselves; who is not known otherwise does not become one by that.</param>
    /// <param name="isLost">The node hears no leader, so its view may be old.</param>
    internal static Dictionary<NodeId, MemberRecord?> Wanted(
        IStoreReader view, IEnumerable<MemberRecord> told, IEnumerable<MemberRecord> introduced, bool isLost)
    {
        var wanted = new Dictionary<NodeId, MemberRecord?>();
        foreach (ShardMember member in ShardMembers.Read(view)) { wanted[member.Node] = MemberQueries.Find(view, member.Node); }
        foreach (MemberRecord record in told)
        {
            var id = new NodeId(record.Id);
            if (!MemberQueries.IsRemoved(view, id) && (isLost || MemberQueries.Find(view, id) is null)) { Add(record); }
        }

        foreach (MemberRecord record in introduced.Where(record => wanted.ContainsKey(new NodeId(record.Id)))) { Add(record); }
        return wanted;

        void Add(MemberRecord record)
        {
            var id = new NodeId(record.Id);
            wanted[id] = wanted.GetValueOrDefault(id) is { } known ? known with { PeerUrls = [.. known.PeerUrls.Union(record.PeerUrls)] } : record;
        }
    }

    private void SetPeer(NodeRuntime node, PeerAddress address)
    {
        _leaving.Remove(address.Node);
        if (_addresses.TryGetValue(address.Node, out PeerAddress? known) && known == address) { return; }
        _addresses[address.Node] = address;
        _log.Write(
            LogSeverity.Info, "peer-set", new LogField("peer", address.Node.Value.ToString("x", null)),
            new LogField("address", string.Join(',', address.All.Select(static a => a.HostAndPort))));
        node.SetPeer(address);
    }

    private TimeSpan ElectionTime => TimeSpan.FromMilliseconds(_settings.ElectionMilliseconds);

    private static bool IsLost(NodeRuntime node) => node.StatusOf(node.ClusterShard) is not { Leader.IsNone: false };

    private void AskIfLost(NodeRuntime node)
    {
        long now = node.Time.Milliseconds;
        if (!IsLost(node))
        {
            (_leaderSeen, _said) = (now, "");
            return;
        }

        if (now < Math.Max(_nextQuestion, _leaderSeen + _settings.ElectionMilliseconds)) { return; }
        _nextQuestion = now + (long)AskEvery.TotalMilliseconds;
        PeerAnswer[] answers = AskAll(node);
        if (_stop.IsCancellationRequested) { return; }
        Roster[] ours = [.. answers.Select(static answer => answer.Roster).OfType<Roster>().Where(roster => roster.Cluster == node.Cluster)];

        // Members that a recovery has given up may have removed the survivors in turn.
        if (ours.Any(roster => roster.AskerWasRemoved && node.LostMembers.All(lost => roster.Find(lost) is null)))
        {
            _removed.TrySetResult();
        }

        MemberRecord[] told = [.. ours.Where(roster => roster.Find(node.Node) is not null).SelectMany(static roster => roster.Members).Select(static member => member.Record)];
        if (told.Length > 0)
        {
            _told = [.. told];
            Refresh(node);
        }

        // An election or two are no news.
        bool isAlone = node.StatusOf(node.ClusterShard) is { Members.Length: 1 };
        if (!isAlone && now - _leaderSeen > 3L * _settings.ElectionMilliseconds) { Say(new MissingLeader(node.Cluster, node.Node, _ownUrls).Reason(answers), now); }
    }

    private PeerAnswer[] AskAll(NodeRuntime node)
    {
        IEnumerable<ServerUrl> known = _addresses.Values.SelectMany(static address => address.All)
            .Select(static address => new ServerUrl($"{(address.IsTls ? "https" : "http")}://{address.HostAndPort}", address.Host, address.Port));
        ServerUrl[] urls =
        [
            .. known.Concat(_settings.InitialCluster.Where(m => m.Name != _settings.Name).Select(static m => m.PeerUrl))
                .DistinctBy(static url => url.Text).Where(url => !_ownUrls.Contains(url.Text)),
        ];
        var answers = new PeerAnswer[urls.Length];
        Parallel.For(0, urls.Length, i =>
        {
            Roster? roster = Roster.Ask(_streams, urls[i], node.Node, out string problem, _ownUrls);
            answers[i] = new PeerAnswer(urls[i], roster, problem);
        });
        return answers;
    }

    private void Say(string reason, long now)
    {
        if (reason == _said || now < _nextWord) { return; }
        (_said, _nextWord) = (reason, now + (long)SayEvery.TotalMilliseconds);
        _log.Write(LogSeverity.Warning, "no-leader", new LogField("message", "waiting for a leader"), new LogField("reason", reason));
    }

    private static IReadView? OpenView(NodeRuntime node)
    {
        ValueTask<ReadResult> read = node.ReadAsync(node.ClusterShard, ReadLevel.Local);
        return read.IsCompletedSuccessfully ? read.Result.View : null; // A local view is there at once.
    }
}
