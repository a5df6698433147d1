using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Auth;

/// <summary><c>quorate user</c> and its commands.</summary>
internal static class UserCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "user", "Manage users and their access keys. Clients must log in after 'quorate auth lock'.",
        "quorate user create alice", "quorate user grant-role alice readers", "quorate kv get greeting --user alice")
    {
        Add(), List(), Get(), Delete(), PasswordCommands.Change(), PasswordCommands.Retire(), GrantRole(), RevokeRole(),
        AccessKeyCommands.Create(),
    };

    private static Verb Add()
    {
        Argument<string> user = AuthVerb.Name(
            "name[:password]", "The name of the user, and optionally a password after the first colon.");
        var noPassword = new Option<bool>("--no-password")
        {
            Description = "Create a user that authenticates only with a client certificate.",
        };
        return new Verb(
            "create",
            "Create a user. If you give no password, the command prompts for one or reads it from standard input. Exit "
            + "code 3 if the user already exists.",
            "quorate user create alice", "quorate user create alice --no-password")
        {
            user, noPassword,
        }.With(
            Rpcs.UserAdd,
            parsed =>
            {
                (string name, string? password) = PasswordInput.Split(parsed.GetValue(user)!);
                bool hasPassword = !parsed.GetValue(noPassword);
                if (!hasPassword && password is not null)
                {
                    throw new CliException(
                        ExitCode.Usage, "Give either a password or --no-password. Nothing was changed.");
                }

                return new AuthUserAddRequest
                {
                    Name = name,
                    Password = hasPassword ? password ?? PasswordInput.New(name) : "",
                    Options = new UserAddOptions { NoPassword = !hasPassword },
                };
            },
            (output, parsed, _) => output.WriteLine($"User {PasswordInput.Split(parsed.GetValue(user)!).Name} created"));
    }

    private static Verb List() =>
        new Verb("list", "List all users.", "quorate user list", "quorate user list --user root --format json").With(
        Rpcs.UserList, static _ => new AuthUserListRequest(), static (output, _, list) =>
        {
            foreach (string name in list.Users) { output.WriteLine(name); }
        });

    private static Verb Get()
    {
        Argument<string> user = User();
        return new Verb("describe", "Show a user's roles.", "quorate user describe alice") { user }.With(
            Rpcs.UserGet,
            parsed => new AuthUserGetRequest { Name = parsed.GetValue(user)! },
            (output, parsed, answer) =>
            {
                output.WriteLine($"User: {parsed.GetValue(user)}");
                output.WriteLine($"Roles: {string.Join(' ', answer.Roles)}".TrimEnd());
            });
    }

    private static Verb Delete()
    {
        Argument<string> user = User();
        return new Verb(
            "delete", "Delete a user and invalidate its tokens and access keys. Exit code 3 if it does not exist.",
            "quorate user delete alice")
        {
            user,
        }.With(
            Rpcs.UserDelete,
            parsed => new AuthUserDeleteRequest { Name = parsed.GetValue(user)! },
            (output, parsed, _) => output.WriteLine($"User {parsed.GetValue(user)} deleted"));
    }

    private static Verb GrantRole()
    {
        (Argument<string> user, Argument<string> role) = (User(), AuthVerb.Name("role", "The name of the role."));
        return new Verb("grant-role", "Grant a role to a user.", "quorate user grant-role alice readers")
        {
            user, role,
        }.With(
            Rpcs.UserGrantRole,
            parsed => new AuthUserGrantRoleRequest { User = parsed.GetValue(user)!, Role = parsed.GetValue(role)! },
            (output, parsed, _) => output.WriteLine($"Role {parsed.GetValue(role)} is granted to user {parsed.GetValue(user)}"));
    }

    private static Verb RevokeRole()
    {
        (Argument<string> user, Argument<string> role) = (User(), AuthVerb.Name("role", "The name of the role."));
        return new Verb("revoke-role", "Revoke a role from a user.", "quorate user revoke-role alice readers")
        {
            user, role,
        }.With(
            Rpcs.UserRevokeRole,
            parsed => new AuthUserRevokeRoleRequest { Name = parsed.GetValue(user)!, Role = parsed.GetValue(role)! },
            (output, parsed, _) => output.WriteLine($"Role {parsed.GetValue(role)} is revoked from user {parsed.GetValue(user)}"));
    }

    private static Argument<string> User() => AuthVerb.Name("name", "The name of the user.");
}
