using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.Doors.Metrics;
using Quorate.S3.Door.Api;
using Quorate.S3.Door.Cors;
using Quorate.S3.Door.Minio;

namespace Quorate.S3.Door;

/// <summary>Serves the requests of a connection, one after another.</summary>
internal static class S3Connection
{
    /// <summary>Serves a connection until it ends, or must continue on another member.</summary>
    /// <param name="connection">The connection, decrypted if it was TLS.</param>
    /// <param name="keyspace">Its port's keyspace.</param>
    /// <param name="known">What the door of another member has handed over. It is empty for a new client.</param>
    /// <param name="stops">Cancelled when the server stops.</param>
    /// <returns>What the next door must know, or null if the connection has ended.</returns>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, S3Keyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        using var session = new S3Session(connection, keyspace, known, stops);
        return await session.ServeAsync(() => ServeRequestAsync(session)).ConfigureAwait(false);
    }

    private static async ValueTask<ByteSource?> ServeRequestAsync(S3Session session)
    {
        using var exchange = new S3Exchange(session);
        HttpResponse response = session.Response;
        var outcome = CallOutcome.Failed;
        S3Exception? refusal = null;
        HttpBody? body = null;
        try
        {
            session.CheckHead();
            exchange.Source = body = new HttpBody(session.Transport, exchange.Request);
            BeginResponse(exchange, body);
            if (session.Keyspace.Audit.IsOn) { response.BeforeSuccess = exchange.RecordChangeAsync; }
            Addressing.Resolve(exchange);
            if (HealthRoutes.Matches(exchange))
            {
                await HealthRoutes.ServeAsync(exchange, session.Port?.IsShared == true).ConfigureAwait(false);
            }
            else
            {
                await session.ThrottleAsync().ConfigureAwait(false);
                exchange.Shard = session.Keyspace.Require();
                await exchange.RefreshViewAsync().ConfigureAwait(false);
                if (exchange.Method != "OPTIONS") { await AdmitAsync(exchange).ConfigureAwait(false); }
                await S3Api.ServeAsync(exchange).ConfigureAwait(false);
            }

            await response.EndAsync().ConfigureAwait(false);
            outcome = CallOutcome.Ok;
        }
        catch (Exception e) when ((refusal = ErrorResponse.Translate(e)) is not null)
        {
            outcome = refusal.Error.Status is 500 or > 501 ? CallOutcome.Unavailable : CallOutcome.Refused;
            if (e is CorruptFileException damage) { session.Keyspace.ReportDamage(damage, exchange.Shard); }
            if (body is null) { BeginResponse(exchange, body: null); }
            if (response.HasStarted)
            {
                response.Closes = true;
                session.Connection.Abort();
                return null;
            }

            await ErrorResponse.SendAsync(exchange, refusal).ConfigureAwait(false);
        }
        catch (Exception e) when (HttpSession.IsDisconnect(e))
        {
            outcome = CallOutcome.Canceled;
            throw;
        }
        finally
        {
            session.Keyspace.Meters.Note(exchange, outcome, refusal?.Error, session.Begun);
            AuditedRequests.Record(exchange, refusal, isServed: outcome == CallOutcome.Ok);
        }

        return body is null ? session.Transport : body.TakeRest();
    }

    private static async ValueTask AdmitAsync(S3Exchange exchange)
    {
        bool isOriginAllowed = await CrossOrigin.AnnotateAsync(exchange).ConfigureAwait(false);
        await exchange.Session.Authenticator.IdentifyAsync(exchange).ConfigureAwait(false);

        // Browsers send a POST without a preflight request, so any web page could otherwise change an open keyspace.
        if (!isOriginAllowed && exchange.Caller.IsOpen && exchange.Method == "POST")
        {
            throw CrossOrigin.Refusal(exchange.Method);
        }
    }

    private static void BeginResponse(S3Exchange exchange, HttpBody? body)
    {
        HttpResponse response = exchange.Response;
        response.Reset(exchange.Request, body);
        response.Header("Date", exchange.Now);
        response.Header("Server", "Quorate");
        response.Header("x-amz-request-id", exchange.Id);
        response.Header("x-amz-id-2", ErrorResponse.HostId);
        response.KeepHeaders();
    }
}
