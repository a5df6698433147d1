using System.Collections.Concurrent;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>A keyspace as its port's clients share it on this node: who is connected, who waits for a key, who listens to what.</summary>
/// <remarks>Thread-safe. Its shards report their changes in parallel, through <see cref="ShardListeners"/>.</remarks>
internal sealed class RedisKeyspace : KeyspaceHandle
{
    private const int LooksAfterRenewal = 10;
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(20);

    private readonly SemaphoreSlim _largeReads = LargeCommandLock.NewGroupGate();
    private readonly ShardListeners _listeners;
    private readonly Lock _attaching = new();
    private ShardId _attached;
    private volatile Keyspace? _known; // As the node's list has it.
    private volatile Keyspace? _sharded;
    private long _lastSession;
    private HashSet<ShardId> _away = []; // Groups, when it was looked last.
    private volatile Task<PlacementReport?> _placements = Task.FromResult<PlacementReport?>(null);
    private long _placementsAsked = -1000;
    private volatile bool _hasLeft;
    private volatile bool _wasMissing;
    private volatile int _looksAfterRenewal;

    /// <param name="node">The node.</param>
    /// <param name="listeners">By which it hears what is applied.</param>
    /// <param name="name">The keyspace's name; it need not be there yet.</param>
    /// <param name="kind">The id of the machine that it must have.</param>
    /// <param name="scheduler">Where its clients go on; null: on the thread pool.</param>
    public RedisKeyspace(INodeClient node, ShardListeners listeners, string name, int kind, DoorScheduler? scheduler = null)
        : base(new(node, RedisServer.DoorName) { IsRepeatable = CommandQuery.OnlyReads }, name, kind, scheduler)
    {
        _listeners = listeners;
        (Configuration, Delivery) = (new(this), new(this));
        Time = node.Time;
        (Counters, Pause) = (new(Time), new(Time));
        Driver = new TransactionDriver(node, Scheduler);
        (CrossSlotQueue, CommitGroups, PlainReads) = (new(this), new(this), new(this));
        (Forwarder, BusyKeys, RecentCommits) = (new(this), new(Scheduler), new(Scheduler));
        Blocked = new BlockedClients(Scheduler);
        ConsumerPolls = new ConsumerPolls(Scheduler);
        Tracking = new KeyTracking(this);
        Flushes = new ShardFlushes(this);
        ShardClient.FollowUp = Messages = new MessageOrder(this, listeners);
        ShardClient.Wrap = command => ScriptQuery.Wrap(this, command);
        (ChangeSenders, RemoteChanges) = (new(this), new(this));
        Evictor = new CacheEvictor(this);
        (SlotMap, MapFetches, History) = (new(this), new(this), new(this));
        Access = new AccessGate(this);
        Clients = new ClientLimits(this);
        Members = new MemberCalls(this, node);
        Feeds = new MemberFeeds(this);
        Latency = new LatencyLog(Scheduler);
        Monitors = new Monitors(Feeds, Scheduler);
        Subscriptions = new SubscriptionRegistry(this);
        Channels = new Channels(Subscriptions.NoteChange);
    }

    /// <summary>The settings and users, as this member has last read them.</summary>
    public KeyspaceConfiguration Configuration { get; }

    /// <summary>Sends messages and invalidations to this member's clients.</summary>
    public MessageDelivery Delivery { get; }

    /// <summary>The keyspace's first shard, as of the last <see cref="TryFind"/>.</summary>
    public ShardId Attached => _attached;

    /// <summary>Clients that are connected, by their ids.</summary>
    public ConcurrentDictionary<long, RedisSession> Sessions { get; } = new();

    /// <summary>Commits the transactions across slots.</summary>
    public TransactionDriver Driver { get; }

    /// <summary>The scripts that transactions across slots can call although their shards lack them.</summary>
    public RecentScripts RecentScripts { get; } = new();

    /// <summary>Runs the commands across slots.</summary>
    public CrossSlotQueue CrossSlotQueue { get; }

    /// <summary>Lets those without common keys share their commits.</summary>
    public CommitGroups CommitGroups { get; }

    /// <summary>Answers the reads across slots that need no draft.</summary>
    public PlainReads PlainReads { get; }

    /// <summary>Remembers which scripts leave their slot.</summary>
    public ScriptRoutes Scripts { get; } = new();

    /// <summary>The sizes of the door's steps.</summary>
    public RedisBudgets Budgets { get; init; } = RedisBudgets.Default;

    /// <summary>Runs the scripts of commands across slots.</summary>
    public InterpreterPool Interpreters { get; } = new();

    /// <summary>Lets drafts wait for the rows of other members.</summary>
    public DraftFibers Fibers { get; } = new();

    /// <summary>Lets one member run the commands across slots for which several compete.</summary>
    public TurnForwarder Forwarder { get; }

    /// <summary>The keys for which commands compete.</summary>
    public BusyKeys BusyKeys { get; }

    /// <summary>The shards that a first draft reads without asking their leaders.</summary>
    public RecentCommits RecentCommits { get; }

    /// <summary>How commands across slots copy large collections.</summary>
    public StagingOptions Staging { get; set; } = new();

    /// <summary>Who waits for a key.</summary>
    public BlockedClients Blocked { get; }

    /// <summary>The polls of stream consumers that were answered here without the log.</summary>
    public ConsumerPolls ConsumerPolls { get; }

    /// <summary>Guesses whether polls will find anything.</summary>
    public PollProbe PollProbe => field ??= new(this);

    /// <summary>The readers with which sessions answer batches over views.</summary>
    public SpareReaders Readers { get; } = new();

    /// <summary>Who listens to what.</summary>
    public Channels Channels { get; }

    /// <summary>Registers <see cref="Channels"/> in the log, where all members count them.</summary>
    public SubscriptionRegistry Subscriptions { get; }

    /// <summary>Asks the other members that serve the keyspace.</summary>
    public MemberCalls Members { get; }

    /// <summary>Sends other members what their clients listen to.</summary>
    public MemberFeeds Feeds { get; }

    /// <summary>Sends other members the changed keys of the shards that they lack.</summary>
    public ChangeSenders ChangeSenders { get; }

    /// <summary>Gets the changed keys of the shards that this member lacks.</summary>
    public RemoteChanges RemoteChanges { get; }

    /// <summary>Orders the messages of all shards.</summary>
    public MessageOrder Messages { get; }

    /// <summary>Returns the advertised address of this member's first port with a scheme, if it has one.</summary>
    public Func<string, (string Host, int Port)?> AddressOf { get; init; } = static _ => null;

    /// <summary>Keeps the slot map that cluster clients see.</summary>
    public SlotMapKeeper SlotMap { get; }

    /// <summary>When client hosts have fetched the slot map.</summary>
    public MapFetches MapFetches { get; }

    /// <summary>Lets subscribers continue at another member.</summary>
    public MessageHistory History { get; }

    /// <summary>The Sentinels that clients have used, by the scheme of their port.</summary>
    public ConcurrentDictionary<string, Sentinel> Sentinels { get; } = new(StringComparer.Ordinal);

    /// <summary>The clients that are downloading a snapshot. Lock the set to use it.</summary>
    public HashSet<RedisSession> Exports { get; } = [];

    /// <summary>Client ids count up from here. Default: 0.</summary>
    public long ClientIdBase { get; init; }

    /// <summary>Who keeps what he reads in a cache of his own.</summary>
    public KeyTracking Tracking { get; }

    /// <summary>Reports flushes to <see cref="Tracking"/>.</summary>
    public ShardFlushes Flushes { get; }

    /// <summary>Makes room, if this is a cache.</summary>
    public CacheEvictor Evictor { get; }

    /// <summary>What was served so far.</summary>
    public RedisCounters Counters { get; }

    /// <summary>The member's clock. Every command reads it, so it is kept here.</summary>
    public MemberClock Time { get; }

    /// <summary>The date that commands over a view see.</summary>
    public long UnixMilliseconds => Scheduler.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Commands that took long.</summary>
    public SlowLog SlowLog { get; } = new();

    /// <summary>What took too long.</summary>
    public LatencyLog Latency { get; }

    /// <summary>Who sees all commands.</summary>
    public Monitors Monitors { get; }

    /// <summary>Who may come in.</summary>
    public AccessGate Access { get; }

    /// <summary>Limits the number of clients and their idle time.</summary>
    public ClientLimits Clients { get; }

    /// <summary>While clients are to wait.</summary>
    public ClientPause Pause { get; }

    /// <summary>How long a request waits until this node has heard that a group was split. Default: 2 s, some elections.</summary>
    public TimeSpan SplitPatience { get; init; } = TimeSpan.FromSeconds(2);

    /// <inheritdoc cref="IChangeListener.IsListening"/>
    public bool IsListening =>
        Blocked.HasAny || HasSubscribers || Tracking.HasAny || Configuration.Uses is not null || ChangeSenders.HasAny;

    /// <inheritdoc cref="IChangeListener.WantsNewKeys"/>
    public bool WantsNewKeys => (Configuration.Events.Kinds & EventKind.New) != 0 && HasSubscribers;

    /// <summary>
    /// The keyspace if it is sharded, or else null. It is as recent as the last <see cref="TryFind"/> or the last split
    /// that a shard has reported. The first shard holds the users and settings.
    /// </summary>
    public Keyspace? Sharded => _sharded;

    /// <summary>True while it is getting more shards at an operator's request.</summary>
    public bool IsGrowing => _known is { TargetShardCount: > 0 };

    /// <summary>The keyspace as drafts see it. Without shards, it has one with only the slot 0.</summary>
    public Keyspace? Drafted =>
        _sharded ?? (_known is { } whole ? whole with { Groups = [new(whole.Shard, default)] } : null);

    /// <summary>Its shards; none if it is not there.</summary>
    public IEnumerable<ShardId> Shards => !TryFind(out ShardId shard, out _) ? [] : Sharded?.Shards ?? [shard];

    /// <summary>True if messages have receivers here, or must be sent to another member.</summary>
    public bool HasSubscribers => Channels.HasAny || Feeds.HasSubscribers || History.IsKept;

    /// <summary>True if the requests for a shard go to other members.</summary>
    public bool IsRemote(ShardId shard) => _sharded is not null && ShardClient.IsAway(shard);

    /// <summary>True if writes cause keyspace events, and a client of any member may subscribe to them.</summary>
    public bool ReportsWrites()
    {
        const EventKind Others = EventKind.Expired | EventKind.Evicted | EventKind.Miss;
        EventChoice events = Configuration.Events;
        if ((events.Kinds & ~Others) == 0 || events is { ByKey: false, ByEvent: false }) { return false; }
        using IReadView? view = ShardClient.OpenNow(_attached);
        try
        {
            return view is null || new SubscriberTable(view).HasMembers;
        }
        catch (CorruptFileException damage)
        {
            ReportDamage(damage, _attached);
            return true;
        }
    }

    /// <summary>Says where this member's replica of a shard may have deleted keys.</summary>
    public DeletionTest DeletionsOf(ShardId shard) => _listeners.DeletionsOf(shard);

    /// <inheritdoc cref="ShardListeners.OutboxOf"/>
    public OutboxHead OutboxOf(ShardId shard) => _listeners.OutboxOf(shard);

    /// <summary>Where copies are, as of the last second: every client who asks a wrong node wants to know.</summary>
    public Task<PlacementReport?> PlacementsAsync()
    {
        long asked = Volatile.Read(ref _placementsAsked);
        if (Time.Milliseconds - asked >= 1000 && Interlocked.CompareExchange(ref _placementsAsked, Time.Milliseconds, asked) == asked) { _placements = Node.PlacementsAsync().AsTask(); }
        return _placements;
    }

    /// <summary>Answers the request of another member.</summary>
    public ValueTask<ProposeResult> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> request, CancellationToken stop) =>
        TryFind(out _, out _)
            ? ShardClient.AnswerAsync(RedisQueries.Table, this, shard, request, stop)
            : new(new ProposeResult(RequestOutcome.NoShard, default));

    /// <summary>True if writes wait for the memory of their replies, so that none has to be dropped.</summary>
    public bool LimitsReplies => Node.Level >= FeatureLevel.ReplyLimits;

    /// <summary>Creates a claim on the turn for large commands. Only one of a keyspace queues at a time.</summary>
    public LargeCommandLock NewLargeTurn() => new() { GroupGate = _largeReads };

    /// <summary>Opens an account for the memory of one answer to another member.</summary>
    public MemoryClient NewMemberClient() => new(this, "a client of another member", static () => { });

    /// <summary>Begins the wait of a command that has met the lock of a transaction.</summary>
    public LockWait NewLockWait() => new(Node, Scheduler) { OutlastsLiveLocks = true };

    /// <summary>An id for a new client.</summary>
    public long NextSession() => ClientIdBase + Interlocked.Increment(ref _lastSession);

    /// <inheritdoc/>
    public override ShardId? Find() => TryFind(out ShardId shard, out _) ? shard : null;

    /// <summary>Finds the keyspace's shard.</summary>
    /// <param name="shard">The shard; of several, the first.</param>
    /// <param name="objection">Why there is none, and what helps.</param>
    public bool TryFind(out ShardId shard, out string objection)
    {
        Keyspace? keyspace = Lookup(out bool exists);
        shard = keyspace?.Shard ?? default;
        objection = !exists && IsRestoring ? $"LOADING the keyspace '{Name}' is being restored"
            : !exists
            ? $"ERR the keyspace '{Name}' does not exist yet; create it with: quorate keyspace create {Name} --kind "
                + "redis"
            : keyspace is null
                ? $"ERR the keyspace '{Name}' is not a Redis keyspace; create one with quorate keyspace create NAME "
                    + "--kind redis, and assign it with --keyspace-listen NAME=redis://..."
                : "";
        if (keyspace is null)
        {
            _wasMissing = true;
            return false;
        }

        if (!ReferenceEquals(_known, keyspace))
        {
            Use(keyspace);
            _known = keyspace;
        }

        if (shard != _attached) { Attach(shard); }
        return true;
    }

    /// <summary>
    /// A group has other slots than it was believed to have: waits until requests can be parted anew. The group that is split knows that first, then all others hear it from the cluster's map.
    /// </summary>
    /// <param name="believed">Whose groups were asked; null if it was unsharded.</param>
    /// <param name="attempt">0, 1 and so on, for one request.</param>
    /// <returns>False: it has waited long enough.</returns>
    public async ValueTask<bool> WaitForSplitAsync(Keyspace? believed, int attempt)
    {
        if (!TryFind(out _, out _) || !ReferenceEquals(_sharded, believed)) { return true; }
        if (believed is null && _known is { ActiveSplit: not null } whole && HasSplit(whole.Shard))
        {
            believed = whole;
        }

        if (believed?.AfterSplit() is { } split && !ReferenceEquals(split, believed))
        {
            Use(split);
            return true;
        }

        if (attempt * BetweenLooks >= SplitPatience) { return false; }
        await Task.Delay(BetweenLooks, Scheduler).ConfigureAwait(false);
        return true;
    }

    /// <summary>
    /// Looks whether it has left this node: then blocked and listening clients go on elsewhere. If a single group has,
    /// nobody hears any more what becomes of its keys. To be called now and then, by one who waits for the end of the last call.
    /// </summary>
    public void LookForLeft()
    {
        // It may be deleted, and there may be another one of that name: who waits for a key hears of the one, and waits on in the other, though nobody else comes here. Nor does a command of
        // him who only listens, by which this node would hear of new groups.
        ShardId before = _attached;
        if (!TryFind(out ShardId shard, out _) || shard != before) { Blocked.WakeAll(); }

        if (IsElsewhere)
        {
            SendClientsOn();
            return;
        }

        _hasLeft = false;
        if (_sharded is not { } sharded) { return; }
        HashSet<ShardId> away = [.. sharded.Shards.Where(ShardClient.IsAway)];
        bool hasLost = !away.IsSubsetOf(_away);

        // A replica that was opened lately may have come and gone between two looks.
        _looksAfterRenewal = Math.Max(0, _looksAfterRenewal - 1);
        if (away.Count > 0 && Blocked.HasAny && (hasLost || _looksAfterRenewal > 0))
        {
            Blocked.WakeAll(key => away.Contains(sharded.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(key)))));
        }

        if (sharded.ActiveSplit is { } split && Node.NodesHosting(split.Child.Shard).Contains(Node.Node)) { away.Remove(split.Child.Shard); } // It may come and go between two looks.
        _away = away;
        if (hasLost) { Delivery.InvalidateAll(); }
    }

    private void SendClientsOn()
    {
        Blocked.WakeAll();
        foreach (RedisSession session in Sessions.Values.Where(static session => session.Listens))
        {
            if (session.Handover.CanMove) { session.Handover.Wake?.Invoke(); }
            else { session.Cut(); }
        }
    }

    private bool HasSplit(ShardId first)
    {
        using IReadView? view = ShardClient.OpenNow(first);
        try
        {
            return view is not null && StructureReader.SlotsOf(view)?.Last > 0;
        }
        catch (CorruptFileException damage)
        {
            ReportDamage(damage, first);
            return false;
        }
    }

    // Whoever waits for a key must hear of a new group's before he looks there.
    private void Use(Keyspace keyspace)
    {
        bool areOthers = _sharded is { } before
            ? before.Groups != keyspace.Groups
            : keyspace.IsSharded && keyspace.Shard == _attached;
        foreach (ShardId shard in keyspace.AllShards) { _listeners.Attach(shard, this); }
        lock (_attaching)
        {
            // The door may learn of the first split before the map does, and sessions rely on it from then on.
            if (!keyspace.IsSharded && _sharded?.Shard == keyspace.Shard) { return; }
            _sharded = keyspace.IsSharded ? keyspace : null;
        }

        if (!areOthers) { return; }

        // The new shard may have applied entries before this member knew of it.
        Delivery.InvalidateAll();
        ChangeSenders.BreakAll();
        if (!Messages.IsOn) { Delivery.DisconnectSubscribers(); }
    }

    // After a deletion the name may be given to another shard.
    private void Attach(ShardId shard)
    {
        lock (_attaching)
        {
            if (shard == _attached) { return; } // Another client was first.
            if (_attached != default) { Access.Forget(); }
            if (_attached != default || _wasMissing)
            {
                Delivery.DisconnectSubscribers();
                Delivery.InvalidateAll();
            }

            _attached = shard;
        }

        Configuration.Configured();
    }

    /// <summary>Renews this member's subscriptions and feeds. To be called once a second.</summary>
    public void RenewLeases()
    {
        Subscriptions.Renew();
        Feeds.Renew();
        ChangeSenders.Tick();
        RemoteChanges.Tick();
        Messages.Tick();
        History.Tick();
    }

    /// <summary>The addresses of the clients of other members whose <see cref="ScriptQuery"/> runs here.</summary>
    public ConcurrentDictionary<(ShardId Shard, ulong Origin), string> RemoteSenders { get; } = new();

    /// <summary>Takes the change of a key, with its shard and its <see cref="CommandBatch.Origin"/>.</summary>
    public void Changed(
        int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name, ShardId shard = default,
        ulong origin = 0)
    {
        if (Blocked.HasAny) { Blocked.Wake(database, key, name); }
        if (kind == EventKind.Expired) { Counters.CountExpired(); }
        if (kind == EventKind.Evicted) { Counters.CountEvicted(); }
        else { Configuration.Uses?.Note(database, key); }
        Delivery.Invalidate(key, origin);
        ChangeSenders.Send(shard, database, key, kind, name, origin);
    }

    /// <inheritdoc cref="IChangeListener.Flushed"/>
    public void Flushed(int database, ShardId shard = default)
    {
        // A consumer must learn that its stream is gone.
        if (database == IChangeListener.AllDatabases) { Blocked.WakeAll(); }
        else if (Blocked.HasAny) { Blocked.WakeDatabase(database); }
        Flushes.Note(shard);
        ChangeSenders.Send(shard, database, key: default, EventKind.Generic, name: default, origin: 0);
    }

    /// <inheritdoc cref="IChangeListener.UsersChanged"/>
    public void UsersChanged(ShardId shard, ulong version, Func<string, AccessUser?> find)
    {
        if (shard != _attached || Access.Revoke(version, find) is not [_, ..] ended) { return; }
        Scheduler.Begin(() => ended.ForEach(static session => session.Cut()));
    }

    /// <inheritdoc cref="IChangeListener.Reaches"/>
    public void Reaches(ShardId shard, LogIndex entry, IStoreReader store)
    {
        if (shard != _attached) { return; }
        Configuration.Reaches(shard, entry, store, isNewReplica: History.Reach(shard, entry));
        if (!History.IsKept || _hasLeft || !IsElsewhere) { return; }
        _hasLeft = true;
        Scheduler.Begin(SendClientsOn);
    }

    /// <inheritdoc cref="IChangeListener.Renewed"/>
    public void Renewed()
    {
        if (Blocked.HasAny) { Blocked.WakeAll(); }
        _looksAfterRenewal = LooksAfterRenewal;
        ChangeSenders.BreakAll();
        Delivery.InvalidateAll();
        Configuration.Configured();
    }

    /// <summary>True if a full disk or the quota has refused writes within the last second, or would now.</summary>
    public bool IsShortOfSpace { get; set; }
}
