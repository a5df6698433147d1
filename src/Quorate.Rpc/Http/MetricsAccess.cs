using Microsoft.AspNetCore.Http;
using Quorate.Doors.Audit;
using Quorate.Doors.Dashboard;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Http;

/// <summary>
/// Decides whose topics and consumer groups a reader of <c>/metrics</c> may see by name. A locked cluster names them
/// only to a user who may read the whole keyspace, and who logs in by HTTP's Basic scheme, as Prometheus can.
/// </summary>
/// <param name="member">This member.</param>
/// <param name="admin">That of the default keyspace, which has the cluster's users.</param>
internal sealed class MetricsAccess(MemberServices member, IAdminService admin)
{
    private const string Scheme = "Basic ";

    /// <summary>Returns a test of a keyspace's name, or null if the request has a wrong password.</summary>
    public async ValueTask<Func<string, bool>?> JudgeAsync(HttpContext context)
    {
        if (!member.Node.Keyspaces.IsLocked) { return static _ => true; }
        string header = context.Request.Headers.Authorization.ToString();
        if (!header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            || RequestBody.Login(header[Scheme.Length..]) is not { } login)
        {
            return static _ => false;
        }

        string from = context.Connection.RemoteIpAddress?.ToString() ?? "";
        (UserRights? rights, RpcError? error) = await member.Audit.WatchLoginAsync(
            admin.LoginAsync(login.Name, login.Password, context.RequestAborted),
            "metrics", KeyspaceRules.DefaultName, login.Name, from);
        member.Audit.Write(new(
            AuditEvent.Login, "metrics", KeyspaceRules.DefaultName, login.Name, from, AuditedRpcs.OutcomeOf(error)));

        // Monitoring matters most while the users cannot be read.
        if (rights is null && error != RpcErrors.AuthFailed) { return static _ => false; }
        return rights is null ? null : rights.ReadsAll;
    }
}
