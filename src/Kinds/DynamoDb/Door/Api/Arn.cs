namespace Quorate.DynamoDb.Door.Api;

/// <summary>Amazon Resource Names. A keyspace has no regions or accounts, so it accepts any.</summary>
internal static class Arn
{
    private const string TablePrefix = "table/";

    /// <summary>Returns the ARN of a table.</summary>
    public static string OfTable(string region, string table) =>
        $"arn:aws:dynamodb:{region}:000000000000:{TablePrefix}{table}";

    /// <summary>Returns the ARN of an index.</summary>
    public static string OfIndex(string region, string table, string index) =>
        $"{OfTable(region, table)}/index/{index}";

    /// <summary>Returns the ARN of a stream.</summary>
    public static string OfStream(string region, string table, string label) =>
        $"{OfTable(region, table)}/stream/{label}";

    /// <summary>Returns the name in a table's ARN, or null for any other text.</summary>
    public static string? TableOf(string arn) => PathOf(arn) is [var table] ? table : null;

    /// <summary>Returns the parts after <c>table/</c>, or null if the text is no ARN of DynamoDB.</summary>
    public static string[]? PathOf(string arn) =>
        arn.StartsWith("arn:", StringComparison.Ordinal)
        && arn.Split(':', 6) is [_, _, "dynamodb", _, _, var resource]
        && resource.StartsWith(TablePrefix, StringComparison.Ordinal)
            ? resource[TablePrefix.Length..].Split('/', 3)
            : null;
}
