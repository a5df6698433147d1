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
    private SentinelMember? _announced;
    private Task _refresh = Task.CompletedTask;

    /// <summary>The names under which clients find the keyspace.</summary>
    public string[] Names { get; } = keyspace.Name == UsualName ? [UsualName] : [keyspace.Name, UsualName];

    /// <summary>The subscribers of events. No client can publish here, so none can misdirect the others.</summary>
    public Channels Events { get; } = new(static (_, _) => { });

    private ShardStatus? Status => keyspace.Find() is { } shard ? keyspace.Node.StatusOf(shard) : null;

    /// <summary>Returns the current view. During an election, it waits for the new leader.</summary>
    public async ValueTask<SentinelView> ReadAsync()
    {
        bool hasQuorum = await HasQuorumAsync().ConfigureAwait(false);
        if (hasQuorum) { await FetchAsync(node => !_members.ContainsKey(node)).ConfigureAwait(false); }
        return Observe(hasQuorum);
    }

    /// <summary>Announces a new master, and refreshes the addresses. One caller calls it once a second.</summary>
    public void Tick()
    {
        Observe(hasQuorum: Status is { Leader.IsNone: false });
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
        byte[] question = [(byte)MemberQuestion.Addresses, .. Encoding.ASCII.GetBytes(scheme)];
        return keyspace.Node.Level < FeatureLevel.Redis8Commands
            ? Task.CompletedTask
            : Task.WhenAll(keyspace.Members.Others().Where(IsUp).Where(isWanted).Select(FetchOneAsync));

        async Task FetchOneAsync(NodeId node)
        {
            if (await keyspace.Members.AskBrieflyAsync(node, question).ConfigureAwait(false) is { } reply)
            {
                _members[node] = SentinelMember.Decode(node, reply.Span);
            }
        }
    }

    private bool IsUp(NodeId node) => keyspace.Members.IsConnectedTo(node);

    private SentinelView Observe(bool hasQuorum)
    {
        lock (_gate)
        {
            ShardStatus? status = Status;
            SentinelMember[] others =
                [.. keyspace.Members.Others().Select(_members.GetValueOrDefault).OfType<SentinelMember>()];

            // If the leader has no port, all Sentinels choose the same substitute.
            SentinelMember? master = others.Where(member => IsUp(member.Node))
                .Append(SentinelMember.Own(keyspace, scheme))
                .Where(static member => member.Data is not null)
                .MinBy(member => (member.Node != status?.LeaderNode, member.Node.Value));
            bool knowsLeader = status is { LeaderNode: var leader }
                && (leader == keyspace.Node.Node || (_members.ContainsKey(leader) && IsUp(leader)));
            if (hasQuorum && master is not null && knowsLeader) { Announce(master); }
            return new(
                master?.Data, hasQuorum,
                [.. from one in others where one.Sentinel is not null select (one.Sentinel!, IsUp(one.Node))],
                Quorum: status is null ? 1 : ((status.Members.Length - status.Learners.Length) / 2) + 1,
                Epoch: status?.Term.Value ?? 0);
        }
    }

    private void Announce(SentinelMember master)
    {
        (SentinelMember? old, _announced) = (_announced, master);
        if (old is null || old.Data == master.Data) { return; }
        foreach (string name in Names)
        {
            if (!IsUp(old.Node)) { Publish("+sdown"u8, $"master {name} {Text(old)}"); }
            Publish("+switch-master"u8, $"{name} {Text(old)} {Text(master)}");

            // Redis reports the demoted master too. node-redis needs this, because it does not hear +switch-master.
            Publish("+slave"u8, $"slave {Text(old).Replace(' ', ':')} {Text(old)} @ {name} {Text(master)}");
        }

        static string Text(SentinelMember member) =>
            string.Create(CultureInfo.InvariantCulture, $"{member.Data!.Host} {member.Data.Port}");
    }

    private void Publish(ReadOnlySpan<byte> channel, string message) =>
        Events.Deliver(channel, Encoding.UTF8.GetBytes(message), isSharded: false);
}
