using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Auth;

/// <summary><c>quorate role grant-keyspace|revoke-keyspace|keyspaces</c>.</summary>
internal static class KeyspaceGrantCommand
{
    /// <summary>Creates the command that grants a right.</summary>
    public static Verb Grant()
    {
        (Argument<string> role, Argument<string> keyspace, Option<string> prefix) = (Role(), Keyspace(), Prefix());
        var right = new Argument<string>("read|readwrite|admin") { Description = "The right to grant." };
        right.AcceptOnlyFromAmong("read", "readwrite", "admin");
        return new Verb(
            "grant-keyspace", "Grant a role of the cluster a right in a keyspace of any kind, or in all keyspaces.",
            "quorate role grant-keyspace shop readwrite redis --prefix cart: --user root",
            "quorate role grant-keyspace auditors read '*' --user root")
        {
            role, right, keyspace, prefix,
        }.With(
            Rpcs.KeyspaceGrant,
            parsed => new KeyspaceGrantRequest
            {
                Role = parsed.GetValue(role)!,
                Grant = new GrantedRight
                {
                    Keyspace = parsed.GetValue(keyspace)!,
                    Right = parsed.GetValue(right)!,
                    Prefix = parsed.GetValue(prefix) ?? "",
                },
            },
            (output, parsed, response) =>
            {
                output.WriteLine($"Role {parsed.GetValue(role)} updated");
                ClusterLockCommand.WriteAdvice(output, response);
            });
    }

    /// <summary>Creates the command that revokes one.</summary>
    public static Verb Revoke()
    {
        (Argument<string> role, Argument<string> keyspace, Option<string> prefix) = (Role(), Keyspace(), Prefix());
        return new Verb(
            "revoke-keyspace",
            "Revoke all of a role's grants on a keyspace, or with --prefix only the grant with that prefix. A grant on "
            + "'*' is revoked as '*'. Exit code 3 if the role has no such grant.",
            "quorate role revoke-keyspace shop redis --prefix cart: --user root")
        {
            role, keyspace, prefix,
        }.With(
            Rpcs.KeyspaceRevoke,
            parsed => new KeyspaceRevokeRequest
            {
                Role = parsed.GetValue(role)!,
                Keyspace = parsed.GetValue(keyspace)!,
                Prefix = parsed.GetValue(prefix) ?? "",
            },
            (output, parsed, _) => output.WriteLine($"Role {parsed.GetValue(role)} updated"));
    }

    /// <summary>Creates the command that lists the rights of a role.</summary>
    public static Verb List()
    {
        Argument<string> role = Role();
        return new Verb("keyspaces", "Show a role's rights in keyspaces.", "quorate role keyspaces shop --user root")
        {
            role,
        }.With(
            Rpcs.KeyspaceGrants,
            parsed => new KeyspaceGrantsRequest { Role = parsed.GetValue(role)! },
            static (output, _, response) =>
            {
                foreach (GrantedRight grant in response.Grants)
                {
                    string prefix = grant.Prefix.Length > 0 ? $" (prefix {grant.Prefix})" : "";
                    output.WriteLine($"{grant.Right} {grant.Keyspace}{prefix}");
                }
            });
    }

    private static Argument<string> Role() => AuthVerb.Name("name", "The name of the role.");

    private static Argument<string> Keyspace() =>
        AuthVerb.Name("keyspace", "The name of the keyspace, which need not exist yet, or * for all keyspaces.");

    private static Option<string> Prefix() => new("--prefix")
    {
        Description = "Limit the right to the keys, channels, topics and consumer groups that start with this prefix.",
        HelpName = "prefix",
    };
}
