using System.Text;

namespace Quorate.Node.Files;

/// <summary>
/// The streaming form of <see cref="TextFileDecoder"/>: converts text of any length to UTF-8 as the text arrives. The
/// stream drops a byte order mark, and converts UTF-16 and UTF-32 input that has such a mark. Other input passes
/// through unchanged, even if it is not valid UTF-8.
/// </summary>
/// <param name="input">The source, which is disposed of with this stream.</param>
internal sealed class TextFileDecodingStream(Stream input) : Stream
{
    private readonly byte[] _buffer = new byte[256 * 1024];
    private ReadOnlyMemory<byte> _pendingOutput;
    private (Encoding Encoding, Decoder Decoder)? _transcoding;
    private bool _isEncodingDetected;
    private bool _hasEnded;
    private long _line = 1;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <exception cref="TextDecodingException">
    /// The input is not valid in the encoding that its byte order mark indicates.
    /// </exception>
    public override int Read(byte[] buffer, int offset, int count)
    {
        while (_pendingOutput.IsEmpty && !_hasEnded)
        {
            if (_isEncodingDetected && _transcoding is null) { return input.Read(buffer, offset, count); }
            _pendingOutput = ToUtf8(_isEncodingDetected ? _buffer.AsMemory(0, Fill(0)) : DetectEncoding());
        }

        count = Math.Min(count, _pendingOutput.Length);
        _pendingOutput[..count].CopyTo(buffer.AsMemory(offset));
        _pendingOutput = _pendingOutput[count..];
        return count;
    }

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing) { input.Dispose(); }
        base.Dispose(disposing);
    }

    // Detects the encoding. The method keeps reading only while the bytes so far are an incomplete byte order mark, so
    // that a short line from a terminal is returned immediately.
    private ReadOnlyMemory<byte> DetectEncoding()
    {
        _isEncodingDetected = true;
        ReadOnlyMemory<byte> start = default;
        while (!_hasEnded && TextFileDecoder.IsPartialBom(start)) { start = _buffer.AsMemory(0, Fill(start.Length)); }
        if (TextFileDecoder.DetectBom(start) is not { } bomEncoding) { return start; }
        if (bomEncoding is not UTF8Encoding) { _transcoding = (bomEncoding, bomEncoding.GetDecoder()); }
        return start[bomEncoding.Preamble.Length..];
    }

    private int Fill(int bufferedBytes)
    {
        int read = input.Read(_buffer, bufferedBytes, _buffer.Length - bufferedBytes);
        _hasEnded = read == 0;
        return bufferedBytes + read;
    }

    private ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> bytes)
    {
        if (_transcoding is not { } transcoding) { return bytes; }
        char[] chars = new char[transcoding.Encoding.GetMaxCharCount(bytes.Length)];
        try
        {
            int count = transcoding.Decoder.GetChars(bytes.Span, chars, flush: _hasEnded);
            _line += chars.AsSpan(0, count).Count('\n');
            return Encoding.UTF8.GetBytes(chars, 0, count);
        }
        catch (DecoderFallbackException e)
        {
            throw TextFileDecoder.CreateDecodingError(transcoding.Encoding, bytes.Span, e, _line);
        }
    }
}
