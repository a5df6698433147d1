using System.Globalization;
using System.Text;

namespace Quorate.Settings;

/// <summary>Reads configuration files, in whatever Unicode an editor has saved them.</summary>
internal static class ConfigText
{
    /// <summary>A configuration is a page, not a database; more is the wrong file.</summary>
    private const int MaxBytes = 1024 * 1024;

    /// <summary>Reads a file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="problem">Why it cannot be used; names it.</param>
    /// <returns>UTF-8 without a mark; null if it cannot be used.</returns>
    public static byte[]? Read(string path, out string problem)
    {
        problem = "";
        try
        {
            if (PathRules.FileObjection(path) is { } objection)
            {
                problem = $"The configuration file {objection}";
                return null;
            }

            var info = new FileInfo(path);
            if (info.Exists && info.Length > MaxBytes)
            {
                problem = $"{path} has {info.Length} bytes, but a configuration file may have at most {MaxBytes}. "
                    + "Check that this is the right file";
                return null;
            }

            return ToUtf8(path, File.ReadAllBytes(path), out problem);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problem = $"{path} cannot be read: {e.Message.TrimEnd('.')}. Check the path and its permissions";
            return null;
        }
    }

    /// <summary>Turns a file's bytes into UTF-8 by their mark or, without one, by the zeros that ASCII has in UTF-16, as the specifications of JSON and YAML have it.</summary>
    internal static byte[]? ToUtf8(string path, byte[] bytes, out string problem)
    {
        problem = "";
        Encoding encoding = bytes switch
        {
            [0xFF, 0xFE, 0, 0, ..] => new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
            [0xFF, 0xFE, ..] or [not 0, 0, ..] => new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
            [0xFE, 0xFF, ..] or [0, not 0, ..] => new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
            _ => new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        };
        int mark = bytes.AsSpan().StartsWith(encoding.Preamble) ? encoding.Preamble.Length : 0;
        try
        {
            return Encoding.UTF8.GetBytes(encoding.GetString(bytes, mark, bytes.Length - mark));
        }
        catch (DecoderFallbackException e)
        {
            int line = 1 + bytes.AsSpan(0, Math.Clamp(mark + e.Index, 0, bytes.Length)).Count((byte)'\n');
            problem = string.Create(
                CultureInfo.InvariantCulture,
                $"{path} line {line}: the text is not valid {encoding.WebName.ToUpperInvariant()}. Save it as UTF-8");
            return null;
        }
    }
}
