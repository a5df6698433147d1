using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Maintenance;

/// <summary><c>quorate reset</c>.</summary>
internal static class ResetVerb
{
    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout(seconds: 60));
        var verb = new Verb(
            "reset",
            "Delete all data of a test cluster, and apply its seed again. Clients stay connected. Only 'quorate dev' "
            + "and members with --allow-reset accept this.",
            "quorate reset")
        {
            endpoints, timeout,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            using RpcClient client = Common.Client(parsed, endpoints);
            await VerbCalls.CallAsync(client, Rpcs.ClusterReset, new ClusterResetRequest(), wait, isWrite: true, stop);
            parsed.InvocationConfiguration.Output.WriteLine("The cluster was reset.");
            return (int)ExitCode.Ok;
        });
        return verb;
    }
}
