using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Reads the settings and users of a keyspace, and passes them to the parts of the door. Any thread.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class KeyspaceConfiguration(RedisKeyspace keyspace)
{
    /// <summary>Why the class <c>m</c> of <c>notify-keyspace-events</c> is refused.</summary>
    public const string NoMisses = "the event class 'm' (key misses) is not supported";

    private const int MostRefreshes = 60;
    private static readonly TimeSpan BetweenRefreshes = TimeSpan.FromSeconds(1);

    private readonly Lock _settingsGate = new();
    private readonly Lock _eventsGate = new(); // The replica takes it, so nothing reads the disk under it.
    private (ShardId Shard, ulong Index) _configured;
    private (ShardId Shard, ulong Index) _eventsRead;
    private volatile EventChoice _events = EventChoice.None;
    private volatile bool _mayHaveNewEvents;
    private volatile bool _hasLooked;

    /// <summary>The setting <c>command-memory-limit</c>.</summary>
    public long CommandMemoryLimit { get; private set; } = Settings.ReadCommandMemoryLimit(EmptyStore.Instance);

    /// <summary>True if the keyspace is a cache that evicts keys.</summary>
    public bool Evicts { get; private set; }

    /// <summary>The setting <c>notify-keyspace-events</c>.</summary>
    public EventChoice Events => _events;

    /// <summary>Use of keys, if this is a cache; else null.</summary>
    public KeyUses? Uses { get; private set; }

    /// <summary>Returns the error for a <c>CONFIG SET</c> that asks for events of key misses, or else null.</summary>
    /// <remarks>The state machine still accepts the class, because logs of earlier releases can have it.</remarks>
    public static string? Objection(CommandSpec spec, Arguments words)
    {
        if (!spec.HasAny(CommandTraits.ChangesSettings)) { return null; }
        for (int i = 2; i + 1 < words.Count; i += 2)
        {
            if (Ascii.EqualsIgnoreCase(words[i], Settings.KeyspaceEvents) && words[i + 1].Contains((byte)'m'))
            {
                return $"ERR CONFIG SET failed (possibly related to argument '{Settings.KeyspaceEvents}') - {NoMisses}";
            }
        }

        return null;
    }

    /// <summary>Reads the settings and users again. If no password is required, the newcomers are admitted.</summary>
    public async ValueTask RefreshAsync()
    {
        SessionAccess[] newcomers =
            [.. keyspace.Sessions.Values.Select(static session => session.Access).Where(static one => one.IsNew)];
        if (!await TryRefreshAsync(ReadLevel.Linearizable).ConfigureAwait(false) || !keyspace.Exists) { return; }
        foreach (SessionAccess newcomer in newcomers.Where(static one => one.User is not null)) { newcomer.Confirm(); }
    }

    /// <summary>Keeps the clients that are connected now logged in, before a command that may set a password.</summary>
    public ValueTask AdmitNewcomersAsync(CommandSpec spec, Arguments words) =>
        keyspace.Access.AdmitsNewcomers && AccessGate.MaySetPassword(spec, words)
            ? RefreshEverywhereAsync()
            : default;

    /// <summary>Has all members read them again, so that a confirmed change is in effect everywhere.</summary>
    public async ValueTask RefreshEverywhereAsync()
    {
        Task others = keyspace.Members.AskAllAsync(_ => new(keyspace, QueryCode.Refresh, body: default));
        await RefreshAsync().ConfigureAwait(false);
        await others.ConfigureAwait(false);
    }

    /// <summary>Reads them as this node has them, which takes no time, if they were never read before.</summary>
    public async ValueTask LookAsync()
    {
        if (!_hasLooked && keyspace.TryFind(out _, out _))
        {
            _hasLooked = await TryRefreshAsync(ReadLevel.Local).ConfigureAwait(false);
        }
    }

    /// <summary>Reads the settings and users. Returns false if the first shard gives no view.</summary>
    public async Task<bool> TryRefreshAsync(ReadLevel level)
    {
        if (!keyspace.TryFind(out ShardId shard, out _)) { return true; }
        ReadResult read = await keyspace.Node.ReadAsync(shard, level).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view)
        {
            Configure(shard, view);
            keyspace.Access.Renew(new StructureReader(view, read.Clock, unixTime: 0, seed: 0));
        }

        keyspace.Subscriptions.Refresh();
        return true;
    }

    /// <inheritdoc cref="IChangeListener.Configured"/>
    public void Configured()
    {
        _mayHaveNewEvents = true;
        keyspace.Scheduler.Begin(() => _ = keyspace.Node.Supervisor.RunAsync("redis-settings", RefreshAsideAsync));
    }

    /// <summary>
    /// Reads a changed setting for events before the replica applies the next command. The refresh would come too late
    /// for a replica that catches up, whose subscribers would then miss events.
    /// </summary>
    /// <param name="shard">The first shard.</param>
    /// <param name="entry">The entry of the next command.</param>
    /// <param name="store">The state before that command.</param>
    /// <param name="isNewReplica">True if the replica cannot serve a read yet.</param>
    public void Reaches(ShardId shard, LogIndex entry, IStoreReader store, bool isNewReplica)
    {
        if (!_mayHaveNewEvents && !isNewReplica) { return; }
        _mayHaveNewEvents = false;
        EventChoice events = Settings.ReadEvents(store);
        lock (_eventsGate) { (_events, _eventsRead) = (events, (shard, entry.Value)); }
    }

    // Refreshes run concurrently, and an older view must not overwrite the settings of a newer one.
    private void Configure(ShardId shard, IReadView view)
    {
        lock (_settingsGate)
        {
            if (shard == _configured.Shard && view.AppliedIndex.Value < _configured.Index) { return; }
            _configured = (shard, view.AppliedIndex.Value);
            EventChoice events = Settings.ReadEvents(view);
            lock (_eventsGate)
            {
                if (shard != _eventsRead.Shard || view.AppliedIndex.Value >= _eventsRead.Index) { _events = events; }
            }

            long trackedKeys = long.Parse(Settings.Read(view, Settings.TrackedKeys), CultureInfo.InvariantCulture);
            keyspace.Tracking.Configure((int)Math.Min(int.MaxValue, trackedKeys));
            Uses = MemoryLimit.Read(view) is null ? null : Uses ?? new KeyUses(keyspace.Scheduler);
            Evicts = MemoryLimit.Read(view) is { Bytes: > 0, Policy: not EvictionPolicy.NoEviction };
            CommandMemoryLimit = Settings.ReadCommandMemoryLimit(view);
            keyspace.Latency.Configure(Settings.Read(view, Settings.LatencyThreshold));
            keyspace.SlowLog.Configure(
                Settings.Read(view, Settings.SlowerThan), Settings.Read(view, Settings.SlowLogLength));
            keyspace.Access.Log.Configure(Settings.Read(view, Settings.AccessLogLength));
            keyspace.Clients.Configure(view);
        }
    }

    // A node that just started may have no leader to ask yet.
    private async Task RefreshAsideAsync()
    {
        for (int attempt = 0; attempt < MostRefreshes; attempt++)
        {
            if (await TryRefreshAsync(ReadLevel.Linearizable).ConfigureAwait(false)) { return; }
            await Task.Delay(BetweenRefreshes, keyspace.Scheduler).ConfigureAwait(false);
        }
    }
}
