using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Quorate.Doors.Host;

/// <summary>Refuses a connection at a port that has several protocols. Only HTTP/1.1 has an error for that.</summary>
internal static class HttpRefusal
{
    private const int MaxWaiting = 8; // They are outside the limits on connections.

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(1);

    private static int _waiting;

    /// <summary>The whole response.</summary>
    public static ReadOnlyMemory<byte> Unavailable { get; } =
        "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8
            .ToArray();

    /// <summary>Waits briefly for the client's first bytes, and sends the error if they start a request.</summary>
    public static async Task SendAsync(ConnectionContext connection, TimeProvider clock)
    {
        try
        {
            if (Interlocked.Increment(ref _waiting) > MaxWaiting) { return; }
            using var timeout = new CancellationTokenSource(MaxTime, clock);
            ReadResult read = await connection.Transport.Input.ReadAsync(timeout.Token).ConfigureAwait(false);
            bool isHttp = IsRequest(read.Buffer);
            connection.Transport.Input.AdvanceTo(read.Buffer.Start);
            if (isHttp) { await connection.Transport.Output.WriteAsync(Unavailable).ConfigureAwait(false); }
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }

    private static bool IsRequest(ReadOnlySequence<byte> bytes) =>
        bytes.FirstSpan.StartsWith("GET /"u8) || bytes.FirstSpan.StartsWith("POST /"u8);
}
