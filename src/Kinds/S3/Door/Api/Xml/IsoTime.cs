using System.Globalization;

namespace Quorate.S3.Door.Api.Xml;

/// <summary>Converts between ISO 8601 and Unix milliseconds.</summary>
internal static class IsoTime
{
    private const int FractionStart = 20;

    private static readonly string[] Formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFK", "yyyy-MM-dd"];

    /// <summary>Returns null if the text is not a time. A time without a zone is in UTC.</summary>
    public static long? Parse(string text)
    {
        // Some clients send nanoseconds, which no format accepts.
        if (text.Length > FractionStart && text[FractionStart - 1] == '.'
            && text.Skip(FractionStart).TakeWhile(char.IsAsciiDigit).Count() is > 3 and var digits)
        {
            text = text.Remove(FractionStart + 3, digits - 3);
        }

        bool isValid = DateTimeOffset.TryParseExact(
            text, Formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time);
        return isValid ? time.ToUnixTimeMilliseconds() : null;
    }

    /// <summary>Returns a time in UTC, with milliseconds.</summary>
    public static string Format(long time) => DateTimeOffset.FromUnixTimeMilliseconds(time)
        .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
