using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Checkers;

/// <summary>The type of a history event, as in Jepsen.</summary>
public enum HistoryEventType
{
    /// <summary>A client sends a request.</summary>
    Invoke,

    /// <summary>The operation took effect.</summary>
    Ok,

    /// <summary>The operation did not take effect, and never will.</summary>
    Fail,

    /// <summary>
    /// The outcome is unknown: the operation may have taken effect, or may take effect later. This type also marks the
    /// start or the end of a fault.
    /// </summary>
    Info,
}

/// <summary>One line of a history: a timestamped request, response or fault. Immutable.</summary>
public sealed class HistoryEvent
{
    /// <summary>The process name that marks a fault.</summary>
    public const string FaultProcess = "nemesis";

    /// <summary>The maximum time: 2^53 - 1 microseconds, which every JSON reader represents exactly.</summary>
    public const long MaxTime = (1L << 53) - 1;

    private HistoryEvent(JsonElement json) => Json = json;

    /// <summary>The client's non-negative process number, or -1 if the event is a fault.</summary>
    public int Process { get; private init; }

    /// <summary>The type of the event.</summary>
    public HistoryEventType Type { get; private init; }

    /// <summary>
    /// The operation's name in its model, such as <c>read</c> or <c>txn</c>, or a fault's name, such as
    /// <c>partition</c>.
    /// </summary>
    public required string Function { get; init; }

    /// <summary>The target object, if any. A numeric key is converted to text.</summary>
    public string? Key { get; private init; }

    /// <summary>
    /// The argument or result. The element's kind is <see cref="JsonValueKind.Undefined"/> if the line has no "value"
    /// field.
    /// </summary>
    public JsonElement Value { get; private init; }

    /// <summary>False if the operation ran and its comparison failed.</summary>
    public bool Applied { get; private init; }

    /// <summary>The time in microseconds. All events of a history use the same clock.</summary>
    public long Time { get; private init; }

    /// <summary>The line number in the file (1-based), or 0 for an event created in memory.</summary>
    public int Line { get; private init; }

    /// <summary>The whole line, for model-specific fields.</summary>
    public JsonElement Json { get; }

    /// <summary>True if the event describes a fault.</summary>
    public bool IsFault => Process < 0;

    /// <summary>Creates an event in memory, as if it had been read from a file.</summary>
    /// <param name="process">The client, or -1 for a fault.</param>
    /// <param name="type">The type of the event.</param>
    /// <param name="function">The operation's name.</param>
    /// <param name="time">The time in microseconds, at most <see cref="MaxTime"/>.</param>
    /// <param name="key">The target object, if any.</param>
    /// <param name="value">The argument or result, if any.</param>
    /// <param name="applied">False if a comparison failed.</param>
    /// <param name="extraFields">Model-specific fields.</param>
    public static HistoryEvent Create(
        int process,
        HistoryEventType type,
        string function,
        long time,
        string? key = null,
        JsonNode? value = null,
        bool applied = true,
        params ReadOnlySpan<(string Name, JsonNode? Value)> extraFields)
    {
        var line = new ArrayBufferWriter<byte>(128);
        using (var json = new Utf8JsonWriter(line))
        {
            json.WriteStartObject();
            if (process < 0) { json.WriteString("process"u8, FaultProcess); } else { json.WriteNumber("process"u8, process); }
            json.WriteString("type"u8, NameOf(type));
            json.WriteString("f"u8, function);
            if (key is not null) { json.WriteString("key"u8, key); }
            if (value is not null)
            {
                json.WritePropertyName("value"u8);
                value.WriteTo(json);
            }

            if (!applied) { json.WriteBoolean("applied"u8, false); }
            foreach ((string name, JsonNode? member) in extraFields)
            {
                json.WritePropertyName(name);
                if (member is null) { json.WriteNullValue(); } else { member.WriteTo(json); }
            }

            json.WriteNumber("time"u8, time);
            json.WriteEndObject();
        }

        return Parse(JsonElement.Parse(line.WrittenSpan), 0);
    }

    /// <summary>Parses the fields that all events have.</summary>
    /// <param name="json">The line, which must be a JSON object.</param>
    /// <param name="line">The line number, for error messages.</param>
    /// <exception cref="HistoryException">A field is missing, of the wrong type or out of range.</exception>
    public static HistoryEvent Parse(JsonElement json, int line)
    {
        string function = GetField(json, "f") is { ValueKind: JsonValueKind.String } f && f.GetString() is { Length: > 0 } name
            ? name
            : throw InvalidField(json, line, "f", "the operation's name, a text such as \"read\"");
        return new HistoryEvent(json)
        {
            Line = line,
            Function = function,
            Process = GetField(json, "process") switch
            {
                { ValueKind: JsonValueKind.Number } p when p.TryGetInt32(out int process) && process >= 0 => process,
                { ValueKind: JsonValueKind.String } p when p.ValueEquals(FaultProcess) => -1,
                _ => throw InvalidField(json, line, "process", $"the client, a number from 0 to {int.MaxValue}, or \"{FaultProcess}\" for a fault"),
            },
            Type = GetField(json, "type") switch
            {
                { ValueKind: JsonValueKind.String } t when t.ValueEquals("invoke"u8) => HistoryEventType.Invoke,
                { ValueKind: JsonValueKind.String } t when t.ValueEquals("ok"u8) => HistoryEventType.Ok,
                { ValueKind: JsonValueKind.String } t when t.ValueEquals("fail"u8) => HistoryEventType.Fail,
                { ValueKind: JsonValueKind.String } t when t.ValueEquals("info"u8) => HistoryEventType.Info,
                _ => throw InvalidField(json, line, "type", "\"invoke\", \"ok\", \"fail\" (it had no effect) or \"info\" (nobody knows)"),
            },
            Time = GetField(json, "time") is { ValueKind: JsonValueKind.Number } at && at.TryGetInt64(out long time) && time is >= 0 and <= MaxTime
                ? time
                : throw InvalidField(json, line, "time", $"whole microseconds, from 0 to {MaxTime}"),
            Key = GetField(json, "key") switch
            {
                { ValueKind: JsonValueKind.Undefined or JsonValueKind.Null } => null,
                { ValueKind: JsonValueKind.String } k => k.GetString(),
                { ValueKind: JsonValueKind.Number } k => k.GetRawText(),
                _ => throw InvalidField(json, line, "key", "a text or a number"),
            },
            Applied = GetField(json, "applied") switch
            {
                { ValueKind: JsonValueKind.Undefined or JsonValueKind.True } => true,
                { ValueKind: JsonValueKind.False } => false,
                _ => throw InvalidField(json, line, "applied", "true, or false if a compare did not hold"),
            },
            Value = GetField(json, "value"),
        };
    }

    /// <summary>
    /// Returns a model-specific field. The element's kind is <see cref="JsonValueKind.Undefined"/> if the line has no
    /// such field.
    /// </summary>
    public JsonElement GetField(string name) => GetField(Json, name);

    /// <inheritdoc/>
    public override string ToString() => Json.GetRawText();

    private static string NameOf(HistoryEventType type) => type switch
    {
        HistoryEventType.Invoke => "invoke",
        HistoryEventType.Ok => "ok",
        HistoryEventType.Fail => "fail",
        _ => "info",
    };

    private static JsonElement GetField(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement member) ? member : default;

    private static HistoryException InvalidField(JsonElement json, int line, string member, string rule)
    {
        string found = GetField(json, member) is { ValueKind: not JsonValueKind.Undefined } value
            ? $"is {Truncate(value.GetRawText())}"
            : "is missing";
        return new(line, $"\"{member}\" {found}; it must be {rule}.");
    }

    private static string Truncate(string text) => text.Length <= 60 ? text : text[..57] + "...";
}
