using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>What a timer in the agenda is for. The numbers are stored.</summary>
internal enum TimerKind : byte
{
    MessageExpiry = 1,
    Delay = 2,
    Deadline = 3,
    QueueExpiry = 4,
    Dispatch = 5,
    Memo = 6,
    Move = 7,
    Retention = 8,
    DeadLetters = 20,
    DefaultTimeout = 21,
    Purging = 22,
    Policies = 23,
}

/// <summary>The books of one replica, and the context of the command or timer that is being applied.</summary>
internal sealed class QueueState
{
    private readonly List<CachedRow> _changed = [];
    private readonly ByteWriter _scratch = new();
    private readonly HostGrants _users = new();
    private readonly Dictionary<(Privileges Privileges, string Host), bool> _mayChangeSome = [];
    private readonly HistoryEpoch _epoch;
    private readonly StepBudgets _budgets;
    private (KvAuthState Users, RouteRights Rights)? _routes;
    private KvAuthState? _usersOfStep;
    private int _level;

    public QueueState(IStoreReader store, StepBudgets budgets)
    {
        _budgets = budgets;
        _epoch = HistoryEpoch.Read(store);
        Head = Rows.Find(store, Rows.Key(RowKind.Head), Head.Read) ?? new();
        Agenda.Open(store);
        Topology = new(this, store);
        Sessions = new(this, store);
        Sweeps = new(this, store);
        (Lines, Holdings, CatchUp) = (new(this, store), new(this, store), new(this));
        (Publisher, Backlog, Groups) = (new(this), new(this), new(this));
        (Dispatcher, DeadLetters, Fronts) = (new(this), new(this), new(this));
    }

    public Head Head { get; }

    /// <summary>The timers from before feature level 26, all in one line.</summary>
    public Agenda Agenda { get; } = new([(byte)RowKind.Agenda]);

    public TimerLines Lines { get; }

    public Holdings Holdings { get; }

    public CatchUp CatchUp { get; }

    public StepBudgets Budgets => Has(FeatureLevel.QueueBudgets) ? _budgets : StepBudgets.Default;

    /// <summary>The time of a timer that continues unfinished work. Its line is behind until it has fired.</summary>
    public long Overdue => Has(FeatureLevel.TimerLines) ? Head.Due : Clock;

    public TopologyBook Topology { get; }

    public SessionBook Sessions { get; }

    public SweepBook Sweeps { get; }

    public Publisher Publisher { get; }

    public Backlog Backlog { get; }

    public QueueFronts Fronts { get; }

    public GroupBook Groups { get; }

    public Dispatcher Dispatcher { get; }

    public DeadLetters DeadLetters { get; }

    public IStoreWriter Store { get; private set; } = null!;

    /// <summary>The time of the queues, which all deadlines use: the shard's clock plus its outages.</summary>
    public long Clock { get; private set; }

    /// <summary>The Unix time in milliseconds. Users see it, and no deadline depends on it.</summary>
    public long Now { get; private set; }

    /// <summary>True if the feature level has the rules of <see cref="ServerNamedQueues"/>.</summary>
    public bool ChecksServerNames { get; private set; }

    /// <summary>True from a restore or a recovery until the next id is given out.</summary>
    public bool IsEpochUnused => Head.LastId < _epoch.FirstId;

    /// <summary>How much work this step may still do before it leaves the rest to a timer, in rows.</summary>
    public int Budget { get; set; }

    /// <summary>True if the command must not take more space.</summary>
    public bool IsShort { get; set; }

    /// <summary>True if the command closes its connection for the member's sake, not for the client's.</summary>
    public bool IsInterrupted { get; set; }

    /// <summary>The rights of the command's sender.</summary>
    public QueueRights Rights { get; set; }

    /// <summary>The author of a <see cref="Route"/> that the command sets up; null if it needs none.</summary>
    public string? Author => Has(FeatureLevel.IndirectRights) ? Route.AuthorOf(Rights) : null;

    /// <summary>The state of the keyspace's users.</summary>
    public KvAuthState Users => _usersOfStep ??= AuthQueries.State(Store);

    /// <summary>The command's sender.</summary>
    public KvCaller Caller { get; set; }

    /// <summary>The command's virtual host.</summary>
    public VirtualHost Host { get; set; } = null!;

    /// <summary>The command's connection; null for a command without one.</summary>
    public Connection? Connection { get; set; }

    /// <summary>The number of the operation's channel; 0 if it has none.</summary>
    public long Channel { get; set; }

    /// <summary>An empty buffer, which is valid until the next use of this property.</summary>
    public ByteWriter Scratch
    {
        get
        {
            _scratch.Clear(maxRetainedBytes: 64 * 1024);
            return _scratch;
        }
    }

    /// <summary>True if the step follows a rule of <see cref="FeatureLevel"/>.</summary>
    public bool Has(int rule) => _level >= rule;

    /// <summary>Begins a command or a timer. Call <c>Dispatcher.Run</c> at its end.</summary>
    public void Begin(IStoreWriter store, long clock, long now, int level)
    {
        ChecksServerNames = level >= ServerNamedQueues.Level;

        // Only an entry of that level or a later one can have stored the date's lead.
        _level = Head.DateLead is null ? level : Math.Max(level, FeatureLevel.CountedOutages);
        Topology.ShowTrace(Has(FeatureLevel.RabbitMqDetails));
        _mayChangeSome.Clear();
        (_users.IsStrict, _usersOfStep) = (Has(FeatureLevel.VirtualHostGrants), null);
        (Store, Clock, Now, Budget) = (store, clock + Head.Downtime, now, Budgets.RowsPerCommand);
        (Connection, Channel, Rights, IsShort, IsInterrupted) = (null, 0, default, false, false);
        Dispatcher.Begin();
        (Publisher.Copies, Publisher.IsCommitting) = (0, false);
        Publisher.Checked.Clear();
    }

    public QueueRights RightsOf(in KvCaller caller) => QueueRights.Of(Store, caller, _users);

    public QueueRights RightsOfUser(string name) => QueueRights.OfUser(Store, name, _users);

    /// <summary>True if the command's sender may write or manage something in the virtual host.</summary>
    public bool MayChangeSome(Privileges privileges, string host)
    {
        // The answer takes a pass over the user's grants, and a command can have many messages.
        if (_mayChangeSome.TryGetValue((privileges, host), out bool may)) { return may; }
        return _mayChangeSome[(privileges, host)] = Rights.HasSome(privileges, host);
    }

    public bool IsPaused(Route? route)
    {
        if (route is null) { return false; }
        if (_routes is not { } known || known.Users != Users) { _routes = known = (Users, new()); }
        return known.Rights.IsPaused(Store, route);
    }

    /// <summary>Notes that a virtual host has come or gone, which can change the meaning of grants.</summary>
    public void ForgetRights()
    {
        _users.Forget();
        _routes = null;
    }

    /// <summary>Returns an id that nothing has had, even before a restore.</summary>
    public long NextId() => Change(Head).LastId = _epoch.NextId(Head.LastId);

    /// <summary>Notes that the row has to be written, and returns it.</summary>
    public T Change<T>(T row)
        where T : CachedRow
    {
        if (!row.IsChanged)
        {
            row.IsChanged = true;
            _changed.Add(row);
        }

        return row;
    }

    public void AddTimer(long time, TimerKind kind, params ReadOnlySpan<long> what) =>
        AddTimer(time, kind, Rows.Key(0, what).AsSpan(1));

    public void AddTimer(long time, TimerKind kind, ReadOnlySpan<byte> what)
    {
        if (Has(FeatureLevel.TimerLines)) { Lines.Add(time, kind, what); }
        else { Agenda.Add(Store, time, (byte)kind, what); }
    }

    public void RemoveTimer(long time, TimerKind kind, params ReadOnlySpan<long> what)
    {
        ReadOnlySpan<byte> subject = Rows.Key(0, what).AsSpan(1);
        Lines.Remove(time, kind, subject);
        if (Agenda.Next <= time) { Agenda.Remove(Store, time, (byte)kind, subject); }
    }

    public bool HasTimer(IStoreReader store, long due = long.MaxValue) =>
        Agenda.HasTimer(store, due) || Lines.HasTimer(store, due);

    public void Put(ReadOnlySpan<byte> key, in Entry entry)
    {
        ByteWriter value = Scratch;
        entry.Write(value);
        Store.Put(key, value.Written);
    }

    public void Finish(IStoreWriter store)
    {
        foreach (CachedRow row in _changed)
        {
            row.IsChanged = false;
            if (!row.IsRemoved) { row.Save(store, _scratch); }
        }

        _changed.Clear();
    }
}
