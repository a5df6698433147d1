using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>
/// Plans the queue part of <c>POST /v1/transactions</c>. It reads no state, because the keyspace's only shard is the
/// coordinator, which checks rights, receipts and routes when it decides.
/// </summary>
internal sealed class QueuePartPlanner : IPartPlanner
{
    /// <inheritdoc/>
    public ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request)
    {
        if (!request.Conditions.IsEmpty)
        {
            throw new PartRefusedException("A queue part has no \"if\". The operation \"ack\" is its own condition.");
        }

        var part = new QueuePart(
            request.Caller ?? KvCaller.Nobody, [.. request.Operations.Select(one => ReadOperation(one, request))]);
        return
        [
            new(
                new(request.Keyspace.Shard, part.Encode()) { Rank = PartRank.Decides }, Conditions: [],
                [.. Enumerable.Range(0, part.Steps.Length)]),
        ];
    }

    /// <inheritdoc/>
    public IEnumerable<JsonElement> NamesIn(JsonElement operation) =>
        operation[0].ValueEquals("publish") && operation.GetArrayLength() > 3 ? [operation[1], operation[2]]
        : operation[0].ValueEquals(TopicJson.Operation) && operation.GetArrayLength() > 2 ? [operation[1]]
        : [];

    /// <inheritdoc/>
    public IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results) => QueuePart.ReadResults(results.Span)
        .Select(static JsonNode? (copies) => copies is null ? null : new JsonObject { ["queues"] = copies });

    private static PartStep ReadOperation(JsonElement operation, PartRequest request) =>
        (operation[0].GetString(), operation.GetArrayLength()) switch
        {
            ("ack", 2) => Receipt.TryParse(Encoding.UTF8.GetString(JsonBytes.Read(operation[1])), out Receipt receipt)
                ? new AckStep(receipt)
                : throw new PartRefusedException(
                    $"The receipt is malformed. Send the header {Receipt.Header} of a delivery, or an SQS receipt "
                    + "handle."),
            ("publish", 4 or 5) => PublishJson.Read(operation, request),
            (TopicJson.Operation, 3 or 4) => TopicJson.Read(operation, request),
            _ => throw new PartRefusedException(
                """An operation is ["ack", RECEIPT] or ["publish", EXCHANGE, ROUTING_KEY, BODY, OPTIONS]. """
                + """For SNS, it is ["publishToTopic", TOPIC, MESSAGE, OPTIONS]."""),
        };
}
