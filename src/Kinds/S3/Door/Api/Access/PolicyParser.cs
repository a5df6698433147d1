using System.Text.Json;

namespace Quorate.S3.Door.Api.Access;

/// <summary>Reads a bucket policy. It refuses what it does not know, since ignoring that could open a bucket.</summary>
internal static class PolicyParser
{
    /// <summary>The maximum size of a policy, as in S3.</summary>
    public const int MaxBytes = 20 * 1024;

    private const string ResourcePrefix = "arn:aws:s3:::";

    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 8, AllowDuplicateProperties = false };

    /// <summary>Parses the policy of a bucket.</summary>
    /// <exception cref="S3Exception">The policy is malformed, or uses something that is not implemented.</exception>
    public static BucketPolicy Parse(ReadOnlyMemory<byte> json, string bucket)
    {
        if (json.Length > MaxBytes) { throw Malformed($"A policy has at most {MaxBytes} bytes."); }
        if (json.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..])
        {
            throw Malformed("Policies must be valid JSON and the first byte must be '{'");
        }

        try
        {
            using var document = JsonDocument.Parse(json, Options);
            JsonElement root = document.RootElement;
            AllowOnly(root, "Version", "Id", "Statement");
            if (root.TryGetProperty("Version", out JsonElement version)
                && version.GetString() is not ("2012-10-17" or "2008-10-17"))
            {
                throw Malformed("The Version must be 2012-10-17.");
            }

            return new([.. Items(Field(root, "Statement")).Select(statement => Statement(statement, bucket))]);
        }
        catch (Exception problem) when (problem is JsonException or InvalidOperationException)
        {
            throw Malformed("The policy is not valid JSON, or a field has the wrong type.");
        }
    }

    /// <summary>Returns the error for a policy that is refused.</summary>
    public static S3Exception Malformed(string message) => new(S3Error.MalformedPolicy, message);

    private static PolicyStatement Statement(JsonElement statement, string bucket)
    {
        AllowOnly(
            statement, "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource",
            "Condition");
        PolicyEffect effect = Field(statement, "Effect").GetString() switch
        {
            "Allow" => PolicyEffect.Allow,
            "Deny" => PolicyEffect.Deny,
            _ => throw Malformed("The Effect must be Allow or Deny."),
        };
        PrincipalSet users = Principals(statement);
        if (users.IsNegated && effect == PolicyEffect.Allow) { throw Malformed("NotPrincipal needs the Effect Deny."); }
        return new(
            effect, users, Patterns(statement, "Action", Action),
            Patterns(statement, "Resource", text => Resource(text, bucket)), [.. Conditions(statement)]);
    }

    private static PrincipalSet Principals(JsonElement statement)
    {
        JsonElement field = Either(statement, "Principal", out bool isNegated);
        if (field.ValueKind == JsonValueKind.String && field.ValueEquals("*")) { return new(true, [], isNegated); }
        AllowOnly(field, "AWS");
        string[] names = Texts(Field(field, "AWS"));
        return new(names.Contains("*"), [.. names.Where(static name => name != "*").Select(User)], isNegated);
    }

    // A keyspace is one account, so the account of an ARN is ignored.
    private static string User(string principal) => principal.Split(':', 6) switch
    {
        _ when principal.Contains('*') => throw Malformed("A principal cannot contain a wildcard."),
        ["arn", "aws", "iam", "", _, "root"] => "root",
        ["arn", "aws", "iam", "", _, ['u', 's', 'e', 'r', '/', .. var name]] => name,
        ["arn", _, ..] => throw Malformed($"The principal {principal} is not a user."),
        _ => principal,
    };

    private static PolicyPattern Action(string text)
    {
        var pattern = new PolicyPattern(text, ignoresCase: true);
        return S3Operations.ActionNames.Any(name => pattern.Matches(name, null))
            ? pattern
            : throw Malformed($"The action {text} is not supported. Remove it from the policy.");
    }

    // A misspelled bucket would silently disable a Deny.
    private static PolicyPattern Resource(string text, string bucket)
    {
        string path = text == "*" ? text
            : text.StartsWith(ResourcePrefix, StringComparison.Ordinal) ? text[ResourcePrefix.Length..]
            : throw Malformed($"The resource {text} must begin with {ResourcePrefix}.");
        string name = path.Split('/')[0];
        return name == bucket || name.AsSpan().ContainsAny("*?$")
            ? new(path)
            : throw Malformed($"The resource {text} is not in this bucket.");
    }

    private static IEnumerable<PolicyCondition> Conditions(JsonElement statement) =>
        statement.TryGetProperty("Condition", out JsonElement block)
            ? block.EnumerateObject().SelectMany(static comparison => comparison.Value.EnumerateObject()
                .Select(key => new PolicyCondition(comparison.Name, key.Name, Texts(key.Value))))
            : [];

    private static PatternSet Patterns(JsonElement statement, string name, Func<string, PolicyPattern> parse) =>
        new([.. Texts(Either(statement, name, out bool isNegated)).Select(parse)], isNegated);

    private static JsonElement Either(JsonElement statement, string name, out bool isNegated)
    {
        isNegated = statement.TryGetProperty("Not" + name, out JsonElement negated);
        return statement.TryGetProperty(name, out JsonElement plain) == isNegated
            ? throw Malformed($"A statement needs either {name} or Not{name}.")
            : isNegated ? negated : plain;
    }

    private static JsonElement Field(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out JsonElement field) ? field : throw Malformed($"Missing required field {name}");

    private static JsonElement[] Items(JsonElement value) =>
        value.ValueKind != JsonValueKind.Array ? [value]
        : value.GetArrayLength() > 0 ? [.. value.EnumerateArray()]
        : throw Malformed("A list in a policy must not be empty.");

    private static string[] Texts(JsonElement value) => Array.ConvertAll(Items(value), static item =>
        item.ValueKind is JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False
            ? item.GetRawText()
            : item.GetString() ?? throw Malformed("A value in a policy must not be null."));

    private static void AllowOnly(JsonElement parent, params ReadOnlySpan<string> names)
    {
        foreach (JsonProperty field in parent.EnumerateObject())
        {
            if (!names.Contains(field.Name)) { throw Malformed($"The field {field.Name} is not supported."); }
        }
    }
}
