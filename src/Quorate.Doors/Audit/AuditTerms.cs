using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>Translates a protocol's names and statuses into those of the audit log.</summary>
internal static class AuditTerms
{
    private const int MaxBytes = 1024;

    /// <summary>Returns the event for an operation such as <c>DeleteBucket</c> or <c>queue.purge</c>.</summary>
    public static string EventOf(string operation) =>
        JsonNamingPolicy.KebabCaseLower.ConvertName(operation).Replace('.', '-').Replace('|', '-').Replace('_', '-');

    /// <summary>Classifies an HTTP status. Null means that the request has ended without one.</summary>
    public static AuditOutcome OutcomeOf(int? status) => status switch
    {
        < 400 => AuditOutcome.Ok,
        401 or 403 => AuditOutcome.Denied,
        < 500 or 501 or 507 => AuditOutcome.Failed,
        _ => AuditOutcome.Unknown,
    };

    /// <summary>Returns the beginning of a name, in hexadecimal unless it is UTF-8.</summary>
    public static string TextOf(ReadOnlySpan<byte> name)
    {
        ReadOnlySpan<byte> shown = name[..Math.Min(name.Length, MaxBytes)];
        return Utf8.IsValid(name) ? Encoding.UTF8.GetString(shown) : "0x" + Convert.ToHexStringLower(shown);
    }

    /// <summary>Returns these properties of a request, as far as it has them. Its strings must be valid.</summary>
    public static IEnumerable<LogField> Pick(JsonElement request, params string[] names)
    {
        if (request.ValueKind != JsonValueKind.Object) { yield break; }
        foreach (string name in names)
        {
            if (!request.TryGetProperty(name, out JsonElement value)) { continue; }
            yield return new(name, value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText());
        }
    }
}
