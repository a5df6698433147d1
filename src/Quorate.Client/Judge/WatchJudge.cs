using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Calls;

/// <summary>
/// Where a watch stands: what its next stream begins with, what of an answer is new, and what follows a broken stream. Nothing is lost, and
/// nothing comes twice. It has no clock, no randomness and no transport: those are the caller's, so that simulated clients run this very code.
/// </summary>
/// <param name="what">The range and what to tell of it; <see cref="Next"/> begins at its start revision.</param>
/// <param name="rules">How patient.</param>
/// <param name="endpoints">The client's.</param>
/// <param name="hasUser">Whether a new token can be had.</param>
internal sealed class WatchJudge(Proto.WatchCreateRequest what, RetryRules rules, EndpointSet endpoints, bool hasUser)
{
    private readonly List<Proto.Event> _fragments = [];
    private readonly CallRetries _streams = new(rules, endpoints, Repeat.Freely, hasUser);
    private int _silent = rules.WaitsForEndpoints ? int.MaxValue : endpoints.Count; // Failures in a row that end a watch which was never served.

    /// <summary>The first revision that was not handed out: where the next stream begins. 0: not known yet, the server's "now".</summary>
    public long Next { get; private set; } = what.StartRevision;

    /// <summary>Whom the stream is, or was, with.</summary>
    public int Endpoint => _streams.Endpoint;

    /// <summary>What the server said when it ended the watch itself; null: it has not.</summary>
    public string? CancelReason { get; private set; }

    /// <summary>Begins a stream: chooses <see cref="Endpoint"/>.</summary>
    /// <param name="now">Time since any fixed moment.</param>
    /// <returns>The stream's first request.</returns>
    public Proto.WatchRequest Begin(TimeSpan now)
    {
        _streams.Begin(now, TimeSpan.MaxValue);
        CancelReason = null;
        _fragments.Clear(); // Those of a stream that broke come again.
        Proto.WatchCreateRequest create = what.Clone();
        create.StartRevision = Next;
        create.Fragment = true; // A revision with very many changes then needs no message of that size.
        return new Proto.WatchRequest { CreateRequest = create };
    }

    /// <summary>Takes an answer. Its events become those that are to be handed out: of whole revisions, and new.</summary>
    /// <returns>False: it tells nothing. True: everything before <see cref="Next"/> has been told with it; it may have no events.</returns>
    /// <exception cref="CompactedException">Events that were not told are gone.</exception>
    /// <exception cref="RpcFailure">The server ended the watch.</exception>
    public bool Take(Proto.WatchResponse response)
    {
        if (response.Canceled) { throw Ended(response); }
        _streams.Answered();
        _silent = int.MaxValue;
        long revision = response.Header.Revision;
        if (response.Created)
        {
            if (Next == 0) { Next = revision + 1; }
            return true;
        }

        _fragments.AddRange(response.Events);
        if (response.Fragment) { return false; }
        if (_fragments.Count == 0)
        {
            // Only a notice for this very watch: etcd's answers for whole streams could overtake events (etcd-io/etcd #15220).
            if (response.WatchId < 0 || revision < Next) { return false; }
            Next = revision + 1;
            return true;
        }

        response.Events.Clear();
        response.Events.AddRange(_fragments.Where(change => change.Kv.ModRevision >= Next));
        _fragments.Clear();
        if (response.Events.Count == 0) { return false; }
        Next = response.Events[^1].Kv.ModRevision + 1;
        return true;
    }

    /// <summary>The stream broke, or could not be made.</summary>
    /// <param name="failure">How.</param>
    /// <param name="now">Time since any fixed moment.</param>
    /// <param name="random">From 0 to 1.</param>
    public NextStep Failed(RpcFailure failure, TimeSpan now, double random)
    {
        // A damaged member is left for another one; a message that is too large would be so there too.
        FailureKind kind = failure.Status == StatusCode.DataLoss ? FailureKind.Unknown : failure.Kind;
        NextStep next = _streams.Failed(kind, now, TimeSpan.MaxValue, random);
        return kind != FailureKind.BadToken && --_silent <= 0 ? next with { IsOver = true } : next;
    }

    private Exception Ended(Proto.WatchResponse response)
    {
        if (response.CompactRevision > 0)
        {
            return new CompactedException(
                response.CompactRevision,
                $"events before revision {response.CompactRevision} are compacted; read the keys again, and watch from "
                + "the revision of that read");
        }

        // A refusal comes as the text of a status: "rpc error: code = PermissionDenied desc = etcdserver: permission denied".
        const string Description = " desc = ";
        CancelReason = response.CancelReason;
        int at = CancelReason.IndexOf(Description, StringComparison.Ordinal);
        StatusCode status = CancelReason.Contains("PermissionDenied", StringComparison.Ordinal) ? StatusCode.PermissionDenied
            : at >= 0 ? StatusCode.Unavailable
            : StatusCode.InvalidArgument;
        return new RpcFailure(status, at < 0 ? CancelReason : CancelReason[(at + Description.Length)..], wasSent: true);
    }
}
