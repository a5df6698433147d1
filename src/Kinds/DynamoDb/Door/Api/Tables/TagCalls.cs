using System.Collections.Immutable;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>The calls on a table's tags.</summary>
internal static class TagCalls
{
    private const int MaxArnLength = 1283;

    /// <summary>Serves TagResource.</summary>
    public static ValueTask TagAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        Tag[] added = TableTags.Read(request.Require("Tags"), min: 1);
        return ChangeAsync(call, ReadTable(request), tags => TableTags.Merge(tags, added));
    }

    /// <summary>Serves UntagResource.</summary>
    public static ValueTask UntagAsync(TableCall call)
    {
        Parameters request = new Parameters(call.Request).Require("TagKeys");
        string[] keys = request.Strings("TagKeys", 1, SchemaReader.MaxListLength, TableTags.MaxKeyLength);
        return ChangeAsync(call, ReadTable(request), tags => tags.RemoveAll(tag => keys.Contains(tag.Key)));
    }

    /// <summary>Serves ListTagsOfResource. All tags fit in one page.</summary>
    public static async ValueTask ListAsync(TableCall call)
    {
        string name = ReadTable(new Parameters(call.Request));
        call.RequireSee(name);
        TableDefinition table = await call.FreshTableAsync(name).ConfigureAwait(false);
        call.Json.WriteStartArray("Tags");
        foreach (Tag tag in table.Tags)
        {
            call.Json.WriteStartObject();
            call.Json.WriteString("Key", tag.Key);
            call.Json.WriteString("Value", tag.Value);
            call.Json.WriteEndObject();
        }

        call.Json.WriteEndArray();
    }

    private static string ReadTable(Parameters request)
    {
        string? arn = request.Require("ResourceArn").String("ResourceArn", 1, MaxArnLength);
        request.Check();
        if (Arn.TableOf(arn!) is { } table) { return request.TableName("ResourceArn", table); }
        throw ValidationException.InvalidParameter(arn!.StartsWith("arn:", StringComparison.Ordinal)
            ? $"Invalid ResourceArn provided as input {arn}"
            : $"ARNs must start with 'arn:': {arn}");
    }

    private static async ValueTask ChangeAsync(
        TableCall call, string name, Func<ImmutableArray<Tag>, ImmutableArray<Tag>> change)
    {
        call.RequireManage(name);
        await call.ChangeTableAsync(name, table =>
        {
            ImmutableArray<Tag> tags = change(table.Tags);
            return TableTags.Find(tags, TableTags.Counters) == TableTags.Find(table.Tags, TableTags.Counters)
                ? table with { Tags = tags }
                : throw DynamoDbException.Validation($"Only CreateTable can set the tag {TableTags.Counters}.");
        }).ConfigureAwait(false);
    }
}
