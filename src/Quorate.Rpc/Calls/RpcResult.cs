using Google.Protobuf;

namespace Quorate.Rpc;

/// <summary>An answer, whole or in parts, or an error.</summary>
internal readonly record struct RpcResult
{
    private RpcResult(IMessage? response, RpcParts? parts, RpcError? error)
    {
        Response = response;
        Parts = parts;
        Error = error;
    }

    /// <summary>The answer, unless there is an error or it comes in parts.</summary>
    public IMessage? Response { get; }

    /// <summary>The answer if it is a large one.</summary>
    public RpcParts? Parts { get; }

    /// <summary>Null if it went well.</summary>
    public RpcError? Error { get; }

    /// <summary>The same, with the answer as one message.</summary>
    public async ValueTask<RpcResult> InOne() => Parts is null ? this : Of(await Parts.Merge().ConfigureAwait(false));

    public static RpcResult Of(IMessage response) => new(response, null, null);

    public static RpcResult Of(RpcParts parts) => new(null, parts, null);

    public static implicit operator RpcResult(RpcError error) => new(null, null, error);
}

/// <summary>What comes with a request besides its message.</summary>
/// <param name="RequireLeader">Metadata <c>hasleader: true</c>: fail at once if this node knows no leader.</param>
/// <param name="Stop">The caller gave up, or its deadline passed.</param>
/// <param name="CertificateUser">
/// The common name of the client's verified certificate, if <c>--client-cert-auth</c> asks for one. Never set by the JSON gateway,
/// as in etcd.
/// </param>
/// <param name="Token">Metadata <c>token</c>, or <c>authorization</c> without "Bearer "; null if there is none.</param>
internal readonly record struct RpcCall(
    bool RequireLeader, CancellationToken Stop, string? CertificateUser = null, string? Token = null)
{
    /// <summary>It is the server's own doing, not a client's: it may do everything.</summary>
    public bool IsMember { get; init; }

    /// <summary>True if a web page has sent it: browsers name the origin of every POST.</summary>
    public bool IsFromPage { get; init; }

    /// <summary>The client's address, for the audit log; null if it is not known.</summary>
    public string? From { get; init; }

    /// <summary>
    /// True for gRPC without a user agent, which gRPC's libraries always send and Quorate's client never does. Any
    /// client can imitate that, so it must give no right.
    /// </summary>
    public bool IsOwnClient { get; init; }

    /// <summary>How fresh its reads must be; null: as its message says.</summary>
    public ReadWish? Reads { get; init; }

    /// <summary>The id for a lease that is made for the call; 0: any.</summary>
    public long OwnLease { get; init; }

    /// <summary>True if the call was given up by nobody, but its connection has ended, and who has brought it may ask another member for the same: what was begun stays as it is.</summary>
    public Func<bool>? MayGoOnElsewhere { get; init; }

    /// <summary>Is told where the time went; null: nobody wants to know.</summary>
    public CallSubject? Subject { get; init; }
}
