namespace Quorate.Core;

/// <summary>Prepares Base64 that users have written, or that earlier releases have stored.</summary>
public static class Base64Text
{
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    /// <summary>
    /// Clears the bits of the last digit that belong to no byte. .NET refuses such bits, but etcd and earlier releases
    /// ignore them. Text that is invalid for another reason stays invalid.
    /// </summary>
    public static string ClearUnusedBits(string text)
    {
        int last = text.AsSpan().LastIndexOfAnyExcept("= \t\r\n");
        int padding = text.AsSpan(last + 1).Count('=');
        int digit = last < 0 ? -1 : Alphabet.IndexOf(text[last], StringComparison.Ordinal);
        int unused = digit & padding switch { 1 => 0b11, 2 => 0b1111, _ => 0 };
        return digit < 0 || unused == 0 ? text : $"{text[..last]}{Alphabet[digit - unused]}{text[(last + 1)..]}";
    }
}
