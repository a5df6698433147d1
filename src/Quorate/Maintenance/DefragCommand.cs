using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Health;

namespace Quorate.Maintenance;

/// <summary><c>quorate defrag</c>.</summary>
internal static class DefragCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var cluster = new Option<bool>("--cluster")
        {
            Description = "Defragment all members of the cluster, not only the given endpoints.",
        };
        var (endpoints, timeout) = (Common.Endpoints(), Common.Timeout());
        var verb = new Verb(
            "defrag",
            "Reclaim the disk space of deleted and compacted data in a keyspace. Each endpoint does this in the "
            + "background and keeps serving requests, so the command returns at once. If an endpoint fails, the "
            + "command continues with the others and returns the exit code of the first failure.",
            "quorate defrag", "quorate defrag --cluster --keyspace team-a")
        {
            cluster, endpoints, timeout,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            EndpointAccess access = endpoints.Access(parsed);
            Uri[] targets = Common.EndpointUris(parsed, endpoints);
            if (parsed.GetValue(cluster)) { targets = await HealthCommand.MembersAsync(targets, access, wait); }
            ExitCode code = ExitCode.Ok;
            foreach (Uri target in targets)
            {
                string name = target.OriginalString;
                try
                {
                    await StartAsync(target, access, wait, stop);
                    parsed.InvocationConfiguration.Output.WriteLine($"Started defragmenting {name}");
                }
                catch (CliException e)
                {
                    parsed.InvocationConfiguration.Error.WriteLine($"Failed to defragment {name}: {e.Message}");
                    if (code == ExitCode.Ok) { code = e.Code; }
                }
            }

            return (int)code;
        });
        return verb;
    }

    private static async Task StartAsync(Uri target, EndpointAccess access, TimeSpan wait, CancellationToken stop)
    {
        if (!target.IsAbsoluteUri) { throw new CliException(ExitCode.CannotConnect, HealthLook.UnusableUrl); }
        using RpcClient client = access.Connect(target);
        await VerbCalls.CallAsync(client, Rpcs.Defragment, new DefragmentRequest(), wait, isWrite: false, stop);
    }
}
