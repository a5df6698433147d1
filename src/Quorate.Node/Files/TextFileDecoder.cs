using System.Text;

namespace Quorate.Node.Files;

/// <summary>The exception for text that is not valid in its encoding.</summary>
/// <param name="encoding">The encoding that was detected at the start of the text.</param>
/// <param name="line">The 1-based line number of the first invalid byte.</param>
internal sealed class TextDecodingException(Encoding encoding, long line)
    : IOException($"line {line}: the text is not valid {encoding.WebName.ToUpperInvariant()}. Save it as UTF-8")
{
    /// <summary>The encoding's name, such as UTF-8.</summary>
    public string EncodingName => encoding.WebName.ToUpperInvariant();

    /// <summary>The 1-based line number of the first invalid byte.</summary>
    public long Line => line;
}

/// <summary>
/// Decodes text files in the encodings that editors and shells write: UTF-8 or UTF-16, with or without a byte order
/// mark, and little-endian UTF-32 with a byte order mark. Do not use this class for data that may be binary.
/// </summary>
internal static class TextFileDecoder
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);
    private static readonly UnicodeEncoding Utf16LittleEndian =
        new(false, byteOrderMark: true, throwOnInvalidBytes: true);
    private static readonly UnicodeEncoding Utf16BigEndian = new(true, byteOrderMark: true, throwOnInvalidBytes: true);

    // UTF-32 is tested before UTF-16, because its byte order mark begins with the byte order mark of UTF-16.
    private static readonly Encoding[] EncodingsWithBom =
        [Utf8, new UTF32Encoding(false, byteOrderMark: true, throwOnInvalidCharacters: true), Utf16LittleEndian,
            Utf16BigEndian];

    /// <summary>Returns the encoding whose byte order mark is a prefix of the bytes, or null.</summary>
    public static Encoding? DetectBom(ReadOnlyMemory<byte> start) =>
        Array.Find(EncodingsWithBom, candidate => start.Span.StartsWith(candidate.Preamble));

    /// <summary>True if the bytes are an incomplete byte order mark, which further bytes could complete.</summary>
    public static bool IsPartialBom(ReadOnlyMemory<byte> start) =>
        Array.Exists(EncodingsWithBom,
            candidate => candidate.Preamble.Length > start.Length && candidate.Preamble.StartsWith(start.Span));

    /// <summary>Returns a whole file as valid UTF-8 without a byte order mark.</summary>
    /// <exception cref="TextDecodingException">The file is not valid Unicode. A code page is never guessed.</exception>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> file)
    {
        Encoding encoding = DetectEncodingAndStripBom(ref file);
        try
        {
            if (!ReferenceEquals(encoding, Utf8)) { return Utf8.GetBytes(encoding.GetString(file.Span)); }
            _ = Utf8.GetCharCount(file.Span);
            return file;
        }
        catch (DecoderFallbackException e)
        {
            throw CreateDecodingError(encoding, file.Span, e, firstLine: 1);
        }
    }

    /// <summary>
    /// Decodes a PEM file. Invalid bytes become replacement characters instead of causing an error, because PEM ignores
    /// any text outside its blocks.
    /// </summary>
    public static string DecodePem(ReadOnlyMemory<byte> file)
    {
        Encoding encoding = DetectEncodingAndStripBom(ref file);
        return WithReplacementFallback(encoding).GetString(file.Span);
    }

    /// <summary>
    /// Creates the exception for a decoding failure. <paramref name="firstLine"/> is the line number at which
    /// <paramref name="bytes"/> begins.
    /// </summary>
    public static TextDecodingException CreateDecodingError(
        Encoding encoding, ReadOnlySpan<byte> bytes, DecoderFallbackException failure, long firstLine)
    {
        string valid = WithReplacementFallback(encoding).GetString(bytes[..Math.Clamp(failure.Index, 0, bytes.Length)]);
        return new(encoding, firstLine + valid.AsSpan().Count('\n'));
    }

    private static Encoding WithReplacementFallback(Encoding encoding) => Encoding.GetEncoding(encoding.CodePage);

    // Detects the encoding, and removes the byte order mark. If there is no mark, UTF-16 is recognized by the zero byte
    // of an initial ASCII character, as in JSON and YAML.
    private static Encoding DetectEncodingAndStripBom(ref ReadOnlyMemory<byte> file)
    {
        if (DetectBom(file) is not { } bomEncoding)
        {
            return file.Span switch
            {
                [not 0, 0, ..] => Utf16LittleEndian,
                [0, not 0, ..] => Utf16BigEndian,
                _ => Utf8,
            };
        }

        file = file[bomEncoding.Preamble.Length..];
        return bomEncoding;
    }
}
