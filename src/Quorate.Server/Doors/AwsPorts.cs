using System.Collections.Immutable;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Settings;

namespace Quorate.Doors;

/// <summary>Connects the ports that all AWS services share to a server's settings.</summary>
internal static class AwsPorts
{
    /// <summary>The kinds that serve AWS services.</summary>
    public static IEnumerable<DoorKind> Kinds => DoorTable.Kinds.All.Where(static kind => !kind.AwsServices.IsEmpty);

    /// <summary>The listeners that <c>--aws-listen</c> stands for.</summary>
    public static IEnumerable<KeyspaceListen> ListensAt(ServerUrl url) =>
        Kinds.Select(kind => new KeyspaceListen(kind.Name, url) { IsMade = true });

    /// <summary>One port for each address, with all its keyspaces.</summary>
    public static ImmutableArray<DoorPort> Of(ServerSettings settings) =>
    [
        .. from listen in settings.KeyspaceListens
           where listen.IsShared
           group listen.Keyspace by listen.Url into port
           select new DoorPort(port.Key.SchemeName, port.Key.BindAddress!)
           {
               IsTls = port.Key.IsTls,
               Url = port.Key.Text,
               SharedBy = [.. port.Distinct()],
           },
    ];

    /// <summary>All services, each with the advice for a client that has used another port.</summary>
    public static AwsService[] Services(ServerSettings settings) =>
    [
        .. from kind in Kinds
           from service in kind.AwsServices
           select service with { Kind = kind.Name, Advice = AdviceFor(kind, settings) },
    ];

    // The ports of other keyspaces are left out, because they may belong to other tenants.
    private static string AdviceFor(DoorKind kind, ServerSettings settings)
    {
        string[] urls =
        [
            .. from listen in settings.KeyspaceListens
               where listen.Keyspace == kind.Name && (listen.IsShared || kind.Schemes.Contains(listen.Url.Scheme))
               let place = DoorTable.PlaceOf(settings, DoorTable.Port(listen.Url))
               let url = new UriBuilder(listen.Url.IsTls ? "https" : "http", place.Host, place.Port)
               select $"{url}".TrimEnd('/') + (listen.IsShared ? " (the port for all AWS services)" : ""),
        ];
        return urls.Length > 0
            ? $"Use {string.Join(" or ", urls)}."
            : $"Use the port of its keyspace, or start the server with --aws-listen or --{kind.Name}-listen.";
    }
}
