using System.Text;
using Quorate.Doors.Http1;

namespace Quorate.S3.Door.Forms;

/// <summary>Reads the parts of a multipart body in turn, starting with the preamble (RFC 2046, section 5.1).</summary>
/// <param name="input">The body.</param>
/// <param name="boundary">The boundary. It has no carriage return, so two delimiters cannot overlap.</param>
internal sealed class PartSource(ByteSource input, string boundary) : ByteSource
{
    private readonly byte[] _delimiter = Encoding.UTF8.GetBytes($"\r\n--{boundary}");
    private int _matched = 2; // The first delimiter may lack its CRLF.
    private ReadOnlyMemory<byte> _held; // The start of a delimiter that has turned out to be content.

    /// <summary>Moves from the end of a part to the next one. Returns false after the last.</summary>
    public async ValueTask<bool> NextAsync()
    {
        _matched = 0;
        return (await input.ReadLineAsync(byte.MaxValue).ConfigureAwait(false)).Span is [(byte)'\r', (byte)'\n'];
    }

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> PeekAsync()
    {
        while (_held.IsEmpty && _matched < _delimiter.Length)
        {
            ReadOnlyMemory<byte> bytes = await input.PeekAsync().ConfigureAwait(false);
            if (bytes.IsEmpty) { throw new S3Exception(S3Error.MalformedPOSTRequest); }
            if (_matched == 0 && ContentLength(bytes.Span) is > 0 and var length) { return bytes[..length]; }
            int common = bytes.Span.CommonPrefixLength(_delimiter.AsSpan(_matched));
            input.Consume(common);
            _matched += common;
            if (common == 0) { (_held, _matched) = (_delimiter.AsMemory(0, _matched), 0); }
        }

        return _held;
    }

    /// <inheritdoc/>
    public override void Consume(int count)
    {
        if (_held.IsEmpty) { input.Consume(count); }
        else { _held = _held[count..]; }
    }

    // Returns how many bytes come before a delimiter, or before what may be the start of one.
    private int ContentLength(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IndexOf(_delimiter) is >= 0 and var whole) { return whole; }
        int tail = Math.Max(0, bytes.Length - _delimiter.Length);
        return bytes[tail..].LastIndexOf((byte)'\r') is >= 0 and var start ? tail + start : bytes.Length;
    }
}
