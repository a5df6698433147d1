using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Consumers;

/// <summary>One step of a group's committed offset, which acknowledges a record or passes a gap.</summary>
/// <param name="Group">The group.</param>
/// <param name="TopicId">Tells the topic from a later one of the same name.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Committed">The committed offset before the step; -1 for none.</param>
/// <param name="Next">The committed offset after the step.</param>
internal sealed record RecordReceipt(string Group, uint TopicId, StreamPartition Partition, long Committed, long Next)
{
    /// <summary>The offset of the record.</summary>
    public long Offset { get; init; }

    /// <summary>Reads what <see cref="Encode"/> wrote.</summary>
    public static RecordReceipt Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        var read = new RecordReceipt(
            from.Text(), from.U32(), new(from.Text(), from.VarInt32()), from.VarInt(), from.VarInt())
        {
            Offset = from.VarInt(),
        };
        return from.AtEnd && read is { Group.Length: > 0, TopicId: > 0, Partition.Number: >= 0, Committed: >= 0 }
            && read.Committed <= read.Offset && read.Offset < read.Next
            && TopicNames.IsLegal(read.Partition.Topic)
            ? read
            : throw MessageException.BadReceipt();
    }

    /// <summary>Returns an element of a part, as a planner takes it.</summary>
    public static JsonElement ElementOf(JsonNode node) => JsonElement.Parse(node.ToJsonString());

    /// <summary>Returns the text that clients see.</summary>
    public string Encode()
    {
        var to = new ByteWriter();
        to.Text(Group);
        to.U32(TopicId);
        to.Text(Partition.Topic);
        foreach (long number in (ReadOnlySpan<long>)[Partition.Number, Committed, Next, Offset]) { to.VarInt(number); }
        return MessageRequest.ReceiptOf(to.Written);
    }

    /// <summary>Returns the condition that holds until the step is taken.</summary>
    public JsonObject Condition() => new()
    {
        ["group"] = Group,
        ["topic"] = Partition.Topic,
        ["topicId"] = TopicId,
        ["partition"] = Partition.Number,
        ["offset"] = Committed < 0 ? null : Committed,
    };

    /// <summary>Returns the operation that takes the step.</summary>
    public JsonArray Operation() => new("commit", Group, Partition.Topic, Partition.Number, Next);

    /// <summary>Returns the part that counts an attempt to apply the record.</summary>
    public JsonObject Attempt() => new()
    {
        ["if"] = new JsonArray(Condition()),
        ["then"] = new JsonArray((JsonNode)new JsonArray("attempt", Group, Partition.Topic, Partition.Number)),
    };
}
