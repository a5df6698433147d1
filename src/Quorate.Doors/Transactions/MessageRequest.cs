using System.Buffers.Text;
using System.Text;
using System.Text.Json;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Reads the fields of a request to <c>/v1/messages</c>. A field that is null counts as missing, and a wrong one throws
/// a <see cref="MessageException"/>.
/// </summary>
/// <param name="body">A JSON object whose strings are valid Unicode.</param>
internal sealed class MessageRequest(JsonElement body)
{
    private const int MaxMessages = 1000;
    private const int MaxWaitMilliseconds = 20_000;
    private const int DefaultWaitMilliseconds = 1000;
    private const int MaxConsumerBytes = 255;
    private const int MaxTokenBytes = 4096;
    private const int MaxReasonLength = 1024;

    /// <summary>The name that the consumer has chosen for itself.</summary>
    public string Consumer => Required("consumer", MaxConsumerBytes);

    /// <summary>The cursor of the previous answer; empty at first.</summary>
    public string Cursor => Text("cursor", MaxTokenBytes) ?? "";

    /// <summary>The maximum number of messages; null for the kind's default.</summary>
    public int? Max => Number("max", 1, MaxMessages);

    /// <summary>How long the server may wait for a message.</summary>
    public TimeSpan Wait =>
        TimeSpan.FromMilliseconds(Number("waitMs", 0, MaxWaitMilliseconds) ?? DefaultWaitMilliseconds);

    /// <summary>The bytes that <see cref="ReceiptOf"/> has encoded.</summary>
    public byte[] Receipt => Required("receipt", MaxTokenBytes) is var text && Base64Url.IsValid(text)
        ? Base64Url.DecodeFromChars(text)
        : throw MessageException.BadReceipt();

    /// <summary>Why a message is rejected. A long text is cut, because a refusal would block the consumer.</summary>
    public string Reason => (Text("reason", int.MaxValue) ?? "") is var text && text.Length <= MaxReasonLength
        ? text
        : text[..(char.IsHighSurrogate(text[MaxReasonLength - 1]) ? MaxReasonLength - 1 : MaxReasonLength)];

    /// <summary>Returns the text of a receipt.</summary>
    public static string ReceiptOf(ReadOnlySpan<byte> bytes) => Base64Url.EncodeToString(bytes);

    /// <summary>Returns a string, or null if it is missing.</summary>
    public string? Text(string name, int maxBytes) =>
        Field(name) is not { } value ? null
        : value.ValueKind != JsonValueKind.String ? throw MessageException.Invalid($"The \"{name}\" must be a string.")
        : value.GetString() is { } text && Encoding.UTF8.GetByteCount(text) <= maxBytes ? text
        : throw MessageException.Invalid($"The \"{name}\" can have at most {maxBytes} bytes.");

    /// <summary>Returns a string that must be there, and must not be empty.</summary>
    public string Required(string name, int maxBytes) => Text(name, maxBytes) is { Length: > 0 } text
        ? text
        : throw MessageException.Invalid($"The request needs a \"{name}\".");

    /// <summary>Returns an integer, or null if it is missing.</summary>
    public int? Number(string name, int min, int max) =>
        Field(name) is not { } value ? null
        : value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out int number) && number >= min && number <= max
            ? number
            : throw MessageException.Invalid($"The \"{name}\" must be an integer from {min} to {max}.");

    private JsonElement? Field(string name) =>
        body.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
