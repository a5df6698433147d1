using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Auth;

/// <summary><c>quorate auth</c>.</summary>
internal static class AuthCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "auth", "Require authentication in the whole cluster, or in one keyspace.", "quorate auth lock",
        "quorate auth status", "quorate auth unlock --user root")
    {
        new Verb(
            "enable",
            "Enable authentication in one keyspace. To protect all keyspaces, use 'quorate auth lock'. Exit code 3 "
            + "unless a user root exists and has the role root.",
            "quorate auth enable").With(
            Rpcs.AuthEnable, static _ => new AuthEnableRequest(), static (output, _, _) => output.WriteLine("Authentication Enabled")),
        new Verb(
            "disable", "Disable authentication. Any client that can reach a port then has full access.",
            "quorate auth disable --user root").With(
            Rpcs.AuthDisable, static _ => new AuthDisableRequest(), static (output, _, _) => output.WriteLine("Authentication Disabled")),
        ClusterLockCommand.Lock(),
        ClusterLockCommand.Unlock(),
        ClusterLockCommand.Trust(),
        ClusterLockCommand.Distrust(),
        PublicBucketCommand.Allow(),
        PublicBucketCommand.Disallow(),
        AuthStatusCommand.Create(),
    };
}
