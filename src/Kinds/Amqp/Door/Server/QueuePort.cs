using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Door.Connections;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Server;

/// <summary>Selects the protocol of a connection. Both the server and the simulator enter the door here.</summary>
internal static class QueuePort
{
    // The first letters of HTTP's methods. Any other client gets AMQP's answer to an unknown protocol header.
    private static ReadOnlySpan<byte> HttpLetters => "DGHOP"u8;

    /// <summary>Serves a connection. Returns what the next door must know if it continues on another member.</summary>
    /// <param name="connection">The connection, decrypted if it was TLS.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="known">What another member has handed over. It is empty for a new client.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, QueueKeyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        bool isAmqp = known.Span is [Handover.Format, ..];
        if (known.IsEmpty)
        {
            if (await PeekAsync(connection, keyspace, stops).ConfigureAwait(false) is not { } first) { return null; }
            if (keyspace.IsElsewhere) { return known; }
            isAmqp = !HttpLetters.Contains(first);
        }

        if (isAmqp)
        {
            return await AmqpConnection.ServeAsync(connection, keyspace, known, stops).ConfigureAwait(false);
        }

        using var session = new QueueHttpSession(connection, keyspace, known, stops);
        using var router = new HttpRouter(session);
        return await session.ServeAsync(router.ServeRequestAsync).ConfigureAwait(false);
    }

    // Leaves the byte in the pipe. Returns null if the client sends nothing.
    private static async ValueTask<byte?> PeekAsync(
        ConnectionContext connection, QueueKeyspace keyspace, CancellationToken stops)
    {
        using var limit = new CancellationTokenSource(HttpTransport.StallTimeout, keyspace.Scheduler);
        using CancellationTokenRegistration stopping = stops.Register(limit.Cancel);
        PipeReader input = connection.Transport.Input;
        try
        {
            ReadResult read = await input.ReadAsync(limit.Token).ConfigureAwait(false);
            byte? first = read.Buffer.IsEmpty ? null : read.Buffer.Slice(0, 1).ToArray()[0];
            input.AdvanceTo(read.Buffer.Start);
            return first;
        }
        catch (Exception e) when (HttpSession.IsDisconnect(e))
        {
            return null;
        }
    }
}
