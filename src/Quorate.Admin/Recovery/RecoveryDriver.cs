using System.Text;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>How a step of a recovery ended. With neither text, the recovery is done.</summary>
/// <param name="Objection">Why it must not continue.</param>
/// <param name="Waiting">What it waits for, as a clause that follows "until".</param>
internal readonly record struct RecoveryProgress(string? Objection, string? Waiting);

/// <summary>
/// Carries surveys and orders between the members and <see cref="RecoveryPlan"/>, which makes all decisions. It keeps
/// no state, so any member can continue what another began. Question: u8 (1) for a survey, or u8 (2) | order. Answer:
/// the survey, or the order's refusal as UTF-8 text, which is empty if the order was accepted.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="own">Its part in a recovery.</param>
/// <param name="peers">Finds members that this one does not know; null if it need not plan.</param>
internal sealed class RecoveryDriver(INodeClient node, IRecoverableNode own, IPeerDirectory? peers)
{
    private const byte SurveyQuestion = 1;
    private const byte OrderQuestion = 2;

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The driver of a node; null if the node cannot recover.</summary>
    public static RecoveryDriver? Of(INodeClient node, IPeerDirectory? peers = null) =>
        node is IRecoverableNode own ? new(node, own, peers) : null;

    /// <summary>True if an earlier recovery has already given up all members that a plan gives up.</summary>
    public bool IsBegun(RecoveryPlan plan) => plan.DeclaredLost.All(own.HasDeclaredLost);

    /// <summary>Makes a plan from the surveys of all members that answer. It changes nothing.</summary>
    public async Task<RecoveryPlan> PlanAsync(CancellationToken stop)
    {
        RecoveryReport[] surveys = await SurveyAllAsync(stop).ConfigureAwait(false);
        var plan = RecoveryPlan.Make(surveys);
        if (plan is not { IsDone: false, RefusalReason: null }) { return plan; }

        // Shards without a replica stay in the plan after a recovery has finished.
        if (IsBegun(plan)) { return plan with { IsDone = RecoveryPlan.Make(surveys, new(plan.DeclaredLost)).IsDone }; }
        MemberRecord[] unknown = peers is null ? [] : await peers.FindUnknownAsync().ConfigureAwait(false);
        return unknown is [var first, ..]
            ? plan with
            {
                RefusalReason = $"the member {first.Name} is running and may have newer data, but it joined while "
                    + $"{node.Node} was down; add {first.ClientUrls.FirstOrDefault("its client URL")} to the "
                    + "--endpoints of 'quorate recover', or stop that member for good",
            }
            : plan;
    }

    /// <summary>Takes the next step of a confirmed plan.</summary>
    /// <param name="survivors">The members that the plan keeps. The step waits for all of them.</param>
    /// <param name="request">What was confirmed.</param>
    /// <param name="stop">Gives up.</param>
    public async Task<RecoveryProgress> StepAsync(
        IEnumerable<NodeId> survivors, RecoveryRequest request, CancellationToken stop)
    {
        RecoveryReport[] surveys = await SurveyAllAsync(stop).ConfigureAwait(false);
        if (survivors.Except(surveys.Select(static survey => survey.Member)).ToArray() is [var silent, ..])
        {
            return new(null, $"{silent} answers");
        }

        var plan = RecoveryPlan.Make(surveys, request with { Level = node.Level });
        if (plan.RefusalReason is not null || plan.IsDone) { return new(plan.RefusalReason, null); }
        string?[] refusals =
            await Task.WhenAll(plan.Orders.Select(order => SendAsync(order, stop))).ConfigureAwait(false);
        return new(null, refusals.OfType<string>().FirstOrDefault() ?? plan.WaitingFor ?? "the next step is possible");
    }

    /// <summary>Answers the question of another member's driver.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(ReadOnlyMemory<byte> question)
    {
        if (question.Span is [SurveyQuestion])
        {
            return new(RequestOutcome.Done, (await own.GetRecoveryReportAsync().ConfigureAwait(false)).Encode());
        }

        if (question.Span is not [OrderQuestion, ..] || RecoveryOrder.Decode(question.Span[1..]) is not { } order)
        {
            return new(RequestOutcome.NoShard, default);
        }

        string? refusal = await own.RecoverAsync(order).ConfigureAwait(false);
        return new(RequestOutcome.Done, Encoding.UTF8.GetBytes(refusal ?? ""));
    }

    private async Task<RecoveryReport[]> SurveyAllAsync(CancellationToken stop)
    {
        IEnumerable<NodeId> others =
            (node.CallConnections?.Peers ?? []).Where(peer => node.IsConnectedTo(peer) && !own.HasDeclaredLost(peer));
        RecoveryReport?[] surveys = await Task.WhenAll(others.Prepend(node.Node).Select(async member =>
            await AskAsync(member, [SurveyQuestion], stop).ConfigureAwait(false) is { } answer
                ? RecoveryReport.Decode(answer.Span)
                : null)).ConfigureAwait(false);
        return [.. surveys.OfType<RecoveryReport>()];
    }

    // An order that is lost is made again by the next step.
    private async Task<string?> SendAsync(RecoveryOrder order, CancellationToken stop) =>
        await AskAsync(order.Member, [OrderQuestion, .. order.Encode()], stop).ConfigureAwait(false)
            is { IsEmpty: false } refusal
            ? $"{order.Member} accepts a step ({Encoding.UTF8.GetString(refusal.Span)})"
            : null;

    private async Task<ReadOnlyMemory<byte>?> AskAsync(NodeId member, byte[] question, CancellationToken stop)
    {
        if (member == node.Node) { return (await AnswerAsync(question).ConfigureAwait(false)).Reply; }
        if (node.ShardCalls is not { } calls) { return null; }
        using CancellationTokenSource time = node.Time.CreateTimeout(AskTimeout, stop);
        var request = new ShardRequest(RpcServer.DoorName, ShardRequest.NoShard, question, IsRetryable: true);
        ProposeResult result = await calls.CallMemberAsync(member, request, time.Token).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested(); // A member that was not waited for must not count as lost.
        if (result.Outcome != RequestOutcome.Done) { return null; }
        return result.Reply;
    }
}
