using System.Collections.Immutable;
using System.Text;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>Reads, validates and writes tags. They are kept in the order of their keys.</summary>
internal static class TagSets
{
    /// <summary>The maximum number of tags of an object.</summary>
    public const int MaxOfObject = 10;

    /// <summary>The maximum number of tags of a bucket.</summary>
    public const int MaxOfBucket = 50;

    private const int MaxKeyLength = 128;
    private const int MaxValueLength = 256;

    /// <summary>Reads the header x-amz-tagging, which has the form of a query.</summary>
    public static ImmutableArray<NamedValue> FromHeader(string? header)
    {
        if (header is null) { return []; }
        string[] pairs = header.Split('&', StringSplitOptions.RemoveEmptyEntries);
        NamedValue[] tags = [.. pairs.Select(Decode)];
        if (pairs.Any(static pair => pair.AsSpan().Count('=') > 1) || RepeatedKey(tags) is not null)
        {
            throw ApiErrors.InvalidArgument(
                "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without "
                + "tag name duplicates.").WithArgument("x-amz-tagging", header);
        }

        return Checked(tags, MaxOfObject);
    }

    /// <summary>Reads a Tagging document.</summary>
    public static ImmutableArray<NamedValue> FromXml(XmlInput tagging, int max) =>
        tagging.Child("TagSet") is { } list ? FromList(list, max) : [];

    /// <summary>Reads the Tag elements of CreateBucket, which has its own message for a reserved key.</summary>
    public static ImmutableArray<NamedValue> OfNewBucket(XmlInput list) =>
        list.All("Tag").Any(static tag => IsReserved(tag.Required("Key")))
            ? throw new S3Exception(
                S3Error.InvalidTag,
                "User-defined tag keys can't start with \"aws:\". This prefix is reserved for system tags. Remove "
                + "\"aws:\" from your tag keys and try again.")
            : FromList(list, MaxOfBucket);

    /// <summary>Writes a Tagging document.</summary>
    public static XmlOutput ToXml(ImmutableArray<NamedValue> tags)
    {
        XmlOutput xml = new XmlOutput("Tagging").Open("TagSet");
        foreach (NamedValue tag in tags) { xml.Open("Tag").Add("Key", tag.Name).Add("Value", tag.Value).Close(); }
        return xml;
    }

    private static ImmutableArray<NamedValue> FromList(XmlInput list, int max) => Checked(
        list.All("Tag").Select(static tag => new NamedValue(tag.Required("Key"), tag.Required("Value"))), max);

    private static bool IsReserved(string key) => key.StartsWith("aws:", StringComparison.Ordinal);

    private static NamedValue Decode(string pair)
    {
        string[] halves = pair.Replace('+', ' ').Split('=', 2);
        return new(PercentEncoding.Decode(halves[0]), halves is [_, var value] ? PercentEncoding.Decode(value) : "");
    }

    private static ImmutableArray<NamedValue> Checked(IEnumerable<NamedValue> given, int max)
    {
        NamedValue[] tags = [.. given.Take(max + 1).OrderBy(static tag => tag.Name, StringComparer.Ordinal)];
        bool isOfObject = max == MaxOfObject;
        if (tags.Length > max)
        {
            string subject = isOfObject ? "Object tags" : "Bucket tag count";
            throw new S3Exception(S3Error.BadRequest, $"{subject} cannot be greater than {max}");
        }

        if (RepeatedKey(tags) is { } twice) { throw Invalid("Cannot provide multiple Tags with the same key", twice); }
        foreach ((string key, string value) in tags)
        {
            if (IsReserved(key))
            {
                throw Invalid(
                    isOfObject
                        ? "Your TagKey cannot be prefixed with aws:"
                        : "System tags cannot be added/updated by requester",
                    key);
            }

            if (key == "" || !IsValid(key, MaxKeyLength))
            {
                throw Invalid("The TagKey you have provided is invalid", key);
            }

            if (!IsValid(value, MaxValueLength))
            {
                throw Invalid("The TagValue you have provided is invalid", key).With("TagValue", value);
            }
        }

        return [.. tags];
    }

    private static string? RepeatedKey(NamedValue[] tags) =>
        tags.CountBy(static tag => tag.Name).FirstOrDefault(static key => key.Value > 1).Key;

    private static bool IsValid(string text, int maxLength) =>
        text.Length <= maxLength && text.EnumerateRunes().All(static one =>
            Rune.IsLetter(one) || Rune.IsNumber(one) || Rune.IsSeparator(one)
            || (one.IsAscii && "_.:/=+-@".Contains((char)one.Value)));

    private static S3Exception Invalid(string message, string key) =>
        new S3Exception(S3Error.InvalidTag, message).With("TagKey", key);
}
