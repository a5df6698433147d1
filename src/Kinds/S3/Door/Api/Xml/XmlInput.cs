using System.Globalization;
using System.Text;
using System.Xml;

namespace Quorate.S3.Door.Api.Xml;

/// <summary>An element of a request's XML document. Namespaces and attributes are ignored.</summary>
internal sealed class XmlInput
{
    /// <summary>The maximum size of a document. It is enough for 10,000 parts, or for 1,000 long keys.</summary>
    public const int MaxBytes = 3 * 1024 * 1024;

    private const int MaxElements = 50_000;
    private const int MaxDepth = 12;

    // XmlReader allocates all attributes of an element before it returns the element.
    private const int MaxTagBytes = 1024;

    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private static readonly XmlReaderSettings Settings = new()
    {
        DtdProcessing = DtdProcessing.Prohibit,
        XmlResolver = null,
        CheckCharacters = false, // Keys may contain control characters, which clients send as references.
        IgnoreComments = true,
        IgnoreProcessingInstructions = true,
    };

    private List<XmlInput>? _children;

    private XmlInput(string name) => Name = name;

    /// <summary>The name without a prefix.</summary>
    public string Name { get; }

    /// <summary>The text, not trimmed. It is empty if the element has children.</summary>
    public string Text { get; private set; } = "";

    /// <summary>The child elements in the document's order.</summary>
    public IReadOnlyList<XmlInput> Children => (IReadOnlyList<XmlInput>?)_children ?? [];

    /// <summary>Parses a document in UTF-8 and returns its root.</summary>
    /// <exception cref="S3Exception">The document is malformed or exceeds a limit.</exception>
    public static XmlInput Parse(ReadOnlySpan<byte> document)
    {
        if (document.Length > MaxBytes || HasLongTag(document)) { throw Malformed("The document is too large."); }
        if (document.StartsWith(Encoding.UTF8.Preamble)) { document = document[Encoding.UTF8.Preamble.Length..]; }
        try
        {
            using var reader = XmlReader.Create(new StringReader(StrictUtf8.GetString(document)), Settings);
            return Read(reader);
        }
        catch (Exception problem) when (problem is XmlException or ArgumentException)
        {
            throw Malformed("The document is not well-formed XML in UTF-8.");
        }
    }

    /// <summary>Returns the error for a document that does not match its schema.</summary>
    public static S3Exception Malformed(string message) => new(S3Error.MalformedXML, message);

    /// <summary>Returns the only child with a name, or null.</summary>
    public XmlInput? Child(string name)
    {
        XmlInput? found = null;
        foreach (XmlInput child in All(name))
        {
            found = found is null ? child : throw Malformed($"The element {name} occurs twice.");
        }

        return found;
    }

    /// <summary>Returns this element, or throws if it has text or a child with another name.</summary>
    public XmlInput Only(params string[] names) =>
        string.IsNullOrWhiteSpace(Text) && Children.All(child => names.Contains(child.Name))
            ? this
            : throw Malformed($"The element {Name} can contain only {string.Join(", ", names)}.");

    /// <summary>Returns the children with a name.</summary>
    public IEnumerable<XmlInput> All(string name) => Children.Where(child => child.Name == name);

    /// <summary>Returns the text of a child, or null.</summary>
    public string? Value(string name) => Child(name)?.Text;

    /// <summary>Returns the text of a child that must exist.</summary>
    public string Required(string name) => Value(name) ?? throw Malformed($"The element {name} is missing.");

    /// <summary>Returns the integer in a child, or null.</summary>
    public long? Number(string name) =>
        Value(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out long number) ? number
        : throw Malformed($"The element {name} must be an integer.");

    /// <summary>Returns the Boolean in a child. A missing child means false.</summary>
    public bool Flag(string name) => Value(name) is { } text
        && (bool.TryParse(text, out bool flag) ? flag : throw Malformed($"The element {name} must be true or false."));

    private static XmlInput Read(XmlReader reader)
    {
        var open = new Stack<XmlInput>([new XmlInput("")]);
        var text = new StringBuilder();
        for (int count = 0; reader.Read();)
        {
            if (reader.NodeType == XmlNodeType.Element)
            {
                if (++count > MaxElements || open.Count > MaxDepth) { throw Malformed("The document is too large."); }
                var element = new XmlInput(reader.LocalName);
                (open.Peek()._children ??= []).Add(element);
                if (!reader.IsEmptyElement) { open.Push(element); }
                text.Clear();
            }
            else if (reader.NodeType != XmlNodeType.EndElement)
            {
                text.Append(reader.Value);
            }
            else if (open.Pop() is { _children: null } leaf)
            {
                leaf.Text = text.ToString();
                _ = StrictUtf8.GetByteCount(leaf.Text); // A reference can name half of a surrogate pair.
            }
        }

        return open.Peek().Children[0];
    }

    private static bool HasLongTag(ReadOnlySpan<byte> document)
    {
        // No tag contains '<', even within quotes, so each piece begins with at most one tag.
        foreach (Range range in document.Split((byte)'<'))
        {
            ReadOnlySpan<byte> piece = document[range];
            if (piece.Length > MaxTagBytes && piece[0] != '!' && !EndsTag(piece[..MaxTagBytes])) { return true; }
        }

        return false;
    }

    private static bool EndsTag(ReadOnlySpan<byte> tag)
    {
        byte quote = 0;
        foreach (byte next in tag)
        {
            if (quote != 0) { quote = next == quote ? (byte)0 : quote; }
            else if (next is (byte)'"' or (byte)'\'') { quote = next; }
            else if (next == '>') { return true; }
        }

        return false;
    }
}
