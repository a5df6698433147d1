using System.Collections.Immutable;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard.Users;

/// <summary>The routes of the Users page, which manages the users and the access keys of a keyspace.</summary>
internal static class UserRoutes
{
    private static readonly Dictionary<string, Func<UserCalls, Task<DashboardAnswer>>> Handlers = new()
    {
        ["users/list"] = static calls => calls.ListAsync(),
        ["users/create"] = static calls => calls.CreateAsync(),
        ["users/password"] = static calls => calls.SetPasswordAsync(),
        ["users/retire-password"] = static calls => calls.RetirePasswordAsync(),
        ["users/grant-role"] = static calls => calls.GrantRoleAsync(),
        ["users/revoke-role"] = static calls => calls.RevokeRoleAsync(),
        ["users/delete"] = static calls => calls.DeleteAsync(),
        ["access-keys/list"] = static calls => calls.ListKeysAsync(),
        ["access-keys/create"] = static calls => calls.CreateKeyAsync(),
        ["access-keys/expire"] = static calls => calls.ExpireKeyAsync(),
        ["access-keys/delete"] = static calls => calls.DeleteKeyAsync(),
    };

    /// <summary>The routes.</summary>
    /// <param name="serve">Serves each of them.</param>
    public static ImmutableArray<DashboardRoute> All(
        Func<string, DashboardRequest, ValueTask<DashboardAnswer>> serve) =>
    [
        .. Handlers.Keys.Select(path => new DashboardRoute(path, request => serve(path, request))
        {
            IsAction = IsAction(path),
            OnlyAsks = !IsAction(path),
            IsForEveryUser = IsForEveryUser(path),
        }),
    ];

    /// <summary>The routes, served by a member.</summary>
    /// <param name="host">Has its etcd door.</param>
    public static ImmutableArray<DashboardRoute> Of(DoorHost host) =>
        All((path, request) => ServeAsync(host, path, request));

    private static bool IsAction(string path) => !path.EndsWith("/list", StringComparison.Ordinal);

    // The RPCs confine a user without the role root to its own password and keys.
    private static bool IsForEveryUser(string path) =>
        path.EndsWith("password", StringComparison.Ordinal) || path.StartsWith("access-keys", StringComparison.Ordinal);

    private static async ValueTask<DashboardAnswer> ServeAsync(DoorHost host, string path, DashboardRequest request)
    {
        string keyspace = RequestBody.Text(request.Body, "keyspace") ?? KeyspaceRules.DefaultName;
        DashboardSession session = request.Session;
        bool isOwn = keyspace == KeyspaceRules.DefaultName && session.User.Length > 0 && IsForEveryUser(path);
        if (!isOwn && !session.IsRoot && !session.HasGrant(keyspace))
        {
            // The session of the admin token becomes a user's with a login.
            return session.User.Length == 0 ? DashboardAnswer.AskForLogin(keyspace) : DashboardAnswer.Refuse(
                StatusCodes.Status403Forbidden, "The Users page needs the role root or a grant on the keyspace.");
        }

        RpcServer door = host.Doors.OfType<RpcServer>().First();
        if (door.ServiceOf(keyspace) is null)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status404NotFound, $"The keyspace '{keyspace}' does not exist.");
        }

        DashboardLogin? login =
            request.For(keyspace).Login ?? (keyspace == KeyspaceRules.DefaultName ? session.Login : null);
        using var client = new AdminClient(door, keyspace, request);
        try
        {
            if (login is not null) { await client.LoginAsync(login).ConfigureAwait(false); }
            return await Handlers[path](new(client, request.Body, login?.Name)).ConfigureAwait(false);
        }
        catch (RefusedException e)
        {
            return Refusal(e.Error, keyspace, login, IsAction(path));
        }
        catch (HttpRequestException)
        {
            return Refusal(RpcErrors.ConnectionLost, keyspace, login, IsAction(path));
        }
    }

    /// <summary>The response to a call of <see cref="AdminClient"/> that has failed.</summary>
    public static DashboardAnswer Refusal(RpcError error, string keyspace, DashboardLogin? login, bool isAction)
    {
        if (error == RpcErrors.AuthFailed || error == RpcErrors.NoPasswordUser)
        {
            return DashboardAnswer.AskForLogin(keyspace, DashboardAnswer.WrongPassword);
        }

        if (error == RpcErrors.PasswordTooLong)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest, $"A password can have at most {PasswordHash.MaxPasswordBytes} bytes.");
        }

        int status = JsonGateway.HttpStatus(error.Status);
        bool isDenied = error == RpcErrors.UserNameEmpty
            || error.Status is GrpcStatus.PermissionDenied or GrpcStatus.Unauthenticated;
        if (isDenied && login is null) { return DashboardAnswer.AskForLogin(keyspace); }
        string text = error.Message.Replace("etcdserver: ", "", StringComparison.Ordinal).TrimEnd('.');
        string sentence = error switch
        {
            _ when error == RpcErrors.PermissionDenied && keyspace == KeyspaceRules.DefaultName =>
                $"This needs the role root, which {login?.Name} does not have.",
            _ when error == RpcErrors.PermissionDenied =>
                $"Only an administrator of the keyspace {keyspace} can manage its users, and {login?.Name} is not one.",
            _ when error == RpcErrors.NoSpace =>
                "A disk is full, or the keyspace has reached its quota. Free some space or raise the quota.",
            _ when error == RpcErrors.InvalidAuthManagement =>
                "While authentication is enabled, the user root must exist and keep the role root.",
            _ when text.Length == 0 => $"The request failed with the status {error.Status}.",
            _ => $"{char.ToUpperInvariant(text[0])}{text[1..]}.",
        };
        bool isUnknown = isAction && error.Status is GrpcStatus.Unavailable or GrpcStatus.DeadlineExceeded;
        return DashboardAnswer.Refuse(
            isDenied ? StatusCodes.Status403Forbidden : status,
            isUnknown ? $"{sentence} The change may still take effect; check before you retry." : sentence);
    }
}
