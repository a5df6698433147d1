using System.Net;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Host;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.Dashboard;

/// <summary>
/// A connection in memory for a user of the cluster whom a member has already authenticated. The door asks for no
/// password, and checks that user's rights as usual. The name never means one of the keyspace's own users.
/// </summary>
internal static class VouchedConnection
{
    /// <summary>Opens a connection to a keyspace, on this member or on one that holds it.</summary>
    /// <param name="host">Has the doors.</param>
    /// <param name="kind">The name of the keyspace's kind.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="user">The user, or empty for an anonymous client.</param>
    /// <param name="from">The client's IP address.</param>
    public static Stream Open(DoorHost host, string kind, string keyspace, string user, string from)
    {
        const string Scheme = HttpDoorClient.Scheme;
        IFrontDoor door = host.Doors.First(one => one.Name == kind);
        var port = new DoorPort(Scheme, new(IPAddress.None, 0)) { Keyspace = keyspace, NameElsewhere = Scheme };
        return new DoorStream(Serve, from);

        // Members forward the port's name and the certificate's user together with a connection.
        Task Serve(ConnectionContext connection)
        {
            connection.Features.Set(port);
            if (user.Length > 0) { connection.Features.Set(new CertificateUser(user)); }
            return host.RouteAsync(connection, door, port);
        }
    }

    /// <summary>Returns the qualified name of the user of such a connection; null for any other.</summary>
    public static string? UserOf(ConnectionContext connection) =>
        connection.Features.Get<DoorPort>()?.Scheme == HttpDoorClient.Scheme
        && connection.Features.Get<CertificateUser>() is { } user
            ? ClusterUser.Qualified(user.Name)
            : null;
}
