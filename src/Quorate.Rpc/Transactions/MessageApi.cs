using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Shards;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>
/// Serves <c>/v1/messages</c>. It admits a request as a transaction with one part, and passes it to the
/// <see cref="IMessageSource"/> of its kind on a member that holds the keyspace's first shard. Thread-safe.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="door">Admits requests, checks their logins, and commits.</param>
/// <param name="stopping">Cancelled when the member stops.</param>
internal sealed class MessageApi(
    INodeClient node, DoorScheduler scheduler, TransactionDoor door, CancellationToken stopping)
{
    private const int StatusBytes = 2;

    private PartPlanning Planning => door.Planning!;

    /// <summary>Serves a client's request, whatever is wrong with it.</summary>
    /// <param name="action">Its route.</param>
    /// <param name="body">Its body.</param>
    /// <param name="call">What else is known of it.</param>
    /// <param name="memory">Holds the memory for its answer.</param>
    public async Task<TransactionAnswer> RunAsync(
        MessageAction action, ReadOnlyMemory<byte> body, TransactionCall call, MemoryShare memory)
    {
        MessageQuestion question;
        try
        {
            question = MessageQuestion.Parse(action, body.Span, call);
        }
        catch (TransactionRefusedException refusal)
        {
            return TransactionAnswer.Of(refusal.Error);
        }

        if (door.Api!.Objection(new(Id: null, [question.Login.Part]), call) is { } objection)
        {
            await AuditedParts.RecordAsync(Planning, question, call, objection.Status).ConfigureAwait(false);
            return TransactionAnswer.Of(objection);
        }

        if (node.Level < FeatureLevel.MessageApi) { return TransactionAnswer.Of(NotUpgraded()); }
        KeyspaceThrottle? throttle = KeyspaceThrottles.Of(node, scheduler).Find(question.Keyspace);
        TransactionAnswer answer = AuditedParts.Refuses(Planning, question)
            ? TransactionAnswer.Of(AuditedParts.Refusal)
            : await GuardAsync(AdmitAsync, call.Stop).ConfigureAwait(false);
        int? status = answer.Status == 429 && call.Stop.IsCancellationRequested ? null : answer.Status;
        await AuditedParts.RecordAsync(Planning, question, call, status).ConfigureAwait(false);
        throttle?.Count(received: body.Length, sent: answer.Body.Length);
        return answer;

        async Task<TransactionAnswer> AdmitAsync(CancellationToken stop) =>
            await LimitedTransactions
                .WaitAsync(throttle is null ? [] : [throttle], body.Length, call.Connection, call.BodyMemory, stop)
                .ConfigureAwait(false) is { } overLimit
                ? TransactionAnswer.Of(overLimit)
                : await RouteAsync(question, memory, stop).ConfigureAwait(false);
    }

    /// <summary>Answers another member with the status and the body of the answer.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> bytes, CancellationToken gone)
    {
        if (stopping.IsCancellationRequested || !node.CanServe(shard)
            || MessageQuestion.Decode(bytes.Span) is not { } question
            || Planning.Find(question.Keyspace) is not { } keyspace || keyspace.Shard != shard)
        {
            return new(RequestOutcome.NoShard, default);
        }

        using var memory = new MemoryClient(Planning.Memory, scheduler, question.Login.From, static () => { })
        {
            Keyspace = keyspace.Name,
        };
        TransactionAnswer answer =
            await GuardAsync(stop => ServeAsync(keyspace, question, memory.Replies, stop), gone).ConfigureAwait(false);
        var reply = new ByteWriter(StatusBytes + answer.Body.Length);
        reply.U16((ushort)answer.Status);
        reply.Raw(answer.Body.Span);
        return new(RequestOutcome.Done, reply.WrittenMemory);
    }

    private static MessageException Unknown() => new(
        503, "outcome-unknown", "The request may have taken effect. Send it again, or receive again.");

    private static MessageException NoLeader(Keyspace keyspace) => MessageException.Unavailable(
        $"The keyspace '{keyspace.Name}' has no leader, is overloaded, or no member that holds it answers.");

    private static JsonObject JsonOf(ReceivedMessage message)
    {
        var conditions = new JsonArray();
        if (message.Condition is { } condition) { conditions.Add((JsonNode)condition); }
        message.Content["receipt"] = message.Receipt;
        message.Content["acknowledge"] =
            new JsonObject { ["if"] = conditions, ["then"] = new JsonArray { (JsonNode)message.Operation } };
        return message.Content;
    }

    private static async Task<string> RejectAsync(IMessageSource source, MessageCall call)
    {
        try
        {
            return await source.RejectAsync(call).ConfigureAwait(false);
        }
        catch (TransactionRefusedException refusal) when (refusal.Error.Status == 400)
        {
            throw MessageException.Invalid(
                $"The message stays, because it cannot move to its dead letters. {refusal.Error.Message}");
        }
    }

    private TransactionError NotUpgraded() =>
        node.MemberLevels.Any(static member => member.Level < FeatureLevel.MessageApi)
            ? new(400, "not-supported", "Some members run an older version. Upgrade them to use /v1/messages.")
            : TransactionError.Unavailable("Not all members have confirmed that they support /v1/messages.");

    // Ends the work when the member stops, and turns its refusals into answers.
    private async Task<TransactionAnswer> GuardAsync(
        Func<CancellationToken, Task<TransactionAnswer>> serve, CancellationToken gone)
    {
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(gone, stopping);
        try
        {
            return await serve(ends.Token).ConfigureAwait(false);
        }
        catch (TransactionRefusedException refusal)
        {
            return TransactionAnswer.Of(refusal.Error);
        }
        catch (MessageException refusal)
        {
            return TransactionAnswer.Of(new TransactionError(refusal.Status, refusal.Code, refusal.Message));
        }
        catch (OperationCanceledException) when (ends.IsCancellationRequested)
        {
            return TransactionAnswer.Of(
                new TransactionError(429, "unavailable", "The member is stopping. Try another member."));
        }
    }

    private async Task<TransactionAnswer> RouteAsync(
        MessageQuestion question, MemoryShare memory, CancellationToken stop)
    {
        (Keyspace? keyspace, PlanAnswer? missing) =
            await Planning.FindAsync(question.Login, stop).ConfigureAwait(false);
        if (keyspace is null) { return TransactionAnswer.Of(missing!.Error!); }
        if (question.Action == MessageAction.Receive) { memory.Client.Input?.NoteDrained(); }
        var router = ShardClient.ForAnyMember(node, TransactionDoor.DoorName);
        if (!router.IsAway(keyspace.Shard)
            || await router.ForwardAsync(keyspace.Shard, question.Encode(), bytes => memory.TryOverdraw(bytes), stop)
                .ConfigureAwait(false) is not { } answer)
        {
            return await ServeAsync(keyspace, question, memory, stop).ConfigureAwait(false);
        }

        return answer is { Outcome: RequestOutcome.Done, Reply.Length: > StatusBytes }
            ? new(new ByteReader(answer.Reply.Span).U16(), answer.Reply[StatusBytes..])
            : throw (question.Action == MessageAction.Reject ? Unknown() : NoLeader(keyspace));
    }

    private async Task<TransactionAnswer> ServeAsync(
        Keyspace keyspace, MessageQuestion question, MemoryShare memory, CancellationToken stop)
    {
        (KvCaller? caller, TransactionError? denial) =
            await Planning.LogInAsync(keyspace, question.Login, stop).ConfigureAwait(false);
        if (denial is not null) { return TransactionAnswer.Of(denial); }
        IMessageSource source = Planning.MessagesOf(keyspace.Machine)
            ?? throw MessageException.Invalid($"The keyspace '{keyspace.Name}' has neither topics nor queues.");
        question.CheckFields(source.Fields);
        var sender = new PartRequest(keyspace, [], [])
        {
            Caller = caller,
            ClientHost = question.Login.From,
            Level = node.Level,
        };
        var call = new MessageCall(
            new(question.Body), sender, memory, plan => CommitAsync(keyspace, question.Login.Part, plan, stop), stop);
        var answer = new JsonObject();
        switch (question.Action)
        {
            case MessageAction.Receive:
                (string cursor, List<ReceivedMessage> messages) = await source.ReceiveAsync(call).ConfigureAwait(false);
                answer["cursor"] = cursor;
                answer["messages"] = new JsonArray([.. messages.Select(JsonOf)]);
                break;
            case MessageAction.Reject:
                answer["deadLetters"] = await RejectAsync(source, call).ConfigureAwait(false);
                break;
            default:
                await source.LeaveAsync(call).ConfigureAwait(false);
                break;
        }

        return TransactionAnswer.Of(200, answer);
    }

    private async Task<bool> CommitAsync(
        Keyspace keyspace, RequestedPart part, Func<IReadView, IEnumerable<ShardPlan>> plan, CancellationToken stop)
    {
        TransactionError? error = null;
        TransactionOutcome outcome =
            await door.Driver.RunAsync(new(PlanAsync) { AwaitsRevisions = true }).ConfigureAwait(false);
        if (error is not null) { throw new TransactionRefusedException(error); }
        return outcome.Status switch
        {
            TransactionStatus.Done => true,
            TransactionStatus.ConditionFailed => false,
            TransactionStatus.Invalid or TransactionStatus.Denied or TransactionStatus.NoSpace =>
                throw new TransactionRefusedException(TransactionError.Of(
                    outcome.Status, part,
                    outcome.Results is [var first, ..] ? Encoding.UTF8.GetString(first.Bytes.Span) : "")),
            TransactionStatus.Wait or TransactionStatus.Conflict or TransactionStatus.Moved
                or TransactionStatus.Aborted or TransactionStatus.Unavailable => throw NoLeader(keyspace),
            _ => throw Unknown(),
        };

        async ValueTask<TransactionPlan> PlanAsync()
        {
            using IReadView? view =
                (await node.ReadAsync(keyspace.Shard, ReadLevel.Linearizable, stop).ConfigureAwait(false)).View;
            if (view is null) { return new([], new(TransactionStatus.Unavailable, [])); }
            try
            {
                // The limit of a client's transaction does not apply, because a dead letter is as large as its message.
                return new([.. plan(view).Select(static one => one.Part)]);
            }
            catch (PartRefusedException refusal)
            {
                error = TransactionError.Of(refusal.Status, part, refusal.Message);
            }

            return new([], new(TransactionStatus.Invalid, []));
        }
    }
}
