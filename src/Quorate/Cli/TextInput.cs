using System.Text;
using Quorate.Node.Files;

namespace Quorate.Cli;

/// <summary>Reads the text that a command takes from a file or standard input, however it was saved.</summary>
internal static class TextInput
{
    /// <summary>Reads all text as UTF-8, and closes the stream.</summary>
    /// <param name="input">The file, or standard input.</param>
    /// <param name="maxBytes">The limit, in UTF-8.</param>
    /// <param name="tooLarge">The error beyond the limit.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <exception cref="TextDecodingException">The text is not valid Unicode.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        Stream input, int maxBytes, string tooLarge, CancellationToken stop)
    {
        await using var text = new TextFileDecodingStream(input);
        byte[] bytes = GC.AllocateUninitializedArray<byte>(maxBytes + 1);
        int length = await text.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop);
        return length <= maxBytes
            ? TextFileDecoder.ToUtf8(bytes.AsMemory(0, length))
            : throw new CliException(ExitCode.Usage, tooLarge);
    }

    /// <summary>Reads the first line without its end, and closes the stream. Returns null if there is none.</summary>
    /// <exception cref="TextDecodingException">The line is not valid Unicode.</exception>
    public static string? FirstLine(Stream input)
    {
        // Latin-1 keeps every byte, so that only this line is checked.
        using var reader = new StreamReader(new TextFileDecodingStream(input), Encoding.Latin1, false);
        return reader.ReadLine() is { } line
            ? Encoding.UTF8.GetString(TextFileDecoder.ToUtf8(Encoding.Latin1.GetBytes(line)).Span)
            : null;
    }
}
