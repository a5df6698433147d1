using System.Buffers.Binary;
using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>A message attribute.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Type">String, Number or Binary, perhaps with a label after a period.</param>
/// <param name="Value">Its bytes, or its text in UTF-8.</param>
[SuppressMessage("Security", "CA5351", Justification = "The protocol prescribes MD5 as a checksum.")]
internal sealed record MessageField(string Name, string Type, byte[] Value)
{
    /// <summary>The maximum number of attributes in a send.</summary>
    public const int MaxCount = 10;

    /// <summary>The longest name.</summary>
    public const int MaxNameBytes = 256;

    private const int MaxTypeLength = 256;

    /// <summary>True if the value is not text.</summary>
    public bool IsBinary => IsOf(Type, "Binary");

    /// <summary>True if its type is one of the three. A label after a period cannot be empty.</summary>
    public bool HasValidType => (IsBinary || IsOf(Type, "String") || IsOf(Type, "Number"))
        && Type.Split('.', 2) is not [_, ""] && Type.Length <= MaxTypeLength
        && SqsText.IsText(Encoding.UTF8.GetBytes(Type));

    /// <summary>What it adds to the size of its message.</summary>
    public int Size => Encoding.UTF8.GetByteCount(Name) + Encoding.UTF8.GetByteCount(Type) + Value.Length;

    /// <summary>Reads and validates the attributes of a message.</summary>
    public static List<MessageField> Read(Parameters message)
    {
        List<(string Name, Parameters Value)> pairs = message.Pairs("MessageAttributes");
        if (pairs.Count > MaxCount)
        {
            throw SqsErrors.Invalid(
                $"Number of message attributes [{pairs.Count}] exceeds the allowed maximum [{MaxCount}].");
        }

        List<MessageField> fields = pairs.ConvertAll(static pair => Read(pair.Name, pair.Value));
        return fields.DistinctBy(static field => field.Name).Count() == fields.Count
            ? fields
            : throw SqsErrors.Invalid("The names of message attributes must be distinct.");
    }

    /// <summary>Reads and validates an attribute.</summary>
    public static MessageField Read(string name, Parameters value) =>
        Parse(name, value) is var field && field.Problem() is { } problem ? throw SqsErrors.Invalid(problem) : field;

    /// <summary>Reads an attribute, which may be invalid.</summary>
    public static MessageField Parse(string name, Parameters value)
    {
        string type = value.Text("DataType") ?? "";
        bool isBinary = IsOf(type, "Binary");
        string text = value.Text(isBinary ? "BinaryValue" : "StringValue") ?? "";
        byte[] bytes = !isBinary ? Encoding.UTF8.GetBytes(text)
            : Base64.IsValid(text) ? Convert.FromBase64String(text) : [];
        return new(name, type, bytes);
    }

    /// <summary>Returns why an attribute cannot have this name, or null.</summary>
    public static string? NameProblem(string name) =>
        SqsText.ForbiddenInName(name) is not null
            ? "It can contain letters, digits, underscores, hyphens and periods."
        : Encoding.UTF8.GetByteCount(name) is 0 or > MaxNameBytes ? $"It must have 1 to {MaxNameBytes} bytes."
        : name[0] == '.' || name[^1] == '.' || name.Contains("..", StringComparison.Ordinal)
            ? "It can neither begin nor end with a period, nor have two periods in a row."
        : name.StartsWith("AWS.", StringComparison.OrdinalIgnoreCase)
            || name.StartsWith("Amazon.", StringComparison.OrdinalIgnoreCase)
            ? "The prefixes 'AWS.' and 'Amazon.' are reserved for internal use."
        : null;

    /// <summary>Returns the checksum of a body.</summary>
    public static string Digest(ReadOnlySpan<byte> body) => Convert.ToHexStringLower(MD5.HashData(body));

    /// <summary>Returns the checksum of some attributes, or null if there are none.</summary>
    public static string? Digest(List<MessageField> fields)
    {
        if (fields.Count == 0) { return null; }
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        foreach (MessageField field in fields.OrderBy(static field => field.Name, StringComparer.Ordinal))
        {
            Append(Encoding.UTF8.GetBytes(field.Name));
            Append(Encoding.UTF8.GetBytes(field.Type));
            hash.AppendData(field.IsBinary ? "\u0002"u8 : "\u0001"u8);
            Append(field.Value);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());

        void Append(byte[] bytes)
        {
            Span<byte> length = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(length, bytes.Length);
            hash.AppendData(length);
            hash.AppendData(bytes);
        }
    }

    /// <summary>Returns why its name, type or value is invalid, or null.</summary>
    public string? Problem() =>
        NameProblem(Name) is { } name ? $"The message attribute name '{SqsErrors.Quote(Name)}' is invalid. {name}"
        : ValueProblem() is not { } value ? null
        : Value.Length == 0 && HasValidType
            ? $"Message (user) attribute '{Name}' must contain a non-empty value of type '{Type}'."
        : $"The message attribute '{Name}' {value}";

    /// <summary>Returns why SQS cannot carry this type and value, or null.</summary>
    public string? ValueProblem() =>
        !HasValidType
            ? "has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String."
        : Value.Length == 0
            ? $"must contain non-empty message attribute value for message attribute type '{Type}'."
        : !IsBinary && !SqsText.IsText(Value) ? "contains an invalid binary character."
        : IsOf(Type, "Number") && !IsNumber(Value) ? "could not be cast to a number."
        : null;

    private static bool IsOf(string type, string basic) =>
        type.StartsWith(basic, StringComparison.Ordinal) && (type.Length == basic.Length || type[basic.Length] == '.');

    private static bool IsNumber(byte[] text) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
        && double.IsFinite(number);
}
