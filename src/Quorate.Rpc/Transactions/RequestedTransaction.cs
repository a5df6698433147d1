using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>How the sender of a part identifies itself.</summary>
/// <param name="Token">
/// A token of the keyspace, or a name and a password in the form of <see cref="ProtocolLogin"/>.
/// </param>
/// <param name="CertificateUser">The name in the client's certificate. A token takes precedence.</param>
internal readonly record struct PartCredentials(string? Token, string? CertificateUser = null)
{
    /// <summary>True if the part itself has them. The request's credentials may be meant for other keyspaces.</summary>
    public bool IsOfPart { get; init; }

    /// <summary>The user of the cluster for whom a relay acts. No request can set it.</summary>
    public string? OnBehalfOf { get; init; }

    /// <summary>True if there are none.</summary>
    public bool IsAnonymous => Token is null && CertificateUser is null && OnBehalfOf is null;
}

/// <summary>One element of "parts".</summary>
/// <param name="Keyspace">The keyspace's name.</param>
/// <param name="Conditions">The elements of "if".</param>
/// <param name="Operations">The elements of "then".</param>
/// <param name="Credentials">Its own, or else the request's.</param>
internal sealed record RequestedPart(
    string Keyspace, ImmutableArray<JsonElement> Conditions, ImmutableArray<JsonElement> Operations,
    PartCredentials Credentials);

/// <summary>The body of <c>POST /v1/transactions</c>, as far as all kinds of keyspace have it in common.</summary>
/// <param name="Id">The client's id.</param>
/// <param name="Parts">At least one. All of their strings are valid Unicode.</param>
internal sealed record RequestedTransaction(string? Id, ImmutableArray<RequestedPart> Parts)
{
    /// <summary>The maximum size of a body. It leaves room for base64 and for escapes.</summary>
    public const int MaxBodyBytes = 2 * TransactionLimits.MaxBytes;

    /// <summary>The maximum number of JSON tokens in a body, each of which takes memory.</summary>
    public const int MaxTokens = 100_000;

    /// <summary>The maximum nesting of a body. A DynamoDB item takes two levels for each of its 32.</summary>
    public const int MaxDepth = 80;

    private const int MaxIdBytes = 256;
    private const int MaxCredentialLength = 8192;

    /// <summary>The error for a body that exceeds <see cref="MaxBodyBytes"/>.</summary>
    public static TransactionError BodyTooLarge { get; } =
        TransactionError.TooLarge($"The request is larger than {MaxBodyBytes >> 20} MiB. Divide the transaction.");

    /// <summary>False if the answer need not wait for the revisions of the participants.</summary>
    public bool WaitsForRevisions { get; init; }

    /// <summary>Its idempotency key; null if it has none.</summary>
    public RequestedKey? Key { get; init; }

    /// <summary>Parses a body.</summary>
    /// <param name="body">The JSON.</param>
    /// <param name="credentials">For the parts that have none of their own.</param>
    /// <exception cref="TransactionRefusedException">The body is malformed or exceeds a limit.</exception>
    public static RequestedTransaction Parse(ReadOnlySpan<byte> body, PartCredentials credentials)
    {
        JsonElement root = ReadJson(body);
        CheckFields(root, "The request", "id", "parts", "waitForRevisions", RequestedKey.Field, "epoch");
        string? id = IdOf(root, "id");
        ImmutableArray<RequestedPart> parts =
        [
            .. ListOf(root, "parts", "The request", TransactionLimits.MaxShards)
                .Select((part, place) => ReadPart(part, $"Part {place}", credentials)),
        ];
        if (parts.IsEmpty)
        {
            throw Invalid("The request needs \"parts\", an array with one object for each keyspace.");
        }

        if (parts.CountBy(static part => part.Keyspace).FirstOrDefault(static one => one.Value > 1).Key is { } twice)
        {
            throw Invalid($"The keyspace {PartRequest.Quote(twice)} has two parts. Combine them into one.");
        }

        const int Max = TransactionLimits.MaxOperations;
        return parts.Sum(static part => part.Conditions.Length) > Max
            || parts.Sum(static part => part.Operations.Length) > Max
            ? throw Invalid($"A transaction can have at most {Max} conditions and {Max} operations.")
            : new(id, parts)
            {
                WaitsForRevisions = FlagOf(root, "waitForRevisions") ?? true,
                Key = RequestedKey.Of(root),
            };
    }

    /// <summary>
    /// Hashes the id and the content. Credentials, white space, escapes and the order of fields make no difference.
    /// </summary>
    public ClientId? Identify()
    {
        if (Id is null) { return null; }
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (RequestedPart part in Parts)
        {
            Add(hash, part.Keyspace);
            foreach (ImmutableArray<JsonElement> list in new[] { part.Conditions, part.Operations })
            {
                Add(hash, JsonValueKind.Array, list.Length);
                foreach (JsonElement element in list) { Add(hash, element); }
            }
        }

        if (Key is not null) { Add(hash, $"{Key.Epoch} {Key.Text}"); }
        return ClientId.Of(Encoding.UTF8.GetBytes(Id), hash.GetHashAndReset());
    }

    private static TransactionRefusedException Invalid(string message) => new(TransactionError.Invalid(message));

    internal static JsonElement ReadJson(ReadOnlySpan<byte> body)
    {
        if (body.Length > MaxBodyBytes) { throw new TransactionRefusedException(BodyTooLarge); }
        if (!Utf8.IsValid(body)) { throw Invalid("The request is not UTF-8."); }
        if (body.StartsWith(Encoding.UTF8.Preamble)) { body = body[Encoding.UTF8.Preamble.Length..]; }
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = MaxDepth + 1 });
        bool isWellFormed = false;
        try
        {
            for (int tokens = 1; reader.Read(); tokens++)
            {
                if (tokens > MaxTokens)
                {
                    throw new TransactionRefusedException(TransactionError.TooLarge(
                        $"The request has more than {MaxTokens} JSON tokens. Divide the transaction."));
                }

                if (reader.CurrentDepth == MaxDepth
                    && reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
                {
                    throw Invalid($"The request is nested more than {MaxDepth} levels deep.");
                }

                if (reader.ValueIsEscaped && reader.ValueSpan.IndexOf("\\u"u8) >= 0) { _ = reader.GetString(); }
            }

            isWellFormed = true;
            return JsonElement.Parse(body, new() { AllowDuplicateProperties = false, MaxDepth = MaxDepth });
        }
        catch (JsonException e)
        {
            // The exception's message quotes the request, which may hold a password.
            throw Invalid(isWellFormed
                ? "An object of the request has the same field twice."
                : $"The request is not valid JSON. See line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}.");
        }
        catch (InvalidOperationException)
        {
            throw Invalid("""A string of the request is not valid Unicode. Write binary data as {"base64":"..."}.""");
        }
    }

    internal static string? IdOf(JsonElement request, string field) =>
        !request.TryGetProperty(field, out JsonElement value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.String && JsonMarshal.GetRawUtf8Value(value).Length <= MaxCredentialLength
            && value.GetString() is { } id && Encoding.UTF8.GetByteCount(id) is > 0 and <= MaxIdBytes
            ? id
            : throw Invalid($"The \"{field}\" must be a string that has from 1 to {MaxIdBytes} bytes.");

    private static RequestedPart ReadPart(JsonElement part, string name, PartCredentials credentials)
    {
        CheckFields(part, name, "keyspace", "if", "then", "token", "user", "password");
        string keyspace = TextOf(part, "keyspace", name) ?? throw Invalid($"{name} needs a \"keyspace\".");
        ImmutableArray<JsonElement> conditions = ListOf(part, "if", name, TransactionLimits.MaxOperations);
        ImmutableArray<JsonElement> operations = ListOf(part, "then", name, TransactionLimits.MaxOperations);
        if (conditions.IsEmpty && operations.IsEmpty)
        {
            throw Invalid($"{name} needs a condition in \"if\" or an operation in \"then\".");
        }

        if (conditions.Any(static one => one.ValueKind != JsonValueKind.Object))
        {
            throw Invalid($"{name} has a condition that is not an object.");
        }

        return operations.Any(static one => one.ValueKind != JsonValueKind.Array || one.GetArrayLength() == 0
            || one[0].ValueKind != JsonValueKind.String)
            ? throw Invalid($"{name} has an operation that is not an array that begins with the operation's name.")
            : new(keyspace, conditions, operations, CredentialsOf(part, name) ?? credentials);
    }

    internal static PartCredentials? CredentialsOf(JsonElement part, string name)
    {
        (string? token, string? user, string? password) =
            (TextOf(part, "token", name), TextOf(part, "user", name), TextOf(part, "password", name));
        if ((user is null) != (password is null) || (token is not null && user is not null))
        {
            throw Invalid($"{name} can have either a \"token\", or a \"user\" and a \"password\".");
        }

        if (user?.Contains(':', StringComparison.Ordinal) == true)
        {
            throw Invalid($"{name} has a \"user\" with a colon. Log in as that user, and send a \"token\".");
        }

        token ??= user is null ? null : ProtocolLogin.TokenOf(user, password!);
        return token is null ? null : new(token) { IsOfPart = true };
    }

    internal static void CheckFields(JsonElement element, string name, params string[] known)
    {
        if (element.ValueKind != JsonValueKind.Object) { throw Invalid($"{name} must be a JSON object."); }
        foreach (JsonProperty field in element.EnumerateObject())
        {
            if (known.Contains(field.Name)) { continue; }
            throw Invalid(
                $"{name} has the unknown field {PartRequest.Quote(field.Name)}. "
                + $"Its fields are: {string.Join(", ", known)}.");
        }
    }

    internal static string? TextOf(JsonElement element, string field, string name) =>
        !element.TryGetProperty(field, out JsonElement value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.String && JsonMarshal.GetRawUtf8Value(value).Length <= MaxCredentialLength
            ? value.GetString()
            : throw Invalid($"{name} must have a string of less than 8 KiB as its \"{field}\".");

    private static bool? FlagOf(JsonElement request, string field) =>
        !request.TryGetProperty(field, out JsonElement value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? value.GetBoolean()
            : throw Invalid($"The request must have true or false as its \"{field}\".");

    private static ImmutableArray<JsonElement> ListOf(JsonElement element, string field, string name, int max) =>
        !element.TryGetProperty(field, out JsonElement value) || value.ValueKind == JsonValueKind.Null ? []
        : value.ValueKind == JsonValueKind.Array && value.GetArrayLength() <= max
            ? [.. value.EnumerateArray()]
            : throw Invalid($"{name} must have an array of at most {max} elements as its \"{field}\".");

    private static void Add(IncrementalHash hash, JsonElement element)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                Add(hash, JsonValueKind.Object, element.GetPropertyCount());
                foreach (JsonProperty field in
                    element.EnumerateObject().OrderBy(static field => field.Name, StringComparer.Ordinal))
                {
                    Add(hash, field.Name);
                    Add(hash, field.Value);
                }

                break;
            case JsonValueKind.Array:
                Add(hash, JsonValueKind.Array, element.GetArrayLength());
                foreach (JsonElement item in element.EnumerateArray()) { Add(hash, item); }
                break;
            case JsonValueKind.String:
                Add(hash, element.GetString()!);
                break;
            default:
                ReadOnlySpan<byte> text = JsonMarshal.GetRawUtf8Value(element);
                Add(hash, element.ValueKind, text.Length);
                hash.AppendData(text);
                break;
        }
    }

    private static void Add(IncrementalHash hash, string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        Add(hash, JsonValueKind.String, bytes.Length);
        hash.AppendData(bytes);
    }

    private static void Add(IncrementalHash hash, JsonValueKind kind, int length)
    {
        Span<byte> head = stackalloc byte[1 + sizeof(int)];
        head[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(head[1..], length);
        hash.AppendData(head);
    }
}
