using System.Text;
using System.Text.Unicode;
using Quorate.Doors.Aws;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>A value of the form dialect, where a name such as <c>Attribute.1.Name</c> is a path.</summary>
internal sealed class FormParameters : Parameters
{
    private const int MaxDepth = 8;
    private const int MaxNameLength = 200;

    private Dictionary<string, FormParameters>? _fields;
    private string? _value;

    /// <inheritdoc/>
    public override string Value => _value ?? throw AwsException.Malformed("A parameter has fields but no value.");

    /// <summary>Parses the query of a request and its body.</summary>
    public static FormParameters Parse(HttpRequest head, ReadOnlySpan<byte> body)
    {
        var root = new FormParameters();
        foreach ((string name, string value) in head.Parameters) { root.Add(name, value); }
        if (body.Count((byte)'&') >= MaxItems)
        {
            throw AwsException.Malformed(
                $"The form has more than {MaxItems} parameters. Send fewer messages or attributes in one request.");
        }

        if (!Utf8.IsValid(body)) { throw AwsException.Malformed("The request is not valid UTF-8."); }
        foreach (Range range in body.Split((byte)'&'))
        {
            ReadOnlySpan<byte> pair = body[range];
            int equals = pair.IndexOf((byte)'=');
            if (equals >= 0) { root.Add(Decode(pair[..equals]), Decode(pair[(equals + 1)..])); }
            else if (!pair.IsEmpty) { root.Add(Decode(pair), ""); }
        }

        return root;
    }

    /// <inheritdoc/>
    public override Parameters? Field(string name) => _fields?.GetValueOrDefault(name);

    /// <inheritdoc/>
    public override List<Parameters> Items(string name, string? formName = null)
    {
        if (_fields?.GetValueOrDefault(formName ?? Singular(name)) is not { } list) { return []; }

        // Old clients do not number a single item, and send an empty list as an empty text.
        if (list._fields is not { } items) { return list._value is "" ? [] : [list]; }
        return items.Keys.Any(static key => key.AsSpan().ContainsAnyExceptInRange('0', '9')) ? [list] :
        [
            .. items.OrderBy(static item => item.Key.Length).ThenBy(static item => item.Key, StringComparer.Ordinal)
                .Select(static item => item.Value),
        ];
    }

    /// <inheritdoc/>
    public override List<(string Name, Parameters Value)> Pairs(string name) => Items(name).ConvertAll(static pair => (
        pair.Text("Name") ?? pair.Text("Key") ?? throw SqsErrors.Missing("Name"),
        pair.Field("Value") ?? new FormParameters { _value = "" }));

    // CreateQueue has the only name that begins in lower case.
    private static string Singular(string name) => name == "tags" ? "Tag" : name[..^1];

    private static string Decode(ReadOnlySpan<byte> text) =>
        PercentEncoding.Decode(Encoding.UTF8.GetString(text).Replace('+', ' '));

    private void Add(string name, string value)
    {
        if (name.Length > MaxNameLength || name.AsSpan().Count('.') >= MaxDepth)
        {
            throw AwsException.Malformed("The name of a parameter is too long.");
        }

        FormParameters node = this;
        foreach (string part in name.Split('.'))
        {
            Dictionary<string, FormParameters> fields = node._fields ??= new(StringComparer.Ordinal);
            node = fields.TryGetValue(part, out FormParameters? field) ? field : fields[part] = new();
        }

        node._value = node._value is null ? value : throw AwsException.Malformed($"The parameter {name} is repeated.");
    }
}
