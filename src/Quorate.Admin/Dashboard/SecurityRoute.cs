using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Admin.Dashboard;

/// <summary>The route of the Security page, which lists the ports and keyspaces and says which are open.</summary>
internal static class SecurityRoute
{
    /// <summary>Its path.</summary>
    public const string Path = "security";

    /// <summary>The route, served by a member.</summary>
    /// <param name="host">Has its etcd door.</param>
    public static DashboardRoute Of(DoorHost host) => new(Path, request => ServeAsync(host, request));

    private static async ValueTask<DashboardAnswer> ServeAsync(DoorHost host, DashboardRequest request)
    {
        if (!request.Session.IsRoot)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status403Forbidden,
                "Only users with the role root can list the open ports and keyspaces, here or with "
                + "'quorate auth status --user root'.");
        }

        var admin = AdminService.Of(host.Doors.OfType<RpcServer>().First().ServiceOf(null)!);
        ExposureListResponse list = await admin.Exposure.ListAsync(request.Stop).ConfigureAwait(false);
        return DashboardAnswer.Json(new JsonObject
        {
            ["locked"] = list.Locked,
            ["entries"] = new JsonArray([.. list.Entries.Select(static entry => new JsonObject
            {
                ["state"] = entry.State,
                ["type"] = entry.Type,
                ["name"] = entry.Name,
                ["reason"] = entry.Reason,
                ["fix"] = entry.Fix,
                ["loopback"] = entry.Loopback,
            })]),
        });
    }
}
