using System.Runtime.CompilerServices;

namespace Quorate.Client;

/// <summary>The current leader of an election.</summary>
/// <param name="Value">The value that the leader has published.</param>
/// <param name="Key">The leader's key.</param>
/// <param name="FencingToken">The revision of the leader's election. Each later leader has a larger token.</param>
public sealed record LeaderInfo(Blob Value, Blob Key, long FencingToken);

/// <summary>
/// A leader election. There is at most one leader at any revision of the store, and the candidate that has waited
/// longest is elected next. This class is thread-safe.
/// </summary>
public sealed class LeaderElection
{
    private readonly QuorateClient _client;
    private readonly string _name;

    internal LeaderElection(QuorateClient client, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (_client, _name) = (client, name);
    }

    /// <summary>Campaigns, and waits until this candidate is elected.</summary>
    /// <param name="value">The value to publish as the leader, for example an address.</param>
    /// <param name="timeToLive">How long after the leader dies the next candidate takes over. Default: 15 s.</param>
    /// <param name="cancellationToken">Cancels the campaign and leaves the queue.</param>
    /// <exception cref="LeaseLostException">
    /// The cluster was unreachable for too long during the wait. Campaign again.
    /// </exception>
    public async Task<Leadership> CampaignAsync(Blob value, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        QueuePlace place = await QueuePlace
            .EnterAsync(_client, _name, value, timeToLive ?? QuorateClient.DefaultTimeToLive, cancellationToken).ConfigureAwait(false);
        try
        {
            await place.WaitAsync(cancellationToken).ConfigureAwait(false);
            return new Leadership(_client, place);
        }
        catch
        {
            await place.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the current leader, or null if there is none.</summary>
    public async Task<LeaderInfo?> GetLeaderAsync(CancellationToken cancellationToken = default)
    {
        var first = new RangeOptions { SortBy = SortBy.CreateRevision, Limit = 1 };
        RangeResult found = await _client.Kv.RangeAsync(QueuePlace.RangeOf(_name), first, cancellationToken).ConfigureAwait(false);
        return found.Items.IsEmpty ? null : InfoOf(found.Items[0]);
    }

    /// <summary>
    /// Yields the current leader, and then each change of the leader or its value. Null means that there is no leader.
    /// </summary>
    public async IAsyncEnumerable<LeaderInfo?> ObserveAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        KeyValue? told = null;
        bool isFirst = true;
        await foreach (MirrorState state in _client.MirrorAsync(QueuePlace.RangeOf(_name), cancellationToken).ConfigureAwait(false))
        {
            KeyValue? leader = state.Items.Values.MinBy(static item => item.CreateRevision);
            if (!isFirst && leader == told) { continue; }
            (told, isFirst) = (leader, false);
            yield return leader is null ? null : InfoOf(leader);
        }
    }

    private static LeaderInfo InfoOf(KeyValue leader) => new(leader.Value, leader.Key, leader.CreateRevision);
}

/// <summary>
/// The leadership of an election. Dispose of it to resign; the next candidate is then elected immediately. The remarks
/// on <see cref="LockHandle"/> also apply here.
/// </summary>
public sealed class Leadership : IAsyncDisposable
{
    private readonly QuorateClient _client;
    private readonly QueuePlace _place;

    internal Leadership(QuorateClient client, QueuePlace place) => (_client, _place) = (client, place);

    /// <summary>The leader's key.</summary>
    public Blob Key => _place.Key;

    /// <summary>The revision of this election. Each later leader has a larger token.</summary>
    public long FencingToken => _place.Created;

    /// <summary>
    /// Canceled before another candidate can be elected, and on resignation. See <see cref="Lease.Lost"/>.
    /// </summary>
    public CancellationToken Lost => _place.Lease.Lost;

    /// <summary>True if the local clocks guarantee that this candidate is still the leader.</summary>
    public bool IsLeader => _place.Lease.IsAlive;

    /// <summary>
    /// A comparison that succeeds only while this candidate is the leader. It is evaluated atomically with the
    /// transaction that contains it.
    /// </summary>
    public Compare StillLeading => Compare.CreateRevision(_place.Key, Relation.Equal, _place.Created);

    /// <summary>Publishes a new value, if this candidate is still the leader.</summary>
    /// <exception cref="LeaseLostException">
    /// This candidate is no longer the leader. The value was not changed.
    /// </exception>
    /// <exception cref="OutcomeUnknownException">The value may have been changed.</exception>
    public async Task ProclaimAsync(Blob value, CancellationToken cancellationToken = default)
    {
        Txn proclaim = Txn.If(StillLeading).Then(Op.Put(_place.Key, value, new PutOptions { LeaseId = _place.Lease.Id }));
        TxnResult answer = await _client.Kv.CommitAsync(proclaim, cancellationToken).ConfigureAwait(false);
        if (!answer.Succeeded) { throw new LeaseLostException("this candidate is no longer the leader"); }
    }

    /// <summary>Resigns the leadership.</summary>
    public ValueTask DisposeAsync() => _place.DisposeAsync();
}
