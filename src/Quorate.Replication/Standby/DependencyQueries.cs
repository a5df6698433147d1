using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A query that asks whether the replicas of a shard have applied a given transaction step or log index.
/// </summary>
internal readonly record struct DependencyQuery(ShardId Shard, ShardDependency Fact)
{
    private static readonly LogIndex UnreachableIndex = new(ulong.MaxValue);

    /// <summary>
    /// True if a replica can confirm the query only by completing a ReadIndex round that began after the query arrived.
    /// </summary>
    public bool NeedsRead => Fact.Applied == UnreachableIndex;

    /// <summary>Asks whether the replicas have caught up. The session and the time make the query unique.</summary>
    public static DependencyQuery CaughtUp(ShardId shard, ulong session, long time) =>
        new(shard, new(UnreachableIndex, Driver: session, Sequence: unchecked((ulong)time)));
}

/// <summary>
/// The type of a message about a <see cref="DependencyQuery"/>. The numeric values are sent between members.
/// </summary>
internal enum QueryMessageType : byte
{
    Asked = 0,
    Confirmed = 1,
    NotYet = 2,
}

/// <summary>
/// A standby member (a non-voter for disaster recovery) applies a transaction step only after the steps that it depends
/// on in other shards. This class queries other standby members about the shards that this member does not host, and
/// replies to their queries. The sender and the receiver both drop a query that is not repeated. This class runs on the
/// system loop. See Standby.md.
/// </summary>
internal sealed class DependencyQueries(NodeCore node)
{
    private readonly Dictionary<DependencyQuery, SentQuery> _sent = [];
    private readonly Dictionary<(NodeId From, DependencyQuery Question), ReceivedQuery> _received = [];

    /// <summary>The members to query during a takeover. This member's map may not list all of them.</summary>
    public IReadOnlyList<NodeId> Survivors { get; set; } = [];

    private long Timeout => (long)node.Config.Raft.ElectionTicks * node.Config.TickMilliseconds;

    /// <summary>Sends or repeats a query.</summary>
    /// <param name="requester">
    /// The shard whose <see cref="StandbyGate"/> needs the answer; default if <see cref="StandbyController"/> needs the
    /// answer.
    /// </param>
    /// <param name="query">The query.</param>
    public void SendQuery(ShardId requester, DependencyQuery query)
    {
        if (!_sent.TryGetValue(query, out SentQuery? sent)) { _sent[query] = sent = new(); }
        sent.Requesters.Add(requester);
        sent.RepeatedAt = node.Milliseconds;

        // If the requester is the cluster group itself, this member's map may be too old to list the shard's replicas,
        // so all standby members are asked.
        StandbyLayout layout = node.Standby.Layout;
        IReadOnlyList<NodeId> members = node.View.IsSealing ? Survivors
            : requester == ShardId.Cluster ? layout.Members
            : layout.AssignedMembersOf(query.Shard);
        foreach (NodeId member in members) { Send(member, QueryMessageType.Asked, query, LogIndex.Zero); }
    }

    /// <summary>The highest applied index at which a replica answered that it had not applied the step yet.</summary>
    public LogIndex DeniedAt(DependencyQuery query) => _sent.GetValueOrDefault(query)?.DeniedAt ?? LogIndex.Zero;

    /// <summary>Handles a query or an answer.</summary>
    public void Receive(NodeId from, QueryMessageType type, DependencyQuery query, LogIndex applied)
    {
        if (type == QueryMessageType.Asked)
        {
            if (!_received.TryGetValue((from, query), out ReceivedQuery? received))
            {
                _received[(from, query)] = received = new(node.Milliseconds + (query.NeedsRead ? 0 : Timeout));
            }

            received.RepeatedAt = node.Milliseconds;
            if (!TryConfirm(from, query, received) && node.View.IsSealing)
            {
                Send(from, QueryMessageType.NotYet, query, received.CheckedAt);
            }
        }
        else if (_sent.TryGetValue(query, out SentQuery? sent))
        {
            if (type == QueryMessageType.Confirmed) { CountConfirmation(from, query, sent); }
            else { sent.DeniedAt = LogIndex.Max(sent.DeniedAt, applied); }
        }
    }

    /// <summary>Answers the waiting queries again, because a replica has applied more entries.</summary>
    public void RetryReplies()
    {
        foreach (((NodeId from, DependencyQuery query), ReceivedQuery received) in _received)
        {
            if (node.Peek(query.Shard)?.Applied > received.CheckedAt) { TryConfirm(from, query, received); }
        }
    }

    /// <summary>
    /// Drops expired queries, and starts a ReadIndex round for each shard with a query that has waited too long.
    /// </summary>
    public void Tick()
    {
        long expired = node.Milliseconds - (3 * Timeout);
        foreach ((DependencyQuery query, SentQuery sent) in _sent)
        {
            if (sent.RepeatedAt < expired) { _sent.Remove(query); }
        }

        if (_received.Count == 0) { return; }
        SortedSet<ShardId> overdue = [];
        foreach (((NodeId From, DependencyQuery Question) key, ReceivedQuery received) in _received)
        {
            if (received.RepeatedAt < expired) { _received.Remove(key); }
            else if (received.ReadAfter < node.Milliseconds) { overdue.Add(key.Question.Shard); }
        }

        foreach (ShardId shard in overdue) { node.RenewReadProof(shard); }
    }

    private void CountConfirmation(NodeId confirmingMember, DependencyQuery query, SentQuery sent)
    {
        // In a takeover one confirmation suffices: only survivors answer, and the shard continues from their most
        // up-to-date replica.
        int needed = node.View.IsSealing ? 1 : node.Standby.Layout.OverlapQuorumOf(query.Shard);
        sent.ConfirmedBy.Add(confirmingMember);
        if (sent.ConfirmedBy.Count < needed) { return; }
        _sent.Remove(query);
        foreach (ShardId requester in sent.Requesters)
        {
            if (requester == default) { node.Standby.Confirm(query); }
            else { node.RunOnReplica(requester, replica => replica.Gate.Confirm(query)); }
        }
    }

    private bool TryConfirm(NodeId requester, DependencyQuery query, ReceivedQuery received)
    {
        if (!node.Keyspaces.IsDeleted(query.Shard))
        {
            if (node.Peek(query.Shard) is not { Gate.HasData: true } replica) { return false; }
            bool isApplied = replica.Gate.HasApplied(query.Fact, out LogIndex applied);
            received.CheckedAt = applied;
            if (!isApplied && !(replica.LastServedRound?.RequestedAt > received.ReadAfter)) { return false; }
        }

        _received.Remove((requester, query));
        Send(requester, QueryMessageType.Confirmed, query, LogIndex.Zero);
        return true;
    }

    private void Send(NodeId to, QueryMessageType type, DependencyQuery query, LogIndex applied)
    {
        if (to == node.Config.Node) { Receive(to, type, query, applied); }
        else { PeerFrame.AddDependencyQuery(node.FrameTo(to), type, query, applied); }
    }

    private sealed class SentQuery
    {
        public SortedSet<ShardId> Requesters { get; } = [];

        public SortedSet<NodeId> ConfirmedBy { get; } = [];

        public LogIndex DeniedAt { get; set; }

        public long RepeatedAt { get; set; }
    }

    private sealed class ReceivedQuery(long readAfter)
    {
        /// <summary>
        /// A replica that completes a ReadIndex round begun after this time has applied everything that the querying
        /// member can be waiting for.
        /// </summary>
        public long ReadAfter => readAfter;

        public LogIndex CheckedAt { get; set; }

        public long RepeatedAt { get; set; }
    }
}
