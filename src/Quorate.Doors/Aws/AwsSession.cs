using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;

namespace Quorate.Doors.Aws;

/// <summary>
/// A connection whose door sees only the requests for its own services. Any other request is refused, or returned to
/// the <see cref="AwsDoor"/> if the client has connected there.
/// </summary>
internal abstract class AwsSession(
    string kind, ConnectionContext connection, KeyspaceHandle keyspace, ReadOnlyMemory<byte> known,
    CancellationToken stops) : HttpSession(connection, keyspace, known, stops)
{
    private readonly AwsService[] _services = connection.Features.Get<AwsService[]>() ?? [];
    private HttpRequest? _head;
    private Exception? _headFailure;

    /// <summary>What <see cref="HttpTransport.BeginTiming"/> has returned for the current request.</summary>
    public long Begun { get; private set; }

    /// <summary>Returns the head of the current request once, so that an idle connection does not hold it.</summary>
    public HttpRequest TakeHead()
    {
        (HttpRequest head, _head) = (_head!, null);
        return head;
    }

    /// <summary>Throws if the head is not valid, or if the connection has ended within it.</summary>
    public void CheckHead()
    {
        if (_headFailure is not null) { ExceptionDispatchInfo.Throw(_headFailure); }
    }

    /// <summary>True if the kind's own port serves this request, which names no service.</summary>
    protected virtual bool Claims(HttpRequest head) => true;

    /// <inheritdoc/>
    protected sealed override async ValueTask<Func<ValueTask<ByteSource?>>?> ChooseAsync(
        Func<ValueTask<ByteSource?>> serve)
    {
        (_head, _headFailure, Begun) = (new(), null, Transport.BeginTiming());
        bool isShared = Port?.IsShared == true;
        try { await Transport.ReadHeadAsync(_head, keepsBytes: isShared).ConfigureAwait(false); }
        catch (Exception e) when (e is HttpException || IsDisconnect(e)) { _headFailure = e; }

        if (_headFailure is not null || _services.Length == 0 || Port?.Scheme == HttpDoorClient.Scheme)
        {
            return serve;
        }

        AwsService? named = ServiceChoice.Of(_head, _services);
        AwsService service = named ?? ServiceChoice.DefaultOf(_services);
        bool isOwn = service.Kind == kind;
        if (isShared) { return isOwn && !ServiceChoice.IsForbiddenToPage(_head, service) ? serve : null; }
        return isOwn || (named is null && Claims(_head)) ? serve : Refusal(service);
    }

    private Func<ValueTask<ByteSource?>> Refusal(AwsService service) => async () =>
    {
        HttpRequest head = TakeHead();
        var body = new HttpBody(Transport, head);
        Response.Reset(head, body);
        await ServiceRefusal.SendAsync(Response, head, service, ServiceRefusal.NotServed(service, _services))
            .ConfigureAwait(false);
        return body.TakeRest();
    };
}
