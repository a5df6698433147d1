using Quorate.Doors.Common;

namespace Quorate.Rpc.Http2;

/// <summary>What a connection may make us hold and do.</summary>
internal sealed record ConnectionLimits
{
    /// <summary>Calls under way at once; also those that the client gave up and that have not ended yet.</summary>
    public int MaxStreams { get; init; } = 1000;

    /// <summary>Bytes of one request with its prefix; the window of a stream, so that no request waits for a window.</summary>
    public int MaxRequestBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>A smaller first window for streams. Only gRPC calls then grow to the full one. Null: none.</summary>
    public int? FirstWindowBytes { get; init; }

    /// <summary>The window with which a stream begins.</summary>
    public int InitialWindow => Math.Min(FirstWindowBytes ?? MaxRequestBytes, MaxRequestBytes);

    /// <summary>Bytes of unary requests that are not whole yet, all calls of a connection together.</summary>
    public int MaxPartialBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The budget that large unary requests of all connections count against. Null: none.</summary>
    public RequestMemory? Memory { get; init; }

    /// <summary>Bytes of one request's headers (RFC 9113, 6.5.2).</summary>
    public int MaxHeaderBytes { get; init; } = 64 * 1024;

    /// <summary>Silence after which the client is asked whether it is still there.</summary>
    public TimeSpan PingAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The clock of the connection's timeouts.</summary>
    public DoorScheduler Clock { get; init; } = DoorScheduler.Pool;

    /// <summary>Time it has to say something after that.</summary>
    public TimeSpan PingTimeout { get; init; } = TimeSpan.FromSeconds(20);
}
