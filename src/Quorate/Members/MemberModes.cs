using System.CommandLine;
using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Host;
using Quorate.Kv;
using Quorate.Settings;

namespace Quorate.Members;

/// <summary><c>quorate member drain|undrain|maintenance</c>: what a member is to do for the others.</summary>
internal static class MemberModes
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(500);

    /// <summary>Empties a member.</summary>
    public static Verb Drain()
    {
        Argument<string> member = Member();
        var force = new Option<bool>("--force") { Description = "Also if the others have little room for it, or stand in too few zones." };
        var noWait = new Option<bool>("--no-wait") { Description = "Do not wait until it is empty; quorate cluster status shows how far it is." };
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout(3600));
        var verb = new Verb(
            "drain",
            "Bring all that a member holds to the others, and wait until it is empty: then it can be removed at once. Ctrl+C ends the waiting alone. "
            + "Exit code 3, with the reason, if the others cannot take it.",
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
            FrontDoors.Etcd.Protos.Member found = await SetAsync(client, parsed.GetValue(member)!, "leaving", 0, parsed.GetValue(force), signals.Token);
            output.WriteLine($"member {found.Name} is leaving");
            return parsed.GetValue(noWait) ? (int)ExitCode.Ok : (int)await WaitAsync(client, found, wait, output, signals.Token);
        });
        return verb;
    }

    /// <summary>Ends that.</summary>
    public static Verb Undrain()
    {
        Argument<string> member = Member();
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout());
        var verb = new Verb("undrain", "Let a member that was leaving stay, and hold its part again.", "quorate member undrain c") { member, endpoints, timeout };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            FrontDoors.Etcd.Protos.Member found = await SetAsync(client, parsed.GetValue(member)!, "full", 0, force: false, cancellationToken);
            parsed.InvocationConfiguration.Output.WriteLine($"member {found.Name} stays");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    /// <summary>Lets a member be switched off for a while.</summary>
    public static Verb Maintenance()
    {
        Argument<string> member = Member();
        var span = new Option<string>("--for") { Description = "How long it may be away: 30m, 2h. Until then nothing is made anew elsewhere.", HelpName = "time" };
        var end = new Option<bool>("--end") { Description = "It is back." };
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout());
        var verb = new Verb(
            "maintenance", "Say that a member will be switched off for a while: the others lead in its place, and what it holds is not replaced.",
            "quorate member maintenance c --for 30m", "quorate member maintenance c --end")
        {
            member, span, end, endpoints, timeout,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            string? text = parsed.GetValue(span);
            bool isEnd = parsed.GetValue(end);
            TimeSpan time = default;
            if (isEnd == (text is not null) || (text is not null && (!GoDuration.TryParse(text, out time) || time < TimeSpan.FromSeconds(1))))
            {
                throw new CliException(ExitCode.Usage, "Say how long, --for 30m, or that it is over, --end. Nothing was done.");
            }

            using RpcClient client = Common.Client(parsed, endpoints);
            FrontDoors.Etcd.Protos.Member found = await SetAsync(client, parsed.GetValue(member)!, isEnd ? "full" : "maintenance", (long)time.TotalMilliseconds, force: false, cancellationToken);
            parsed.InvocationConfiguration.Output.WriteLine(isEnd ? $"member {found.Name} is back" : $"member {found.Name} may be away for {text}");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static async Task<FrontDoors.Etcd.Protos.Member> SetAsync(RpcClient client, string nameOrId, string mode, long milliseconds, bool force, CancellationToken stop)
    {
        var patience = TimeSpan.FromSeconds(10);
        FrontDoors.Etcd.Protos.Member found = await MemberCalls.FindAsync(client, nameOrId, patience, stop);
        var request = new MemberModeRequest { Id = found.ID, Mode = mode, Milliseconds = milliseconds, Force = force };
        await VerbCalls.CallAsync(client, Rpcs.MemberMode, request, patience, isWrite: true, stop);
        return found;
    }

    /// <summary>Tells how many copies a member has that is leaving, until it has none.</summary>
    internal static async Task<ExitCode> WaitAsync(RpcClient client, FrontDoors.Etcd.Protos.Member member, TimeSpan wait, TextWriter output, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        long told = -1;
        while (true)
        {
            try
            {
                if (await CopiesOfAsync(client, member) is { } copies && copies != told)
                {
                    output.WriteLine(copies == 0 ? $"it is empty; remove it: quorate member remove {member.Name}" : $"{copies} {(copies == 1 ? "copy" : "copies")} left");
                    if (copies == 0) { return ExitCode.Ok; }
                    told = copies;
                }
            }
            catch (RpcFailure) when (Stopwatch.GetElapsedTime(start) < wait)
            {
                // No leader for a moment, or the member that was asked is gone: the others go on.
            }

            await Task.Delay(LookEvery, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stop.IsCancellationRequested && Stopwatch.GetElapsedTime(start) < wait) { continue; }
            output.WriteLine($"it goes on leaving; look: quorate cluster status; let it stay: quorate member undrain {member.Name}");
            return stop.IsCancellationRequested ? ExitCode.Ok : ExitCode.Unhealthy;
        }
    }

    // Each member tells its own map, which may be from before the order. That the member does not leave is believed only of one that has just served a linearizable read; null: of another.
    private static async Task<long?> CopiesOfAsync(RpcClient client, FrontDoors.Etcd.Protos.Member member)
    {
        var patience = TimeSpan.FromSeconds(10);
        for (MemberListResponse? fresh = null; ; fresh = await client.CallAsync(Rpcs.MemberList, new MemberListRequest { Linearizable = true }, patience, CancellationToken.None))
        {
            PlacementStatusResponse status = await client.CallAsync(Rpcs.PlacementStatus, new PlacementStatusRequest(), patience, CancellationToken.None);
            var now = status.Members.FirstOrDefault(known => known.Id == member.ID);
            if (now is { Mode: "leaving" }) { return now.Copies; }
            if (fresh is null) { continue; }
            if (fresh.Header.MemberId != status.Header.MemberId) { return null; }
            throw new CliException(
                ExitCode.Precondition, now is null ? $"member {member.Name} was removed meanwhile" : $"member {member.Name} was told to stay meanwhile; it holds {now.Copies} copies");
        }
    }

    private static Argument<string> Member() => new("member") { Description = "Its name, or its id as member list shows it." };
}
