using System.Collections.Immutable;
using System.Globalization;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>The protocol's names for a stream's settings.</summary>
internal static class StreamNames
{
    /// <summary>The names of the view types, in the order of their values.</summary>
    public static ImmutableArray<string> ViewTypes { get; } =
        ["KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES"];

    /// <summary>Returns the name of a stream's view type.</summary>
    public static string ViewTypeOf(StreamDefinition stream) => ViewTypes[(int)stream.ViewType];

    /// <summary>Returns the label, which distinguishes the streams of tables with the same name.</summary>
    public static string LabelOf(StreamDefinition stream) => DateTimeOffset.FromUnixTimeMilliseconds(stream.Created)
        .ToString("yyyy-MM-dd'T'HH:mm:ss.fff", CultureInfo.InvariantCulture);

    /// <summary>Returns the ARN of a table's latest stream.</summary>
    public static string ArnOf(string region, TableDefinition table) =>
        Arn.OfStream(region, table.Name, LabelOf(table.Stream!));
}
