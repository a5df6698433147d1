using System.Text;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Sqs;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Server;

/// <summary>
/// Reads the head of each request of a connection, and passes the request to the management API or to SQS. Each of them
/// authenticates the client, reads the body, sends a whole response, and records the request in its meter.
/// </summary>
internal sealed class HttpRouter(QueueHttpSession session) : IDisposable
{
    private SqsConnection? _sqs;

    /// <summary>Serves one request, and returns the input that must be discarded.</summary>
    public async ValueTask<ByteSource?> ServeRequestAsync()
    {
        HttpRequest head = session.TakeHead();
        try
        {
            session.CheckHead();
        }
        catch (HttpException e)
        {
            session.Response.Reset(head, body: null);
            await RefuseAsync(e.Fault == HttpFault.Busy ? 503 : 400, e.Message).ConfigureAwait(false);
            return session.Transport;
        }

        var body = new HttpBody(session.Transport, head);
        session.Response.Reset(head, body);
        await RouteAsync(head, body).ConfigureAwait(false);
        return body.TakeRest();
    }

    /// <inheritdoc/>
    public void Dispose() => _sqs?.Dispose();

    private ValueTask RouteAsync(HttpRequest head, HttpBody body)
    {
        if (!session.IsOfConsole && session.Port?.Scheme != AmqpDoorKind.Scheme.Tls
            && !HostNames.IsAllowed(HostNames.Of(head), session.Keyspace.AllowedHosts))
        {
            return RefuseAsync(421, HostNames.Refusal);
        }

        // A web page can post a form to any address without a CORS preflight request. Browsers then add this header.
        if (head.Header("origin") is not null) { return RefuseAsync(403, "This port does not serve web pages."); }

        if (session.IsManagement(head))
        {
            return ManagementApi.ServeAsync(session, head, body);
        }

        _sqs ??= new(session, session.Port?.Scheme == AmqpDoorKind.Scheme.Tls ? "https" : "http");
        return _sqs.ServeAsync(head, body);
    }

    private ValueTask RefuseAsync(int status, string text) =>
        session.Response.SendAsync(status, Encoding.UTF8.GetBytes(text + "\n"), "text/plain; charset=utf-8");
}
