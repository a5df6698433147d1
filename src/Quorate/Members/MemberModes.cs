using System.CommandLine;
using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;
using Quorate.Settings;

namespace Quorate.Members;

/// <summary><c>quorate member drain|undrain|maintenance</c>: what a member is to do for the others.</summary>
internal static class MemberModes
{
    // The modes of a member, as requests and the status name them.
    internal const string Full = "full";
    internal const string Leaving = "leaving";
    internal const string InMaintenance = "maintenance";

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(500);

    // Idle AMQP connections that were forwarded to a member leave it within this time after its replica.
    private static readonly TimeSpan HandoverTime = TimeSpan.FromSeconds(1);

    /// <summary>Empties a member.</summary>
    public static Verb Drain()
    {
        Argument<string> member = MemberCommand.Member();
        var force = new Option<bool>("--force")
        {
            Description = "Drain even if the other members are short of disk space or span too few zones, or if a "
                + "shard of this member has no quorum.",
        };
        var noWait = new Option<bool>("--no-wait")
        {
            Description = "Do not wait until the member is empty. 'quorate cluster status' shows the progress.",
        };
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout(3600, "until the member is empty"));
        var verb = new Verb(
            "drain",
            "Move all replicas off a member, so that it can be removed at once. The command waits until the member is "
            + "empty and the others have its data; Ctrl+C stops only the waiting. Exit code 3, with the reason, if the "
            + "other members cannot take the replicas, and 10 if the waiting ends early.",
            "quorate member drain c", "quorate member drain c --no-wait")
        {
            member, force, noWait, endpoints, timeout,
        };
        verb.SetAction(async (parsed, _) =>
        {
            using var signals = new StopSignals();
            using RpcClient client = Common.Client(parsed, endpoints);
            TextWriter output = parsed.InvocationConfiguration.Output;
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            await QuorumAdvice.RequireQuorumAsync(
                client, parsed.GetValue(force) ? null : parsed.GetValue(member), signals.Token);
            var request = new MemberModeRequest { Mode = Leaving, Force = parsed.GetValue(force) };
            Member found = (await SetAsync(client, parsed, member, request, signals.Token)).Member;
            output.WriteLine($"member {found.Name} is draining");
            return parsed.GetValue(noWait) ? (int)ExitCode.Ok : (int)await WaitAsync(client, found, wait, output, signals.Token);
        });
        return verb;
    }

    /// <summary>Ends that.</summary>
    public static Verb Undrain()
    {
        Argument<string> member = MemberCommand.Member();
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout());
        var verb = new Verb(
            "undrain", "Cancel a drain, so that the member holds replicas again.", "quorate member undrain c")
        {
            member, endpoints, timeout,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            (Member found, bool isKept) =
                await SetAsync(client, parsed, member, new() { Mode = Full, Ends = Leaving }, cancellationToken);
            parsed.InvocationConfiguration.Output.WriteLine(
                isKept
                    ? $"member {found.Name} is not draining, and stays in maintenance; to end that, run: quorate "
                        + $"member maintenance {found.Name} --end"
                    : $"member {found.Name} is no longer draining");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    /// <summary>Lets a member be switched off for a while.</summary>
    public static Verb Maintenance()
    {
        Argument<string> member = MemberCommand.Member();
        var span = new Option<string>("--for")
        {
            Description = "How long the member may be offline, such as 30m or 2h. Its replicas are not rebuilt "
                + "elsewhere during this time.",
            HelpName = "duration",
        };
        var end = new Option<bool>("--end") { Description = "End the maintenance." };
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout());
        var verb = new Verb(
            "maintenance",
            "Put a member into maintenance mode before you take it offline. Other members take over its leaderships, "
            + "and its replicas are not rebuilt elsewhere. Exit code 3 if the member is being drained.",
            "quorate member maintenance c --for 30m", "quorate member maintenance c --end")
        {
            member, span, end, endpoints, timeout,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            string? text = parsed.GetValue(span);
            bool isEnd = parsed.GetValue(end);
            TimeSpan time = default;
            bool hasTime = text is not null && DurationText.TryParse(text, out time) && time.TotalSeconds >= 1;
            if (isEnd ? text is not null : !hasTime)
            {
                throw new CliException(
                    ExitCode.Usage,
                    "Give either --for with a duration of at least 1s, such as 30m, or --end. Nothing was changed.");
            }

            using RpcClient client = Common.Client(parsed, endpoints);
            MemberModeRequest request = isEnd
                ? new() { Mode = Full, Ends = InMaintenance }
                : new() { Mode = InMaintenance, Milliseconds = (long)time.TotalMilliseconds };
            (Member found, bool isKept) = await SetAsync(client, parsed, member, request, cancellationToken);
            parsed.InvocationConfiguration.Output.WriteLine(
                isKept
                    ? $"member {found.Name} is not in maintenance, and its drain continues; to cancel that, run: "
                        + $"quorate member undrain {found.Name}"
                : isEnd ? $"member {found.Name} has left maintenance"
                : $"member {found.Name} is in maintenance for {text}");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // IsKept is true if the member has another mode than the one that the request ends.
    private static async Task<(Member Member, bool IsKept)> SetAsync(
        RpcClient client, ParseResult parsed, Argument<string> member, MemberModeRequest request,
        CancellationToken stop)
    {
        Member found = await MemberCalls.FindAsync(client, parsed.GetValue(member)!, MemberCalls.CallTime, stop);
        request.Id = found.ID;
        MemberModeResponse response =
            await VerbCalls.CallAsync(client, Rpcs.MemberMode, request, MemberCalls.CallTime, isWrite: true, stop);
        foreach (string warning in response.Warnings)
        {
            parsed.InvocationConfiguration.Error.WriteLine($"Warning: {TerminalText.Clean(warning)}");
        }

        return (found, response.KeptMode.Length > 0);
    }

    /// <summary>Tells how many copies a member has that is leaving, until it has none.</summary>
    internal static async Task<ExitCode> WaitAsync(RpcClient client, FrontDoors.Etcd.Protos.Member member, TimeSpan wait, TextWriter output, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        long told = -1;
        string? toldLoss = null;
        while (true)
        {
            try
            {
                (long? held, string? loss) = await CopiesOfAsync(client, member);
                if (loss is not null && toldLoss is null) { output.WriteLine(loss); }
                toldLoss = loss;
                if (held == 0)
                {
                    await Task.Delay(HandoverTime, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    await SafetyWait.ForRepairs.RunAsync(
                        [client], $"Member {member.Name} has no replicas", wait - Stopwatch.GetElapsedTime(start),
                        output, stop);
                    output.WriteLine($"the member is empty; to remove it, run: quorate member remove {member.Name}");
                    return ExitCode.Ok;
                }

                if (held is { } copies && copies != told)
                {
                    output.WriteLine($"{copies} {(copies == 1 ? "replica" : "replicas")} left");
                    told = copies;
                }
            }
            catch (RpcFailure) when (Stopwatch.GetElapsedTime(start) < wait)
            {
                // No leader for a moment, or the member that was asked is gone: the others go on.
            }

            await Task.Delay(LookEvery, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stop.IsCancellationRequested && Stopwatch.GetElapsedTime(start) < wait) { continue; }
            output.WriteLine(
                "the drain continues; for progress, run 'quorate cluster status'; to cancel it, run: quorate member "
                + $"undrain {member.Name}");
            return ExitCode.Unhealthy;
        }
    }

    // Each member tells its own map, which may be from before the order. That the member does not leave is believed only of one that has just served a linearizable read; null: of another.
    private static async Task<(long? Copies, string? Loss)> CopiesOfAsync(
        RpcClient client, FrontDoors.Etcd.Protos.Member member)
    {
        var patience = TimeSpan.FromSeconds(10);
        for (MemberListResponse? fresh = null; ; fresh = await client.CallAsync(Rpcs.MemberList, new MemberListRequest { Linearizable = true }, patience, CancellationToken.None))
        {
            PlacementStatusResponse status = await client.CallAsync(Rpcs.PlacementStatus, new PlacementStatusRequest(), patience, CancellationToken.None);
            var now = status.Members.FirstOrDefault(known => known.Id == member.ID);
            if (now is { Mode: Leaving }) { return (now.Copies, QuorumAdvice.Of(status).FirstOrDefault()); }
            if (fresh is null) { continue; }
            if (fresh.Header.MemberId != status.Header.MemberId) { return (null, null); }
            throw new CliException(
                ExitCode.Precondition,
                now is null
                    ? $"member {member.Name} was removed in the meantime"
                    : $"the drain of member {member.Name} was cancelled; it holds {now.Copies} replicas");
        }
    }
}
