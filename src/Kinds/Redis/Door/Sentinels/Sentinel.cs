using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Directs the Sentinel clients of one scheme to the leader of a keyspace's first shard. Every member serves every
/// command, so an outdated answer costs time but never consistency. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="scheme">The scheme of the port at which the clients ask.</param>
internal sealed class Sentinel(RedisKeyspace keyspace, string scheme)
{
    private const string UsualName = "mymaster";

    // This is longer than an election, and shorter than the connect timeouts of the client libraries.
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<NodeId, SentinelMember> _members = new();
    private readonly Lock _gate = new();
    private (SentinelMember? Master, ClusterNode[] Replicas) _announced = (null, []);
    private Task _refresh = Task.CompletedTask;

    /// <summary>The names under which clients find the keyspace.</summary>
    public string[] Names { get; } = keyspace.Name == UsualName ? [UsualName] : [keyspace.Name, UsualName];

    /// <summary>The subscribers of events. No client can publish here, so none can misdirect the others.</summary>
    public Channels Events { get; } = new(static (_, _) => { });

    private ShardStatus? Status => keyspace.Find() is { } shard ? keyspace.Node.StatusOf(shard) : null;

    /// <summary>Returns the Sentinel for the clients of one scheme.</summary>
    public static Sentinel Of(RedisKeyspace keyspace, string scheme) =>
        keyspace.Sentinels.GetOrAdd(scheme, static (scheme, keyspace) => new(keyspace, scheme), keyspace);

    /// <summary>Returns the master, if the Sentinels list a client's standalone port as a replica.</summary>
    public static async ValueTask<ClusterNode?> MasterOfAsync(RedisSession session)
    {
        string sentinelScheme = session.Scheme + "+sentinel";
        if (session.ForwardedBy is not null || session.Keyspace.AddressOf(sentinelScheme) is null) { return null; }
        SentinelView view = await Of(session.Keyspace, sentinelScheme).ReadAsync().ConfigureAwait(false);
        string own = ClusterNode.IdOf(session.Keyspace.Node.Node);
        return view.Replicas.Any(replica => replica.Address.Id == own) ? view.Master : null;
    }

    /// <summary>Returns the current view. During an election, it waits for the new leader.</summary>
    /// <param name="asked">The member that the client has connected to, if it is not this one.</param>
    public async ValueTask<SentinelView> ReadAsync(NodeId? asked = null)
    {
        bool hasQuorum = await HasQuorumAsync().ConfigureAwait(false);
        if (hasQuorum) { await FetchAsync(node => !_members.ContainsKey(node)).ConfigureAwait(false); }
        return Observe(hasQuorum, asked ?? keyspace.Node.Node);
    }

    /// <summary>Announces changes, and refreshes the addresses. One caller calls it once a second.</summary>
    public void Tick()
    {
        Observe(hasQuorum: Status is { Leader.IsNone: false }, keyspace.Node.Node);
        if (!_refresh.IsCompleted) { return; }
        _refresh = keyspace.Node.Supervisor.RunAsync("redis-sentinel", () => FetchAsync(static _ => true));
    }

    private async ValueTask<bool> HasQuorumAsync()
    {
        if (keyspace.Find() is not { } shard) { return false; }
        using var timeout = new CancellationTokenSource(LeaderTimeout, keyspace.Scheduler);
        try
        {
            ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, timeout.Token)
                .ConfigureAwait(false);
            using IReadView? view = read.View;
            return view is not null;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private Task FetchAsync(Func<NodeId, bool> isWanted)
    {
        var query = new MemberQuery(keyspace, QueryCode.Addresses, Encoding.ASCII.GetBytes(scheme));
        return keyspace.Node.Level < FeatureLevel.Redis8Commands
            ? Task.CompletedTask
            : Task.WhenAll(keyspace.Members.OthersWithForwarders().Where(IsUp).Where(isWanted).Select(FetchOneAsync));

        async Task FetchOneAsync(NodeId node)
        {
            if (await keyspace.Members.AskBrieflyAsync(node, query).ConfigureAwait(false) is { } reply)
            {
                _members[node] = SentinelMember.Decode(node, reply.Span);
            }
        }
    }

    private bool IsUp(NodeId node) => node == keyspace.Node.Node || keyspace.Members.IsConnectedTo(node);

    private SentinelView Observe(bool hasQuorum, NodeId asked)
    {
        lock (_gate)
        {
            ShardStatus? status = Status;
            SentinelMember own = SentinelMember.Own(keyspace, scheme);
            SentinelMember[] holders =
                [.. Known(keyspace.Members.Others()).Append(own).Where(static member => member.Data is not null)];

            // If the leader has no port, all Sentinels choose the same substitute.
            SentinelMember? master = holders.Where(member => IsUp(member.Node))
                .MinBy(member => (member.Node != status?.LeaderNode, member.Node.Value));

            // Only a member with a Sentinel port confirms to clients that it is a replica.
            (ClusterNode Address, bool IsUp)[] replicas =
            [
                .. from one in holders
                   where master is not null && one != master && one.Sentinel is not null
                   select (one.Data!, hasQuorum && IsUp(one.Node)),
            ];
            bool knowsLeader = status is { LeaderNode: var leader }
                && (leader == keyspace.Node.Node || (_members.ContainsKey(leader) && IsUp(leader)));
            if (hasQuorum && master is not null && knowsLeader)
            {
                Announce(master, [.. from one in replicas where one.IsUp select one.Address]);
            }

            (ClusterNode Address, bool IsUp)[] others =
            [
                .. from one in Known(keyspace.Members.OthersWithForwarders()).Append(own)
                   where one.Node != asked && one.Sentinel is not null
                   select (one.Sentinel!, IsUp(one.Node)),
            ];
            return new(
                master?.Data, hasQuorum, replicas, others,
                Quorum: status is null ? 1 : ((status.Members.Length - status.Learners.Length) / 2) + 1,
                Epoch: status?.Term.Value ?? 0);
        }
    }

    private IEnumerable<SentinelMember> Known(IEnumerable<NodeId> nodes) =>
        nodes.Select(_members.GetValueOrDefault).OfType<SentinelMember>();

    private void Announce(SentinelMember master, ClusterNode[] replicas)
    {
        (SentinelMember? old, ClusterNode[] oldReplicas) = _announced;
        _announced = (master, replicas);
        if (old is null) { return; }

        // Redis reports the demoted master too. node-redis needs this, because it does not hear +switch-master.
        ClusterNode[] demoted = old.Data == master.Data ? [] : [old.Data!];
        foreach (string name in Names)
        {
            string ofMaster = $"{name} {Text(master.Data!)}";
            foreach (ClusterNode former in demoted)
            {
                if (!IsUp(old.Node)) { Publish("+sdown"u8, $"master {name} {Text(former)}"); }
                Publish("+switch-master"u8, $"{name} {Text(former)} {Text(master.Data!)}");
            }

            foreach (ClusterNode added in demoted.Union(replicas.Except(oldReplicas)))
            {
                Publish("+slave"u8, Replica(added, ofMaster));
            }

            foreach (ClusterNode lost in oldReplicas.Except([master.Data!, .. replicas]))
            {
                Publish("+sdown"u8, Replica(lost, ofMaster));
            }
        }

        static string Text(ClusterNode node) => string.Create(CultureInfo.InvariantCulture, $"{node.Host} {node.Port}");

        static string Replica(ClusterNode node, string ofMaster) =>
            $"slave {Text(node).Replace(' ', ':')} {Text(node)} @ {ofMaster}";
    }

    private void Publish(ReadOnlySpan<byte> channel, string message) =>
        Events.Deliver(channel, Encoding.UTF8.GetBytes(message), isSharded: false);
}
