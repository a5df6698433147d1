using System.Collections.Immutable;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Quorate.Core;
using Quorate.Doors.Common;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Serves <c>/v1/messages</c> for the topics or queues of one kind. It runs on a member that holds the keyspace's first
/// shard. All methods throw <see cref="MessageException"/> to refuse a request.
/// </summary>
internal interface IMessageSource
{
    /// <summary>The kind's own fields of a request to receive or to leave.</summary>
    ImmutableArray<string> Fields { get; }

    /// <summary>Returns the next messages, and the cursor for the next request.</summary>
    Task<(string Cursor, List<ReceivedMessage> Messages)> ReceiveAsync(MessageCall call);

    /// <summary>Moves a message to its dead letters, and returns their name.</summary>
    Task<string> RejectAsync(MessageCall call);

    /// <summary>Gives up what the consumer holds.</summary>
    Task LeaveAsync(MessageCall call);
}

/// <summary>One request to <c>/v1/messages</c>, after its login.</summary>
/// <param name="Request">Its fields.</param>
/// <param name="Sender">Its keyspace and its user, as an empty part of a transaction.</param>
/// <param name="Memory">Holds the memory for its answer.</param>
/// <param name="CommitAsync">
/// Commits the parts that a function plans from a linearizable view. It returns false if a condition is false.
/// </param>
/// <param name="Stop">Cancelled when the client has gone, or the member stops.</param>
internal sealed record MessageCall(
    MessageRequest Request, PartRequest Sender, MemoryShare Memory,
    Func<Func<IReadView, IEnumerable<ShardPlan>>, Task<bool>> CommitAsync, CancellationToken Stop)
{
    private const int Copies = 6; // As stored, as UTF-16 text, and as JSON in a buffer that doubles.
    private const int MessageBytes = 1024; // The fields beside the key, the value and the headers.

    /// <summary>Waits for the memory that an answer needs for some more messages.</summary>
    public ValueTask ReserveAsync(int messages, long bytes) =>
        Memory.GrowAsync(Memory.Bytes + (Copies * (bytes + (messages * MessageBytes))), Stop);
}

/// <summary>A message in the answer to a receive.</summary>
/// <param name="Receipt">What a request to reject it sends.</param>
/// <param name="Condition">Holds until it is acknowledged; null if the operation is its own condition.</param>
/// <param name="Operation">Acknowledges it.</param>
/// <param name="Content">Its key, its value, its headers and its origin.</param>
internal sealed record ReceivedMessage(string Receipt, JsonObject? Condition, JsonArray Operation, JsonObject Content)
{
    private const int MaxTextBytes = 256 * 1024; // JSON's escapes can multiply the size of a text by six.

    /// <summary>Writes a key, a value or a header. A large one is always base64.</summary>
    public static JsonNode JsonOf(ReadOnlySpan<byte> value) => value.Length <= MaxTextBytes
        ? JsonBytes.Write(value)
        : new JsonObject { ["base64"] = JsonValue.Create(ByteArrays.Copy(value), Base64Json.Default.ByteArray) };
}

/// <summary>Writes bytes as base64 without a string in between.</summary>
[JsonSerializable(typeof(byte[]))]
internal sealed partial class Base64Json : JsonSerializerContext;

/// <summary>Refuses a request to <c>/v1/messages</c>.</summary>
/// <param name="status">The HTTP status.</param>
/// <param name="code">The name by which programs recognize the error.</param>
/// <param name="message">Whole sentences for people.</param>
internal sealed class MessageException(int status, string code, string message) : Exception(message)
{
    public int Status => status;

    public string Code => code;

    public static MessageException Invalid(string message) => new(400, "invalid", message);

    public static MessageException BadReceipt() =>
        Invalid("The \"receipt\" is malformed. Send the receipt of a message that this keyspace has returned.");

    public static MessageException NoLogin() => new(
        401, "unauthenticated", "The keyspace requires a login, and the request has no valid credentials.");

    public static MessageException Denied(string message) => new(403, "permission-denied", message);

    public static MessageException Stale() => new(
        409, "condition-failed",
        "The receipt is stale, because the message is acknowledged or was delivered again. Receive again.");

    public static MessageException Unavailable(string reason) => new(429, "unavailable", $"{reason} Try again.");

    public static MessageException NoSpace() => new(
        507, "no-space", "The keyspace has reached its quota, a disk is full, or an alarm forbids writes.");
}
