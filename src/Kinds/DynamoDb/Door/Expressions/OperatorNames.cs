using Quorate.DynamoDb.Machine.Expressions;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>How expressions spell their operators and functions.</summary>
internal static class OperatorNames
{
    public const string Size = "size";
    public const string IfNotExists = "if_not_exists";
    public const string ListAppend = "list_append";

    private static readonly (TestOperator Test, string Name)[] Tests =
    [
        (TestOperator.Equal, "="),
        (TestOperator.NotEqual, "<>"),
        (TestOperator.Less, "<"),
        (TestOperator.LessOrEqual, "<="),
        (TestOperator.Greater, ">"),
        (TestOperator.GreaterOrEqual, ">="),
        (TestOperator.Between, "BETWEEN"),
        (TestOperator.In, "IN"),
        (TestOperator.BeginsWith, "begins_with"),
        (TestOperator.Contains, "contains"),
        (TestOperator.Exists, "attribute_exists"),
        (TestOperator.NotExists, "attribute_not_exists"),
        (TestOperator.HasType, "attribute_type"),
    ];

    /// <summary>Returns the name of a test.</summary>
    public static string Of(TestOperator test) => Array.Find(Tests, one => one.Test == test).Name;

    /// <summary>Returns the test that has exactly this name, or null.</summary>
    public static TestOperator? Find(ReadOnlySpan<char> token)
    {
        foreach ((TestOperator test, string name) in Tests)
        {
            if (token.SequenceEqual(name)) { return test; }
        }

        return null;
    }
}
