using Quorate.Doors.Metrics;

namespace Quorate.Rpc.Metrics;

/// <summary>Counts the calls of one RPC over gRPC. Any thread; a call costs two additions, and four more if bytes come and go.</summary>
internal sealed class RpcMeter : CallMeter
{
    private const int Statuses = 17; // Of gRPC, 0 to 16.
    private readonly StreamRpc? _stream;
    private long _started;
    private long _received;
    private long _sent;

    /// <param name="path"><c>/package.Service/Method</c>.</param>
    /// <param name="stream">The RPC, if it has a stream; null if it is unary.</param>
    public RpcMeter(string path, StreamRpc? stream)
        : base(path[(path.LastIndexOf('.') + 1)..], Statuses)
    {
        int slash = path.LastIndexOf('/');
        (Service, Method) = (path[1..slash], path[(slash + 1)..]);
        _stream = stream;
    }

    /// <summary>The service, with its package.</summary>
    public string Service { get; }

    /// <summary>The method.</summary>
    public string Method { get; }

    /// <summary>unary, server_stream or bidi_stream.</summary>
    public string Type => _stream?.RequestType.File.Services.FirstOrDefault(s => s.FullName == Service)
        ?.FindMethodByName(Method) switch
    {
        { IsClientStreaming: true } => "bidi_stream",
        { IsServerStreaming: true } => "server_stream",
        _ => "unary",
    };

    /// <inheritdoc/>
    public override bool Waits => _stream is not null || Method is "Lock" or "Campaign";

    /// <inheritdoc/>
    public override bool Writes => Method is "Put" or "DeleteRange" or "Txn";

    /// <summary>Calls that began.</summary>
    public long StartedCount => Volatile.Read(ref _started);

    /// <summary>Calls under way.</summary>
    public long Open => StartedCount - Enum.GetValues<GrpcStatus>().Sum(Handled);

    /// <summary>Messages received.</summary>
    public long Received => Volatile.Read(ref _received);

    /// <summary>Messages sent.</summary>
    public long Sent => Volatile.Read(ref _sent);

    /// <summary>Calls that ended so.</summary>
    public long Handled(GrpcStatus status) => Ended((int)status);

    /// <inheritdoc/>
    public override long Count(CallOutcome outcome) => Enum.GetValues<GrpcStatus>().Where(status => OutcomeOf(status) == outcome).Sum(Handled);

    /// <summary>A call begins.</summary>
    /// <returns>To be given back to <see cref="End"/>.</returns>
    public long Start()
    {
        Interlocked.Increment(ref _started);
        return Begin();
    }

    /// <summary>A call has ended.</summary>
    /// <returns>How long it took.</returns>
    public TimeSpan End(GrpcStatus status, long start) => End((int)status, start);

    /// <summary>A message came.</summary>
    public void CountReceived() => Interlocked.Increment(ref _received);

    /// <summary>A message went.</summary>
    public void CountSent() => Interlocked.Increment(ref _sent);

    /// <summary>The outcome of a call that has ended with a status.</summary>
    public static CallOutcome OutcomeOf(GrpcStatus status) => status switch
    {
        GrpcStatus.OK => CallOutcome.Ok,
        GrpcStatus.Canceled or GrpcStatus.DeadlineExceeded => CallOutcome.Canceled,
        GrpcStatus.Unavailable or GrpcStatus.ResourceExhausted => CallOutcome.Unavailable,
        GrpcStatus.Internal or GrpcStatus.DataLoss => CallOutcome.Failed,
        _ => CallOutcome.Refused, // Unknown too: it is what etcd says where it has no better status for a refusal.
    };
}
