using System.CommandLine;
using Quorate.Admin;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Common;

namespace Quorate.Auth;

/// <summary><c>quorate role grant-keyspace|revoke-keyspace|keyspaces</c>.</summary>
internal static class KeyspaceGrantCommand
{
    /// <summary>Creates the command that grants a right.</summary>
    public static Verb Grant()
    {
        (Argument<string> role, Argument<string> keyspace, var scope) = (Role(), Keyspace(), new Scope());
        var right = new Argument<string>("right")
        {
            Description = "read, write (change data), manage (create, configure and delete tables, buckets, topics and "
                + "queues), or a list such as read,write. readwrite means all three. admin allows everything. "
                + "add or read,add allows uploading objects, but not replacing or deleting them.",
        };
        right.Validators.Add(static result =>
        {
            if (KeyspaceRights.Parse(result.GetValueOrDefault<string>()) != KeyspaceRight.None) { return; }
            result.AddError($"'{result.GetValueOrDefault<string>()}' is no right: {KeyspaceRights.Syntax}.");
        });
        var verb = new Verb(
            "grant-keyspace",
            "Grant a role of the cluster a right in a keyspace of any kind, or in all keyspaces. It replaces the "
            + "role's grant for the same keyspace and prefix or name.",
            "quorate role grant-keyspace shop read,write dynamodb --exact orders --user root",
            "quorate role grant-keyspace shop readwrite redis --prefix cart: --user root",
            "quorate role grant-keyspace auditors read '*' --user root")
        {
            role, right, keyspace,
        };
        scope.AddTo(verb);
        return verb.With(
            Rpcs.KeyspaceGrant,
            parsed =>
            {
                (string prefix, bool isExact) = scope.Of(parsed);
                var grant = new KeyspaceGrant(
                    parsed.GetValue(keyspace)!, KeyspaceRights.Parse(parsed.GetValue(right)!), prefix);
                return new KeyspaceGrantRequest
                {
                    Role = parsed.GetValue(role)!,
                    Grant = ClusterAccessAdmin.MessageOf(grant with { IsExact = isExact }),
                };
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
        (Argument<string> role, Argument<string> keyspace, var scope) = (Role(), Keyspace(), new Scope());
        var verb = new Verb(
            "revoke-keyspace",
            "Revoke all of a role's grants on a keyspace, or only the grant with the same --prefix or --exact. A grant "
            + "on '*' is revoked as '*'. Exit code 3 if the role has no such grant.",
            "quorate role revoke-keyspace shop redis --prefix cart: --user root")
        {
            role, keyspace,
        };
        scope.AddTo(verb);
        return verb.With(
            Rpcs.KeyspaceRevoke,
            parsed =>
            {
                (string prefix, bool isExact) = scope.Of(parsed);
                return new KeyspaceRevokeRequest
                {
                    Role = parsed.GetValue(role)!,
                    Keyspace = parsed.GetValue(keyspace)!,
                    Prefix = isExact ? ClusterAccessAdmin.NoPrefix : prefix,
                    ExactName = isExact ? prefix : "",
                };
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
                    string scope = grant.Exact ? $" (exact {grant.Prefix})"
                        : grant.Prefix.Length > 0 ? $" (prefix {grant.Prefix})"
                        : "";
                    output.WriteLine($"{grant.Right}{grant.Rights} {grant.Keyspace}{scope}");
                }
            });
    }

    private static Argument<string> Role() => AuthVerb.Name("name", "The name of the role.");

    private static Argument<string> Keyspace() =>
        AuthVerb.Name("keyspace", "The name of the keyspace, which need not exist yet, or * for all keyspaces.");

    // The options that limit a grant to a part of its keyspace.
    private sealed class Scope
    {
        private readonly Option<string> _prefix = new("--prefix")
        {
            Description = "Limit the right to the keys, tables, buckets, topics, queues and other names that start "
                + "with this prefix.",
            HelpName = "prefix",
        };

        private readonly Option<string> _exact = new("--exact")
        {
            Description = "Limit the right to the key, table, bucket, topic or queue with exactly this name.",
            HelpName = "name",
        };

        public void AddTo(Command verb)
        {
            verb.Add(_prefix);
            verb.Add(_exact);
            verb.Validators.Add(result =>
            {
                if (result.GetResult(_exact) is not { } exact) { return; }
                if (result.GetResult(_prefix) is not null) { result.AddError("Use either --prefix or --exact."); }
                else if (exact.Tokens is [{ Value: "" }]) { result.AddError("The name for --exact cannot be empty."); }
            });
        }

        public (string Prefix, bool IsExact) Of(ParseResult parsed) =>
            parsed.GetValue(_exact) is { } name ? (name, true) : (parsed.GetValue(_prefix) ?? "", false);
    }
}
