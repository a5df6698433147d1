using System.Diagnostics;
using System.Net.Sockets;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;
using Quorate.Settings;

namespace Quorate.Members;

/// <summary>
/// Drains and removes the members whose pods have an ordinal of <paramref name="replicas"/> or more. It keeps no
/// record of its progress: each round reads the cluster's state and takes the next step.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="pods">The addresses of the StatefulSet's pods.</param>
/// <param name="replicas">The number of pods that remain.</param>
/// <param name="former">The number of pods before the change.</param>
/// <param name="output">Receives the progress.</param>
internal sealed class StatefulSetShrink(
    RpcClient client, PodAddresses pods, int replicas, int former, TextWriter output)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    // If no pod is to be deleted, a cluster that is down must not block the change that repairs it.
    private static readonly TimeSpan MaxOptionalWait = TimeSpan.FromSeconds(15);

    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly HashSet<ulong> _keptDrains = [];
    private bool _isOptional = former <= replicas;

    /// <summary>Returns when the surplus pods can be deleted.</summary>
    /// <exception cref="CliException">The cluster refused, the time ran out, or the command was stopped.</exception>
    public async Task RunAsync(TimeSpan timeout, CancellationToken stop)
    {
        string? printed = null;
        while (await TryStepAsync() is { } state)
        {
            if (state != printed) { output.WriteLine(printed = state); }
            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested || Stopwatch.GetElapsedTime(_start) > timeout)
            {
                throw new CliException(
                    ExitCode.Unhealthy,
                    $"The cluster has not finished shrinking ({state}). Keep the pods, and run the command again.");
            }
        }
    }

    // Returns what was done or what the command waits for, or null if it has finished.
    private async Task<string?> TryStepAsync()
    {
        // The pods come first: a pod that is about to join listens until the list of members has it.
        List<int> running = await RunningSurplusPodsAsync();
        try
        {
            MemberListResponse list = await CallAsync(Rpcs.MemberList, new MemberListRequest { Linearizable = true });
            var surplus = list.Members.Where(member => OrdinalOf(member) >= replicas).ToList();
            _isOptional &= surplus.Count == 0;
            if (surplus.Count > 0) { return await StepAsync(list, surplus, running); }
            if (running.Count > 0) { return $"waiting for {pods.NameOf(running[0])} to stop"; }
            if (!_isOptional && await PendingRepairAsync() is { } repair) { return repair; }
            await CancelDrainsAsync(list.Members);
            output.WriteLine($"no member runs in {pods.NameOf(replicas)} or a later pod");
            return null;
        }
        catch (RpcFailure e) when (_isOptional && (e.IsDenied || Stopwatch.GetElapsedTime(_start) > MaxOptionalWait))
        {
            output.WriteLine($"no pod is to be deleted, and the cluster was left as it is: {e.Message}");
            return null;
        }
        catch (RpcFailure e) when (e.IsDenied)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{e.Message}. The command needs a user with the role root (Helm chart: rootSecret).", e);
        }
        catch (RpcFailure e)
        {
            return $"waiting for the cluster: {e.Message}";
        }
    }

    private async Task<string> StepAsync(MemberListResponse list, List<Member> surplus, List<int> running)
    {
        if (surplus.Find(static member => member.IsLearner) is { } learner) { return await RemoveAsync(learner); }
        Dictionary<ulong, MemberPlacement> placed = await PlacementsAsync();
        bool IsUp(Member member) => placed.GetValueOrDefault(member.ID) is { SilenceMilliseconds: 0 };

        // A member that is down goes first, because the quorum may need all the others until then.
        Member[] order = [.. surplus.OrderBy(IsUp).ThenByDescending(OrdinalOf)];

        // The remaining members must be complete, because they alone will be the quorum.
        foreach (int ordinal in Enumerable.Range(0, replicas))
        {
            Member? member = list.Members.FirstOrDefault(one => OrdinalOf(one) == ordinal);

            // No pod can join while a member is down. The cluster refuses this removal if a shard needs the member.
            if (member is null && !IsUp(order[0])) { return await RemoveAsync(order[0]); }
            if (member is null || member.IsLearner || !IsUp(member))
            {
                return $"waiting for {pods.NameOf(ordinal)}, which remains, to run as a voting member";
            }
        }

        await CancelDrainsAsync(list.Members.Except(surplus));
        Member[] undrained =
            [.. order.Where(member => placed.GetValueOrDefault(member.ID)?.Mode != MemberModes.Leaving)];
        if (undrained.Length > 0)
        {
            await DrainAsync(undrained, surplus, list.Members.Count - surplus.Count);
            return $"draining {string.Join(", ", undrained.Select(NameOf))}";
        }

        long left = order.Sum(member => placed[member.ID].Copies);
        if (left > 0)
        {
            return $"{left} {(left == 1 ? "replica" : "replicas")} left to move"
                + (IsUp(order[0]) ? "" : $"; {NameOf(order[0])} is down");
        }

        // A removed member stops by itself once no group needs its vote. A member that is down has no vote to wait for.
        int[] leaving = [.. running.Where(ordinal => !surplus.Exists(member => OrdinalOf(member) == ordinal))];
        return leaving.Length > 0 && IsUp(order[0])
            ? $"waiting for {pods.NameOf(leaving[0])} to stop"
            : await PendingRepairAsync() ?? await RemoveAsync(order[0]);
    }

    private async Task<string?> PendingRepairAsync() =>
        SafetyWait.ForRepairs.Pending(await CallAsync(Rpcs.PlacementStatus, new() { WithSafety = true })) is { } repair
            ? $"waiting: {repair}"
            : null;

    private async Task DrainAsync(Member[] members, List<Member> surplus, int remaining)
    {
        KeyspaceListResponse keyspaces = await CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest());
        string? refusal = keyspaces.Keyspaces.FirstOrDefault(keyspace => keyspace.Copies > remaining) is { } large
            ? $"the keyspace {large.Name} has a replication factor of {large.Copies}; lower it first: "
                + $"quorate keyspace update {large.Name} --replicas {remaining - 1 + (remaining % 2)}"
            : null;
        try
        {
            if (refusal is null)
            {
                foreach (Member member in members)
                {
                    var drain = new MemberModeRequest { Id = member.ID, Mode = MemberModes.Leaving, ForShrink = true };
                    foreach (string warning in (await CallAsync(Rpcs.MemberMode, drain)).Warnings)
                    {
                        output.WriteLine($"Warning: {TerminalText.Clean(warning)}");
                    }
                }

                return;
            }
        }
        catch (RpcFailure e) when (e.Status == StatusCode.FailedPrecondition)
        {
            refusal = e.Message;
        }

        await CancelDrainsAsync(surplus);
        throw new CliException(
            ExitCode.Precondition,
            $"The cluster cannot shrink to {remaining} {(remaining == 1 ? "member" : "members")}: {refusal}");
    }

    // An earlier run with fewer replicas may have begun to drain members that now remain.
    private async Task CancelDrainsAsync(IEnumerable<Member> members)
    {
        Dictionary<ulong, MemberPlacement> placed = await PlacementsAsync();
        foreach (Member member in members.Where(member => OrdinalOf(member) is not null))
        {
            if (placed.GetValueOrDefault(member.ID) is not { Mode: MemberModes.Leaving } drained) { continue; }
            if (!drained.IsDrainedByOperator)
            {
                await CallAsync(
                    Rpcs.MemberMode, new() { Id = member.ID, Mode = MemberModes.Full, Ends = MemberModes.Leaving });
                output.WriteLine($"member {NameOf(member)} is no longer draining");
            }
            else if (_keptDrains.Add(member.ID))
            {
                output.WriteLine(
                    $"an operator has drained member {NameOf(member)}, and that drain continues; to cancel it, run: "
                    + $"quorate member undrain {drained.Name}");
            }
        }
    }

    private async Task<string> RemoveAsync(Member member)
    {
        await CallAsync(Rpcs.MemberRemove, new MemberRemoveRequest { ID = member.ID });
        return $"member {NameOf(member)} removed";
    }

    private async Task<List<int>> RunningSurplusPodsAsync()
    {
        var running = new List<int>();
        for (int ordinal = replicas; ordinal < former; ordinal++)
        {
            if (await ListensAsync(pods.PeerUrlOf(ordinal))) { running.Add(ordinal); }
        }

        return running;
    }

    private static async Task<bool> ListensAsync(ServerUrl url)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var deadline = new CancellationTokenSource(ConnectTimeout);
        try
        {
            await socket.ConnectAsync(url.Host, url.Port, deadline.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    private async Task<Dictionary<ulong, MemberPlacement>> PlacementsAsync() =>
        (await CallAsync(Rpcs.PlacementStatus, new PlacementStatusRequest())).Members
            .ToDictionary(static member => member.Id);

    private Task<TResponse> CallAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> => client.CallAsync(rpc, request, CallTimeout);

    // A member that has not started has no name yet, so the peer URL identifies the pod.
    private int? OrdinalOf(Member member) => pods.OrdinalOf(member.PeerURLs);

    private string NameOf(Member member) => pods.NameOf(OrdinalOf(member)!.Value);
}
