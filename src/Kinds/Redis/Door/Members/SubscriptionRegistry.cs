using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Keeps this member's subscriptions in the <see cref="SubscriberTable"/> of each shard that needs them.
/// </summary>
internal sealed class SubscriptionRegistry(RedisKeyspace keyspace)
{
    /// <summary>How long to wait before <see cref="RegisterAsync"/> is tried again.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private const int ShardsPerSecond = 64; // A keyspace with more shards renews their leases less often.

    private readonly Lock _gate = new();
    private volatile SubscriptionLease[] _leases = []; // The first shard's comes first.
    private volatile bool _keepsCopies;
    private volatile bool _areCopiesComplete;

    /// <summary>True if this member registers all subscriptions in every shard.</summary>
    public bool KeepsCopies => _keepsCopies;

    /// <summary>True if a script must await <see cref="TryCopyAsync"/> to count receivers in its own shard.</summary>
    public bool LacksCopies => !_areCopiesComplete && keyspace.Messages.IsOn;

    /// <summary>Notes that the number of subscribers of a name has changed on this member.</summary>
    public void NoteChange(ChannelKind kind, string name)
    {
        foreach (SubscriptionLease lease in _leases) { lease.NoteChange(kind, name); }
    }

    /// <summary>Registers all changes so far.</summary>
    /// <returns>False if the first shard, which answers PUBLISH and PUBSUB, could not be reached.</returns>
    public async Task<bool> RegisterAsync()
    {
        bool hasCopied = _keepsCopies;
        Task<bool>[] shards = [.. Leases().Select(static lease => lease.RegisterAsync())];
        await keyspace.Feeds.SubscribeAsync().ConfigureAwait(false);
        bool isDone = await Task.WhenAll(shards).ConfigureAwait(false) is [] or [true, ..];
        if (!isDone || !Holds(SubscriberCopies.AreRequested)) { return isDone; }
        if (!hasCopied)
        {
            _keepsCopies = true;
            return await RegisterAsync().ConfigureAwait(false);
        }

        if (Holds(OwesCopies))
        {
            await ProposeAsync(SubscriberCopies.ConfirmCommand(keyspace.Node.Node)).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Has all members keep <see cref="SubscriberCopies"/>. Returns false if that takes too long.</summary>
    public async ValueTask<bool> TryCopyAsync()
    {
        using var wait = new LockWait(keyspace.Node, keyspace.Scheduler);
        do
        {
            if (!Holds(SubscriberCopies.AreRequested))
            {
                await ProposeAsync(SubscriberCopies.RequestCommand()).ConfigureAwait(false);
            }

            if (Holds(SubscriberCopies.AreComplete)) { return _areCopiesComplete = true; }
        }
        while (await wait.PauseAsync(locked: null).ConfigureAwait(false));

        return false;
    }

    /// <summary>Follows a request for copies, or a new state of the first shard.</summary>
    public void Refresh()
    {
        _areCopiesComplete = false;
        if (Holds(OwesCopies)) { _ = RegisterAsync(); }
    }

    /// <summary>Renews the leases and retries what has failed. To be called once a second.</summary>
    public void Renew()
    {
        if (_leases.Length == 0 && !keyspace.Channels.HasAny) { return; }
        foreach (SubscriptionLease lease in Leases()) { lease.Renew(); }
        if (Holds(OwesCopies)) { _ = RegisterAsync(); }
    }

    /// <summary>Shows the subscriptions that a client's port reports: those of the cluster or of this member.</summary>
    public async ValueTask<RequestOutcome> ReadAsync(RedisSession session, Action<ISubscriptions> see)
    {
        if (!session.AnswersForCluster || !keyspace.TryFind(out ShardId shard, out _))
        {
            see(keyspace.Channels);
            return RequestOutcome.Done;
        }

        ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable).ConfigureAwait(false);
        if (read.View is not { } view) { return read.Outcome; }
        if (keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        try
        {
            using (view) { see(new SubscriberTable(view)); }
            return RequestOutcome.Done;
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, shard);
            throw new IOException("The replica is damaged, and a part of the reply may have been written.", damage);
        }
    }

    private bool OwesCopies(IStoreReader first) => SubscriberCopies.AreOwedBy(first, keyspace.Node.Node);

    private async ValueTask ProposeAsync(byte[] command)
    {
        if (keyspace.Find() is not { } first) { return; }
        await keyspace.ShardClient.ProposeAsync(first, command).ConfigureAwait(false);
    }

    // Tests this member's replica of the first of several shards.
    private bool Holds(Func<IStoreReader, bool> condition)
    {
        if (keyspace.Sharded is not { } sharded) { return false; }
        try
        {
            using IReadView? view = keyspace.ShardClient.OpenNow(sharded.Shard);
            return view is not null && condition(view);
        }
        catch (IOException failure) when (failure is CorruptFileException or DiskException)
        {
            if (failure is CorruptFileException damage) { keyspace.ReportDamage(damage, sharded.Shard); }
            return false;
        }
    }

    // A split adds a shard, and a keyspace that is deleted and created again has new ones.
    private SubscriptionLease[] Leases()
    {
        ShardId[] shards = keyspace.Members.AreOneRedis ? [.. keyspace.Shards] : [];
        lock (_gate)
        {
            if (_leases.Select(static lease => lease.Shard).SequenceEqual(shards)) { return _leases; }
            Dictionary<ShardId, SubscriptionLease> known = _leases.ToDictionary(static lease => lease.Shard);
            return _leases =
            [
                .. shards.Select((shard, place) => known.GetValueOrDefault(shard) ??
                    new SubscriptionLease(keyspace, shard, place == 0 ? 1 : 1 + (shards.Length / ShardsPerSecond))),
            ];
        }
    }
}
