using System.Buffers;
using Quorate.Doors.Common;
using Quorate.Doors.Limits;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc;

/// <summary>Delays unary calls to a keyspace that has limits. The other calls of their connection continue.</summary>
internal static class LimitedCalls
{
    /// <summary>The call that counts its connection only when its request is known (<see cref="JoinRange"/>).</summary>
    public const string RangePath = "/etcdserverpb.KV/Range";

    // The Range request of 'etcdctl endpoint health'.
    private static ReadOnlySpan<byte> HealthRequest => "\n\u0006health"u8;

    /// <summary>True if a request only checks that the member serves.</summary>
    public static bool IsHealthCheck(Http2Stream stream, in ReadOnlySequence<byte> message) =>
        message.Length == HealthRequest.Length && stream.Path == RangePath
        && message.FirstSpan.SequenceEqual(HealthRequest);

    /// <summary>Counts the connection of a Range that is no health check. Returns an error at the limit.</summary>
    public static RpcError? JoinRange(Http2Stream stream, string keyspace, in ReadOnlySequence<byte> message) =>
        stream.Path == RangePath && !stream.Connection.IsOfMember && !IsHealthCheck(stream, message)
        && stream.Connection.Keyspaces?.TryJoin(keyspace) == false
            ? RpcErrors.TooManyConnections(keyspace)
            : null;

    /// <summary>Waits for a call's turn. Returns its error if it must not run. The task never fails.</summary>
    /// <param name="throttle">The keyspace's throttle.</param>
    /// <param name="turn">The call's turn.</param>
    /// <param name="stream">The call.</param>
    /// <param name="bytes">The size of its request, of which the caller holds a copy.</param>
    public static async ValueTask<RpcError?> WaitAsync(
        KeyspaceThrottle throttle, ThrottleTurn turn, Http2Stream stream, int bytes)
    {
        stream.Connection.ReturnMemory(stream);

        // A call that began just before its deadline would have an unknown outcome. A refusal has none.
        TimeSpan timeout = GrpcTimeout.Parse(stream.Timeout) is { } deadline ? deadline * 0.8 : TimeSpan.MaxValue;
        try
        {
            bool mayRun = await throttle.TryHoldAsync(turn, bytes, timeout, stream.Stop).ConfigureAwait(false);
            await default(PoolThread); // Without a pause, this is still the connection's thread.
            return mayRun ? null : RpcErrors.TooManyRequests;
        }
        catch (OperationCanceledException)
        {
            return RpcErrors.Canceled;
        }
    }
}
