using System.Buffers;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>Formats the lines of the audit log. Clients choose most of the texts, so each is cut to a limit.</summary>
internal static class AuditLine
{
    /// <summary>The number of details that a line shows.</summary>
    public const int MaxDetails = 32;

    private const int MaxTextLength = 256;

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Returns the JSON object for an event, without a time. Equal events have equal texts.</summary>
    public static string Body(AuditEvent audited, bool hasDetails = true)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Options))
        {
            json.WriteStartObject();
            Write(json, "event", audited.Name);
            Write(json, "protocol", audited.Protocol);
            Write(json, "keyspace", audited.Keyspace);
            Write(json, "user", audited.User);
            Write(json, "from", HostOf(audited.From));
            Write(json, "outcome", WordOf(audited.Outcome));
            if (hasDetails && audited.Reason is { } reason) { Write(json, "reason", reason); }
            if (!audited.Details.IsEmpty) { WriteDetails(json, audited, hasDetails ? MaxDetails : 0); }
            Write(json, "class", WordOf(audited.Class));
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    /// <summary>Puts the time and the member in front of a body, and the number of events behind it.</summary>
    public static string Complete(string body, DateTimeOffset time, ulong member, long count) => string.Create(
        CultureInfo.InvariantCulture,
        $"{{\"time\":\"{time.UtcDateTime:yyyy-MM-ddTHH:mm:ss.fffZ}\",\"member\":\"{member:x}\","
        + $"{body.AsSpan(1, body.Length - 2)},\"count\":{count}}}\n");

    private static void WriteDetails(Utf8JsonWriter json, AuditEvent audited, int max)
    {
        json.WriteStartObject("details");
        foreach (IGrouping<string, LogField> same in audited.Details.Take(max).GroupBy(static one => one.Key))
        {
            json.WriteString(same.Key, Encoding.UTF8.GetBytes(string.Join(' ', same.Select(one => Cut(one.Value)))));
        }

        if (audited.Details.Length > max) { json.WriteBoolean("truncated", true); }
        json.WriteEndObject();
    }

    // UTF-8 replaces halves of surrogate pairs, for which the writer would throw.
    private static void Write(Utf8JsonWriter json, string key, string text) =>
        json.WriteString(key, Encoding.UTF8.GetBytes(Cut(text)));

    private static string Cut(string text) =>
        text.Length <= MaxTextLength ? text : string.Concat(text.AsSpan(0, MaxTextLength), "...");

    private static string HostOf(string address) => IPEndPoint.TryParse(address, out IPEndPoint? end)
        ? (end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address).ToString()
        : address;

    private static string WordOf(AuditClass sort) => sort switch
    {
        AuditClass.Admin => "admin",
        AuditClass.Read => "read",
        AuditClass.Write => "write",
        _ => "session",
    };

    private static string WordOf(AuditOutcome outcome) => outcome switch
    {
        AuditOutcome.Ok => "ok",
        AuditOutcome.Denied => "denied",
        AuditOutcome.Failed => "failed",
        _ => "unknown",
    };
}
