using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary><c>quorate cluster status|plan|switch</c>.</summary>
internal static class ClusterCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "cluster", "Show where replicas are placed, which are moving, and why.", "quorate cluster status",
        "quorate cluster plan", "quorate cluster status --format json")
    {
        Show(
            "status",
            "Show whether the data is safe and which members may fail, with the members and any shards that are "
            + "under-replicated or moving. Exit code 10 unless all replicas, object chunks, sites and standby members "
            + "are known to be complete.",
            PlacementTables.WriteStatus, withSafety: true),
        Show(
            "plan", "Show the next placement steps and their reasons. This changes nothing.", PlacementTables.WritePlan,
            withSafety: false),
        SwitchCommand.Create(),
    };

    private static Verb Show(
        string name, string help, Action<TextWriter, PlacementStatusResponse> write, bool withSafety)
    {
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(name, help, $"quorate cluster {name}", $"quorate cluster {name} --format json") { endpoints, timeout, format };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            PlacementStatusResponse status = await AskAsync(
                client, new() { WithSafety = withSafety }, Common.TimeoutOf(parsed, timeout), cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, status); }
            else { write(output, status); }
            return (int)(withSafety && !IsSafe(status, parsed.InvocationConfiguration.Error)
                ? ExitCode.Unhealthy
                : ExitCode.Ok);
        });
        return verb;
    }

    private static bool IsSafe(PlacementStatusResponse status, TextWriter error)
    {
        if (status.Safety is { } safety) { return safety.IsSafe; }
        error.WriteLine(SafetyText.EarlierRelease);
        return status.UnderReplicated + status.WithoutMajority == 0 && !QuorumAdvice.IsMetadataLost(status)
            && status.HoldReason.Length == 0 && StandbyAdvice.Unreachable(status).Length == 0;
    }

    private static async Task<PlacementStatusResponse> AskAsync(
        RpcClient client, PlacementStatusRequest request, TimeSpan wait, CancellationToken stop)
    {
        try
        {
            return await VerbCalls.CallAsync(client, Rpcs.PlacementStatus, request, wait, isWrite: false, stop);
        }
        catch (CliException e) when (QuorumAdvice.IsNotHeld(e.Message))
        {
            throw new CliException(ExitCode.Unhealthy, $"{QuorumAdvice.NoDefault} {QuorumAdvice.Remedy}", e);
        }
    }
}
