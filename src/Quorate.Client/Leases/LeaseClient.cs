using Quorate.Client.Calls;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>What a server says of a lease.</summary>
/// <param name="Left">Time left.</param>
/// <param name="Granted">Its whole time to live.</param>
/// <param name="Keys">The keys that go with it.</param>
public sealed record LeaseInfo(TimeSpan Left, TimeSpan Granted, IReadOnlyList<Blob> Keys);

/// <summary>Leases. Any thread.</summary>
public sealed class LeaseClient
{
    private readonly CallPipeline _calls;
    private readonly SharedLeases _shared;

    internal LeaseClient(CallPipeline calls) => (_calls, _shared) = (calls, new SharedLeases(this, calls));

    /// <summary>Makes a lease and keeps it alive until it is disposed of.</summary>
    /// <param name="timeToLive">At least a second, in whole seconds (rounded up); a server may give more (etcd: at least 2 s).</param>
    /// <param name="cancellationToken">Stops waiting; a lease that was made all the same ends by itself.</param>
    /// <exception cref="UnavailableException">No server could be reached in time, or none gave an answer that counts.</exception>
    public async Task<Lease> GrantAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, TimeSpan.FromSeconds(1));
        return await GrantAsync((long)Math.Ceiling(timeToLive.TotalSeconds), _calls.Options.CallTimeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The same with another time for the call, and whatever time to live: the server judges it.</summary>
    internal async Task<Lease> GrantAsync(long seconds, TimeSpan timeout, CancellationToken cancellationToken)
    {
        while (true)
        {
            // The client chooses the id: then the request may be repeated, and never makes a second lease.
            long id = Random.Shared.NextInt64(1, long.MaxValue);
            Moment sent = _calls.Moment;
            var request = new Proto.LeaseGrantRequest { ID = id, TTL = seconds };
            try
            {
                Proto.LeaseGrantResponse answer = await _calls.CallAsync(
                    Rpcs.LeaseGrant, request, Repeat.Idempotently, timeout, cancellationToken).ConfigureAwait(false);
                return new Lease(_calls, id, TimeSpan.FromSeconds(answer.TTL), sent);
            }
            catch (RefusedException e) when (e.Message == FailureClassifier.LeaseExists)
            {
                // By an earlier attempt of ours, whose answer was lost; or, once in the age of the universe, somebody else's.
                if (e.Outcome == Outcome.Unknown && await FindAsync(id, cancellationToken).ConfigureAwait(false) is { } ours)
                {
                    return new Lease(_calls, id, ours.Granted, sent);
                }
            }
        }
    }

    /// <summary>Makes a lease that nobody renews by himself: it ends when its time is up, unless <see cref="RenewAsync"/> is called before.</summary>
    /// <param name="timeToLive">As for <see cref="GrantAsync(TimeSpan, CancellationToken)"/>.</param>
    /// <param name="leaseId">Chosen by the caller, so that all who know it share the lease; 0: any. One that is there already is renewed,
    /// and keeps its own time to live.</param>
    /// <param name="cancellationToken">Stops waiting; a lease that was made all the same ends by itself.</param>
    /// <returns>Its id.</returns>
    /// <exception cref="UnavailableException">No server could be reached in time, or none gave an answer that counts.</exception>
    public async Task<long> CreateAsync(TimeSpan timeToLive, long leaseId = 0, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfNegative(leaseId);
        long id = leaseId == 0 ? Random.Shared.NextInt64(1, long.MaxValue) : leaseId;
        var request = new Proto.LeaseGrantRequest { ID = id, TTL = (long)Math.Ceiling(timeToLive.TotalSeconds) };
        while (true)
        {
            try
            {
                await _calls.CallAsync(
                    Rpcs.LeaseGrant, request, Repeat.Idempotently, _calls.Options.CallTimeout, cancellationToken).ConfigureAwait(false);
                return id;
            }
            catch (RefusedException e) when (e.Message == FailureClassifier.LeaseExists)
            {
                // If it ends at this very moment, it is made anew.
                if (await RenewAsync(id, cancellationToken).ConfigureAwait(false) > TimeSpan.Zero) { return id; }
            }
        }
    }

    /// <summary>
    /// Puts keys that live for a while with a lease that they share with others of this client: one write each, where a lease of their own would double it.
    /// </summary>
    /// <param name="least">How long they live at least, counted from this call.</param>
    /// <param name="most">How long they may live, at least a second; a server may give one or two more. The more room there is, the fewer leases are made.</param>
    /// <param name="write">Puts them, with the options that it gets. If somebody has ended the lease, so that nothing was written, it is called once more.</param>
    /// <param name="cancellationToken">Stops waiting for a lease.</param>
    /// <returns>What <paramref name="write"/> has returned.</returns>
    public async Task<T> ShareAsync<T>(TimeSpan least, TimeSpan most, Func<PutOptions, Task<T>> write, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(most, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(least, most);
        ArgumentNullException.ThrowIfNull(write);
        return await _shared.WriteAsync(least, most, write, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Renews any lease once. One that <see cref="GrantAsync(TimeSpan, CancellationToken)"/> gave does so by itself.</summary>
    /// <returns>How long it lives from now on; zero: there is none of that id (any more).</returns>
    public async Task<TimeSpan> RenewAsync(long leaseId, CancellationToken cancellationToken = default)
    {
        Proto.LeaseKeepAliveResponse answer = await _calls.CallAsync(
            Rpcs.LeaseKeepAlive, new Proto.LeaseKeepAliveRequest { ID = leaseId }, Repeat.Freely, _calls.Options.CallTimeout, cancellationToken)
            .ConfigureAwait(false);
        return TimeSpan.FromSeconds(Math.Max(0, answer.TTL));
    }

    /// <summary>What is known of a lease; null if there is none.</summary>
    public async Task<LeaseInfo?> FindAsync(long leaseId, CancellationToken cancellationToken = default)
    {
        Proto.LeaseTimeToLiveResponse answer = await _calls.CallAsync(
            Rpcs.LeaseTimeToLive, new Proto.LeaseTimeToLiveRequest { ID = leaseId, Keys = true }, Repeat.Freely, _calls.Options.CallTimeout,
            cancellationToken).ConfigureAwait(false);
        return answer.TTL < 0 || answer.GrantedTTL == 0
            ? null
            : new(TimeSpan.FromSeconds(answer.TTL), TimeSpan.FromSeconds(answer.GrantedTTL), [.. answer.Keys.Select(static key => new Blob(key))]);
    }

    /// <summary>Ends any lease, and deletes its keys, at one revision. To end one's own, dispose of it.</summary>
    /// <exception cref="LeaseNotFoundException">There is none of that id (any more).</exception>
    public async Task RevokeAsync(long leaseId, CancellationToken cancellationToken = default) =>
        await _calls.CallAsync(
            Rpcs.LeaseRevoke, new Proto.LeaseRevokeRequest { ID = leaseId }, Repeat.Idempotently, _calls.Options.CallTimeout,
            cancellationToken).ConfigureAwait(false);
}
