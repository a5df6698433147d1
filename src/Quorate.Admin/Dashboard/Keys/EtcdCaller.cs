using Quorate.Doors.Dashboard;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard.Keys;

/// <summary>Who somebody who looks at a page is to the users of a keyspace, of whom each has its own.</summary>
internal static class EtcdCaller
{
    /// <summary>What goes with his requests to the keyspace; or the answer that asks him for his name there.</summary>
    public static async ValueTask<(RpcCall Call, DashboardAnswer? Refusal)> IdentifyAsync(RpcService service, string keyspace, DashboardRequest request)
    {
        var call = new RpcCall(RequireLeader: false, request.Stop) { From = request.Session.From };
        Logins logins = AdminService.Of(service).Logins;
        if (!await logins.AsksForUsers(request.Stop).ConfigureAwait(false))
        {
            // The keyspace's own protocol may have users.
            string? token = request.Login is { } shown ? ProtocolLogin.TokenOf(shown.Name, shown.Password) : null;
            return (call with { Token = token }, null);
        }

        if (keyspace == KeyspaceRules.DefaultName && request.Session.User.Length > 0) { return (call with { CertificateUser = request.Session.User }, null); }
        if (request.Login is not { } login) { return (call, DashboardAnswer.AskForLogin(keyspace)); }
        (long _, RpcError? error) =
            await logins.Recognize(login.Name, login.Password, request.Stop).ConfigureAwait(false);
        if (error == RpcErrors.AuthFailed)
        {
            return (call, DashboardAnswer.AskForLogin(keyspace, DashboardAnswer.WrongPassword));
        }

        return error is null ? (call with { CertificateUser = login.Name }, null) : (call, DashboardAnswer.AskForLogin(keyspace, error.Message));
    }
}
