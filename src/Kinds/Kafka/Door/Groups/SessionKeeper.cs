using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Groups;

/// <summary>
/// Keeps the sessions of watched members for one term of a shard's leader. It returns a member to the state machine
/// before its session ends, and also the members of earlier leaders. It never evicts one itself. Thread-safe.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="firstShard">The shard that has the groups.</param>
internal sealed class SessionKeeper(INodeClient node, DoorScheduler scheduler, ShardId firstShard) : IShardJob
{
    private const int MaxInCommand = 200;
    private const int LeadMilliseconds = 1500; // More than the time between two runs.

    // A command of an earlier leader can arrive late, so one search is not enough.
    private static readonly TimeSpan SearchInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Member), Session> _sessions = [];
    private readonly Term? _term = node.StatusOf(firstShard)?.Term;
    private ulong _watcher = scheduler.NextRandom();
    private long? _searchedAt;
    private long _clockReadAt = scheduler.GetTimestamp();
    private double _clock;

    /// <summary>True while this member leads the shard in the keeper's term.</summary>
    public bool IsLeading => node.StatusOf(firstShard) is { Role: Role.Leader } status && status.Term == _term;

    /// <summary>Returns a member whose session it keeps, or null.</summary>
    public WatchedMember? Find(string group, string member)
    {
        lock (_gate) { return _sessions.GetValueOrDefault((group, member))?.Member; }
    }

    /// <summary>Begins a member's session again. Returns false if it is too late, and the log must do that.</summary>
    public bool Renew(string group, string member)
    {
        lock (_gate)
        {
            if (_sessions.GetValueOrDefault((group, member)) is not { IsEnding: false } session) { return false; }
            session.HeardAt = Now();
            return true;
        }
    }

    /// <summary>Takes over the session of a member that has just sent a heartbeat.</summary>
    public async Task WatchAsync(string group, string member)
    {
        ulong watcher;
        lock (_gate) { watcher = _watcher; }
        (RequestOutcome outcome, ReadOnlyMemory<byte> reply) =
            await ProposeAsync(to => WatchMember.Write(to, watcher, group, member), default).ConfigureAwait(false);
        lock (_gate)
        {
            if (outcome == RequestOutcome.Unknown && watcher == _watcher)
            {
                // The member may be watched without a ticket here. Under a new number, the search finds its group.
                _watcher = scheduler.NextRandom();
            }
            else if (outcome == RequestOutcome.Done && WatchMember.ReadReply(reply.Span, group) is { } watched
                && !(_sessions.GetValueOrDefault((group, member))?.Member.Ticket > watched.Ticket))
            {
                _sessions[(group, member)] = new(watched) { HeardAt = Now() };
            }
        }
    }

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        foreach (KeyValuePair<(string, string), Session>[] some in TakeSilent(out double now).Chunk(MaxInCommand))
        {
            IEnumerable<(WatchedMember, int)> silent = some.Select(each => (each.Value.Member, each.Value.LeftAt(now)));
            if (!await TryReturnAsync(silent, [], stop).ConfigureAwait(false)) { return false; }
            lock (_gate)
            {
                foreach (((string, string) key, Session session) in some)
                {
                    if (_sessions.GetValueOrDefault(key) == session) { _sessions.Remove(key); }
                }
            }
        }

        if (_searchedAt is { } last && scheduler.GetElapsedTime(last) < SearchInterval) { return false; }
        List<(string Group, ulong Watcher)> groups;
        using (IReadView? view = (await node.ReadAsync(shard, ReadLevel.Local, stop).ConfigureAwait(false)).View)
        {
            if (view is null) { return false; }
            groups = WatchMember.Watchers(view);
        }

        bool isIdle = groups.Count == 0;
        lock (_gate) { groups.RemoveAll(group => group.Watcher == _watcher); }
        foreach ((string, ulong)[] abandoned in groups.Chunk(MaxInCommand))
        {
            if (!await TryReturnAsync([], abandoned, stop).ConfigureAwait(false)) { return false; }
        }

        _searchedAt = isIdle ? null : scheduler.GetTimestamp();
        lock (_gate) { return isIdle && _sessions.Count == 0; }
    }

    // Milliseconds. Like the shard's clock, it skips a pause of this process, in which no heartbeat could arrive.
    private double Now()
    {
        long time = scheduler.GetTimestamp();
        _clock += Math.Min(scheduler.GetElapsedTime(_clockReadAt, time).TotalMilliseconds, LeadMilliseconds);
        _clockReadAt = time;
        return _clock;
    }

    private KeyValuePair<(string, string), Session>[] TakeSilent(out double now)
    {
        lock (_gate)
        {
            double clock = now = Now();
            KeyValuePair<(string, string), Session>[] silent =
                [.. _sessions.Where(each => each.Value.LeftAt(clock) <= LeadMilliseconds)];
            foreach ((_, Session session) in silent) { session.IsEnding = true; }
            return silent;
        }
    }

    private async Task<bool> TryReturnAsync(
        IEnumerable<(WatchedMember, int)> silent, IEnumerable<(string, ulong)> abandoned, CancellationToken stop)
    {
        (RequestOutcome outcome, ReadOnlyMemory<byte> reply) =
            await ProposeAsync(to => ReturnMembers.Write(to, silent, abandoned), stop).ConfigureAwait(false);
        return outcome == RequestOutcome.Done && CreateTopic.ReadReply(reply.Span) == StreamError.None;
    }

    private async Task<(RequestOutcome, ReadOnlyMemory<byte>)> ProposeAsync(
        Action<ByteWriter> write, CancellationToken stop)
    {
        (ByteWriter command, ByteWriter signed) = (new(), new());
        write(command);
        SentCommand.Write(signed, StreamCaller.Node, command.Written);
        ProposeResult result = await node.ProposeAsync(firstShard, signed.WrittenMemory, stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return (result.Outcome, default); }
        (_, ReadOnlyMemory<byte> reply) = SentCommand.ReadReply(result.Reply);
        return (result.Outcome, reply);
    }

    private sealed class Session(WatchedMember member)
    {
        public WatchedMember Member => member;

        public double HeardAt { get; set; }

        public bool IsEnding { get; set; }

        public int LeftAt(double now) => (int)Math.Max(0, member.SessionTimeout - (now - HeardAt));
    }
}
