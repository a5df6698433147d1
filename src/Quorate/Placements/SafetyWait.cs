using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary>Ends a command that has changed the members: it waits until the data has followed.</summary>
/// <param name="isAwaited">Selects the findings that the command waits for.</param>
internal sealed class SafetyWait(Func<ClusterFinding, bool> isAwaited)
{
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(60);

    /// <summary>Waits for all that the full members can repair by themselves.</summary>
    public static SafetyWait ForRepairs { get; } = new(static one => one.IsHealing && !Is(one, SafetyCheck.Standby));

    /// <summary>Also waits until the standby members have caught up.</summary>
    public static SafetyWait ForBothRegions { get; } = new(static one => one.IsHealing);

    /// <summary>Waits until the full members give all data its redundancy, even if that needs the operator.</summary>
    public static SafetyWait ForRedundancy { get; } = new(static one => !Is(one, SafetyCheck.Standby)
        && (one.IsHealing || one.Level == SafetyVerdict.WordOf(SafetyLevel.Degraded)));

    /// <summary>Waits, and then prints what else keeps the data from being safe.</summary>
    /// <param name="clients">The cluster. If one client gets no answer, the next one asks.</param>
    /// <param name="done">What the command has done, as the start of a sentence.</param>
    /// <param name="timeout">The time that is left.</param>
    /// <param name="progress">Receives what the command waits for.</param>
    /// <param name="stop">Ends the waiting.</param>
    /// <exception cref="CliException">The waiting has ended before the data had followed.</exception>
    public async Task RunAsync(
        RpcClient[] clients, string done, TimeSpan timeout, TextWriter progress, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        (long answeredAt, long printedAt, string printed, int turn) = (start, start, "", 0);
        PlacementStatusResponse? first = null;
        while (true)
        {
            string waiting;
            try
            {
                PlacementStatusResponse status = await clients[turn % clients.Length].CallAsync(
                    Rpcs.PlacementStatus, new() { WithSafety = true }, CallTime, CancellationToken.None);
                answeredAt = Stopwatch.GetTimestamp();
                first ??= status;
                if (Pending(status) is not { } pending)
                {
                    Conclude(status, done, progress, first);
                    return;
                }

                waiting = pending;
            }
            catch (RpcFailure e) when (e.Status == StatusCode.Unimplemented)
            {
                return; // The server is etcd, whose members all have all data.
            }
            catch (RpcFailure e)
            {
                (waiting, turn) = ($"the cluster does not answer ({e.Message})", turn + 1);
            }

            if (waiting != printed && Stopwatch.GetElapsedTime(printedAt) > ProgressInterval)
            {
                progress.WriteLine($"waiting: {waiting}");
                (printed, printedAt) = (waiting, Stopwatch.GetTimestamp());
            }

            await Task.Delay(Poll, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested || Stopwatch.GetElapsedTime(start) > timeout
                || Stopwatch.GetElapsedTime(answeredAt) > MaxSilence)
            {
                throw Unfinished(done, waiting);
            }
        }
    }

    /// <summary>What the command still has to wait for; null if nothing, or if the server has no verdict.</summary>
    public string? Pending(PlacementStatusResponse status) =>
        (status.Members.Count > 0 || status.Lacking.Count == 0)
        && status.Safety?.Findings.FirstOrDefault(one => IsCutOff(one) || isAwaited(one)) is { } finding
            ? TerminalText.Clean(finding.Text)
            : null;

    /// <summary>Prints what the cluster cannot repair, and fails if objects may still need the old disks.</summary>
    /// <param name="status">The status at the end of the waiting.</param>
    /// <param name="done">What the command has done, as the start of a sentence.</param>
    /// <param name="progress">Receives the text.</param>
    /// <param name="first">The status at the start of the waiting, if there was any waiting.</param>
    public void Conclude(
        PlacementStatusResponse status, string done, TextWriter progress, PlacementStatusResponse? first = null)
    {
        if (status.Safety is null) { progress.WriteLine(SafetyText.EarlierRelease); }
        if (status.Safety is not { IsSafe: false }) { return; }
        foreach (string line in SafetyText.Of(status)) { progress.WriteLine(line); }
        ClusterFinding? endangered = status.Safety.Findings.FirstOrDefault(one => Is(one, SafetyCheck.Chunks)
            && (this == ForBothRegions || one.Level == SafetyVerdict.WordOf(SafetyLevel.Critical))
            && !IsEarlierLoss(one));
        if (endangered is not null) { throw Unfinished(done, TerminalText.Clean(endangered.Text)); }

        // A rebuild can find a damaged file whose only good copy is on the old disk. That of a replacement begins
        // before the waiting.
        bool IsEarlierLoss(ClusterFinding finding) => this != ForRedundancy
            && finding.Text.StartsWith(ChunkSafety.Lost, StringComparison.Ordinal)
            && (first ?? status).Safety?.Findings.Contains(finding) == true;
    }

    private static CliException Unfinished(string done, string reason) => new(
        ExitCode.Unhealthy,
        $"{done}, but {reason}. Stop no member and erase no disk until 'quorate cluster status' exits with code 0.");

    // A member without a quorum, such as one that was just removed, does not know what the others still repair.
    private static bool IsCutOff(ClusterFinding finding) =>
        Is(finding, SafetyCheck.Members) && finding.Level == SafetyVerdict.WordOf(SafetyLevel.Critical);

    private static bool Is(ClusterFinding finding, SafetyCheck check) => finding.Check == SafetyVerdict.WordOf(check);
}
