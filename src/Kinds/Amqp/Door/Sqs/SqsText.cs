using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The characters that SQS allows in bodies, names and ids.</summary>
internal static class SqsText
{
    private const string Word = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    private static readonly byte[] Controls =
        [.. Enumerable.Range(0, ' ').Except(['\t', '\n', '\r']).Select(static code => (byte)code)];

    private static readonly SearchValues<byte> ForbiddenBytes = SearchValues.Create(Controls);
    private static readonly SearchValues<char> Forbidden =
        SearchValues.Create([.. Controls.Select(static code => (char)code), '\uFFFE', '\uFFFF']);

    private static readonly SearchValues<char> WordCharacters = SearchValues.Create(Word);

    /// <summary>True if a body or a string attribute can have these bytes. They are the characters of XML.</summary>
    public static bool IsText(ReadOnlySpan<byte> bytes) =>
        !bytes.IsEmpty && !bytes.ContainsAny(ForbiddenBytes) && Utf8.IsValid(bytes)
        && bytes.IndexOf("\uFFFE"u8) < 0 && bytes.IndexOf("\uFFFF"u8) < 0;

    /// <summary>Replaces the characters that XML cannot carry. Only errors, tags and names can have any.</summary>
    public static ReadOnlySpan<char> Printable(ReadOnlySpan<char> text)
    {
        if (!text.ContainsAny(Forbidden)) { return text; }
        char[] copy = text.ToArray();
        copy.AsSpan().ReplaceAny(Forbidden, '\uFFFD');
        return copy;
    }

    /// <summary>True for the name of a queue without <c>.fifo</c>, and for the id of a batch entry.</summary>
    public static bool IsWord(ReadOnlySpan<char> text) =>
        text.Length is > 0 and <= 80 && !text.ContainsAnyExcept(WordCharacters);

    /// <summary>Returns the first character that the name of a message attribute cannot have, or null.</summary>
    public static int? ForbiddenInName(string name)
    {
        foreach (Rune one in name.EnumerateRunes())
        {
            if (!Rune.IsLetterOrDigit(one) && one.Value is not ('-' or '_' or '.')) { return one.Value; }
        }

        return null;
    }

    /// <summary>True for the id of a group, of a deduplication or of an attempt.</summary>
    public static bool IsToken(string text) =>
        text.Length is > 0 and <= 128 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');
}
