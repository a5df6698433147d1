using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.DynamoDb.Door.Expressions;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Values;
using Xunit;

namespace Quorate.DynamoDb.Tests.Values;

/// <summary>An item and placeholders for tests of expressions. JSON is written with single quotes.</summary>
internal static partial class Samples
{
    private static readonly JsonElement Placeholders = Json("""
        {':1':{'N':'1'}, ':2':{'N':'2.0'}, ':10':{'N':'10'}, ':huge':{'N':'1E50'}, ':a':{'S':'a'}, ':b':{'S':'b'},
         ':SS':{'S':'SS'}, ':ba':{'SS':['b','a']}, ':bc':{'SS':['b','c']}, ':l':{'L':[{'N':'1'}]}, ':bin':{'B':'YQ=='}}
        """);

    public static Item Stored { get; } = ValueJson.ReadItem(Json("""
        {'n':{'N':'2'}, 's':{'S':'abc'}, 'ss':{'SS':['a','b']}, 'm':{'M':{'k':{'N':'1'}}},
         'l':{'L':[{'S':'a'},{'S':'b'},{'S':'c'}]}}
        """));

    public static JsonElement Json(string text) =>
        JsonElement.Parse(text.Replace('\'', '"'), new JsonDocumentOptions { MaxDepth = 256 });

    /// <summary>Parses one expression, and defines those of its values that are known.</summary>
    public static RequestExpressions Parse(string kind, string text)
    {
        string values = string.Join(',', Placeholder().Matches(text)
            .Where(static key => Placeholders.TryGetProperty(key.Value, out _))
            .Select(static key => $"'{key}':{Placeholders.GetProperty(key.Value)}"));
        string defined = values.Length == 0 ? "null" : $"{{{values}}}";
        return Request(kind, $"'{kind}Expression':'{text}','ExpressionAttributeValues':{defined}");
    }

    public static RequestExpressions Request(string kinds, string members) =>
        RequestExpressions.Parse(Json($"{{{members}}}"), Enum.Parse<ExpressionKinds>(kinds));

    public static void AssertInvalid(string words, Func<object?> action) =>
        Assert.Contains(words, Assert.Throws<ValidationException>(action).Message, StringComparison.Ordinal);

    [GeneratedRegex(@":\w+")]
    private static partial Regex Placeholder();
}
