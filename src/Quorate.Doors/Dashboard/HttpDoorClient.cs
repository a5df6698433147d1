using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Host;

namespace Quorate.Doors.Dashboard;

/// <summary>Connects the dashboard to an HTTP door of this member, which authorizes it like any other client.</summary>
internal static class HttpDoorClient
{
    /// <summary>The scheme of the dashboard's connections. No real port can have it.</summary>
    public const string Scheme = "dashboard";

    /// <summary>Returns a client that sends the login of a request. It ignores the host of a URL.</summary>
    public static HttpClient Connect<TDoor>(
        DoorHost host, string keyspace, DashboardRequest request, int maxBytes, string scheme = Scheme)
        where TDoor : IMovingDoor
    {
        TDoor door = host.Doors.OfType<TDoor>().Single();
        var address = new IPEndPoint(IPAddress.None, 0);
        var port = new DoorPort(scheme, address) { Keyspace = keyspace, NameElsewhere = scheme };
        Task Serve(ConnectionContext connection) => host.RouteAsync(connection, door, port);
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = (_, _) => new(new DoorStream(Serve, request.Session.From)),
        };
        var client = new HttpClient(handler)
        {
            MaxResponseContentBufferSize = maxBytes,
            Timeout = Timeout.InfiniteTimeSpan,
            DefaultRequestHeaders = { ConnectionClose = true },
        };
        if (request.Login is { } login)
        {
            byte[] credentials = Encoding.UTF8.GetBytes($"{login.Name}:{login.Password}");
            client.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(credentials));
        }

        return client;
    }
}
