using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A query whether the replicas of a shard have applied a given transaction step or log index.</summary>
internal readonly record struct FactQuestion(ShardId Shard, ShardFact Fact)
{
    private static readonly LogIndex Unreachable = new(ulong.MaxValue);

    /// <summary>
    /// True if a replica can confirm it only by completing a ReadIndex round that began after the query arrived.
    /// </summary>
    public bool NeedsRead => Fact.Applied == Unreachable;

    /// <summary>Asks whether the replicas have caught up. The session and the time make the query unique.</summary>
    public static FactQuestion CaughtUp(ShardId shard, ulong session, long time) =>
        new(shard, new(Unreachable, Driver: session, Sequence: unchecked((ulong)time)));
}

/// <summary>The type of a message about a <see cref="FactQuestion"/>. The numbers are sent between members.</summary>
internal enum QuestionStep : byte
{
    Asked = 0,
    Confirmed = 1,
    NotYet = 2,
}

/// <summary>
/// A standby member (a non-voter for disaster recovery) applies a transaction step only after the steps that it depends
/// on in other shards. This class queries other standby members about the shards that this one does not host, and
/// replies to their queries. Both sides drop a query that is not repeated. It runs on the system loop. See Standby.md.
/// </summary>
internal sealed class RegionQuestions(NodeCore node)
{
    private readonly Dictionary<FactQuestion, Sent> _sent = [];
    private readonly Dictionary<(NodeId From, FactQuestion Question), Received> _received = [];

    /// <summary>The members that are asked in a takeover. This member's map may not list them all.</summary>
    public IReadOnlyList<NodeId> Survivors { get; set; } = [];

    private long Timeout => (long)node.Config.Raft.ElectionTicks * node.Config.TickMilliseconds;

    /// <summary>Sends or repeats a query.</summary>
    /// <param name="asker">
    /// The shard whose <see cref="StandbyGate"/> needs the answer; default if <see cref="StandbyWatch"/> does.
    /// </param>
    /// <param name="question">The query.</param>
    public void Ask(ShardId asker, FactQuestion question)
    {
        if (!_sent.TryGetValue(question, out Sent? sent)) { _sent[question] = sent = new(); }
        sent.Askers.Add(asker);
        sent.RepeatedAt = node.Milliseconds;

        // If the cluster group itself waits, this member's map may be too old to list the shard's replicas, so all
        // standby members are asked.
        StandbyLayout layout = node.Standby.Layout;
        IReadOnlyList<NodeId> members = node.View.IsSealing ? Survivors
            : asker == ShardId.Cluster ? layout.Members
            : layout.HoldersOf(question.Shard);
        foreach (NodeId member in members) { Send(member, QuestionStep.Asked, question, LogIndex.Zero); }
    }

    /// <summary>The highest applied index at which a replica answered that it had not applied the step yet.</summary>
    public LogIndex DeniedAt(FactQuestion question) => _sent.GetValueOrDefault(question)?.DeniedAt ?? LogIndex.Zero;

    /// <summary>Handles a query or an answer.</summary>
    public void Receive(NodeId from, QuestionStep step, FactQuestion question, LogIndex applied)
    {
        if (step == QuestionStep.Asked)
        {
            if (!_received.TryGetValue((from, question), out Received? received))
            {
                _received[(from, question)] = received = new(node.Milliseconds + (question.NeedsRead ? 0 : Timeout));
            }

            received.RepeatedAt = node.Milliseconds;
            if (!TryConfirm(from, question, received) && node.View.IsSealing)
            {
                Send(from, QuestionStep.NotYet, question, received.CheckedAt);
            }
        }
        else if (_sent.TryGetValue(question, out Sent? sent))
        {
            if (step == QuestionStep.Confirmed) { Count(from, question, sent); }
            else { sent.DeniedAt = LogIndex.Max(sent.DeniedAt, applied); }
        }
    }

    /// <summary>Answers the waiting queries again, because a replica has applied more entries.</summary>
    public void Answer()
    {
        foreach (((NodeId from, FactQuestion question), Received received) in _received)
        {
            if (node.Peek(question.Shard)?.Applied > received.CheckedAt) { TryConfirm(from, question, received); }
        }
    }

    /// <summary>
    /// Drops expired queries, and starts a ReadIndex round for each shard with a query that has waited too long.
    /// </summary>
    public void Tick()
    {
        long expired = node.Milliseconds - (3 * Timeout);
        foreach ((FactQuestion question, Sent sent) in _sent)
        {
            if (sent.RepeatedAt < expired) { _sent.Remove(question); }
        }

        if (_received.Count == 0) { return; }
        SortedSet<ShardId> overdue = [];
        foreach (((NodeId From, FactQuestion Question) key, Received received) in _received)
        {
            if (received.RepeatedAt < expired) { _received.Remove(key); }
            else if (received.ReadAfter < node.Milliseconds) { overdue.Add(key.Question.Shard); }
        }

        foreach (ShardId shard in overdue) { node.Renew(shard); }
    }

    private void Count(NodeId witness, FactQuestion question, Sent sent)
    {
        // In a takeover one confirmation suffices: only survivors answer, and the shard continues from their most
        // up-to-date replica.
        int needed = node.View.IsSealing ? 1 : node.Standby.Layout.WitnessesOf(question.Shard);
        sent.Witnesses.Add(witness);
        if (sent.Witnesses.Count < needed) { return; }
        _sent.Remove(question);
        foreach (ShardId asker in sent.Askers)
        {
            if (asker == default) { node.Standby.Confirm(question); }
            else { node.SendTo(asker, replica => replica.Gate.Confirm(question)); }
        }
    }

    private bool TryConfirm(NodeId asker, FactQuestion question, Received received)
    {
        if (!node.Keyspaces.IsDeleted(question.Shard))
        {
            if (node.Peek(question.Shard) is not { Gate.HasData: true } replica) { return false; }
            bool isShown = replica.Gate.Has(question.Fact, out LogIndex applied);
            received.CheckedAt = applied;
            if (!isShown && !(replica.LastServedRound?.AskedAt > received.ReadAfter)) { return false; }
        }

        _received.Remove((asker, question));
        Send(asker, QuestionStep.Confirmed, question, LogIndex.Zero);
        return true;
    }

    private void Send(NodeId to, QuestionStep step, FactQuestion question, LogIndex applied)
    {
        if (to == node.Config.Node) { Receive(to, step, question, applied); }
        else { PeerFrame.AddQuestion(node.FrameTo(to), step, question, applied); }
    }

    private sealed class Sent
    {
        public SortedSet<ShardId> Askers { get; } = [];

        public SortedSet<NodeId> Witnesses { get; } = [];

        public LogIndex DeniedAt { get; set; }

        public long RepeatedAt { get; set; }
    }

    private sealed class Received(long readAfter)
    {
        /// <summary>
        /// A replica that completes a ReadIndex round begun after this time has applied everything that the asker can
        /// be waiting for.
        /// </summary>
        public long ReadAfter => readAfter;

        public LogIndex CheckedAt { get; set; }

        public long RepeatedAt { get; set; }
    }
}
