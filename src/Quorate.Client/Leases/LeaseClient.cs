using Quorate.Client.Calls;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>The state of a lease, as reported by a server.</summary>
/// <param name="Left">The remaining TTL.</param>
/// <param name="Granted">The TTL that was granted.</param>
/// <param name="Keys">The keys that are attached to the lease.</param>
public sealed record LeaseInfo(TimeSpan Left, TimeSpan Granted, IReadOnlyList<Blob> Keys);

/// <summary>Grants, renews and revokes leases. This class is thread-safe.</summary>
public sealed class LeaseClient
{
    private readonly CallPipeline _calls;
    private readonly SharedLeases _shared;

    internal LeaseClient(CallPipeline calls) => (_calls, _shared) = (calls, new SharedLeases(this, calls));

    /// <summary>Grants a lease and keeps it alive until it is disposed of.</summary>
    /// <param name="timeToLive">
    /// The TTL: at least 1 s, rounded up to whole seconds. A server may grant more; etcd grants at least 2 s.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the wait. A lease that was granted anyway expires at the end of its TTL.
    /// </param>
    /// <exception cref="UnavailableException">No server returned a usable response in time.</exception>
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

    /// <summary>
    /// Grants a lease that is not renewed automatically. It expires at the end of its TTL, unless
    /// <see cref="RenewAsync"/> is called first.
    /// </summary>
    /// <param name="timeToLive">The TTL, as for <see cref="GrantAsync(TimeSpan, CancellationToken)"/>.</param>
    /// <param name="leaseId">
    /// An id that the caller chooses, so that several processes can share the lease, or 0 to generate one. An existing
    /// lease with this id is renewed and keeps its own TTL.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the wait. A lease that was granted anyway expires at the end of its TTL.
    /// </param>
    /// <returns>The id of the lease.</returns>
    /// <exception cref="UnavailableException">No server returned a usable response in time.</exception>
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
    /// Writes expiring keys with a lease that they share with other keys of this client. Each key then costs one write
    /// instead of the two that a lease of its own would cost.
    /// </summary>
    /// <param name="least">The minimum lifetime of the keys, measured from this call.</param>
    /// <param name="most">
    /// The maximum lifetime of the keys, at least 1 s. A server may add one or two seconds. A wider range needs fewer
    /// leases.
    /// </param>
    /// <param name="write">
    /// Puts the keys with the options that it receives. If the lease was revoked and nothing was written, it is called
    /// once more.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for a lease.</param>
    /// <returns>The result of <paramref name="write"/>.</returns>
    public async Task<T> ShareAsync<T>(TimeSpan least, TimeSpan most, Func<PutOptions, Task<T>> write, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(most, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(least, most);
        ArgumentNullException.ThrowIfNull(write);
        return await _shared.WriteAsync(least, most, write, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Renews a lease once. A lease from <see cref="GrantAsync(TimeSpan, CancellationToken)"/> is renewed
    /// automatically.
    /// </summary>
    /// <returns>The new remaining TTL, or zero if the lease does not exist.</returns>
    public async Task<TimeSpan> RenewAsync(long leaseId, CancellationToken cancellationToken = default)
    {
        Proto.LeaseKeepAliveResponse answer = await _calls.CallAsync(
            Rpcs.LeaseKeepAlive, new Proto.LeaseKeepAliveRequest { ID = leaseId }, Repeat.Freely, _calls.Options.CallTimeout, cancellationToken)
            .ConfigureAwait(false);
        return TimeSpan.FromSeconds(Math.Max(0, answer.TTL));
    }

    /// <summary>Returns the state of a lease, or null if it does not exist.</summary>
    public async Task<LeaseInfo?> FindAsync(long leaseId, CancellationToken cancellationToken = default)
    {
        Proto.LeaseTimeToLiveResponse answer = await _calls.CallAsync(
            Rpcs.LeaseTimeToLive, new Proto.LeaseTimeToLiveRequest { ID = leaseId, Keys = true }, Repeat.Freely, _calls.Options.CallTimeout,
            cancellationToken).ConfigureAwait(false);
        return answer.TTL < 0 || answer.GrantedTTL == 0
            ? null
            : new(TimeSpan.FromSeconds(answer.TTL), TimeSpan.FromSeconds(answer.GrantedTTL), [.. answer.Keys.Select(static key => new Blob(key))]);
    }

    /// <summary>
    /// Revokes a lease and deletes its keys at one revision. To revoke a <see cref="Lease"/> that this process holds,
    /// dispose of it.
    /// </summary>
    /// <exception cref="LeaseNotFoundException">The lease does not exist.</exception>
    public async Task RevokeAsync(long leaseId, CancellationToken cancellationToken = default) =>
        await _calls.CallAsync(
            Rpcs.LeaseRevoke, new Proto.LeaseRevokeRequest { ID = leaseId }, Repeat.Idempotently, _calls.Options.CallTimeout,
            cancellationToken).ConfigureAwait(false);
}
