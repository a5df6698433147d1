using System.Collections.Immutable;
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
    public static ImmutableArray<NamedValue> FromHeader(string? header) => header is null
        ? []
        : Checked(header.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(Decode), MaxOfObject);

    /// <summary>Reads a Tagging document.</summary>
    public static ImmutableArray<NamedValue> FromXml(XmlInput tagging, int max) =>
        FromList(tagging.Child("TagSet") ?? throw XmlInput.Malformed("The element TagSet is missing."), max);

    /// <summary>Reads the Tag elements in an element.</summary>
    public static ImmutableArray<NamedValue> FromList(XmlInput list, int max) => Checked(
        list.All("Tag").Select(static tag => new NamedValue(tag.Required("Key"), tag.Value("Value") ?? "")), max);

    /// <summary>Writes a Tagging document.</summary>
    public static XmlOutput ToXml(ImmutableArray<NamedValue> tags)
    {
        XmlOutput xml = new XmlOutput("Tagging").Open("TagSet");
        foreach (NamedValue tag in tags) { xml.Open("Tag").Add("Key", tag.Name).Add("Value", tag.Value).Close(); }
        return xml;
    }

    private static NamedValue Decode(string pair)
    {
        string[] halves = pair.Replace('+', ' ').Split('=', 2);
        return new(PercentEncoding.Decode(halves[0]), halves is [_, var value] ? PercentEncoding.Decode(value) : "");
    }

    private static ImmutableArray<NamedValue> Checked(IEnumerable<NamedValue> given, int max)
    {
        NamedValue[] tags = [.. given.Take(max + 1).OrderBy(static tag => tag.Name, StringComparer.Ordinal)];
        string? problem =
            tags.Length > max ? $"There can be at most {max} tags."
            : tags.DistinctBy(static tag => tag.Name).Count() < tags.Length ? "Two tags have the same key."
            : tags.Any(static tag => tag.Name.Length is 0 or > MaxKeyLength || tag.Value.Length > MaxValueLength)
                ? $"A tag has a key of 1 to {MaxKeyLength} characters and a value of at most {MaxValueLength}."
            : tags.Any(static tag => (tag.Name + tag.Value).Any(char.IsControl)) ? "A tag has a control character."
            : null;
        return problem is null ? [.. tags] : throw new S3Exception(S3Error.InvalidTag, problem);
    }
}
