using System.Globalization;
using System.Text;
using Quorate.Doors.Aws;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>Writes a response in the dialect of its request. In XML, a list or a map has only its items.</summary>
/// <param name="document">Collects the response.</param>
/// <param name="isForm">True for the form dialect.</param>
/// <param name="id">The id of the request.</param>
internal sealed class SqsOutput(ResponseDocument document, bool isForm, string id)
{
    private const int PieceLength = 8192;

    private string? _unopened; // The start tag of the result, until it has content.

    /// <summary>True if the request is one of SNS.</summary>
    public bool IsSns { get => field && isForm; set; }

    /// <summary>True if the request is one of STS.</summary>
    public bool IsSts { get; set; }

    /// <summary>True if the client asks for JSON. SQS then answers a form with JSON that is shaped like XML.</summary>
    public bool AcceptsJson { get; init; }

    private bool IsXml => isForm && (!AcceptsJson || IsSns || IsSts);

    private string Namespace => IsSts ? $" xmlns=\"https://sts.amazonaws.com/doc/{StsActions.Version}/\""
        : IsSns ? " xmlns=\"http://sns.amazonaws.com/doc/2010-03-31/\""
        : " xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\"";

    /// <summary>Discards what was written, and begins the result of an action.</summary>
    public void Begin(string action)
    {
        if (!isForm) { document.Begin(); }
        else if (!IsXml)
        {
            BeginJsonOfForm($"{action}Response");
            document.Json.WriteStartObject($"{action}Result");
        }
        else
        {
            document.SetText($"<?xml version=\"1.0\"?><{action}Response{Namespace}>", "text/xml");
            _unopened = $"<{action}Result>";
        }
    }

    /// <summary>Ends the result.</summary>
    public void End(string action)
    {
        if (!isForm) { document.End(); }
        else if (!IsXml)
        {
            document.Json.WriteEndObject();
            document.Json.WriteStartObject("ResponseMetadata");
            Text("RequestId", id);
            document.Json.WriteEndObject();
            document.Json.WriteEndObject();
            document.End();
        }
        else
        {
            (string end, _unopened) = (_unopened is null ? $"</{action}Result>" : $"<{action}Result/>", null);
            Raw($"{end}<ResponseMetadata><RequestId>{id}</RequestId></ResponseMetadata></{action}Response>");
        }
    }

    /// <summary>Replaces the response by an error.</summary>
    public void Fail(AwsException error)
    {
        _unopened = null;
        if (!isForm)
        {
            document.Fail(SqsErrors.InJson(error), SqsErrors.Service);
            return;
        }

        if (error is { Code: "UnknownOperationException", Status: 404 })
        {
            document.SetText("<UnknownOperationException/>", "text/xml");
            return;
        }

        if (IsXml) { document.SetText($"<?xml version=\"1.0\"?><ErrorResponse{Namespace}><Error>", "text/xml"); }
        else { BeginJsonOfForm("Error"); }
        Text("Type", SqsErrors.Fault(error));
        Text("Code", IsSns ? error.Code : SqsErrors.FormCode(error.Code));
        Text("Message", SqsErrors.FormText(error));
        if (!IsXml)
        {
            document.Json.WriteEndObject();
            Text("RequestId", id);
            document.End();
            return;
        }

        if (!IsSns) { Raw("<Detail/>"); }
        Raw($"</Error><RequestId>{id}</RequestId></ErrorResponse>");
    }

    /// <summary>Writes a text, unless it is null.</summary>
    public void Text(string name, string? value)
    {
        if (value is null) { return; }
        if (IsXml) { Raw($"<{name}>{XmlText.Escape(SqsText.Printable(value))}</{name}>"); }
        else { document.Json.WriteString(name, value); }
    }

    /// <summary>Writes a long text of valid UTF-8, in pieces.</summary>
    public void Text(string name, ReadOnlySpan<byte> value)
    {
        if (IsXml) { Raw($"<{name}>"); }
        else { document.Json.WritePropertyName(name); }
        do
        {
            int length = Math.Min(value.Length, PieceLength);
            while (length < value.Length && (value[length] & 0xC0) == 0x80) { length++; } // Within a character.
            if (IsXml) { Raw(XmlText.Escape(Encoding.UTF8.GetString(value[..length]))); }
            else { document.Json.WriteStringValueSegment(value[..length], isFinalSegment: length == value.Length); }
            value = value[length..];
        }
        while (!value.IsEmpty);

        if (IsXml) { Raw($"</{name}>"); }
    }

    /// <summary>Writes an integer, unless it is null.</summary>
    public void Number(string name, long? value)
    {
        if (value is not { } number) { return; }
        if (IsXml) { Text(name, number.ToString(CultureInfo.InvariantCulture)); }
        else { document.Json.WriteNumber(name, number); }
    }

    /// <summary>Writes a Boolean.</summary>
    public void Flag(string name, bool value)
    {
        if (IsXml) { Text(name, value ? "true" : "false"); }
        else { document.Json.WriteBoolean(name, value); }
    }

    /// <summary>Writes a list of texts.</summary>
    public void Texts(string name, string xmlName, IEnumerable<string> values)
    {
        if (!IsXml) { document.Json.WriteStartArray(NameOfList(name)); }
        foreach (string value in values)
        {
            if (IsXml) { Text(xmlName, value); }
            else { document.Json.WriteStringValue(value); }
        }

        if (!IsXml) { document.Json.WriteEndArray(); }
    }

    /// <summary>Writes a list of structures.</summary>
    public void List<T>(string name, string xmlName, IEnumerable<T> items, Action<T> write)
    {
        if (!IsXml) { document.Json.WriteStartArray(NameOfList(name)); }
        foreach (T item in items)
        {
            if (IsXml) { Raw($"<{xmlName}>"); }
            else { document.Json.WriteStartObject(); }
            write(item);
            if (IsXml) { Raw($"</{xmlName}>"); }
            else { document.Json.WriteEndObject(); }
        }

        if (!IsXml) { document.Json.WriteEndArray(); }
    }

    /// <summary>Writes a list or a map of SNS, which has an element around its items.</summary>
    public void Wrapped<T>(string name, string itemName, IEnumerable<T> items, Action<T> write)
    {
        Raw($"<{name}>");
        List(name, itemName, items, write);
        Raw($"</{name}>");
    }

    /// <summary>Writes a map of texts, unless it is empty.</summary>
    public void Map(string name, IReadOnlyCollection<KeyValuePair<string, string>> pairs)
    {
        if (pairs.Count == 0) { return; }
        if (isForm)
        {
            List(name, name[..^1], pairs, pair =>
            {
                Text(name == "Tags" ? "Key" : "Name", pair.Key);
                Text("Value", pair.Value);
            });
            return;
        }

        document.Json.WriteStartObject(name);
        foreach ((string key, string value) in pairs) { Text(key, value); }
        document.Json.WriteEndObject();
    }

    /// <summary>Writes the attributes of a message, unless there are none.</summary>
    public void Attributes(List<MessageField> fields)
    {
        if (fields.Count == 0) { return; }
        if (isForm)
        {
            List("MessageAttributes", "MessageAttribute", fields, field =>
            {
                Text("Name", field.Name);
                WriteValue("Value", field);
            });
            return;
        }

        document.Json.WriteStartObject("MessageAttributes");
        foreach (MessageField field in fields) { WriteValue(field.Name, field); }
        document.Json.WriteEndObject();

        void WriteValue(string name, MessageField field)
        {
            if (IsXml) { Raw($"<{name}>"); }
            else { document.Json.WriteStartObject(name); }
            if (field.IsBinary) { Text("BinaryValue", Encoding.ASCII.GetBytes(Convert.ToBase64String(field.Value))); }
            else { Text("StringValue", field.Value); }
            Text("DataType", field.Type);
            if (IsXml) { Raw($"</{name}>"); }
            else { document.Json.WriteEndObject(); }
        }
    }

    private void BeginJsonOfForm(string root)
    {
        document.SetText("", "application/json");
        document.Json.WriteStartObject();
        document.Json.WriteStartObject(root);
    }

    private string NameOfList(string name) =>
        isForm && name is "Messages" or "QueueUrls" ? char.ToLowerInvariant(name[0]) + name[1..] : name;

    private void Raw(ReadOnlySpan<char> text)
    {
        if (_unopened is not null) { Encoding.UTF8.GetBytes(_unopened, document); }
        _unopened = null;
        Encoding.UTF8.GetBytes(text, document);
    }
}
