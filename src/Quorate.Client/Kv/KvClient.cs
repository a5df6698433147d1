using System.Runtime.CompilerServices;
using Google.Protobuf;
using Quorate.Client.Calls;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>Reads and writes keys, and runs transactions. This class is thread-safe.</summary>
/// <remarks>
/// Every method throws <see cref="QuorateException"/> on failure, and <see cref="QuorateException.Outcome"/> reports
/// whether the request may have taken effect. The client retries reads until the call times out. It retries a write
/// only if the failed attempt is certain to have had no effect. To retry a write with an unknown outcome safely, use
/// <see cref="QuorateClient.OpenWriteSessionAsync"/>.
/// </remarks>
public sealed class KvClient
{
    private readonly CallPipeline _calls;
    private readonly TimeSpan _timeout;
    private readonly Session? _session;

    internal KvClient(CallPipeline calls, TimeSpan timeout, Session? session = null) => (_calls, _timeout, _session) = (calls, timeout, session);

    /// <summary>Returns a client with a different timeout. The timeout covers all attempts of a call.</summary>
    public KvClient WithTimeout(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return new(_calls, timeout, _session);
    }

    /// <summary>
    /// Returns a client with session consistency: its reads reflect at least what the session has read and written. A
    /// member that has this data serves them locally.
    /// </summary>
    /// <param name="session">
    /// The session. Use one for each user or other party that needs this guarantee, not one for all.
    /// </param>
    public KvClient WithSession(Session session)
    {
        ArgumentNullException.ThrowIfNull(session);
        return new(_calls, _timeout, session);
    }

    /// <summary>Reads one key, and returns null if it does not exist. Reads are linearizable by default.</summary>
    public async Task<KeyValue?> GetAsync(Blob key, RangeOptions? options = null, CancellationToken cancellationToken = default)
    {
        RangeResult result = await RangeAsync(key, options, cancellationToken).ConfigureAwait(false);
        return result.Items.Length == 0 ? null : result.Items[0];
    }

    /// <summary>Reads a range in one response. For ranges of unknown size, use <see cref="ScanAsync"/>.</summary>
    /// <exception cref="ArgumentException">
    /// <see cref="RangeOptions.Level"/> is set on a client with a session, which determines the consistency level
    /// itself.
    /// </exception>
    public async Task<RangeResult> RangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default)
    {
        ReadLevel? level = options?.Level;
        if (level is not null && _session is not null)
        {
            throw new ArgumentException(
                "a consistency level cannot be set on a client with a session", nameof(options));
        }

        Freshness? read = level is null ? null : new(level.Text);
        Proto.RangeResponse answer = await CallAsync(Rpcs.Range, KvMessages.Range(keys, options), Repeat.Freely, read, cancellationToken).ConfigureAwait(false);
        return RangeResult.Of(answer) with { Age = RangeResult.AgeOf(read) };
    }

    /// <summary>
    /// Reads a range page by page, at a single revision. At most two pages are in memory, regardless of the size of the
    /// range.
    /// </summary>
    /// <param name="keys">The range. Its keys are returned in ascending order.</param>
    /// <param name="pageSize">The number of keys per request.</param>
    /// <param name="options">
    /// Only <see cref="RangeOptions.Revision"/>, <see cref="RangeOptions.Serializable"/>,
    /// <see cref="RangeOptions.Level"/> and <see cref="RangeOptions.KeysOnly"/> may be set, because each page must
    /// start where the previous one ended.
    /// </param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <exception cref="CompactedException">
    /// The revision was compacted during the scan. Start the scan again.
    /// </exception>
    public async IAsyncEnumerable<KeyValue> ScanAsync(
        KeyRange keys, int pageSize = 1000, RangeOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(pageSize, 1);
        RangeOptions how = options ?? new();
        if (how != new RangeOptions { Revision = how.Revision, Serializable = how.Serializable, Level = how.Level, KeysOnly = how.KeysOnly })
        {
            throw new ArgumentException("a scan takes only Revision, Serializable, Level and KeysOnly; read a sorted or filtered range with RangeAsync", nameof(options));
        }

        how = how with { Limit = pageSize };
        while (true)
        {
            RangeResult page = await RangeAsync(keys, how, cancellationToken).ConfigureAwait(false);
            foreach (KeyValue item in page.Items) { yield return item; }
            if (!page.More) { yield break; }
            keys = keys.Behind(page.Items[^1].Key);
            if (how.Revision == 0) { how = how with { Revision = page.Revision, Level = null }; } // The next member asked may not have it yet.
        }
    }

    /// <summary>Creates or updates a key.</summary>
    /// <exception cref="OutcomeUnknownException">
    /// The request was sent, but no response arrived. It may have been applied, or may still be applied later.
    /// </exception>
    /// <exception cref="UnavailableException">The cluster is unavailable. The request was not applied.</exception>
    /// <exception cref="RefusedException">
    /// The server rejected the request, for example with <see cref="LeaseNotFoundException"/>. It was not applied.
    /// </exception>
    public async Task<PutResult> PutAsync(Blob key, Blob value, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        PutResult.Of(await CallAsync(Rpcs.Put, KvMessages.Put(key, value, options), Repeat.IfNothingHappened, read: null, cancellationToken).ConfigureAwait(false));

    /// <summary>Deletes a key or a range atomically, at one revision.</summary>
    /// <inheritdoc cref="PutAsync" path="/exception"/>
    public async Task<DeleteResult> DeleteAsync(KeyRange keys, bool previous = false, CancellationToken cancellationToken = default) =>
        DeleteResult.Of(await CallAsync(Rpcs.DeleteRange, KvMessages.Delete(keys, previous), Repeat.IfNothingHappened, read: null, cancellationToken).ConfigureAwait(false));

    /// <summary>Runs a transaction. A read-only transaction is retried like a read.</summary>
    /// <inheritdoc cref="PutAsync" path="/exception"/>
    public async Task<TxnResult> CommitAsync(Txn txn, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(txn);
        Repeat repeat = txn.IsReadOnly ? Repeat.Freely : Repeat.IfNothingHappened;
        return TxnResult.Of(await CommitAsync(txn.ToMessage(), repeat, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Compacts the history before a revision. Compacted revisions can no longer be read or watched.</summary>
    /// <param name="revision">The oldest revision that stays readable.</param>
    /// <param name="physical">If true, the call returns only after the space has been reclaimed.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="CompactedException">The store is already compacted to this revision or a later one.</exception>
    public async Task CompactAsync(long revision, bool physical = false, CancellationToken cancellationToken = default) =>
        await _calls.CallAsync(
            Rpcs.Compact, new Proto.CompactionRequest { Revision = revision, Physical = physical }, Repeat.IfNothingHappened, _timeout,
            cancellationToken).ConfigureAwait(false);

    internal Task<Proto.TxnResponse> CommitAsync(Proto.TxnRequest txn, Repeat repeat, CancellationToken cancellationToken) =>
        CallAsync(Rpcs.Txn, txn, repeat, read: null, cancellationToken);

    internal Task<(Proto.TxnResponse Answer, bool Doubt)> CommitWithDoubtAsync(Proto.TxnRequest txn, CancellationToken cancellationToken) =>
        _calls.CallWithDoubtAsync(Rpcs.Txn, txn, Repeat.Idempotently, _timeout, cancellationToken);

    private async Task<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, Repeat repeat, Freshness? read, CancellationToken cancellationToken)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        if (_session is null) { return await _calls.CallAsync(rpc, request, repeat, _timeout, cancellationToken, read: read).ConfigureAwait(false); }
        (string token, int doubts) = _session.Ask();
        var wish = new Freshness($"session={token}");
        bool isAnswered = false;
        try
        {
            TResponse answer = await _calls.CallAsync(rpc, request, repeat, _timeout, cancellationToken, read: wish).ConfigureAwait(false);
            isAnswered = true;
            return answer;
        }
        finally
        {
            // A write without an answer may have happened: what is read next must show it if it has.
            if (isAnswered || repeat != Repeat.Freely) { _session.Saw(isAnswered ? wish : null, doubts); }
        }
    }
}
