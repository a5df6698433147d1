using System.Diagnostics;
using Quorate.Doors.Traces;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Metrics;

namespace Quorate.Rpc;

/// <summary>A call over gRPC as a span, by OpenTelemetry's conventions for it (semantic conventions 1.45, "gRPC").</summary>
internal static class GrpcTrace
{
    /// <summary>Makes it.</summary>
    /// <param name="stream">The call, which has ended.</param>
    /// <param name="meter">Of its RPC.</param>
    /// <param name="status">How it ended.</param>
    /// <param name="request">What there is to tell of any request.</param>
    /// <param name="begun">When it came.</param>
    /// <param name="parent">The client's call.</param>
    /// <param name="service">What served it.</param>
    public static TracedRequest Of(Http2Stream stream, RpcMeter meter, GrpcStatus status, SlowRequest request, long begun, ActivityContext parent, RpcService service)
    {
        string method = $"{meter.Service}/{meter.Method}";
        string code = TextOf(status);
        return new(method, request, begun, parent, service.Shard,
        [
            new("rpc.system.name", "grpc"), new("rpc.method", method), new("rpc.response.status_code", code),
            .. TraceNames.Common(stream.Connection.Server, stream.Connection.Client, service.Keyspace),
        ])
        { Error = IsOurs(status) ? code : null };
    }

    /// <summary>The status as the protocol writes it: <c>DEADLINE_EXCEEDED</c>.</summary>
    public static string TextOf(GrpcStatus status) => status switch
    {
        GrpcStatus.OK => "OK",
        GrpcStatus.Canceled => "CANCELLED",
        _ => TraceNames.Constant(status),
    };

    /// <summary>Those that count as errors of a server; the others are the client's.</summary>
    public static bool IsOurs(GrpcStatus status) =>
        status is GrpcStatus.Unknown or GrpcStatus.DeadlineExceeded or GrpcStatus.Unimplemented or GrpcStatus.Internal or GrpcStatus.Unavailable or GrpcStatus.DataLoss;
}
