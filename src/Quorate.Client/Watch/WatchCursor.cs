using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Calls;

/// <summary>One watch, on one stream at a time, as <see cref="WatchJudge"/> decides.</summary>
/// <param name="calls">The client's.</param>
/// <param name="what">The range, what to tell of it, and from which revision on.</param>
/// <param name="cancellationToken">Stops it.</param>
/// <param name="rules">How patient. Default: as the client's calls.</param>
internal sealed class WatchCursor(CallPipeline calls, Proto.WatchCreateRequest what, CancellationToken cancellationToken, RetryRules? rules = null)
    : IAsyncDisposable
{
    private IResponses<Proto.WatchResponse>? _stream;
    private string? _token;

    /// <summary>Decides; tells where the watch stands.</summary>
    public WatchJudge Judge { get; } = new(what, rules ?? calls.Rules, calls.Endpoints, calls.Tokens.HasUser);

    /// <summary>The watch that a user's options describe.</summary>
    public static Proto.WatchCreateRequest RequestOf(KeyRange keys, WatchOptions options)
    {
        var what = new Proto.WatchCreateRequest
        {
            Key = keys.Start.Bytes,
            RangeEnd = keys.End.Bytes,
            StartRevision = options.StartRevision,
            PrevKv = options.Previous,
            ProgressNotify = options.Progress,
        };
        if (options.WithoutPuts) { what.Filters.Add(Proto.WatchCreateRequest.Types.FilterType.Noput); }
        if (options.WithoutDeletes) { what.Filters.Add(Proto.WatchCreateRequest.Types.FilterType.Nodelete); }
        return what;
    }

    /// <summary>Batches for as long as they are read.</summary>
    public static async IAsyncEnumerable<WatchBatch> BatchesAsync(
        CallPipeline calls, KeyRange keys, WatchOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var cursor = new WatchCursor(calls, RequestOf(keys, options), cancellationToken);
        await using (cursor.ConfigureAwait(false))
        {
            bool isAnnounced = !options.Announce;
            while (true)
            {
                Proto.WatchResponse response = await cursor.NextAsync().ConfigureAwait(false);
                long revision = cursor.Judge.Next - 1;
                if (response.Events.Count > 0) { QuorateTelemetry.WatchLag.Record(Math.Max(0, response.Header.Revision - revision)); }
                else if (response.Created ? isAnnounced : !options.Progress) { continue; }
                isAnnounced |= response.Created;
                ImmutableArray<WatchEvent> events = [.. response.Events.Select(WatchEvent.Of)];
                yield return new(revision, events);
            }
        }
    }

    /// <summary>The next answer that tells something: that the watch is there, events, or that there were none up to a revision.</summary>
    /// <exception cref="CompactedException">Events that were not told are gone.</exception>
    /// <exception cref="QuorateException">The server will not serve this watch.</exception>
    /// <exception cref="OperationCanceledException">The caller stops.</exception>
    public async ValueTask<Proto.WatchResponse> NextAsync()
    {
        while (true)
        {
            RpcFailure failure;
            try
            {
                _stream ??= await OpenAsync().ConfigureAwait(false);
                Proto.WatchResponse response = await _stream.ReadAsync().ConfigureAwait(false)
                    ?? throw new RpcFailure(StatusCode.Unavailable, "the server ended the watch", wasSent: true);
                calls.Guard?.Check(Judge.Endpoint, response);
                if (Judge.Take(response)) { return response; }
                continue;
            }
            catch (RpcFailure e)
            {
                failure = e;
                calls.Guard?.Failed(Judge.Endpoint, e);
            }

            await DisposeAsync().ConfigureAwait(false);
            NextStep next = Judge.Failed(failure, calls.Now, Random.Shared.NextDouble());
            if (next.WithNewToken) { calls.Tokens.Reject(_token); }
            if (next.IsOver) { throw FailureClassifier.ToException(failure, mayHaveHappened: false); }
            QuorateTelemetry.WatchReconnects.Add(1);
            if (next.Pause > TimeSpan.Zero) { await Task.Delay(next.Pause, calls.Options.Time, cancellationToken).ConfigureAwait(false); }
        }
    }

    /// <summary>Ends the stream.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stream is not { } stream) { return; }
        _stream = null;
        await stream.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<IResponses<Proto.WatchResponse>> OpenAsync()
    {
        cancellationToken.ThrowIfCancellationRequested();
        Proto.WatchRequest first = Judge.Begin(calls.Now);
        Uri endpoint = calls.AddressOf(Judge.Endpoint);
        _token = await calls.PrepareAsync(Judge.Endpoint, cancellationToken).ConfigureAwait(false);

        // A member that is cut off from the others would be silent for ever: it is asked to end the stream instead.
        return calls.Transport.Open(endpoint, Rpcs.Watch, first, new(_token, RequireLeader: true), cancellationToken);
    }
}
