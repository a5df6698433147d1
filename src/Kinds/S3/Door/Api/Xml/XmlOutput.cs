using System.Buffers;
using System.Globalization;
using System.Text;
using Quorate.Doors.Http1;

namespace Quorate.S3.Door.Api.Xml;

/// <summary>Writes the XML document of a response. Values are escaped; names must be constants.</summary>
internal sealed class XmlOutput
{
    private readonly Stack<string> _open = new();
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(4096);
    private int _length;

    /// <summary>Begins a document in the namespace of S3.</summary>
    public XmlOutput(string root, bool hasNamespace = true) => Raw("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n")
        .Open(root, !hasNamespace ? "" : " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"");

    /// <summary>The memory that the document occupies, in bytes.</summary>
    public int Capacity => _buffer.Length;

    /// <summary>Begins an element. The attributes begin with a space and are not escaped.</summary>
    public XmlOutput Open(string name, string attributes = "")
    {
        _open.Push(name);
        return Raw("<").Raw(name).Raw(attributes).Raw(">");
    }

    /// <summary>Ends the innermost element.</summary>
    public XmlOutput Close() => Raw("</").Raw(_open.Pop()).Raw(">");

    /// <summary>Adds an element with a text, unless the text is null.</summary>
    public XmlOutput Add(string name, string? value) =>
        value is null ? this : Open(name).Raw(XmlText.Escape(value)).Close();

    /// <summary>Adds an element with an integer.</summary>
    public XmlOutput Add(string name, long value) => Add(name, value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Adds an element with a Boolean.</summary>
    public XmlOutput Add(string name, bool value) => Add(name, value ? "true" : "false");

    /// <summary>Adds an element with a time in ISO 8601.</summary>
    public XmlOutput AddTime(string name, long unixMilliseconds)
    {
        Span<char> text = stackalloc char[40];
        DateTimeOffset.FromUnixTimeMilliseconds(unixMilliseconds)
            .TryFormat(text, out _, "O", CultureInfo.InvariantCulture);
        return Open(name).Raw(text[.."2000-01-01T00:00:00.000".Length]).Raw("Z").Close();
    }

    /// <summary>Adds an element with a time in whole seconds, as S3 lists it and as headers have it.</summary>
    public XmlOutput AddSeconds(string name, long unixMilliseconds) => AddTime(name, unixMilliseconds / 1000 * 1000);

    /// <summary>Ends all elements and returns the document, which is valid until <see cref="Release"/>.</summary>
    public ReadOnlyMemory<byte> Finish()
    {
        while (_open.Count > 0) { Close(); }
        return _buffer.AsMemory(0, _length);
    }

    /// <summary>Returns the buffer to the pool. This is optional.</summary>
    public void Release()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        (_buffer, _length) = ([], 0);
    }

    private XmlOutput Raw(ReadOnlySpan<char> text)
    {
        int written;
        while (!Encoding.UTF8.TryGetBytes(text, _buffer.AsSpan(_length), out written))
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(_buffer.Length + text.Length);
            _buffer.AsSpan(0, _length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        _length += written;
        return this;
    }
}
