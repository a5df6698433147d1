using System.CommandLine;
using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary><c>quorate cluster switch</c>.</summary>
internal static class SwitchCommand
{
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var to = new Option<string>("--to")
        {
            Description = "The name or id of any standby member. All standby members take over together.",
            HelpName = "member",
            Required = true,
        };
        var force = new Option<bool>("--force")
        {
            Description = "Switch even if the standby members tolerate fewer failures than the full members.",
        };
        EndpointsOption endpoints = Common.ClusterEndpoints();
        Option<double> timeout = Common.Timeout(600, "until the standby members have taken over all data");
        var verb = new Verb(
            "switch",
            "Make the standby members the full members, and the full members the standby. No write is lost. If the "
            + "command is interrupted, the switch continues, and the same command waits for it again. Exit code 3 if "
            + "the cluster refuses, 10 if the roles have changed but not all data has followed in time.",
            "quorate cluster switch --to west-1")
        {
            to, force, endpoints, timeout,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            (long start, TimeSpan wait) = (Stopwatch.GetTimestamp(), Common.TimeoutOf(parsed, timeout));
            PlacementStatusResponse status =
                await RunAsync(client, parsed.GetValue(to)!, parsed.GetValue(force), wait, stop);
            await SafetyWait.ForBothRegions.RunAsync(
                [client], "The roles have changed", wait - Stopwatch.GetElapsedTime(start),
                parsed.InvocationConfiguration.Error, stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            output.WriteLine($"Full members: {Names(status, static member => !member.IsLearner)}");
            output.WriteLine($"Standby members: {Names(status, static member => member.IsStandby)}");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static async Task<PlacementStatusResponse> RunAsync(
        RpcClient client, string name, bool force, TimeSpan timeout, CancellationToken stop)
    {
        PlacementStatusResponse before =
            await VerbCalls.CallAsync(client, Rpcs.PlacementStatus, new(), CallTime, isWrite: false, stop);
        MemberPlacement target = before.Members.FirstOrDefault(one => one.Name == name || Table.Hex(one.Id) == name)
            ?? throw new CliException(
                ExitCode.Precondition, $"The cluster has no member {TerminalText.Clean(name)}. Nothing was changed.");
        var request = new SwitchRequest { To = target.Id, Force = force };
        await VerbCalls.CallAsync(client, Rpcs.Switch, request, CallTime, isWrite: true, stop);
        ulong[] old = [.. before.Members.Where(one => target.IsStandby && !one.IsLearner).Select(static one => one.Id)];
        bool hasBegun = false;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < timeout;)
        {
            PlacementStatusResponse? status = await QuorumAdvice.FindStatusAsync(client, stop);
            if (status is { Moving: 0, WithoutMajority: 0 }
                && status.Members.Any(member => member.Id == target.Id && !member.IsLearner)
                && !status.Members.Any(member => old.Contains(member.Id) && !member.IsStandby))
            {
                return status;
            }

            // Only a removal calls a switch off.
            if (status is { Members.Count: > 0 } && hasBegun && status.Members.Count < before.Members.Count
                && !status.Members.Any(member => member.IsSwitching || (member.Id == target.Id && !member.IsLearner)))
            {
                throw new CliException(
                    ExitCode.Precondition,
                    "The switch was called off, because a member was removed. 'quorate member list' shows the roles.");
            }

            hasBegun |= status?.Members.Any(static member => member.IsSwitching) == true;
            await Task.Delay(Poll, stop);
        }

        throw new CliException(
            ExitCode.OutcomeUnknown,
            "The switch has not finished in time, and continues. For its progress, run: quorate cluster status");
    }

    private static string Names(PlacementStatusResponse status, Func<MemberPlacement, bool> isMeant) =>
        TerminalText.Clean(string.Join(", ", status.Members.Where(isMeant)
            .Select(member => PlacementTables.NameOf(status, member.Id)).Order(StringComparer.Ordinal)));
}
