namespace Quorate.Client.Calls;

/// <summary>What a failed attempt tells of the request, and so whether it may be sent again.</summary>
internal enum FailureKind
{
    /// <summary>Nothing was sent: another endpoint may do it.</summary>
    NotSent,

    /// <summary>The server did nothing; it, or another one, may do it a little later.</summary>
    NotNow,

    /// <summary>The server did nothing since it does not take the token; with a new one it may.</summary>
    BadToken,

    /// <summary>The server did nothing, and would say the same again.</summary>
    Final,

    /// <summary>The server will say the same again, but may have done it.</summary>
    FinalButUnknown,

    /// <summary>It may have happened, or may happen yet.</summary>
    Unknown,
}

/// <summary>Reads failures of etcd and Quorate. The words matter more than the code: "Unavailable" says both "I did nothing" and "I do not know".</summary>
internal static class FailureClassifier
{
    public const string Compacted = "etcdserver: mvcc: required revision has been compacted";
    public const string LeaseExists = "etcdserver: lease already exists";
    public const string LeaseNotFound = "etcdserver: requested lease not found";
    public const string NoSpace = "etcdserver: mvcc: database space exceeded";
    public const string TooManyRequests = "etcdserver: too many requests";
    public const string AuthNotEnabled = "etcdserver: authentication is not enabled";

    private const string WrongPassword = "etcdserver: authentication failed, invalid user ID or password";

    // Said before anything is proposed. "leader changed", "request timed out" and "server stopped" are not among them: they are
    // also said to whoever waits for a write that was proposed.
    private static readonly string[] NotNow =
    [
        "etcdserver: no leader", TooManyRequests, "etcdserver: rpc not supported for learner",
        "etcdserver: this member does not hold the keyspace, or not yet; ask again, or another member",
    ];

    // Checked before the proposal, and again, without effect, when it is applied.
    private static readonly string[] BadTokens =
        ["etcdserver: invalid auth token", "etcdserver: user name is empty", "etcdserver: revision of auth store is old"];

    // Their codes are also those of failures that leave it open. While the alarm CORRUPT is raised, a member applies nothing.
    private static readonly string[] Finals = ["etcdserver: request is too large", "etcdserver: corrupt cluster"];

    /// <summary>What a failed attempt tells.</summary>
    /// <param name="status">The server's status, or the client's own if the server said nothing.</param>
    /// <param name="message">The server's words.</param>
    /// <param name="wasSent">False only if no byte of the request left this process.</param>
    public static FailureKind Of(StatusCode status, string message, bool wasSent)
    {
        if (!wasSent) { return FailureKind.NotSent; }
        if (NotNow.Contains(message)) { return FailureKind.NotNow; }
        if (BadTokens.Contains(message)) { return FailureKind.BadToken; }
        if (Finals.Contains(message)) { return FailureKind.Final; }
        return status switch
        {
            // etcd applies the write that crosses its quota and answers "database space exceeded" all the same; and an answer that
            // is too large for gRPC belongs to a request that was carried out.
            StatusCode.ResourceExhausted or StatusCode.DataLoss => FailureKind.FinalButUnknown,
            StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Canceled or StatusCode.Unknown
                or StatusCode.Internal or StatusCode.Aborted => FailureKind.Unknown,
            _ => FailureKind.Final,
        };
    }

    /// <summary>What the caller gets.</summary>
    /// <param name="failure">The last failure.</param>
    /// <param name="mayHaveHappened">It, or an attempt before it, may have changed something.</param>
    public static QuorateException ToException(RpcFailure failure, bool mayHaveHappened)
    {
        Outcome outcome = mayHaveHappened ? Outcome.Unknown : Outcome.NothingHappened;
        return failure.Kind switch
        {
            FailureKind.BadToken => new AccessDeniedException(failure.Status, failure.Message, outcome, failure),
            FailureKind.Final or FailureKind.FinalButUnknown => Refused(failure, outcome),
            _ when mayHaveHappened => new OutcomeUnknownException(failure.Status, failure.Message, failure),
            _ => new UnavailableException(failure.Status, failure.Message, failure),
        };
    }

    private static RefusedException Refused(RpcFailure failure, Outcome outcome) => failure switch
    {
        { Message: Compacted } => new CompactedException(0, failure.Message, outcome, failure),
        { Message: LeaseNotFound } => new LeaseNotFoundException(failure.Message, outcome, failure),
        { Message: WrongPassword } or { Status: StatusCode.PermissionDenied or StatusCode.Unauthenticated } =>
            new AccessDeniedException(failure.Status, failure.Message, outcome, failure),
        _ => new RefusedException(failure.Status, failure.Message, outcome, failure) { Missing = failure.Missing },
    };
}
