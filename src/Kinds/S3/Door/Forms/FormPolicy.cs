using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Xml;

namespace Quorate.S3.Door.Forms;

/// <summary>The signed policy of a POST form: until when it is valid, and which fields and sizes it allows.</summary>
internal sealed class FormPolicy
{
    private readonly List<(string Field, string Value, bool IsPrefix)> _conditions = [];
    private readonly long _expiration;

    private FormPolicy(JsonElement root)
    {
        _expiration = IsoTime.Parse(Text(root.GetProperty("expiration"))) ?? throw new FormatException();
        foreach (JsonElement condition in root.GetProperty("conditions").EnumerateArray())
        {
            if (condition.ValueKind == JsonValueKind.Object)
            {
                JsonProperty only = condition.GetPropertyCount() == 1
                    ? condition.EnumerateObject().First()
                    : throw new S3Exception(
                        S3Error.InvalidPolicyDocument,
                        "Invalid Policy: Invalid Simple-Condition: Simple-Conditions must have exactly one property "
                        + "specified.");
                Add("eq", "$" + only.Name, Text(only.Value));
            }
            else if (condition.GetArrayLength() == 3)
            {
                Add(Text(condition[0]).ToLowerInvariant(), Text(condition[1]), Text(condition[2]));
            }
            else { throw new FormatException(); }
        }
    }

    /// <summary>The sizes that the file may have.</summary>
    public (long Min, long Max) Sizes { get; private set; } = (0, long.MaxValue);

    /// <summary>Parses the field <c>policy</c>.</summary>
    public static FormPolicy Parse(string base64)
    {
        try
        {
            var options = new JsonDocumentOptions { AllowTrailingCommas = true }; // The examples of AWS have them.
            byte[] json = Convert.FromBase64String(Base64Text.ClearUnusedBits(base64));
            using var document = JsonDocument.Parse(json, options);
            return new FormPolicy(document.RootElement);
        }
        catch (Exception e) when (
            e is FormatException or JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new S3Exception(
                S3Error.InvalidPolicyDocument,
                "The policy must be JSON in Base64, with an expiration in ISO 8601 and a list of valid conditions.");
        }
    }

    /// <summary>Throws unless each condition holds and each field has a condition.</summary>
    public void Check(IReadOnlyDictionary<string, string> fields, DateTimeOffset now)
    {
        if (now.ToUnixTimeMilliseconds() >= _expiration) { throw Denied("Policy expired."); }
        foreach ((string field, string wanted, bool isPrefix) in _conditions)
        {
            // A browser obeys the last type of a list, so each must have the prefix.
            string value = fields.GetValueOrDefault(field, "");
            string[] items = field == "content-type" ? value.Split(',', StringSplitOptions.TrimEntries) : [value];
            if (isPrefix ? items.Any(item => !item.StartsWith(wanted, StringComparison.Ordinal)) : value != wanted)
            {
                throw Failed(isPrefix ? "starts-with" : "eq", "$" + field, wanted);
            }
        }

        foreach (string field in fields.Keys.Where(NeedsCondition))
        {
            if (!_conditions.Exists(one => one.Field == field)) { throw Denied($"Extra input fields: {field}"); }
        }
    }

    // A checksum can only make an upload fail.
    private static bool NeedsCondition(string field) =>
        field is not ("policy" or "signature" or "x-amz-signature" or "awsaccesskeyid")
        && !field.StartsWith("x-ignore-", StringComparison.Ordinal)
        && !field.StartsWith("x-amz-checksum-", StringComparison.Ordinal);

    private static string Text(JsonElement value) =>
        (value.ValueKind == JsonValueKind.Number ? value.GetRawText() : value.GetString())
        ?? throw new FormatException();

    private static S3Exception Denied(string why) => new(S3Error.AccessDenied, $"Invalid according to Policy: {why}");

    private static S3Exception Failed(string kind, string first, string second) =>
        Denied($"Policy Condition failed: [\"{kind}\", \"{first}\", \"{second}\"]");

    private void Add(string kind, string first, string second)
    {
        if (kind is "eq" or "starts-with" && first is ['$', .. var field])
        {
            _conditions.Add((field.ToLowerInvariant(), second, IsPrefix: kind != "eq"));
        }
        else if (kind == "content-length-range"
            && HttpSyntax.Number(first) is { } min && HttpSyntax.Number(second) is { } max)
        {
            Sizes = (Math.Max(Sizes.Min, min), Math.Min(Sizes.Max, max));
        }
        else if (kind is "eq" or "starts-with" or "content-length-range") { throw Failed(kind, first, second); }
        else { throw new FormatException(); }
    }
}
