using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Kinds;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>Sends events as transactions, which the planner of the target's kind divides among its shards.</summary>
/// <param name="node">This member.</param>
/// <param name="kinds">The kinds of keyspace.</param>
/// <param name="driver">Commits the transactions.</param>
/// <param name="planning">Checks the sender's rights, and plans the parts.</param>
internal sealed class EventRelay(INodeClient node, DoorKinds kinds, TransactionDriver driver, PartPlanning planning)
    : IEventRelay
{
    /// <inheritdoc/>
    public string? DefaultKeyspaceOf(string service) => KindOf(service) is not { } kind ? null
        : node.Keyspaces.All.Where(one => one.Machine == kind.Machine.Id).ToArray() is [var only] ? only.Name
        : kind.Name;

    /// <inheritdoc/>
    public async Task<RelayResult> SendAsync(
        RelayTarget target, IReadOnlyList<RelayedEvent> events, RelayCursor? cursor, CancellationToken stop)
    {
        if (KindOf(target.Service) is not { } kind)
        {
            return new(0, $"This server has no service {PartRequest.Quote(target.Service)}.");
        }

        EventSink sink = kind.Sinks.First(one => one.Service == target.Service);
        var part = new RequestedPart(
            target.Keyspace, Conditions: [],
            [.. events.Select(one => JsonElement.Parse(sink.Append(target.Name, one).ToJsonString()))],
            new(Token: null) { OnBehalfOf = target.User.Length > 0 ? target.User : null });
        TransactionError? error = null;
        TransactionOutcome outcome = await driver.RunAsync(new(PlanAsync) { Cursor = cursor }).ConfigureAwait(false);
        return error is null ? ResultOf(outcome, part, cursor) : Failure(error, target);

        async ValueTask<TransactionPlan> PlanAsync()
        {
            // Only the first shard checks rights again, so a stale view must not decide for the others.
            var question = new PlanQuestion(Position: 0, part, Seed: 0, From: "", IsLinearizable: true)
            {
                IsRelayed = true,
            };
            PlanAnswer answer = await planning.PlanAsync(question, stop).ConfigureAwait(false);
            Keyspace? keyspace = answer.Error is null ? node.Keyspaces.Find(answer.Parts[0].Shard) : null;
            error = node.Keyspaces.Find(target.Keyspace) is { } named && named.Machine != kind.Machine.Id
                ? new(404, "keyspace-not-found", $"The keyspace '{named.Name}' is not of the kind {kind.Name}.")
                : answer.Error ?? (keyspace?.Machine == kind.Machine.Id ? null : Unavailable(part));
            bool isTransient = error is { IsTransient: true } && !stop.IsCancellationRequested;
            return error is null
                ? new(CoordinatedBy(keyspace!.Shard, answer.Parts, cursor))
                : new([], new(isTransient ? TransactionStatus.Unavailable : TransactionStatus.Invalid, []));
        }
    }

    // The cursor must stay in one shard, whichever partitions a batch reaches.
    private static ImmutableArray<PlannedPart> CoordinatedBy(
        ShardId first, ImmutableArray<PlannedPart> parts, RelayCursor? cursor) => cursor is null ? parts :
    [
        (parts.FirstOrDefault(part => part.Shard == first) ?? new(first, default)) with { Rank = PartRank.Decides },
        .. parts.Where(part => part.Shard != first),
    ];

    private static TransactionError Unavailable(RequestedPart part) =>
        new(429, "unavailable", $"The keyspace {PartRequest.Quote(part.Keyspace)} has no leader, or does not answer.");

    private static RelayResult ResultOf(TransactionOutcome outcome, RequestedPart part, RelayCursor? cursor) =>
        outcome.Status switch
        {
            TransactionStatus.Done => new(cursor?.Last ?? 0),
            TransactionStatus.Passed => new(RelayCursor.PositionIn(outcome.Results[0])),
            TransactionStatus.Invalid or TransactionStatus.Denied or TransactionStatus.NoSpace => new(
                0, TransactionError.Of(outcome.Status, part, ReasonOf(outcome)).Message,
                IsDenied: outcome.Status == TransactionStatus.Denied),
            TransactionStatus.ConditionFailed => new(0, "The queue or topic does not exist, or it is full."),
            _ => new(0, Unavailable(part).Message, IsTransient: true),
        };

    private static string ReasonOf(TransactionOutcome outcome) =>
        outcome.Results.IsEmpty ? "" : Encoding.UTF8.GetString(outcome.Results[0].Bytes.Span);

    private DoorKind? KindOf(string service) =>
        kinds.All.FirstOrDefault(kind => kind.Sinks.Any(sink => sink.Service == service));

    // A locked cluster does not reveal which keyspaces exist.
    private RelayResult Failure(TransactionError error, RelayTarget target)
    {
        bool isLocked = node.Keyspaces.IsLocked;
        if (error.Status != 401 && !(error.Status == 404 && isLocked))
        {
            return new(0, error.Message, error.IsTransient, IsDenied: error.Status == 403);
        }

        string subject =
            $"The keyspace {PartRequest.Quote(target.Keyspace)}{(isLocked ? " does not exist, or it" : "")}";
        return new(0, IsDenied: true, Problem: target.User.Length > 0
            ? $"{subject} grants nothing to the user {PartRequest.Quote(target.User)}."
            : $"{subject} requires authentication. Set the rules as a user of the cluster who may write to it.");
    }
}
