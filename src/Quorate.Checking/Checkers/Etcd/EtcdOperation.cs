namespace Quorate.Checking.Checkers.Etcd;

/// <summary>One operation of a history, parsed for the etcd model.</summary>
/// <param name="Source">The raw operation.</param>
/// <param name="Request">The request.</param>
/// <param name="Response">The response, or null if the operation failed or its outcome is unknown.</param>
internal sealed record EtcdOperation(HistoryOperation Source, EtcdRequest Request, EtcdResponse? Response)
{
    /// <summary>The time of the request.</summary>
    public long Invoked => Source.Invoked;

    /// <summary>The time of the response, or <see cref="long.MaxValue"/> if the outcome is unknown.</summary>
    public long Returned => Source.Returned;

    /// <summary>The revision in the response, or 0 if there is no response or the response has no revision.</summary>
    public long Revision => Response?.Revision ?? 0;

    /// <summary>True if the operation changed the store, and thus created the revision in its response.</summary>
    public bool CreatedRevision => Response is { HasChanges: true };

    /// <summary>True if the operation may write and its outcome is unknown.</summary>
    public bool IsUnknownWrite => Source.IsUnknown && Request.MayWrite;

    /// <summary>
    /// True if etcd guarantees that the response reflects every operation that completed before the request.
    /// </summary>
    public bool IsLinearizable => Request is not
        (EtcdRequest.Range { Serializable: true } or EtcdRequest.Watch or EtcdRequest.WatchNext or EtcdRequest.Txn { IsSerializable: true });

    /// <summary>Formats the request and the response.</summary>
    public override string ToString() =>
        $"{Request} -> {Response?.ToString() ?? (Source.Outcome == HistoryOutcome.Failed ? "failed" : "no answer")}";
}
