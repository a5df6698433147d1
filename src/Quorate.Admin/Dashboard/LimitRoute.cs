using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quorate.Admin.Dashboard.Users;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard;

/// <summary>
/// Changes the limits of the keyspace <c>name</c>. The call goes to the default keyspace as that of the command line
/// does, so it needs the same rights and is audited in the same way.
/// </summary>
internal static class LimitRoute
{
    /// <summary>The route's path.</summary>
    public const string Path = "keyspaces/limits";

    /// <summary>The route, served by a member.</summary>
    /// <param name="host">Has its etcd door.</param>
    public static DashboardRoute Of(DoorHost host) =>
        new(Path, request => ServeAsync(host, request)) { IsAction = true };

    private static async ValueTask<DashboardAnswer> ServeAsync(DoorHost host, DashboardRequest request)
    {
        if (!request.Session.IsRoot)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status403Forbidden, "Only users with the role root can change the limits of a keyspace.");
        }

        if (RequestBody.Text(request.Body, "name") is not { } name || Read(request.Body) is not { } limits)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest,
                "'name' must name a keyspace, and each limit must be a whole number in its range.");
        }

        using var client =
            new AdminClient(host.Doors.OfType<RpcServer>().First(), KeyspaceRules.DefaultName, request);
        DashboardLogin? login = request.Session.Login ?? request.Login;
        try
        {
            if (login is not null) { await client.LoginAsync(login).ConfigureAwait(false); }
            await client.CallAsync(
                "/keyspacepb.Keyspaces/SetLimits", new KeyspaceLimitsRequest { Name = name, Limits = limits },
                KeyspaceResponse.Parser).ConfigureAwait(false);
            return DashboardAnswer.Done($"Changed the limits of {name}.");
        }
        catch (Exception e) when (e is RefusedException or HttpRequestException)
        {
            RpcError error = (e as RefusedException)?.Error ?? RpcErrors.ConnectionLost;
            return UserRoutes.Refusal(error, KeyspaceRules.DefaultName, login, isAction: true);
        }
    }

    // Null if a value does not fit its field. The RPC checks the ranges.
    private static LimitSettings? Read(JsonElement body)
    {
        var limits = new LimitSettings();
        foreach (JsonProperty field in body.EnumerateObject())
        {
            long? number =
                field.Value.ValueKind == JsonValueKind.Number && field.Value.TryGetInt64(out long whole) ? whole : null;
            switch (field.Name, number)
            {
                case ("bytesPerSecond", long bytes):
                    limits.BytesPerSecond = bytes;
                    break;
                case ("connections", >= int.MinValue and <= int.MaxValue and long count):
                    limits.Connections = (int)count;
                    break;
                case ("requestsPerSecond", >= int.MinValue and <= int.MaxValue and long rate):
                    limits.RequestsPerSecond = (int)rate;
                    break;
                case ("weight", >= int.MinValue and <= int.MaxValue and long weight):
                    limits.Weight = (int)weight;
                    break;
                case ("bytesPerSecond" or "connections" or "requestsPerSecond" or "weight", _):
                    return null;
            }
        }

        return limits;
    }
}
