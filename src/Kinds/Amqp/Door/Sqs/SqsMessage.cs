using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>What SQS shows of a stored message, apart from its body and its deliveries.</summary>
/// <remarks>
/// A message from SQS keeps all of this in its notes, so it returns exactly as it was sent. Its attributes are also
/// headers, for AMQP consumers. A message from AMQP has no notes, and its attributes come from its headers. So do those
/// of a transaction's message, whose notes have no id.
/// </remarks>
/// <param name="Id">Its id.</param>
/// <param name="Fields">Its attributes.</param>
internal sealed record SqsMessage(string Id, List<MessageField> Fields)
{
    private const int MaxHeaderBytes = 64 * 1024; // AMQP's properties must fit into one frame, also with x-death.

    /// <summary>The attribute that marks a body that SQS cannot carry. A receive always returns it.</summary>
    public static MessageField Marker { get; } = new("Quorate.BodyEncoding", "String", [.. "base64"u8]);

    /// <summary>Its message group, or null.</summary>
    public string? Group { get; init; }

    /// <summary>Its deduplication id, or empty.</summary>
    public string Deduplication { get; init; } = "";

    /// <summary>The user that has sent it, or empty.</summary>
    public string Sender { get; init; } = "";

    /// <summary>Its trace header, or empty.</summary>
    public string Trace { get; init; } = "";

    /// <summary>The queue in which it last died, or null.</summary>
    public string? Source { get; init; }

    /// <summary>True if it came from an SNS topic.</summary>
    public bool IsOfTopic { get; init; }

    /// <summary>The ARN of the subscription that has delivered it in an envelope, or null.</summary>
    public string? Subscription { get; init; }

    private static ReadOnlySpan<byte> DataUrl => "data:application/octet-stream;base64,"u8;

    /// <summary>Reads a stored message. The id of one from an SNS topic depends on its first queue.</summary>
    public static SqsMessage Of(in Entry entry, Message message, string queue = "")
    {
        FieldTable headers = message.Properties.Headers;
        var notes = new ByteReader(message.Notes);
        var read = new SqsMessage(notes.Text(), [])
        {
            Deduplication = notes.Text(),
            Sender = notes.Text(),
            Trace = notes.Text(),
        };
        while (notes.Remaining > 0) { read.Fields.Add(new(notes.Text(), notes.Text(), notes.Bytes().ToArray())); }
        if (read.Id == "") { read = read with { Id = IdOf(entry, message.Properties), Fields = FieldsOf(headers) }; }
        if (read.Id is [TopicMessage.SharedId, .. var shared])
        {
            string first = (message.HasDied ? headers["x-first-death-queue"]?.Text : null) ?? queue;
            read = read with
            {
                Id = SqsIds.TextOf(TopicMessage.IdIn(first, shared.Split('\n', 2)[0])),
                IsOfTopic = true,
                Subscription = TopicOrigin.SubscriptionOf(shared, first),
            };
        }

        string? source = message.HasDied ? headers["x-last-death-queue"]?.Text : null;
        return read with { Group = message.Group, Source = source };
    }

    /// <summary>Returns the notes of a transaction's message.</summary>
    public static byte[] NotesOf(string deduplication, string trace)
    {
        // Release 5 takes notes with all four texts for those of SendMessage. It gets no trace.
        string[] texts = trace.Length > 0 ? ["", deduplication, "", trace]
            : deduplication.Length > 0 ? ["", deduplication]
            : [];
        var notes = new ByteWriter();
        foreach (string text in texts) { notes.Text(text); }
        return notes.ToArray();
    }

    /// <summary>Returns the size of a message as SQS counts it, and why SendMessage would refuse its content.</summary>
    public static (int Size, string Objection) Judge(ReadOnlySpan<byte> body, FieldTable headers)
    {
        List<MessageField> fields = FieldsOf(headers);
        int given = headers.Fields().Count(static header => !IsOfBroker(header.Name));
        string objection = !SqsText.IsText(body)
                ? "SQS needs a body of Unicode text that is not empty and has only the characters of XML."
            : given > MessageField.MaxCount ? $"SQS allows at most {MessageField.MaxCount} headers."
            : given > fields.Count
                ? "SQS needs headers with a value that is not empty, and with the name of a message attribute: "
                    + "letters, digits, underscores, hyphens and inner periods, without the prefix AWS. or Amazon."
            : "";
        return (body.Length + fields.Sum(static field => field.Size), objection);
    }

    /// <summary>Returns a data URL with a body, so that no client can mistake it for the original text.</summary>
    public static byte[] Wrap(ReadOnlySpan<byte> body)
    {
        byte[] text = ByteArrays.Allocate(DataUrl.Length + Base64.GetMaxEncodedToUtf8Length(body.Length));
        DataUrl.CopyTo(text);
        Base64.EncodeToUtf8(body, text.AsSpan(DataUrl.Length), out _, out _);
        return text;
    }

    /// <summary>Returns the message as the machine takes it.</summary>
    public ReadOnlyMemory<byte> Encode(string queue, ReadOnlySpan<byte> body)
    {
        var notes = new ByteWriter();
        foreach (string text in (string[])[Id, Deduplication, Sender, Trace]) { notes.Text(text); }
        FieldTable headers = HeadersOf(Fields);
        foreach (MessageField field in Fields)
        {
            notes.Text(field.Name);
            notes.Text(field.Type);
            notes.Bytes(field.Value);
        }

        MessageProperties properties = default(MessageProperties).With(MessageProperty.DeliveryMode, [2])
            .With(MessageProperty.MessageId, Encoding.UTF8.GetBytes(Id));
        var encoded = new ByteWriter(body.Length + notes.Length + headers.Bytes.Length + 512);
        new Message
        {
            RoutingKey = Encoding.UTF8.GetBytes(queue),
            Properties = headers.IsEmpty ? properties : properties.With(headers),
            Notes = notes.Written,
            Group = Group,
            Body = body,
        }.Write(encoded);
        return encoded.WrittenMemory;
    }

    /// <summary>Returns the attributes that AMQP consumers see.</summary>
    public static FieldTable HeadersOf(IEnumerable<MessageField> fields)
    {
        var headers = new List<(string, FieldValue)>();
        int bytes = 0;
        foreach (MessageField field in fields)
        {
            if (IsOfBroker(field.Name) || Encoding.UTF8.GetByteCount(field.Name) > QueueLimits.NameBytes) { continue; }
            if (bytes + field.Size > MaxHeaderBytes) { continue; }
            bytes += field.Size;
            headers.Add((field.Name, HeaderOf(field)));
        }

        return headers.Count == 0 ? default : FieldTable.Of(headers);
    }

    // These headers route a message, or the server writes them.
    private static bool IsOfBroker(string name) =>
        name is "CC" or "BCC" or "x-death" or "x-delay" or "x-delivery-count" or Receipt.Header
        || name.StartsWith("x-first-death-", StringComparison.Ordinal)
        || name.StartsWith("x-last-death-", StringComparison.Ordinal);

    // A number that is not an integer stays a text, because it can have 38 digits.
    private static FieldValue HeaderOf(MessageField field) =>
        field.IsBinary ? FieldValue.OfBinary(field.Value)
        : field.Type.StartsWith("Number", StringComparison.Ordinal)
            && long.TryParse(field.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? FieldValue.Of(number)
        : FieldValue.OfText(field.Value);

    private static List<MessageField> FieldsOf(FieldTable headers) =>
    [
        .. headers.Fields().DistinctBy(static header => header.Name)
            .Where(static header => !IsOfBroker(header.Name) && MessageField.NameProblem(header.Name) is null)
            .Select(static header => FieldOf(header.Name, header.Value))
            .Where(static field => field.ValueProblem() is null),
    ];

    // Lists and tables get no type, so they are left out, like empty values.
    private static MessageField FieldOf(string name, FieldValue value) => value switch
    {
        { Type: 'S' } when SqsText.IsText(value.Data.Span) => new(name, "String", value.Data.ToArray()),
        { Type: 'S' or 'x' } => new(name, "Binary", value.Data.ToArray()),
        { Type: 't' } => new(name, "String", Encoding.UTF8.GetBytes(value.ToString())),
        { Number: null, Real: null, Seconds: null } => new(name, "", []),
        _ => new(name, "Number", Encoding.UTF8.GetBytes(value.ToString())),
    };

    // Clients use the id as that of a batch entry, so only a UUID of the publisher is good enough.
    private static string IdOf(in Entry entry, MessageProperties properties)
    {
        string given = Encoding.UTF8.GetString(properties[MessageProperty.MessageId]);
        return Guid.TryParse(given, out _) && SqsText.IsWord(given)
            ? given
            : SqsIds.TextOf(SqsMessageOperations.DefaultId(entry.Time, entry.Message));
    }
}
