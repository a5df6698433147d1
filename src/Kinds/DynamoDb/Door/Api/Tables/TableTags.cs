using System.Collections.Immutable;
using System.Text;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>The rules for tags.</summary>
internal static class TableTags
{
    /// <summary>The tag that declares a table's counters, separated by spaces.</summary>
    public const string Counters = "quorate:counters";

    /// <summary>The maximum number of characters of a key.</summary>
    public const int MaxKeyLength = 128;

    private const int MaxValueLength = 256;
    private const string Punctuation = "_.:/=+-@";

    /// <summary>Reads the parameter Tags.</summary>
    public static Tag[] Read(Parameters request, int min) =>
        [.. request.Objects("Tags", min, TableDefinition.MaxTags).Select(ReadOne)];

    /// <summary>Returns the value of a tag, or null.</summary>
    public static string? Find(ImmutableArray<Tag> tags, string key) =>
        tags.FirstOrDefault(tag => tag.Key == key).Value;

    /// <summary>Adds tags, or replaces their values.</summary>
    public static ImmutableArray<Tag> Merge(ImmutableArray<Tag> tags, IEnumerable<Tag> added)
    {
        foreach (Tag tag in added) { tags = tags.RemoveAll(old => old.Key == tag.Key).Add(tag); }
        return tags.Length <= TableDefinition.MaxTags ? tags : throw ValidationException.InvalidParameter(
            $"Number of Tags exceed the current limit of {TableDefinition.MaxTags} for the provided ResourceArn");
    }

    private static Tag ReadOne(Parameters tag)
    {
        string? key = tag.Require("Key", "Value").String("Key", 1, MaxKeyLength);
        string? value = tag.String("Value", 0, MaxValueLength);
        tag.Check();
        return new(Checked("Key", key!), Checked("Value", value!));
    }

    private static string Checked(string part, string text) => text.EnumerateRunes().All(IsAllowed)
        ? text
        : throw DynamoDbException.Validation($"The Tag {part} provided is invalid, {part}: {text}");

    private static bool IsAllowed(Rune rune) => Rune.IsLetter(rune) || Rune.IsNumber(rune) || Rune.IsSeparator(rune)
        || (rune.IsAscii && Punctuation.Contains((char)rune.Value));
}
