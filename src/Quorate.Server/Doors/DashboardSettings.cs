using System.Collections.Immutable;
using System.Security.Cryptography;
using Quorate.Admin.Dashboard;
using Quorate.Admin.Dashboard.Keys;
using Quorate.Admin.Dashboard.Users;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Settings;

namespace Quorate.Doors;

/// <summary>What the dashboard of a server is told, from what the operator said.</summary>
internal static class DashboardSettings
{
    /// <summary>In the data directory: whoever brings what is in it is let in, as long as there are no users.</summary>
    public const string TokenFile = "admin-token";

    /// <summary>Makes the dashboard if it has a port.</summary>
    /// <exception cref="IOException">The token cannot be written.</exception>
    public static IFrontDoor? Make(DoorStart start)
    {
        DoorSettings door = start.Settings.Door;
        if (door.ListenAdminUrls.IsEmpty) { return null; }
        string file = Path.GetFullPath(Path.Combine(start.Settings.DataDir, TokenFile));
        try { MakeToken(file); }
        catch (IOException e) when (DiskExceptions.FaultOf(e.HResult) == DiskFault.Full)
        {
            start.Log.Write(
                LogSeverity.Warning, "admin-token-not-written", new("token-file", file),
                new("reason", "The disk is full. Free some space, then write a token to this file or restart."));
        }

        string url = door.ListenAdminUrls[0].Text;
        start.Log.Write(LogSeverity.Info, "dashboard", new("url", string.Join(',', door.ListenAdminUrls)), new("token-file", file));
        return new DashboardServer(
            new DashboardOptions
            {
                Ports = [.. door.ListenAdminUrls.DistinctBy(static listen => (listen.BindAddress, listen.IsTls)).Select(static listen => DoorTable.Port(listen))],
                Source = start.Dashboard,
                Routes = Routes(start.Host, start.Node, start.Kinds),
                Hosts = Names(start.Settings),
                Token = () => ReadToken(file),
                WhereIsTheLink = $"To print the link, run on the server: echo \"{url}/login?t=$(cat DATA-DIR/" +
                    $"{TokenFile})\". The event 'dashboard' in the server's log has the path of that file.",
                OnlyShows = door.AdminActions
                    ? null
                    : "The console is read-only. To allow changes, start the server with --admin-actions.",
            },
            start.Host, start.Log);
    }

    /// <summary>All routes of a server's dashboard.</summary>
    public static ImmutableArray<DashboardRoute> Routes(DoorHost host, INodeClient node, DoorKinds kinds) =>
    [
        .. KeyRoutes.Of(host, node, kinds),
        .. kinds.All.SelectMany(static kind => kind.Routes).Select(route =>
            new DashboardRoute(route.Path, request => route.Serve(host, node, kinds.Catalog, request))
            {
                IsAction = route.IsAction,
                OnlyAsks = !route.IsAction,
            }),
        .. MaintenanceRoutes.Of(host),
        .. UserRoutes.Of(host),
        LimitRoute.Of(host),
        SecurityRoute.Of(host),
        TransactionsRoute.Of(host),
    ];

    // By which the operator himself calls this machine.
    private static ImmutableArray<string> Names(ServerSettings settings) =>
    [
        .. settings.Door.ListenAdminUrls.Concat(settings.AdvertiseClientUrls).Where(static url => !url.IsWildcard)
            .Select(static url => url.Host.Contains(':', StringComparison.Ordinal) ? $"[{url.Host}]" : url.Host),
        .. settings.Door.HostWhitelist.Where(static name => name != "*"),
    ];

    private static void MakeToken(string file)
    {
        if (ReadToken(file) is { Length: > 0 }) { return; }
        File.Delete(file); // An empty one, of a start that was cut short.
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!Platform.IsWindows) { options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite; }
        using var writer = new StreamWriter(file, options);
        writer.WriteLine(RandomNumberGenerator.GetHexString(32, lowercase: true));
    }

    // Each time anew: an operator who writes another one has shut out whoever knows the old one.
    internal static string? ReadToken(string file)
    {
        try
        {
            return File.ReadAllText(file).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
