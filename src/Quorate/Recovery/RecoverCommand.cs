using System.CommandLine;
using System.Diagnostics;
using Quorate.Backup;
using Quorate.Cli;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;

namespace Quorate.Recovery;

/// <summary><c>quorate recover</c>.</summary>
internal sealed class RecoverCommand
{
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BetweenSteps = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan VerdictTime = TimeSpan.FromSeconds(30);

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Print the plan and its confirmation code, and change nothing.",
    };

    private readonly Option<string?> _confirm = new("--yes", "--confirm")
    {
        Description = "Confirm the plan without a prompt. Give the code that --dry-run prints with the plan; it "
            + "confirms no other plan.",
        HelpName = "code",
    };

    private readonly Option<bool> _startEmpty = new("--start-empty")
    {
        Description = "Let shards of which no replica survives start again without their data.",
    };

    private readonly Option<bool> _allowPartial = new("--allow-partial")
    {
        Description = "Let standby members take over even if they lack a shard, or transactions could be half applied.",
    };

    private readonly EndpointsOption _endpoints = Common.ClusterEndpoints();
    private readonly Option<double> _timeout = Common.Timeout(600, "until the shards serve again");
    private readonly Option<string> _format = Common.Format();

    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var command = new RecoverCommand();
        var verb = new Verb(
            "recover",
            "Recover shards that have lost their quorum for good. The command gives up the members that do not answer, "
            + "and continues each shard from its best surviving replica. It first prints a plan with what may be lost, "
            + "and acts only when you confirm it. Give the endpoints of all members that you know; the command "
            + "also looks for those that they know, and leaves out none that answers. If it is "
            + "interrupted, run it again. Exit code 3 if it refuses or is not confirmed, 10 if a shard stays "
            + "unavailable, or if objects are lost or could not be checked.",
            "quorate recover", "quorate recover --user root --dry-run", "quorate recover --yes 5c1e07aa")
        {
            command._dryRun, command._confirm, command._startEmpty, command._allowPartial, command._endpoints,
            command._timeout, command._format,
        };
        verb.SetAction(async (parsed, stop) => (int)await command.RunAsync(parsed, stop));
        return verb;
    }

    private static async Task<RecoveryPlanResponse> PlanAsync(RpcClient client, CancellationToken stop)
    {
        try
        {
            return await VerbCalls.CallAsync(client, Rpcs.RecoveryPlan, new(), CallTime, isWrite: false, stop);
        }
        catch (CliException e) when (QuorumAdvice.IsNotHeld(e.Message))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{QuorumAdvice.NoDefault} That keyspace has the users, so no member can check who you are. Start a "
                + "member that holds it. If all of them are lost for good, restart one surviving member with "
                + "--force-new-cluster. Nothing was changed.",
                e);
        }
        catch (CliException e) when (e.InnerException
            is RpcFailure { Kind: FailureKind.BadToken } or RpcFailure { Status: StatusCode.PermissionDenied })
        {
            throw new CliException(e.Code, $"{e.Message}; log in with --user root. Nothing was changed.", e);
        }
        catch (CliException e) when (e.Code == ExitCode.Precondition)
        {
            throw new CliException(e.Code, $"Cannot recover: {TerminalText.Clean(e.Message)}. Nothing was changed.", e);
        }
    }

    private static void RequireConfirmation(PrintedPlan plan, string? code, TextWriter error)
    {
        if (code == plan.Code || (code is not null && plan.IsContinuation)) { return; }
        if (code is not null)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"The code {TerminalText.Clean(code)} does not confirm this plan. Nothing was changed. Read the plan "
                + $"again; to carry it out, use --yes {plan.Code}");
        }

        if (Console.IsInputRedirected)
        {
            throw new CliException(
                ExitCode.Precondition, $"Nothing was changed. To carry out this plan, add --yes {plan.Code}");
        }

        error.Write("Type 'yes' to carry out this plan: ");
        if (Console.ReadLine()?.Trim() != "yes")
        {
            throw new CliException(ExitCode.Precondition, "Nothing was changed.");
        }
    }

    private static async Task CarryOutAsync(
        RpcClient client, PrintedPlan plan, bool allowsPartial, TimeSpan timeout, TextWriter progress,
        CancellationToken stop)
    {
        var request = new RecoveryStepRequest
        {
            Survivors = { plan.Plan.Survivors.Select(static member => member.Id) },
            GivenUp = { plan.Plan.GivenUp.Select(static member => member.Id) },
            StartEmpty = plan.StartsEmpty,
            AllowPartial = allowsPartial,
        };
        string told = "";
        for (long start = Stopwatch.GetTimestamp(); ; await Task.Delay(BetweenSteps, stop))
        {
            string waiting;
            try
            {
                RecoveryStepResponse step = await client.CallAsync(Rpcs.RecoveryStep, request, CallTime, stop);
                if (step.IsDone) { return; }
                waiting = step.Waiting;
            }
            catch (RpcFailure e) when (e.Kind is FailureKind.NotSent or FailureKind.NotNow or FailureKind.Unknown)
            {
                waiting = $"an endpoint answers ({e.Message})";
            }
            catch (RpcFailure e)
            {
                throw new CliException(
                    ExitCode.Failed, $"The recovery stopped: {e.Message}. Run 'quorate recover' for a new plan.", e);
            }

            if (waiting != told) { progress.WriteLine($"waiting until {TerminalText.Clean(waiting)}"); }
            told = waiting;
            if (Stopwatch.GetElapsedTime(start) > timeout)
            {
                throw new CliException(
                    ExitCode.OutcomeUnknown,
                    "The recovery has not finished in time. To finish it, run the same command again.");
            }
        }
    }

    // The recovered shards may have applied more entries than those that the plan has counted by.
    private static async Task RecountChunksAsync(RpcClient client, PrintedPlan plan, CancellationToken stop)
    {
        if (plan.Plan.Chunks.Count == 0) { return; }
        try
        {
            var request = new RecoveryPlanRequest { CountChunks = true };
            plan.TakeCounts((await client.CallAsync(Rpcs.RecoveryPlan, request, CallTime, stop)).Chunks);
        }
        catch (RpcFailure)
        {
            // The plan's counts stand.
        }
    }

    // The plan knows what was lost, and the verdict says whether the rest serves again. The cluster rebuilds lost
    // sites by itself, which takes long if they are large. Returns the last status; null if the cluster gave none.
    private static async Task<PlacementStatusResponse?> AwaitVerdictAsync(
        RpcClient client, PrintedPlan plan, CancellationToken stop)
    {
        PlacementStatusResponse? status = null;
        for (long start = Stopwatch.GetTimestamp(); ; await Task.Delay(BetweenSteps, stop))
        {
            status = await QuorumAdvice.FindSafetyAsync(client, CallTime, stop) ?? status;
            if (!plan.Awaits(status) || Stopwatch.GetElapsedTime(start) > VerdictTime) { return status; }
        }
    }

    private async Task<ExitCode> RunAsync(ParseResult parsed, CancellationToken stop)
    {
        (bool isDryRun, string? code) = (parsed.GetValue(_dryRun), parsed.GetValue(_confirm));
        if (isDryRun && code is not null)
        {
            throw new CliException(ExitCode.Usage, "Give either --dry-run or --yes. Nothing was changed.");
        }

        (TextWriter output, TextWriter error) =
            (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        bool isJson = Common.IsJson(parsed, _format);
        TextWriter text = isJson ? error : output;
        TimeSpan timeout = Common.TimeoutOf(parsed, _timeout);
        EndpointAccess access = _endpoints.Access(parsed);
        using var running = new RunningMembers(Common.EndpointUris(parsed, _endpoints), access);
        using RpcClient client = access.Connect(await running.FindAsync(stop));
        var plan = new PrintedPlan(await PlanAsync(client, stop), parsed.GetValue(_startEmpty));
        if (!plan.HasWork && plan.Lost.Length == 0)
        {
            PlacementStatusResponse status = await QuorumAdvice.FindSafetyAsync(client, CallTime, stop) ?? new();
            if (StandbyAdvice.Hold(status) is { } hold)
            {
                throw new CliException(ExitCode.Unhealthy, $"No shard needs a recovery. {hold}");
            }

            string[] sites = [.. SiteAdvice.Of(status)];
            foreach (string line in sites) { text.WriteLine(line); }
            output.WriteLine(isJson
                ? plan.ToJson("healthy").ToJsonString()
                : $"Every {(sites.Length > 0 ? "other " : "")}shard has a quorum. There is nothing to recover.");
            if (status.Safety is not { IsSafe: false } safety) { return ExitCode.Ok; }
            foreach (string line in SafetyText.Of(status)) { error.WriteLine(line); }
            return !isDryRun && safety.Findings is [{ Level: "critical" }, ..] ? ExitCode.Unhealthy : ExitCode.Ok;
        }

        // An interrupted takeover may have made its survivors full members already.
        if (parsed.GetValue(_allowPartial) && plan.Plan is { IsTakeover: false, IsBegun: false, Gap: "" })
        {
            throw new CliException(
                ExitCode.Usage,
                "--allow-partial applies only when standby members take over, but full members survive. Nothing was "
                + "changed. For shards without a surviving replica, use --start-empty.");
        }

        await running.RequireAllInAsync(plan.Plan, stop);
        plan.Write(text);
        string gap = TerminalText.Clean(plan.Plan.Gap);
        if (gap.Length > 0 && !parsed.GetValue(_allowPartial))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"Cannot take over: {gap}. Nothing was changed. Start the standby "
                + "members that are down, or accept this with --allow-partial.");
        }

        if (gap.Length > 0) { text.WriteLine($"The takeover is partial: {gap}."); }
        if (plan.HasWork) { IdentifierReuse.WarnOfRecovery(await QuorumAdvice.FindStatusAsync(client, stop), text); }
        if (isDryRun || !plan.HasWork)
        {
            string flag = gap.Length > 0 ? "--allow-partial " : "";
            if (plan.HasWork) { text.WriteLine($"To carry out this plan, use {flag}--yes {plan.Code}"); }
            if (isJson) { output.WriteLine(plan.ToJson("planned").ToJsonString()); }
            return isDryRun ? ExitCode.Ok : ExitCode.Unhealthy;
        }

        RequireConfirmation(plan, code, error);
        if (code is null)
        {
            // The operator may have taken minutes to answer.
            var now = new PrintedPlan(await PlanAsync(client, stop), plan.StartsEmpty);
            if (now.Code != plan.Code)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    "The plan has changed meanwhile. Nothing was changed. Run the command again.");
            }

            await running.RequireAllInAsync(plan.Plan, stop);
        }

        await CarryOutAsync(client, plan, parsed.GetValue(_allowPartial), timeout, error, stop);
        await RecountChunksAsync(client, plan, stop);
        PlacementStatusResponse? after = await AwaitVerdictAsync(client, plan, stop);
        foreach (string line in SafetyText.Of(after ?? new())) { error.WriteLine(line); }
        bool isWhole = plan.WriteResult(text, after);
        if (isJson) { output.WriteLine(plan.ToJson("recovered").ToJsonString()); }
        return isWhole ? ExitCode.Ok : ExitCode.Unhealthy;
    }
}
