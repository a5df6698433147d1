using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Renews one lease of this member, and passes its news to its connections. Thread-safe.</summary>
internal sealed class MemberLease : ShardObserver
{
    private const int RenewalMilliseconds = 3000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Lock _looking = new();
    private readonly Dictionary<long, Mailbox> _connections = [];
    private readonly Leases _owner;
    private readonly QueueKeyspace _keyspace;
    private readonly ITimer _timer;
    private long _renewed; // When the last confirmed renewal was proposed.
    private long _news;
    private long _evictions;
    private LogIndex _seen;
    private volatile bool _isRenewing;

    /// <param name="owner">The keyspace's leases.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="shard">Its shard.</param>
    /// <param name="id">The lease's id.</param>
    /// <param name="renewed">When the command that began or renewed it was proposed.</param>
    public MemberLease(Leases owner, QueueKeyspace keyspace, ShardId shard, long id, long renewed)
        : base(keyspace.Node, keyspace.Scheduler)
    {
        (_owner, _keyspace, Shard, Id, _renewed) = (owner, keyspace, shard, id, renewed);
        _timer = keyspace.Scheduler.CreateTimer(_ => Tick(), null, TickInterval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The shard. A later keyspace of the same name has another one.</summary>
    public ShardId Shard { get; }

    /// <summary>The lease's id.</summary>
    public long Id { get; }

    /// <summary>Why this member no longer serves the shard, or null if it does.</summary>
    public string? Absence =>
        _keyspace.Find() != Shard ? $"the keyspace {_keyspace.Name} was deleted or replaced"
        : _keyspace.IsElsewhere ? $"the keyspace {_keyspace.Name} has left this member; connect again"
        : null;

    /// <summary>Adds a connection.</summary>
    public void Add(long connection, Mailbox mailbox)
    {
        lock (_gate) { _connections.Add(connection, mailbox); }
    }

    /// <summary>Removes a connection, and returns how many remain.</summary>
    public int Remove(long connection)
    {
        lock (_gate)
        {
            if (!_connections.Remove(connection) || _connections.Count > 0) { return _connections.Count; }
            _timer.Dispose();
            Dispose();
            return 0;
        }
    }

    /// <summary>Looks for news after every applied entry from now on. Publishers alone do not need that.</summary>
    public void Watch() => Watch(Shard);

    /// <summary>Opens a view of the applied state, which the caller disposes of. Returns null without one.</summary>
    public IReadView? Read() => _keyspace.ShardClient.OpenNow(Shard);

    /// <summary>Closes all connections, which then remove themselves.</summary>
    public void End(string reason)
    {
        foreach (Mailbox mailbox in Mailboxes())
        {
            mailbox.Loss = reason;
            mailbox.Turns.WakeLater();
        }
    }

    /// <summary>Gives up the lease, so that the machine ends its connections.</summary>
    public void GiveUp(string reason) => _owner.GiveUp(this, reason);

    /// <inheritdoc/>
    protected override void LookForAll()
    {
        var woken = new List<Mailbox>();
        try
        {
            using IReadView? view = Read();
            lock (_looking)
            {
                if (view is not null) { Collect(view, woken); }
            }
        }
        catch (CorruptFileException damage)
        {
            _keyspace.ReportDamage(damage, Shard);
        }
        catch (DiskException)
        {
            // The next tick looks again.
        }
        catch (Exception defect) when (_keyspace.Scheduler.HasThreads && MalformedRecord.MayCause(defect))
        {
            _keyspace.Node.Supervisor.Report("waiting-clients", defect, Shard.ToString()); // It would end the process.
        }

        // One connection needs no other thread. The others must not wait for its reads.
        for (int i = 1; i < woken.Count; i++) { woken[i].Turns.WakeLater(); }
        if (woken.Count > 0) { woken[0].Turns.Wake(); }
    }

    private Mailbox[] Mailboxes()
    {
        lock (_gate) { return [.. _connections.Values]; }
    }

    private void Collect(IReadView view, List<Mailbox> woken)
    {
        if (view.AppliedIndex < _seen) { return; } // Another thread has read a later view.
        _seen = view.AppliedIndex;
        Lease? lease = QueueQueries.Lease(view, Id);
        if (lease is null || lease.Evictions != _evictions)
        {
            _evictions = lease?.Evictions ?? 0;
            woken.AddRange(Mailboxes());
            woken.ForEach(static mailbox => mailbox.Doubt());
        }

        foreach (ChannelNews news in QueueQueries.News(view, Id, _news))
        {
            _news = news.Number;
            Mailbox? mailbox;
            lock (_gate) { mailbox = _connections.GetValueOrDefault(news.Connection); }
            if (mailbox?.Post(news) == true) { woken.Add(mailbox); }
        }
    }

    private void Tick()
    {
        lock (_gate)
        {
            if (_connections.Count == 0) { return; }
            _timer.Change(TickInterval, Timeout.InfiniteTimeSpan);
        }

        long now = _keyspace.Scheduler.ForConnections.CoarseMilliseconds;
        long age = now - Volatile.Read(ref _renewed);
        if (Absence is { } absence) { GiveUp(absence); }
        else if (age >= QueueLimits.LeaseMilliseconds)
        {
            GiveUp("this member could not reach a quorum for 10 s; connect again, or try another member");
        }
        else
        {
            if (age >= RenewalMilliseconds && !_isRenewing) { _ = RenewAsync(now); }
            LookForAll();
        }
    }

    private async Task RenewAsync(long now)
    {
        _isRenewing = true;
        var batch = new BatchWriter(QueueQueries.DefaultHost, KvCaller.Member);
        batch.RenewLease(Id);
        ProposeResult result =
            await _keyspace.ShardClient.ProposeHereAsync(Shard, batch.Finish()).ConfigureAwait(false);
        if (result.Outcome == RequestOutcome.Done
            && new BatchReply(result.Reply.Span).Rest() is [{ Outcome: Outcome.Done }])
        {
            Volatile.Write(ref _renewed, now);
        }

        _isRenewing = false;
    }
}
