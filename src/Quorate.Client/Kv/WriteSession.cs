using System.Globalization;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>The result of a transaction that a write session applied exactly once.</summary>
/// <param name="Revision">The revision of the transaction.</param>
/// <param name="Succeeded">True if the <c>Then</c> operations ran, false if the <c>Else</c> operations ran.</param>
/// <param name="Results">
/// One result for each operation, or null if the first response was lost. The session can then recover the revision and
/// the branch, but not the results.
/// </param>
public sealed record SessionResult(long Revision, bool Succeeded, IReadOnlyList<OpResult>? Results);

/// <summary>
/// Applies transactions exactly once, so that they can be retried after an unknown outcome. Each transaction compares
/// and increments a counter in the session's key. A retry finds the counter already incremented, and reads which branch
/// ran and at which revision. Transactions run one at a time; concurrent calls are queued.
/// </summary>
/// <remarks>
/// The session's key is attached to a lease. If the cluster is unreachable for longer than the TTL of the lease, the
/// outcome of the transaction in progress stays unknown (<see cref="OutcomeUnknownException"/>), and the session ends.
/// </remarks>
public sealed class WriteSession : IAsyncDisposable
{
    private readonly KvClient _kv;
    private readonly Lease _lease;
    private readonly Blob _key;
    private readonly long _created;
    private readonly SemaphoreSlim _turn = new(1, 1);
    private long _version = 1;
    private bool _isOver;

    private WriteSession(KvClient kv, Lease lease, Blob key, long created) => (_kv, _lease, _key, _created) = (kv, lease, key, created);

    /// <summary>Applies a transaction exactly once, however often it must be sent.</summary>
    /// <param name="txn">
    /// The transaction. It may have at most 126 operations per list, and none on the session's own key.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the wait. If the transaction was already sent, its outcome stays unknown and the session ends.
    /// </param>
    /// <exception cref="OutcomeUnknownException">No server reported the outcome in time.</exception>
    /// <exception cref="UnavailableException">
    /// The cluster is unavailable. The transaction was not applied, and the session remains usable.
    /// </exception>
    /// <exception cref="RefusedException">
    /// The server rejected the transaction. It was not applied, and the session remains usable.
    /// </exception>
    /// <exception cref="LeaseLostException">
    /// The session's key no longer exists. The transaction was not applied, and the session has ended.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The session has ended, because an earlier outcome is unknown or its lease was lost.
    /// </exception>
    public async Task<SessionResult> CommitAsync(Txn txn, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(txn);
        await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_isOver || !_lease.IsAlive)
            {
                throw new InvalidOperationException(
                    "the write session has ended; check the outcome of the last write, then open a new session");
            }

            SessionResult result = await SendAsync(txn, cancellationToken).ConfigureAwait(false);
            _version++;
            return result;
        }
        catch (QuorateException e)
        {
            _isOver |= e.Outcome == Outcome.Unknown;
            throw;
        }
        catch (CallCanceledException e)
        {
            _isOver |= e.Outcome == Outcome.Unknown;
            throw;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Puts a key exactly once.</summary>
    /// <inheritdoc cref="CommitAsync" path="/exception"/>
    public Task<SessionResult> PutAsync(Blob key, Blob value, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        CommitAsync(Txn.Do(Op.Put(key, value, options)), cancellationToken);

    /// <summary>Deletes a range exactly once.</summary>
    /// <inheritdoc cref="CommitAsync" path="/exception"/>
    public Task<SessionResult> DeleteAsync(KeyRange keys, CancellationToken cancellationToken = default) =>
        CommitAsync(Txn.Do(Op.Delete(keys)), cancellationToken);

    /// <summary>Ends the session and deletes its key.</summary>
    public async ValueTask DisposeAsync()
    {
        await _lease.DisposeAsync().ConfigureAwait(false);
        _turn.Dispose();
    }

    internal static async Task<WriteSession> OpenAsync(QuorateClient client, string prefix, TimeSpan timeToLive, CancellationToken cancellationToken)
    {
        Lease lease = await client.Leases.GrantAsync(timeToLive, cancellationToken).ConfigureAwait(false);
        try
        {
            Blob key = prefix + lease.Id.ToString("x", CultureInfo.InvariantCulture);
            long created = await LeasedKey.CreateAsync(client.Kv, key, "open", lease, cancellationToken).ConfigureAwait(false);
            return new WriteSession(client.Kv, lease, key, created);
        }
        catch
        {
            await lease.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<SessionResult> SendAsync(Txn txn, CancellationToken cancellationToken)
    {
        var keepLease = new PutOptions { KeepLease = true };
        Txn counted = txn.Then(Op.Put(_key, "then", keepLease)).Else(Op.Put(_key, "else", keepLease));
        Proto.TxnRequest guarded = Txn
            .If(Compare.CreateRevision(_key, Relation.Equal, _created), Compare.Version(_key, Relation.Equal, _version))
            .Then(Op.Nested(counted))
            .Else(Op.Get(_key))
            .ToMessage();
        (Proto.TxnResponse response, bool doubt) = await _kv.CommitWithDoubtAsync(guarded, cancellationToken).ConfigureAwait(false);
        TxnResult answer = TxnResult.Of(response);
        if (answer.Succeeded)
        {
            TxnResult inner = answer.Results[0].Txn!;
            return new(answer.Revision, inner.Succeeded, inner.Results[..^1]);
        }

        KeyValue? found = answer.Results[0].Get!.Items.FirstOrDefault();
        if (found is { } session && session.CreateRevision == _created && session.Version == _version + 1)
        {
            return new(session.ModRevision, session.Value == "then", Results: null);
        }

        _isOver = true;
        throw doubt
            ? new OutcomeUnknownException(
                StatusCode.NotFound,
                "the session's lease ended during the write, so the outcome of the write is unknown")
            : new LeaseLostException("the session's key was deleted, or its lease ended; nothing was written");
    }
}
