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
    private const int MaxLeasesPerEntry = 5; // A replica that takes longer to apply one entry is stuck.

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
    private long _suspension;
    private long _renewAt;
    private long _busyAt;
    private (LogIndex Commit, LogIndex Applied, long AppliedAt) _progress;

    /// <param name="owner">The keyspace's leases.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="shard">Its shard.</param>
    /// <param name="id">The lease's id.</param>
    /// <param name="renewed">When the command that began or renewed it was proposed.</param>
    public MemberLease(Leases owner, QueueKeyspace keyspace, ShardId shard, long id, long renewed)
        : base(keyspace.Node, keyspace.Scheduler)
    {
        (_owner, _keyspace, Shard, Id, _renewed) = (owner, keyspace, shard, id, renewed);
        (_renewAt, _busyAt) = (renewed + RenewalMilliseconds, renewed);
        _timer = keyspace.Scheduler.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(TickInterval, Timeout.InfiniteTimeSpan); // Tick needs the field, however soon it runs.
    }

    /// <summary>The shard. A later keyspace of the same name has another one.</summary>
    public ShardId Shard { get; }

    /// <summary>The lease's id.</summary>
    public long Id { get; }

    /// <inheritdoc cref="Leases.Milliseconds"/>
    public int Milliseconds => _owner.Milliseconds;

    /// <summary>When the replica last had a quorum, and was behind with applying entries.</summary>
    public long BusyAt => Volatile.Read(ref _busyAt);

    /// <summary>Why this member no longer serves the shard, or null if it does.</summary>
    public string? Absence =>
        _keyspace.Find() != Shard ? $"the keyspace {_keyspace.Name} was deleted or replaced"
        : _keyspace.IsElsewhere ? Departure
        : null;

    /// <summary>True if it was given up so that its connections continue on another member.</summary>
    public bool IsMoving { get; private set; }

    private string Departure => $"the keyspace {_keyspace.Name} has left this member; connect again";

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

    /// <summary>Gives up the lease if its connections must follow the keyspace to another member.</summary>
    public bool TryMove()
    {
        if (!IsMoving && (_keyspace.Find() != Shard || !_keyspace.MovesConnections)) { return false; }
        IsMoving = true;
        GiveUp(Departure);
        return true;
    }

    /// <inheritdoc/>
    protected override void LookForAll()
    {
        var woken = new List<Mailbox>();
        try
        {
            using IReadView? view = Read();
            if (view is null && TryMove()) { return; }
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
        if (lease is not null && Interlocked.Exchange(ref _suspension, lease.Suspension) < lease.Suspension)
        {
            _keyspace.Scheduler.Begin(() => _ = RenewAsync());
        }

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
        NoteProgress(now);
        if (Absence is { } absence)
        {
            if (!TryMove()) { GiveUp(absence); }
        }
        else if (now - Math.Max(Volatile.Read(ref _renewed), BusyAt) >= Milliseconds)
        {
            GiveUp(
                $"this member could not reach a quorum for {Milliseconds / 1000} s; connect again, or try another "
                + "member");
        }
        else
        {
            if (now >= Volatile.Read(ref _renewAt)) { _ = RenewAsync(); }
            LookForAll();
        }
    }

    // A renewal counts from its place in the log, however late its answer is. New commits show that it can get there.
    private void NoteProgress(long now)
    {
        if (_keyspace.Node.StatusOf(Shard) is not { } status) { return; }
        lock (_gate)
        {
            long appliedAt = status.Applied == _progress.Applied ? _progress.AppliedAt : now;
            bool isBusy = status.Commit > _progress.Commit && status.Applied < _progress.Commit;
            if (isBusy && now - appliedAt < MaxLeasesPerEntry * Milliseconds) { Volatile.Write(ref _busyAt, now); }
            _progress = (status.Commit, status.Applied, appliedAt);
        }
    }

    // Renewals overlap, because an answer can wait behind the work of other clients.
    private async Task RenewAsync()
    {
        long now = _keyspace.Scheduler.ForConnections.CoarseMilliseconds;
        Volatile.Write(ref _renewAt, now + RenewalMilliseconds);
        var batch = new BatchWriter(QueueQueries.DefaultHost, KvCaller.Member);
        if (_owner.Has(FeatureLevel.SuspendedLeases))
        {
            batch.RenewLease(Id, Milliseconds, Volatile.Read(ref _suspension));
        }
        else { batch.RenewLease(Id); }
        ProposeResult result =
            await _keyspace.ShardClient.ProposeHereAsync(Shard, batch.Finish()).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { Volatile.Write(ref _renewAt, now); }
        else if (new BatchReply(result.Reply.Span).Rest() is [{ Outcome: Outcome.Done }])
        {
            lock (_gate) { _renewed = Math.Max(_renewed, now); }
        }
    }
}
