using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;
using Quorate.Doors.Kinds;
using Quorate.Doors.Limits;
using Quorate.Doors.Metrics;
using Quorate.Node;

namespace Quorate.Doors.Aws;

/// <summary>
/// Serves the ports that all AWS services share. It lends a connection to the door of the next request's service, which
/// returns it at the first request for another one.
/// </summary>
internal sealed class AwsDoor(
    INodeClient node, DoorKinds kinds, DoorHost host, RequestMemory memory, ImmutableArray<DoorPort> ports) : IFrontDoor
{
    /// <summary>The scheme of its ports.</summary>
    public static readonly UrlScheme Scheme = new("aws", "awss", 4566);

    private readonly CancellationTokenSource _stops = new();

    /// <inheritdoc/>
    public string Name => Scheme.Clear;

    /// <inheritdoc/>
    public ImmutableArray<DoorPort> Ports => ports;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> FullAnswer => HttpRefusal.Unavailable;

    /// <inheritdoc/>
    public bool HasTransfers => true;

    /// <inheritdoc/>
    public IEnumerable<KeyspaceCalls> Calls => [];

    /// <inheritdoc/>
    public async Task ServeAsync(ConnectionContext connection, DoorPort port)
    {
        // A client that pipelines through another member adds to the unserved input with each change of the service.
        // Any other client has at most what fits into the window between the members and into its socket's pipe.
        int maxUnserved = (512 * 1024) + (48 * ConnectionAllowance.Of(connection));
        ReadOnlyMemory<byte> unserved = default;
        while (await NextAsync(connection, port, unserved).ConfigureAwait(false) is var (door, inner, known))
        {
            Task<ReadOnlyMemory<byte>?> visit = host.LendAsync(connection, door, inner, known);
            if (await visit.ConfigureAwait(false) is not { } returned || returned.Length > maxUnserved) { return; }
            unserved = returned[(door.Introduce(inner).Length + 1)..];
        }
    }

    /// <inheritdoc/>
    public void EndStreams() => _stops.Cancel();

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _stops.Dispose();
        return default;
    }

    private static AwsException Unavailable(string message) => new("ServiceUnavailable", message) { Status = 503 };

    // Refuses requests until one has a door. Returns null if the connection ends first.
    private async Task<(IMovingDoor Door, DoorPort Port, byte[] Known)?> NextAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> unserved)
    {
        AwsService[] services = host.Options.AwsServices;
        DoorScheduler scheduler = DoorScheduler.Of(node);
        using var client = new MemoryClient(memory, scheduler, $"{connection.RemoteEndPoint}", connection.Abort)
        {
            SmallBytes = ConnectionAllowance.Of(connection),
            Input = connection.Features.Get<InputWindow.Turn>(),
        };
        using var transport = new HttpTransport(connection, client, unserved, _stops.Token);
        var response = new HttpResponse(transport, static () => { });
        try
        {
            while (!response.Closes && await transport.WaitForRequestAsync(isFirst: true).ConfigureAwait(false))
            {
                await new ThreadChange(scheduler.HasThreads);
                var head = new HttpRequest();
                (AwsService service, HttpBody? body) = (ServiceChoice.DefaultOf(services), null);
                AwsException error;
                try
                {
                    await transport.ReadHeadAsync(head, keepsBytes: true).ConfigureAwait(false);
                    (service, body) = (ServiceChoice.Of(head, services) ?? service, new(transport, head));
                    DoorPort inner = Admit(connection, port, head, service);
                    var door = (IMovingDoor)host.Doors.First(one => one.Name == service.Kind);
                    return (door, inner, [.. door.Introduce(inner).Span, HttpSession.Format, .. transport.HandOver()]);
                }
                catch (AwsException e)
                {
                    error = e;
                }
                catch (HttpException e)
                {
                    error = e.Fault == HttpFault.Busy ? Unavailable(e.Message) : new("BadRequest", e.Message);
                }

                response.Reset(head, body);
                await ServiceRefusal.SendAsync(response, head, service, error).ConfigureAwait(false);
                if ((body is null ? transport : body.TakeRest()) is { } unread)
                {
                    await transport.DiscardAsync(unread).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (e is HttpException || HttpSession.IsDisconnect(e))
        {
            if (client.IsBlocked) { connection.Abort(); }
        }

        return null;
    }

    // Returns the port as the service's door sees it.
    private DoorPort Admit(ConnectionContext connection, DoorPort port, HttpRequest head, AwsService service)
    {
        DoorKind kind = kinds.All.FirstOrDefault(one => one.Name == service.Kind)
            ?? throw ServiceRefusal.NotServed(service, host.Options.AwsServices);

        // Neither the CORS rules of a bucket nor a page that it stores may open the other services to a browser.
        if (ServiceChoice.IsForbiddenToPage(head, service))
        {
            throw new AwsException("AccessDenied", $"{service.Title} does not serve web pages.") { Status = 403 };
        }

        string keyspace = KeyspaceOf(port, kind, service);
        if (node.Level < FeatureLevel.SharedPorts && KeyspaceHandle.IsHeldByOthers(node, keyspace))
        {
            throw Unavailable(
                $"This member has no replica for {service.Title}, and this port forwards requests only once all "
                + "members are upgraded.");
        }

        if (connection.Features.Get<ConnectionKeyspaces>()?.TryJoin(keyspace) == false)
        {
            port.CountRefusal();
            throw Unavailable("The keyspace has reached its limit of connections. Use fewer connections.");
        }

        connection.Features.Get<InputWindow.Turn>()?.Keyspace = keyspace;
        return port.ShareWith(kind.Schemes[0], keyspace);
    }

    // A keyspace that does not exist yet has no kind, unless it has the name of one.
    private string KeyspaceOf(DoorPort port, DoorKind kind, AwsService service) => port.SharedBy.RemoveAll(
        name => node.Keyspaces.FindIncludingRestoring(name) is { } found
            ? found.Machine != kind.Machine.Id
            : name != kind.Name) switch
    {
        [var only] => only,
        [] when port.SharedBy.Any(name => node.Keyspaces.FindIncludingRestoring(name) is null) => throw Unavailable(
            $"This port has no keyspace for {service.Title} yet. Create those that --keyspace-listen names."),
        [] => throw ServiceRefusal.NotServed(service, host.Options.AwsServices),
        _ => throw new AwsException(
            "WrongEndpoint",
            $"This port has several keyspaces for {service.Title}. Give each its own port in --keyspace-listen."),
    };
}
